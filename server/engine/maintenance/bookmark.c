/* SPDX-License-Identifier: MIT */
#include "engine/maintenance/bookmark.h"

#include "engine/catalog/catalog.h"
#include "engine/records/change.h"

enum { HEAD_BYTES = 16 };

void pl_bookmark_put(uint32_t fill_id, const struct pl_walk *walk, struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_catalog_bookmark_key());
    char head[HEAD_BYTES];

    pl_put_le32(head, fill_id);
    pl_put_le32(head + 4, walk->partition);
    pl_put_le64(head + 8, walk->done);
    pl_buf_append(change, head, sizeof head);
    pl_buf_append_bytes(change, pl_buf_view(&walk->last_key));
    pl_change_end_put(change, begun);
}

int pl_bookmark_resume(uint32_t fill_id, struct pl_walk *walk, const struct pl_write_view *view)
{
    struct pl_bytes value;
    int rc = pl_write_view_get(view, pl_catalog_bookmark_key(), &value);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (value.len < HEAD_BYTES || pl_get_le32(value.data) != fill_id)
        return 0;
    if (pl_walk_advance(walk, pl_bytes(value.data + HEAD_BYTES, value.len - HEAD_BYTES)) != 0)
        return PL_ENOMEM;
    walk->partition = pl_get_le32(value.data + 4);
    walk->done = pl_get_le64(value.data + 8);
    return 0;
}
