/* SPDX-License-Identifier: MIT */
#include "model/vector/hits.h"

#include "model/vector/code.h"

#include <math.h>

#define HAS_SNIPPETS (UINT32_C(1) << 31)

struct head {
    double score, rank;
    uint32_t size_bytes, key_len, item_len;
} __attribute__((packed));

int pl_hit_compare(const struct pl_hit *a, const struct pl_hit *b)
{
    if (a->rank != b->rank)
        return a->rank < b->rank ? -1 : 1;
    return pl_bytes_compare(a->key, b->key);
}

static const char entry_bytes_name[] = "entry_bytes";

int pl_hit_set_entry_bytes(struct pl_hit *hit, uint32_t bytes, struct pl_arena *arena, struct pl_buf *scratch)
{
    struct pl_number number;
    struct pl_builder b;

    pl_number_from_int64(bytes, &number);
    pl_buf_clear(scratch);
    pl_builder_init(&b, scratch, arena);
    pl_builder_begin_item(&b);
    pl_builder_name(&b, pl_str(entry_bytes_name));
    pl_builder_number(&b, &number);
    pl_builder_end(&b);
    if (pl_builder_finish_item(&b, &hit->snippets, NULL) != 0)
        return PL_ENOMEM;
    hit->snippets.bytes = pl_arena_copy(arena, hit->snippets.bytes);
    return hit->snippets.bytes.data == NULL ? PL_ENOMEM : 0;
}

uint32_t pl_hit_entry_bytes(const struct pl_hit *hit)
{
    struct pl_value value;
    int64_t bytes;

    return pl_item_find(hit->snippets, pl_str(entry_bytes_name), &value) && value.type == PL_TYPE_N &&
                   pl_number_decode_natural(value.payload, &bytes)
               ? (uint32_t)bytes
               : hit->item.size_bytes;
}

bool pl_hits_take(struct pl_bytes *rest, struct pl_hit *out)
{
    struct head head;
    struct pl_bytes snippets = { 0 };
    size_t len;

    if (rest->len < sizeof head)
        return false;
    memcpy(&head, rest->data, sizeof head);
    len = sizeof head + (size_t)head.key_len + head.item_len;
    if ((head.size_bytes & HAS_SNIPPETS) != 0) {
        if (len + 4 > rest->len)
            return false;
        snippets = pl_bytes(rest->data + len + 4, pl_get_le32(rest->data + len));
        len += 4 + snippets.len;
    }
    if (len > rest->len)
        return false;
    *out = (struct pl_hit){ .score = head.score,
                            .rank = head.rank,
                            .key = pl_bytes(rest->data + sizeof head, head.key_len),
                            .item = { pl_bytes(rest->data + sizeof head + head.key_len, head.item_len),
                                      head.size_bytes & ~HAS_SNIPPETS },
                            .snippets.bytes = snippets };
    *rest = pl_bytes(rest->data + len, rest->len - len);
    return true;
}

bool pl_hits_are_valid(struct pl_bytes hits)
{
    struct pl_hit hit;

    for (uint32_t count = 0; count < PL_HITS_MAX && pl_hits_take(&hits, &hit); count++)
        if (!isfinite(hit.score) || !isfinite(hit.rank) || pl_item_check(hit.item.bytes, &hit.item) != 0 ||
            (hit.snippets.bytes.len > 0 && pl_item_check(hit.snippets.bytes, &hit.snippets) != 0))
            return false;
    return hits.len == 0;
}

static char *copy(char *to, struct pl_bytes bytes)
{
    return bytes.len == 0 ? to : mempcpy(to, bytes.data, bytes.len);
}

int pl_hits_set_reply(struct pl_operation *op, const struct pl_hit *hits, uint32_t count)
{
    bool is_part = op->asked.run.epochs.len > 0;
    size_t len = 0, size_bytes = 0;
    char *to;

    for (uint32_t i = 0; i < count; i++) {
        if (is_part && size_bytes > PL_HITS_BYTES_MAX) {
            count = i;
            break;
        }
        len += sizeof(struct head) + hits[i].key.len + hits[i].item.bytes.len;
        len += hits[i].snippets.bytes.len > 0 ? 4 + hits[i].snippets.bytes.len : 0;
        size_bytes += hits[i].item.size_bytes + hits[i].snippets.bytes.len;
    }
    if (!is_part && size_bytes > PL_HITS_BYTES_MAX)
        return pl_operation_refuse(
            op, PL_EINVALID,
            "the results of the search have more than 16 MB: ask for fewer results or attributes");
    to = pl_arena_alloc(&op->arena, len);
    if (to == NULL)
        return PL_ENOMEM;
    op->reply.text = pl_bytes(to, len);
    op->reply.count = count;
    for (const struct pl_hit *hit = hits; hit < hits + count; hit++) {
        struct head head = { hit->score, hit->rank, hit->item.size_bytes, (uint32_t)hit->key.len,
                             (uint32_t)hit->item.bytes.len };

        head.size_bytes |= hit->snippets.bytes.len > 0 ? HAS_SNIPPETS : 0;
        to = copy(copy(copy(to, pl_bytes(&head, sizeof head)), hit->key), hit->item.bytes);
        if (hit->snippets.bytes.len == 0)
            continue;
        pl_put_le32(to, (uint32_t)hit->snippets.bytes.len);
        to = copy(to + 4, hit->snippets.bytes);
    }
    return 0;
}

void pl_hits_write_score(struct pl_buf *out, double score)
{
    char text[PL_NUMBER_TEXT_MAX];
    struct pl_number number;

    pl_score_to_number(score, &number);
    pl_buf_append(out, text, pl_number_format(&number, text));
}
