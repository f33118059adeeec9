/* SPDX-License-Identifier: MIT */
#include "daemon/gateway/address.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

enum { IP_BITS = 128, MAPPED_BITS = 96 };

static bool read_ip(struct pl_bytes bytes, struct in6_addr *out)
{
    char text[INET6_ADDRSTRLEN];

    if (bytes.len == 0 || bytes.len >= sizeof text)
        return false;
    snprintf(text, sizeof text, "%.*s", (int)bytes.len, bytes.data);
    *out = (struct in6_addr){ .s6_addr = { [10] = 0xff, [11] = 0xff } };
    return inet_pton(AF_INET, text, &out->s6_addr[12]) == 1 || inet_pton(AF_INET6, text, out) == 1;
}

static struct pl_bytes without_port(struct pl_bytes text)
{
    const char *end = memchr(text.data, ']', text.len);

    if (end != NULL && text.data[0] == '[')
        return pl_bytes(text.data + 1, (size_t)(end - text.data) - 1);
    end = memchr(text.data, ':', text.len);
    return end != NULL && end == memrchr(text.data, ':', text.len)
               ? pl_bytes(text.data, (size_t)(end - text.data))
               : text;
}

bool pl_client_address_read(struct pl_bytes text, struct pl_client_address *out)
{
    struct in6_addr ip;

    if (!read_ip(without_port(text), &ip))
        return false;
    out->ip = ip;
    if (IN6_IS_ADDR_V4MAPPED(&ip)) {
        out->network = pl_get_be32(&ip.s6_addr[12]);
        inet_ntop(AF_INET, &ip.s6_addr[12], out->text, sizeof out->text);
    } else {
        out->network = pl_get_be64(ip.s6_addr);
        inet_ntop(AF_INET6, &ip, out->text, sizeof out->text);
    }
    return true;
}

/* --- proxies --- */

/* Take the text after the last separator off `*rest`. Its data becomes NULL if there was none. */
static struct pl_bytes take_last(struct pl_bytes *rest, char separator)
{
    const char *at = memrchr(rest->data, separator, rest->len);
    struct pl_bytes last = *rest;

    *rest = at == NULL ? pl_bytes(NULL, 0) : pl_bytes(last.data, (size_t)(at - last.data));
    return pl_bytes_trim(at == NULL ? last : pl_bytes(at + 1, last.len - rest->len - 1));
}

static bool read_range(struct pl_bytes text, struct pl_proxy_range *out)
{
    struct pl_bytes last = take_last(&text, '/');
    unsigned bits = 0;

    out->bits = IP_BITS;
    if (text.data == NULL)
        return read_ip(last, &out->ip);
    for (size_t i = 0; i < last.len; i++) {
        if (last.data[i] < '0' || last.data[i] > '9' || bits > IP_BITS)
            return false;
        bits = 10 * bits + (unsigned)(last.data[i] - '0');
    }
    out->bits = bits + (memchr(text.data, ':', text.len) == NULL ? MAPPED_BITS : 0);
    return last.len > 0 && out->bits <= IP_BITS && read_ip(text, &out->ip);
}

int pl_proxies_read(const char *list, struct pl_proxies *out, struct pl_reason *why)
{
    out->count = 0;
    for (struct pl_bytes rest = list != NULL ? pl_str(list) : pl_bytes(NULL, 0); rest.data != NULL;)
        if (out->count == PL_PROXIES_MAX || !read_range(take_last(&rest, ','), &out->each[out->count++]))
            return pl_reason_set(why, PL_ECONFIG,
                                 "gateway-proxies: expected up to %d addresses or ranges such as 10.0.0.0/8, "
                                 "with commas between them",
                                 PL_PROXIES_MAX);
    return 0;
}

static bool is_in_range(const struct pl_proxy_range *range, const struct in6_addr *ip)
{
    unsigned bytes = range->bits / 8, bits = range->bits % 8;

    return memcmp(range->ip.s6_addr, ip->s6_addr, bytes) == 0 &&
           (bits == 0 || (range->ip.s6_addr[bytes] ^ ip->s6_addr[bytes]) >> (8 - bits) == 0);
}

bool pl_proxies_contain(const struct pl_proxies *proxies, const struct pl_client_address *address)
{
    for (uint32_t i = 0; i < proxies->count; i++)
        if (is_in_range(&proxies->each[i], &address->ip))
            return true;
    return false;
}

/* nginx appends to the client's field, and HAProxy adds a field of its own. */
void pl_proxies_follow(const struct pl_proxies *proxies, const struct pl_http_head *head,
                       struct pl_client_address *address)
{
    for (uint16_t i = head->field_count; i-- > 0;) {
        if (!pl_http_word_equal(pl_http_text(head, head->fields[i].name), pl_str("x-forwarded-for")))
            continue;
        for (struct pl_bytes rest = pl_http_text(head, head->fields[i].value); rest.data != NULL;)
            if (!pl_proxies_contain(proxies, address) ||
                !pl_client_address_read(take_last(&rest, ','), address))
                return;
    }
}
