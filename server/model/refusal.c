/* SPDX-License-Identifier: MIT */
#include "model/refusal.h"

bool pl_reason_details(const struct pl_reason *why, int rc, struct pl_item *out)
{
    if (rc != PL_EREJECTED || why == NULL || why->text[0] == '\0' || why->details_bytes == 0)
        return false;
    return pl_item_check(pl_bytes(why->text + sizeof why->text - why->details_bytes, why->details_bytes),
                         out) == 0;
}

void pl_reason_set_details(struct pl_reason *why, struct pl_bytes details)
{
    size_t start;

    if (why == NULL || details.len == 0 || details.len > PL_REFUSAL_BYTES_MAX)
        return;
    start = sizeof why->text - details.len;
    why->text[pl_bytes_shortened(pl_str(why->text), start - 1).len] = '\0';
    memcpy(why->text + start, details.data, details.len);
    why->details_bytes = (uint16_t)details.len;
}

int pl_reason_copy(struct pl_reason *to, int rc, const struct pl_reason *from)
{
    struct pl_item details;

    pl_reason_set(to, rc, "%s", pl_reason_text(from, rc));
    if (pl_reason_details(from, rc, &details))
        pl_reason_set_details(to, details.bytes);
    return rc;
}
