/* SPDX-License-Identifier: MIT */
#include "model/refusal.h"

enum { HAS_DETAILS = 1, HEADER_BYTES = 4 }; /* the header begins with the zero that ends the message */

bool pl_reason_details(const struct pl_reason *why, int rc, struct pl_item *out)
{
    size_t end = rc == PL_EREJECTED && why != NULL ? strlen(why->text) : 0;
    uint16_t len;

    if (end == 0 || end + HEADER_BYTES > sizeof why->text || why->text[end + 1] != HAS_DETAILS)
        return false;
    memcpy(&len, why->text + end + 2, sizeof len);
    return end + HEADER_BYTES + len <= sizeof why->text &&
           pl_item_check(pl_bytes(why->text + end + HEADER_BYTES, len), out) == 0;
}

void pl_reason_set_details(struct pl_reason *why, struct pl_bytes details)
{
    uint16_t len = (uint16_t)details.len;
    char *end;

    if (why == NULL || details.len == 0 || details.len > PL_REFUSAL_BYTES_MAX)
        return;
    end = why->text + pl_bytes_shortened(pl_str(why->text), sizeof why->text - HEADER_BYTES - len).len;
    end[0] = '\0';
    end[1] = HAS_DETAILS;
    memcpy(end + 2, &len, sizeof len);
    memcpy(end + HEADER_BYTES, details.data, len);
}

int pl_reason_copy(struct pl_reason *to, int rc, const struct pl_reason *from)
{
    struct pl_item details;

    pl_reason_set(to, rc, "%s", pl_reason_text(from, rc));
    if (pl_reason_details(from, rc, &details))
        pl_reason_set_details(to, details.bytes);
    return rc;
}
