/* SPDX-License-Identifier: MIT */
#include "cli/format/json_layout.h"

#include "cli/format/json_scan.h"

/* The tables, or arrays of rows, that an object offers. */
struct sources {
    struct pl_bytes wanted, chosen;
    size_t count;
    char names[512]; /* for an error message */
};

static void offer(struct sources *sources, struct pl_bytes name)
{
    size_t len = strlen(sources->names);

    snprintf(sources->names + len, sizeof sources->names - len, "%s%.*s", len > 0 ? ", " : "", (int)name.len,
             name.data);
    if (sources->count++ == 0 || (pl_name_equal_ignoring_case(name, sources->wanted) &&
                                  !pl_bytes_equal(sources->chosen, sources->wanted)))
        sources->chosen = name;
}

static bool is_reply_member(struct pl_bytes name)
{
    static const char *const members[] = { "Items",
                                           "Count",
                                           "ScannedCount",
                                           "LastEvaluatedKey",
                                           "NextToken",
                                           "ConsumedCapacity",
                                           "ResponseMetadata",
                                           "$metadata" };

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++)
        if (pl_bytes_equal(name, pl_str(members[i])))
            return true;
    return false;
}

static bool is_reply(struct pl_bytes object)
{
    struct pl_bytes name, value;
    bool has_items = false;

    while (pl_json_scan_member(&object, &name, &value)) {
        if (!is_reply_member(name))
            return false;
        has_items |= pl_bytes_equal(name, pl_str("Items")) && pl_json_begins_with(value, '[');
    }
    return has_items;
}

/* Returns true if every member was offered. */
static bool offer_arrays(struct sources *sources, struct pl_json_rows *rows, struct pl_bytes object)
{
    struct pl_bytes name, value, first;
    bool all = true;

    while (pl_json_scan_member(&object, &name, &value)) {
        if (pl_json_begins_with(value, '[') &&
            (pl_bytes_equal(name, sources->wanted) ||
             (pl_json_scan_element(&value, &first) && pl_json_rows_recognize(rows, first))))
            offer(sources, name);
        else
            all = false;
    }
    return all;
}

static enum pl_json_layout_kind find_sources(struct sources *sources, struct pl_json_rows *rows,
                                             struct pl_bytes object, bool is_whole_file)
{
    struct pl_bytes model = pl_json_scan_find(object, pl_str("DataModel")), table;

    if (is_reply(object)) {
        offer(sources, pl_str("Items"));
        return PL_LAYOUT_MEMBER;
    }
    while (pl_json_scan_element(&model, &table)) {
        struct pl_bytes name = pl_json_scan_find(table, pl_str("TableName"));

        if (name.len > 0)
            offer(sources, pl_json_unquoted(name));
    }
    if (sources->count > 0)
        return PL_LAYOUT_MODEL;
    offer_arrays(sources, rows, pl_json_scan_find(object, pl_str("RequestItems")));
    if (sources->count > 0)
        return PL_LAYOUT_REQUEST;
    /* Among many objects, one that has an array and other members is more likely an item that lacks its key. */
    if ((offer_arrays(sources, rows, object) || is_whole_file) && sources->count > 0)
        return PL_LAYOUT_MEMBER;
    return rows->job->options.source != NULL ? PL_LAYOUT_MEMBER : PL_LAYOUT_ROW;
}

int pl_json_layout_detect(struct pl_json_rows *rows, struct pl_bytes object, bool is_whole_file,
                          struct pl_json_layout *out, struct pl_reason *why)
{
    const char *given = rows->job->options.source;
    struct sources sources = { .wanted = given != NULL ? pl_str(given) : rows->job->table->name,
                               .chosen = pl_str("") };
    bool is_only;

    out->kind = given == NULL && pl_json_rows_recognize(rows, object)
                    ? PL_LAYOUT_ROW
                    : find_sources(&sources, rows, object, is_whole_file);
    if (out->kind == PL_LAYOUT_ROW)
        return 0;
    if (given != NULL)
        sources.chosen = sources.wanted;
    /* The wanted table may follow in the part of a large object that has not been read yet. */
    is_only = sources.count == 1 &&
              (object.len <= PL_INPUT_LINE_BYTES_MAX || pl_bytes_equal(sources.chosen, pl_str("Items")));
    if (!is_only && !pl_name_equal_ignoring_case(sources.chosen, sources.wanted))
        return pl_reason_set(why, PL_EINVALID, "%s has %s%s: choose what to import with --source NAME",
                             rows->input->name, sources.names,
                             sources.count == 1 ? ", and possibly more tables" : "");
    snprintf(out->source, sizeof out->source, "%.*s", (int)sources.chosen.len, sources.chosen.data);
    return 0;
}
