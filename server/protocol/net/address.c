/* SPDX-License-Identifier: MIT */
#include "protocol/net/address.h"

#include "base/config_file.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

static int no_address(const char *text, struct pl_reason *why)
{
    return pl_reason_set(why, PL_ECONFIG, "expected HOST:PORT, such as 127.0.0.1:7890, found '%s'",
                         pl_config_shown(text));
}

static bool read_port(const char *text, uint16_t *out)
{
    uint32_t port = 0;

    if (*text == '\0' || strlen(text) > 5)
        return false;
    for (; *text != '\0'; text++) {
        if (*text < '0' || *text > '9')
            return false;
        port = port * 10 + (uint32_t)(*text - '0');
    }
    if (port > UINT16_MAX)
        return false;
    *out = (uint16_t)port;
    return true;
}

int pl_address_parse(const char *text, struct pl_address *out, struct pl_reason *why)
{
    const char *colon = strrchr(text, ':'), *host = text;
    size_t len = colon == NULL ? 0 : (size_t)(colon - text);
    struct pl_address address;

    if (len >= 2 && text[0] == '[' && text[len - 1] == ']') {
        host++;
        len -= 2;
    } else if (memchr(text, ':', len) != NULL) {
        return no_address(text, why);
    }
    if (len == 0 || len >= sizeof address.host || !read_port(colon + 1, &address.port))
        return no_address(text, why);
    memcpy(address.host, host, len);
    address.host[len] = '\0';
    *out = address;
    return 0;
}

int pl_address_parse_list(const char *text, struct pl_address_list *out, struct pl_reason *why)
{
    struct pl_address_list list = { .count = 0 };
    const char *rest = text;

    do {
        size_t len = strcspn(rest, ",");
        struct pl_bytes trimmed = pl_bytes_trim(pl_bytes(rest, len));
        char one[PL_ADDRESS_TEXT_MAX];

        if (list.count == PL_ADDRESS_LIST_MAX)
            return pl_reason_set(why, PL_ECONFIG, "too many addresses: %s", text);
        snprintf(one, sizeof one, "%.*s", (int)trimmed.len, trimmed.data);
        if (pl_address_parse(one, &list.each[list.count++], why) != 0)
            return PL_ECONFIG;
        rest += len;
    } while (*rest++ == ',');
    *out = list;
    return 0;
}

bool pl_address_equal(const struct pl_address *a, const struct pl_address *b)
{
    return a->port == b->port && strcmp(a->host, b->host) == 0;
}

void pl_address_format(const struct pl_address *address, char text[PL_ADDRESS_TEXT_MAX])
{
    bool brackets = strchr(address->host, ':') != NULL;

    snprintf(text, PL_ADDRESS_TEXT_MAX, brackets ? "[%s]:%u" : "%s:%u", address->host, address->port);
}

static int look_up(const struct pl_address *address, int flags, struct addrinfo **out, struct pl_reason *why)
{
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = flags | AI_NUMERICSERV };
    bool is_both_loopbacks = strcmp(address->host, PL_ADDRESS_LOOPBACKS) == 0;
    char port[8];
    int rc;

    snprintf(port, sizeof port, "%u", address->port);
    /* Without a name and AI_PASSIVE, the resolver returns these two. */
    if (is_both_loopbacks)
        hints.ai_flags &= ~AI_PASSIVE;
    rc = getaddrinfo(is_both_loopbacks ? NULL : address->host, port, &hints, out);
    if (rc != 0)
        return pl_reason_set(why, PL_ECONFIG, "the host '%s' is not known: %s", address->host,
                             gai_strerror(rc));
    return 0;
}

static bool is_loopback(const struct sockaddr *address)
{
    const struct in6_addr *six = &((const struct sockaddr_in6 *)address)->sin6_addr;

    if (address->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
    return address->sa_family == AF_INET6 &&
           (IN6_IS_ADDR_LOOPBACK(six) || (IN6_IS_ADDR_V4MAPPED(six) && six->s6_addr[12] == IN_LOOPBACKNET));
}

bool pl_address_is_loopback(const struct pl_address *address)
{
    struct addrinfo *found, *each;

    if (look_up(address, AI_PASSIVE, &found, NULL) != 0)
        return false;
    for (each = found; each != NULL && is_loopback(each->ai_addr); each = each->ai_next)
        continue;
    freeaddrinfo(found);
    return each == NULL;
}

/* After a failed call: closes `fd` and returns the failure. errno is looked at first. */
static int give_up(int fd, const struct pl_address *address, const char *what, struct pl_reason *why)
{
    int number = errno;
    char text[PL_ADDRESS_TEXT_MAX];

    if (fd >= 0)
        close(fd);
    pl_address_format(address, text);
    return pl_reason_set(why, number == EADDRINUSE ? PL_EINUSE : PL_EIO, "cannot %s %s: %s", what, text,
                         strerror(number));
}

/* --- listening --- */

/* A peer that disappeared without closing the connection is noticed after 60 + 4 * 15 seconds. */
enum {
    BACKLOG = 511,
    KEEPALIVE_IDLE_S = 60,
    KEEPALIVE_INTERVAL_S = 15,
    KEEPALIVE_PROBES = 4,
    PORT_TRIES = 16
};

static uint16_t port_of(int fd)
{
    struct sockaddr_storage bound = { 0 };
    socklen_t len = sizeof bound;

    if (getsockname(fd, (struct sockaddr *)&bound, &len) != 0)
        return 0;
    return ntohs(bound.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&bound)->sin6_port
                                             : ((struct sockaddr_in *)&bound)->sin_port);
}

