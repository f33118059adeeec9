/* SPDX-License-Identifier: MIT */
#include "model/json/foreign.h"

struct escaper {
    struct pl_json_reader reader;
    const char *uncopied; /* the text before this is in `out` */
    struct pl_buf *out;
};

enum form { ORDINARY, FOREIGN, MAP_MARKER, OTHER_MARKER };

static enum form form_of_only_member(struct pl_bytes name, enum pl_json_kind kind)
{
    if (pl_bytes_equal(name, pl_str("$map")))
        return kind == PL_JSON_OBJECT ? MAP_MARKER : FOREIGN;
    if (pl_bytes_equal(name, pl_str("$set")))
        return kind == PL_JSON_ARRAY ? OTHER_MARKER : FOREIGN;
    if (pl_bytes_equal(name, pl_str("$binary")) || pl_bytes_equal(name, pl_str("$number")))
        return kind == PL_JSON_STRING ? OTHER_MARKER : FOREIGN;
    return FOREIGN;
}

/* The form of the object at the reader, or a failure. */
static int find_form(struct pl_json_reader ahead)
{
    struct pl_bytes name = { 0 };
    enum form form;
    bool more;
    int rc = pl_json_enter_object(&ahead, &more, NULL);

    if (rc == 0 && more)
        rc = pl_json_take_name(&ahead, &name, NULL);
    if (rc != 0 || name.len == 0 || name.data[0] != '$')
        return rc != 0 ? rc : ORDINARY;
    form = form_of_only_member(name, pl_json_peek(&ahead));
    rc = pl_json_skip(&ahead, NULL);
    if (rc == 0)
        rc = pl_json_next(&ahead, '}', &more, NULL);
    return rc != 0 ? rc : (int)(more ? ORDINARY : form);
}

static void insert(struct escaper *e, const char *text)
{
    pl_buf_append(e->out, e->uncopied, (size_t)(e->reader.at - e->uncopied));
    pl_buf_append_bytes(e->out, pl_str(text));
    e->uncopied = e->reader.at;
}

static int escape_value(struct escaper *e);

/* The object within a $map is no marker itself, whatever its names are. */
static int escape_members(struct escaper *e, bool is_map_marker)
{
    struct pl_bytes name;
    bool more;
    int rc = pl_json_enter_object(&e->reader, &more, NULL);

    while (rc == 0 && more && (rc = pl_json_take_name(&e->reader, &name, NULL)) == 0) {
        rc = is_map_marker ? escape_members(e, false) : escape_value(e);
        if (rc == 0)
            rc = pl_json_next(&e->reader, '}', &more, NULL);
    }
    return rc;
}

static int escape_object(struct escaper *e)
{
    int form = find_form(e->reader), rc;

    if (form < 0)
        return form;
    if (form == OTHER_MARKER)
        return pl_json_skip(&e->reader, NULL);
    if (form != FOREIGN)
        return escape_members(e, form == MAP_MARKER);
    insert(e, "{\"$map\":");
    rc = escape_members(e, false);
    insert(e, "}");
    return rc;
}

static int escape_value(struct escaper *e)
{
    enum pl_json_kind kind = pl_json_peek(&e->reader);
    bool more;
    int rc;

    if (kind != PL_JSON_ARRAY)
        return kind == PL_JSON_OBJECT ? escape_object(e) : pl_json_skip(&e->reader, NULL);
    rc = pl_json_enter_array(&e->reader, &more, NULL);
    while (rc == 0 && more && (rc = escape_value(e)) == 0)
        rc = pl_json_next(&e->reader, ']', &more, NULL);
    return rc;
}

int pl_json_escape_foreign(struct pl_bytes item, struct pl_arena *arena, struct pl_buf *out)
{
    struct escaper e = { .uncopied = item.data, .out = out };
    int rc = 0;

    pl_json_reader_init(&e.reader, item, arena);
    if (memchr(item.data, '$', item.len) != NULL || memmem(item.data, item.len, "\\u0024", 6) != NULL)
        rc = escape_members(&e, false);
    pl_buf_append(out, e.uncopied, (size_t)(e.reader.end - e.uncopied));
    return rc != 0 ? rc : pl_buf_status(out);
}
