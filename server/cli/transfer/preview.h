/* SPDX-License-Identifier: MIT */
#ifndef PL_CLI_TRANSFER_PREVIEW_H
#define PL_CLI_TRANSFER_PREVIEW_H

#include "cli/format/format.h"
#include "cli/format/output.h"
#include "cli/transfer/seen_keys.h"

enum { PL_PREVIEW_ATTRIBUTES_MAX = 200 };

/** What `import --dry-run` does with rows instead of writing them: it prints the first items, and collects types. */
struct pl_preview {
    const struct pl_table *table;
    bool
        may_replace_rows; /* a later row may free the unique values of an earlier one, so they are not compared */
    struct pl_seen_keys *values; /* for each index */
    uint64_t put_count, delete_count, rejected_count;
    struct pl_preview_attribute {
        struct pl_bytes name;
        unsigned types; /* a bit for each enum pl_type */
    } attributes[PL_PREVIEW_ATTRIBUTES_MAX];
    size_t attribute_count;
    bool has_more_attributes;
    struct pl_arena names;
    struct pl_output output;
};

/** `table` must outlive the preview. */
int pl_preview_open(struct pl_preview *preview, const struct pl_table *table, struct pl_reason *why);

int pl_preview_add(struct pl_preview *preview, const struct pl_row *row, struct pl_reason *why);

/** Prints the result if `rc` is 0. Returns the first failure, or PL_EREJECTED if an import would reject rows. */
int pl_preview_close(struct pl_preview *preview, int rc, struct pl_reason *why);

#endif