static bool set(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

/* Accepted sockets inherit these options from the listening one. */
static bool keep_alive(int fd)
{
    return set(fd, SOL_SOCKET, SO_KEEPALIVE, 1) && set(fd, IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S) &&
           set(fd, IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S) &&
           set(fd, IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES);
}

/* The socket, or -1 with errno. `alone`: an IPv6 address may take IPv4 clients too. */
static int listen_at(const struct addrinfo *at, bool alone)
{
    int fd = socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), number;

    if (fd < 0)
        return -1;
    if ((at->ai_family != AF_INET6 || alone || set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 1)) &&
        set(fd, SOL_SOCKET, SO_REUSEADDR, 1) && keep_alive(fd) &&
        bind(fd, at->ai_addr, at->ai_addrlen) == 0 && listen(fd, BACKLOG) == 0)
        return fd;
    number = errno;
    close(fd);
    errno = number;
    return -1;
}

/* A hosts file may name an address twice. */
static bool came_before(const struct addrinfo *first, const struct addrinfo *at)
{
    for (; first != at; first = first->ai_next)
        if (first->ai_addrlen == at->ai_addrlen && memcmp(first->ai_addr, at->ai_addr, at->ai_addrlen) == 0)
            return true;
    return false;
}

static bool is_missing_here(int number)
{
    return number == EADDRNOTAVAIL || number == EAFNOSUPPORT;
}

static void set_port(struct addrinfo *at, uint16_t port)
{
    if (at->ai_family == AF_INET6)
        ((struct sockaddr_in6 *)at->ai_addr)->sin6_port = htons(port);
    else
        ((struct sockaddr_in *)at->ai_addr)->sin_port = htons(port);
}

/* 0 also when the machine has none of the addresses: then `count` is 0 and errno says why. */
static int listen_at_each(struct addrinfo *found, uint16_t *port, int *fds, uint32_t *count)
{
    int missing = 0;

    for (struct addrinfo *at = found; at != NULL && *count < PL_ADDRESS_SOCKETS_MAX; at = at->ai_next) {
        set_port(at, *port);
        if (came_before(found, at))
            continue;
        fds[*count] = listen_at(at, found->ai_next == NULL);
        if (fds[*count] < 0 && !is_missing_here(errno))
            return -1;
        if (fds[*count] < 0) {
            missing = errno;
            continue;
        }
        *port = port_of(fds[(*count)++]);
        set_port(at, *port);
    }
    errno = missing;
    return 0;
}

static int listen_once(struct pl_address *address, int *fds, uint32_t *count, struct pl_reason *why)
{
    struct addrinfo *found;
    uint16_t port = address->port;
    uint32_t made = 0;
    int rc = look_up(address, AI_PASSIVE, &found, why);

    if (rc != 0)
        return rc;
    if (listen_at_each(found, &port, fds, &made) != 0 || made == 0)
        rc = give_up(-1, address, "listen on", why);
    freeaddrinfo(found);
    if (rc != 0) {
        while (made > 0)
            close(fds[--made]);
        return rc;
    }
    address->port = port;
    *count = made;
    return 0;
}

int pl_address_listen(struct pl_address *address, int fds[PL_ADDRESS_SOCKETS_MAX], uint32_t *count,
                      struct pl_reason *why)
{
    bool chosen = address->port == 0;
    int rc = listen_once(address, fds, count, why);

    /* A port that the system chose for one address may be in use at the next. */
    for (int i = 1; rc == PL_EINUSE && chosen && i < PORT_TRIES; i++)
        rc = listen_once(address, fds, count, why);
    return rc;
}

/* --- connecting --- */

enum { CONNECT_S_MAX = 5 };

/* A machine that is gone says nothing, and the system would wait for minutes. */
static int connect_in_time(int s, const struct addrinfo *to)
{
    static const struct timeval patience = { .tv_sec = CONNECT_S_MAX }, for_ever = { 0 };

    setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    if (connect(s, to->ai_addr, to->ai_addrlen) == 0)
        return setsockopt(s, SOL_SOCKET, SO_SNDTIMEO, &for_ever, sizeof for_ever);
    if (errno == EINPROGRESS)
        errno = ETIMEDOUT;
    return -1;
}

int pl_address_connect(const struct pl_address *address, int *fd, struct pl_reason *why)
{
    struct addrinfo *found, *each;
    int rc, s = -1;

    rc = look_up(address, 0, &found, why);
    if (rc != 0)
        return rc;
    /* "localhost" may have two addresses, and a server may listen at only one of them. */
    for (each = found; each != NULL; each = each->ai_next) {
        s = socket(each->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (s >= 0 && keep_alive(s) && connect_in_time(s, each) == 0)
            break;
        rc = give_up(s, address, "connect to", why);
    }
    freeaddrinfo(found);
    if (each == NULL)
        return rc;
    *fd = s;
    return 0;
}
