/* SPDX-License-Identifier: MIT */
#include "cli/shell/lookup.h"

#include "cli/client/json_member.h"
#include "model/json/json.h"

enum { SAMPLE_ITEMS = 20, SOURCE_NAME_MAX = 2 * 255 + 1 };

struct visit {
    struct pl_bytes table;
    struct pl_grid *grid;
    struct pl_buf *names;
    const char *list; /* the member of TABLES that has the names */
};

static void visit_rows(struct pl_shell_client *client, const char *request,
                       void (*take)(const struct visit *visit, struct pl_bytes row, struct pl_arena *arena),
                       const struct visit *visit)
{
    struct pl_reply_line line = { .kind = PL_REPLY_ROW };
    struct pl_arena arena = { 0 };

    if (client->fd < 0 || pl_shell_client_send(client, pl_str(request), NULL) != 0)
        return;
    while (line.kind == PL_REPLY_ROW && pl_shell_client_receive(client, &line, NULL) == 0) {
        if (line.kind == PL_REPLY_ROW)
            take(visit, line.text, &arena);
        pl_arena_reset(&arena);
    }
    pl_arena_deinit(&arena);
}

/* Take the next string from JSON: a list of strings, or a single one. No name here has escapes. */
static bool take_string(struct pl_bytes *text, struct pl_bytes *out)
{
    const char *end = text->data + text->len, *open, *close;

    open = text->len == 0 ? NULL : memchr(text->data, '"', text->len);
    close = open == NULL ? NULL : memchr(open + 1, '"', (size_t)(end - open) - 1);
    if (close == NULL)
        return false;
    *out = pl_bytes(open + 1, (size_t)(close - open) - 1);
    *text = pl_bytes(close + 1, (size_t)(end - close) - 1);
    return true;
}

static struct pl_bytes name_of(struct pl_bytes row, struct pl_arena *arena)
{
    struct pl_bytes text = pl_json_member_find(row, "table", arena), name = { 0 };

    take_string(&text, &name);
    return name;
}

/* Messages of Messages/ByUser. */
static struct pl_bytes table_of(struct pl_bytes source)
{
    const char *slash = source.len == 0 ? NULL : memchr(source.data, '/', source.len);

    return pl_bytes(source.data, slash == NULL ? source.len : (size_t)(slash - source.data));
}

static void append_name(struct pl_buf *names, struct pl_bytes name)
{
    pl_buf_append_bytes(names, name);
    pl_buf_append_byte(names, '\n');
}

/* ---- names ------------------------------------------------------------------------------------------ */

static void take_table(const struct visit *visit, struct pl_bytes row, struct pl_arena *arena)
{
    append_name(visit->names, name_of(row, arena));
}

static void take_parts(const struct visit *visit, struct pl_bytes row, struct pl_arena *arena)
{
    struct pl_bytes list = pl_json_member_find(row, visit->list, arena), name;

    if (!pl_bytes_equal(name_of(row, arena), visit->table))
        return;
    while (take_string(&list, &name)) {
        pl_buf_append_bytes(visit->names, visit->table);
        pl_buf_append_byte(visit->names, '/');
        append_name(visit->names, name);
    }
}

/* "UserID:S", or a list of such texts. */
static void add_key(struct pl_grid *grid, struct pl_bytes text)
{
    struct pl_bytes name;

    while (take_string(&text, &name))
        if (name.len > 2)
            pl_grid_add_column(grid, pl_bytes(name.data, name.len - 2));
}

static void take_key(const struct visit *visit, struct pl_bytes row, struct pl_arena *arena)
{
    if (!pl_bytes_equal(name_of(row, arena), visit->table))
        return;
    add_key(visit->grid, pl_json_member_find(row, "partition_key", arena));
    add_key(visit->grid, pl_json_member_find(row, "sort_key", arena));
}

static void take_attributes(const struct visit *visit, struct pl_bytes row, struct pl_arena *arena)
{
    (void)arena;
    pl_grid_add_row(visit->grid, row, NULL);
}

/* The columns of a grid have no repetitions. */
static void look_up_columns(struct pl_shell_client *client, enum pl_lookup_kind kind, struct pl_bytes source,
                            struct pl_grid *grid)
{
    struct visit visit = { .table = table_of(source), .grid = grid };
    char request[SOURCE_NAME_MAX + 32];

    if (kind == PL_LOOKUP_KEY) {
        visit_rows(client, "TABLES", take_key, &visit);
        return;
    }
    source = pl_bytes_shortened(source, SOURCE_NAME_MAX);
    snprintf(request, sizeof request, "SCAN %.*s LIMIT %d", (int)source.len, source.data, SAMPLE_ITEMS);
    visit_rows(client, request, take_attributes, &visit);
}

void pl_lookup(struct pl_shell_client *client, enum pl_lookup_kind kind, struct pl_bytes source,
               struct pl_buf *names)
{
    struct visit visit = { .table = table_of(source), .names = names };
    struct pl_grid grid = { 0 };

    switch (kind) {
    case PL_LOOKUP_TABLES:
        visit_rows(client, "TABLES", take_table, &visit);
        break;
    case PL_LOOKUP_INDEXES:
    case PL_LOOKUP_TRIGGERS:
        visit.list = kind == PL_LOOKUP_INDEXES ? "indexes" : "triggers";
        visit_rows(client, "TABLES", take_parts, &visit);
        break;
    case PL_LOOKUP_KEY:
    case PL_LOOKUP_ATTRIBUTES:
        look_up_columns(client, kind, source, &grid);
        for (size_t i = 0; i < grid.column_count; i++)
            append_name(names, grid.columns[i]);
        pl_grid_deinit(&grid);
        break;
    }
}

/* ---- columns ---------------------------------------------------------------------------------------- */

struct pl_bytes pl_lookup_source(const struct pl_line *line)
{
    struct pl_bytes source = pl_bytes_trim(line->rest);
    const char *space = source.len == 0 ? NULL : memchr(source.data, ' ', source.len);

    return space == NULL ? source : pl_bytes(source.data, (size_t)(space - source.data));
}

bool pl_lookup_has_first_columns(const struct pl_verb *verb)
{
    return verb != NULL && (verb->arguments[0] == PL_ARGUMENT_SOURCE || verb == &pl_verbs[PL_VERB_TABLES]);
}

void pl_lookup_first_columns(struct pl_shell_client *client, const struct pl_line *line, struct pl_grid *grid)
{
    static const char *const of_tables[] = { "table", "partition_key", "sort_key" };

    if (line->verb == &pl_verbs[PL_VERB_TABLES]) {
        for (size_t i = 0; i < sizeof of_tables / sizeof of_tables[0]; i++)
            pl_grid_add_column(grid, pl_str(of_tables[i]));
        return;
    }
    look_up_columns(client, PL_LOOKUP_KEY, pl_lookup_source(line), grid);
}
