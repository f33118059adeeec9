/* SPDX-License-Identifier: MIT */
#include "shard/bookmark.h"

#include "partition/change.h"

enum { HEAD_BYTES = 16 };

void pl_bookmark_put(const struct pl_background_work *job, struct pl_buf *change)
{
    size_t begun = pl_change_begin_put(change, pl_catalog_bookmark_key());
    char head[HEAD_BYTES];

    pl_put_le32(head, job->fill_id);
    pl_put_le32(head + 4, job->partition);
    pl_put_le64(head + 8, job->done);
    pl_buf_append(change, head, sizeof head);
    pl_buf_append_bytes(change, pl_buf_view(&job->position));
    pl_change_end_put(change, begun);
}

int pl_bookmark_resume(struct pl_background_work *job, const struct pl_write_view *view)
{
    struct pl_bytes value;
    int rc = pl_write_view_get(view, pl_catalog_bookmark_key(), &value);

    if (rc != 0)
        return rc == PL_ENOTFOUND ? 0 : rc;
    if (value.len < HEAD_BYTES || pl_get_le32(value.data) != job->fill_id)
        return 0;
    pl_buf_clear(&job->position);
    pl_buf_append(&job->position, value.data + HEAD_BYTES, value.len - HEAD_BYTES);
    if (pl_buf_status(&job->position) != 0)
        return PL_ENOMEM;
    job->partition = pl_get_le32(value.data + 4);
    job->done = pl_get_le64(value.data + 8);
    return 0;
}
