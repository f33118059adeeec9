/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_REGION_ATTACHMENT_H
#define PL_ENGINE_REGION_ATTACHMENT_H

#include "base/bytes.h"

/**
 * Bytes that follow the JSON of a reply on the same line. Base64 would add a third to them, and this adds at most half a percent.
 * They are cut into runs without a line feed, and each run is preceded by its length (consistent overhead byte stuffing):
 *
 *     {json} TAB length run length run ...
 *
 * A length is one byte, which counts from the space. A line feed was left out between two runs, unless the first has the greatest length.
 * The JSON must contain no tab.
 */

/** Append `bytes` to the reply in `out`. */
void pl_region_attachment_write(struct pl_buf *out, struct pl_bytes bytes);

/** Leave only the JSON in `reply`, and append its attachment to `out`, if it has one. PL_ESYNTAX, PL_ENOMEM. */
int pl_region_attachment_take(struct pl_bytes *reply, struct pl_buf *out);

#endif
