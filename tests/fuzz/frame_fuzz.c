/* SPDX-License-Identifier: MIT */
/*
 * Any bytes as a stream of frames: cut into pieces they give the same frames as whole, the same refusal or the same end. The
 * first byte gives the length of a piece.
 */
#include "protocol/peer/frame.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool truth)
{
    if (!truth)
        abort();
}

/* All that was read, and how it ended. */
static int read_in_pieces(struct pl_bytes in, size_t piece, struct pl_buf *frames)
{
    struct pl_frame_reader reader = { .payload_max = 1 << 20 };
    struct pl_frame frame;
    int rc = 0;

    while (in.len > 0 && rc == 0) {
        struct pl_bytes now = pl_bytes(in.data, in.len < piece ? in.len : piece);

        in = pl_bytes(in.data + now.len, in.len - now.len);
        while ((rc = pl_frame_take(&reader, &now, &frame, NULL)) == 1)
            pl_frame_append(frames, &frame);
        require(rc < 0 || now.len == 0);
    }
    if (rc == 0)
        rc = pl_frame_end(&reader, NULL);
    pl_frame_reader_deinit(&reader);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_buf whole = { 0 }, pieces = { 0 };
    struct pl_bytes in;
    int rc;

    if (size == 0)
        return 0;
    in = pl_bytes(data + 1, size - 1);
    rc = read_in_pieces(in, SIZE_MAX, &whole);
    require(read_in_pieces(in, data[0] % 64 + 1, &pieces) == rc);
    require(pl_bytes_equal(pl_buf_view(&whole), pl_buf_view(&pieces)));
    require(pl_bytes_has_prefix(in, pl_buf_view(&whole)) && (rc != 0 || whole.len == in.len));
    pl_buf_deinit(&whole);
    pl_buf_deinit(&pieces);
    return 0;
}
