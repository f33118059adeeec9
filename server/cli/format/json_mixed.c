/* SPDX-License-Identifier: MIT */
#include "cli/format/json_mixed.h"

#include "cli/format/json_scan.h"
#include "model/json/json.h"

static int add_value(struct pl_builder *b, struct pl_bytes text, struct pl_arena *arena,
                     struct pl_reason *why);

/* Fill the open item, map or list from the object or array in `text`, and end it. */
static int add_contents(struct pl_builder *b, struct pl_bytes text, bool has_names, struct pl_arena *arena,
                        struct pl_reason *why)
{
    struct pl_json_reader json;
    struct pl_bytes name;
    bool more = false;
    int rc;

    pl_json_reader_init(&json, text, arena);
    rc = (has_names ? pl_json_enter_object : pl_json_enter_array)(&json, &more, why);
    while (rc == 0 && more) {
        const char *start;

        if (has_names && (rc = pl_json_take_name(&json, &name, why)) == 0)
            pl_builder_name(b, name);
        start = json.at;
        if (rc == 0)
            rc = pl_json_skip(&json, why); /* which also limits the recursion */
        if (rc == 0)
            rc = add_value(b, pl_json_skip_space(pl_bytes(start, (size_t)(json.at - start))), arena, why);
        if (rc == 0)
            rc = pl_json_next(&json, has_names ? '}' : ']', &more, why);
    }
    if (rc == 0)
        pl_builder_end(b);
    return rc;
}

static int add_value(struct pl_builder *b, struct pl_bytes text, struct pl_arena *arena,
                     struct pl_reason *why)
{
    struct pl_bytes name, inner = { 0 };
    enum pl_type type = pl_json_begins_with(text, '{') && pl_json_scan_only_member(text, &name, &inner)
                            ? pl_type_from_name(name)
                            : 0;
    struct pl_json_reader json;

    if (type == PL_TYPE_M || type == PL_TYPE_L) {
        (type == PL_TYPE_M ? pl_builder_begin_map : pl_builder_begin_list)(b);
        return add_contents(b, inner, type == PL_TYPE_M, arena, why);
    }
    pl_json_reader_init(&json, text, arena);
    return pl_json_take_value(&json, type != 0 ? PL_JSON_TYPED : PL_JSON_PLAIN, b, why);
}

int pl_json_mixed_read_item(struct pl_bytes text, struct pl_arena *arena, struct pl_buf *buf,
                            struct pl_item *out, struct pl_reason *why)
{
    struct pl_builder b;
    int rc;

    pl_builder_init(&b, buf, arena);
    pl_builder_begin_item(&b);
    rc = add_contents(&b, text, true, arena, why);
    return rc != 0 ? rc : pl_builder_finish_item(&b, out, why);
}
