/* SPDX-License-Identifier: MIT */
#include "cli/shell/grid.h"

#include "model/json/json.h"

#include <stdlib.h>
#include <wchar.h>

struct cell {
    struct cell *next;
    size_t column;
    struct pl_bytes text;
};

struct pl_grid_row {
    struct pl_grid_row *next;
    struct cell *cells;
};

#define NO_ITEM "(no such item)"

/* --- gathering --- */

static int find_column(struct pl_grid *grid, struct pl_bytes name, size_t *out)
{
    struct pl_bytes copy;

    for (size_t i = 0; i < grid->column_count; i++) {
        if (pl_bytes_equal(grid->columns[i], name)) {
            *out = i;
            return 0;
        }
    }
    if (grid->column_count == grid->column_capacity) {
        size_t capacity = grid->column_capacity == 0 ? 16 : grid->column_capacity * 2;
        struct pl_bytes *grown = realloc(grid->columns, capacity * sizeof *grown);

        if (grown == NULL)
            return PL_ENOMEM;
        grid->columns = grown;
        grid->column_capacity = capacity;
    }
    copy = pl_arena_copy(&grid->names, name);
    if (copy.data == NULL)
        return PL_ENOMEM;
    grid->columns[grid->column_count] = copy;
    *out = grid->column_count++;
    return 0;
}

int pl_grid_add_column(struct pl_grid *grid, struct pl_bytes name)
{
    size_t column;

    return find_column(grid, name, &column);
}

/* The text of a cell: a string's characters, or JSON as it was written. */
static int take_cell_text(struct pl_json_reader *r, struct pl_bytes *out, struct pl_reason *why)
{
    const char *start;
    int rc;

    if (pl_json_peek(r) == PL_JSON_STRING)
        return pl_json_take_string(r, out, why);
    start = r->at;
    rc = pl_json_skip(r, why);
    if (rc == 0)
        *out = pl_bytes(start, (size_t)(r->at - start));
    return rc;
}

static int add_cell(struct pl_grid *grid, struct pl_grid_row *row, struct pl_json_reader *r,
                    struct pl_reason *why)
{
    struct cell *cell = pl_arena_zalloc(&grid->arena, 1, sizeof *cell);
    struct pl_bytes name, text;
    int rc;

    if (cell == NULL)
        return PL_ENOMEM;
    rc = pl_json_take_name(r, &name, why);
    if (rc == 0)
        rc = find_column(grid, name, &cell->column);
    if (rc == 0)
        rc = take_cell_text(r, &text, why);
    if (rc != 0)
        return rc;
    cell->text = pl_arena_copy(&grid->arena, text);
    if (cell->text.data == NULL)
        return PL_ENOMEM;
    cell->next = row->cells;
    row->cells = cell;
    return 0;
}

int pl_grid_add_row(struct pl_grid *grid, struct pl_bytes json, struct pl_reason *why)
{
    struct pl_grid_row *row = pl_arena_zalloc(&grid->arena, 1, sizeof *row);
    struct pl_json_reader r;
    bool more;
    int rc;

    if (row == NULL)
        return PL_ENOMEM;
    pl_json_reader_init(&r, json, &grid->arena);
    /* A transaction has null for a missing item. */
    if (pl_json_peek(&r) == PL_JSON_NULL) {
        more = false;
        rc = pl_json_take_literal(&r, why);
    } else {
        rc = pl_json_enter_object(&r, &more, why);
    }
    while (rc == 0 && more) {
        rc = add_cell(grid, row, &r, why);
        if (rc == 0)
            rc = pl_json_next(&r, '}', &more, why);
    }
    if (rc != 0)
        return rc;
    if (grid->last == NULL)
        grid->last = &grid->rows;
    *grid->last = row;
    grid->last = &row->next;
    grid->row_count++;
    return 0;
}

/* --- showing --- */

enum { GAP = 2 };

/* How a character is shown: as itself, or as JSON's escape if it is a control character. */
struct glyph {
    char escape[8]; /* empty: the character itself */
    size_t len;     /* of the character, in bytes */
    int width;      /* in columns of a terminal */
};

static struct glyph glyph_at(struct pl_bytes text, size_t at)
{
    struct glyph glyph = { .len = 1, .width = 1 };
    uint8_t byte = (uint8_t)text.data[at];
    mbstate_t state = { 0 };
    wchar_t c = byte;
    size_t len = byte < 0x80 ? 1 : mbrtowc(&c, text.data + at, text.len - at, &state);

    if (len != (size_t)-1 && len != (size_t)-2 && len != 0)
        glyph.len = len;
    glyph.width = wcwidth(c);
    if (glyph.width >= 0)
        return glyph;
    if (byte == '\n' || byte == '\t')
        snprintf(glyph.escape, sizeof glyph.escape, "\\%c", byte == '\n' ? 'n' : 't');
    else
        snprintf(glyph.escape, sizeof glyph.escape, "\\u%04x", (unsigned)c & 0xFFFF);
    glyph.width = (int)strlen(glyph.escape);
    return glyph;
}

int pl_grid_text_width(struct pl_bytes text)
{
    int sum = 0;

    for (size_t at = 0; at < text.len;) {
        struct glyph glyph = glyph_at(text, at);

        sum += glyph.width;
        at += glyph.len;
    }
    return sum;
}

struct pl_bytes pl_grid_text_cut(struct pl_bytes text, int width)
{
    size_t at = 0;

    while (at < text.len && (width -= glyph_at(text, at).width) >= 0)
        at += glyph_at(text, at).len;
    return pl_bytes(text.data, at);
}

void pl_grid_print_text(struct pl_bytes text, FILE *out)
{
    for (size_t at = 0; at < text.len;) {
        struct glyph glyph = glyph_at(text, at);

        if (glyph.escape[0] != '\0')
            fputs(glyph.escape, out);
        else
            fwrite(text.data + at, 1, glyph.len, out);
        at += glyph.len;
    }
}

static void print_padded(struct pl_bytes text, int width, FILE *out)
{
    pl_grid_print_text(text, out);
    fprintf(out, "%*s", width - pl_grid_text_width(text), "");
}

static const struct cell *cell_of(const struct pl_grid_row *row, size_t column)
{
    const struct cell *cell = row->cells;

    while (cell != NULL && cell->column != column)
        cell = cell->next;
    return cell;
}

/* 0 when no row has the column. */
static int column_width(const struct pl_grid *grid, size_t column)
{
    int widest = 0, name = pl_grid_text_width(grid->columns[column]);
    bool used = false;

    for (const struct pl_grid_row *row = grid->rows; row != NULL; row = row->next) {
        const struct cell *cell = cell_of(row, column);
        int width = cell == NULL ? 0 : pl_grid_text_width(cell->text);

        used |= cell != NULL;
        if (width > widest)
            widest = width;
    }
    return !used ? 0 : widest > name ? widest : name;
}

/*
 * The order and the widths of columns. In a table that is wider than the terminal, the widest column comes
 * last. There the terminal wraps the text by itself, so nothing is cut and copied values are complete.
 */
struct layout {
    int *widths; /* one for each column; 0: no row has it */
    size_t last; /* the column that comes last */
    int others;  /* the width of all before it, gaps included */
};

static size_t column_at(const struct pl_grid *grid, const struct layout *layout, size_t position)
{
    if (position + 1 == grid->column_count)
        return layout->last;
    return position < layout->last ? position : position + 1;
}

/* `row` NULL: print the names of the columns. */
static void print_row(const struct pl_grid *grid, const struct pl_grid_row *row, const struct layout *layout,
                      FILE *out)
{
    int gap = 0;

    if (row != NULL && row->cells == NULL)
        fputs(NO_ITEM, out);
    for (size_t i = 0; i < grid->column_count && (row == NULL || row->cells != NULL); i++) {
        size_t column = column_at(grid, layout, i);
        const struct cell *cell = row == NULL ? NULL : cell_of(row, column);
        struct pl_bytes text = row == NULL ? grid->columns[column] : cell != NULL ? cell->text : pl_str("");

        if (layout->widths[column] == 0)
            continue;
        if (text.len > 0) {
            fprintf(out, "%*s", gap, "");
            pl_grid_print_text(text, out);
            gap = -pl_grid_text_width(text);
        }
        gap += layout->widths[column] + GAP;
    }
    fputc('\n', out);
}

static void print_rule(const struct pl_grid *grid, const struct layout *layout, int width, FILE *out)
{
    int left = width;

    for (size_t i = 0; i < grid->column_count; i++) {
        int dashes = layout->widths[column_at(grid, layout, i)];

        if (dashes == 0)
            continue;
        if (left < width)
            fprintf(out, "%*s", GAP, "");
        for (int j = 0; j < dashes && j < left; j++)
            fputs("─", out);
        left -= dashes + GAP;
    }
    fputc('\n', out);
}

static void print_record(const struct pl_grid *grid, const struct pl_grid_row *row, const int *widths,
                         FILE *out)
{
    int widest = 0;

    if (row->cells == NULL)
        fprintf(out, NO_ITEM "\n");
    for (size_t i = 0; i < grid->column_count; i++)
        if (widths[i] > 0 && pl_grid_text_width(grid->columns[i]) > widest)
            widest = pl_grid_text_width(grid->columns[i]);
    for (size_t i = 0; i < grid->column_count; i++) {
        const struct cell *cell = cell_of(row, i);

        if (cell == NULL)
            continue;
        print_padded(grid->columns[i], widest + GAP, out);
        pl_grid_print_text(cell->text, out);
        fputc('\n', out);
    }
}

static void print_records(const struct pl_grid *grid, const int *widths, FILE *out)
{
    size_t number = grid->rows_before;

    for (const struct pl_grid_row *row = grid->rows; row != NULL; row = row->next) {
        fprintf(out, "── %zu ──\n", ++number);
        print_record(grid, row, widths, out);
    }
}

static void print_table(const struct pl_grid *grid, const struct layout *layout, int width, FILE *out)
{
    print_row(grid, NULL, layout, out);
    print_rule(grid, layout, width, out);
    for (const struct pl_grid_row *row = grid->rows; row != NULL; row = row->next)
        print_row(grid, row, layout, out);
}

/* On success the caller frees the widths. PL_ENOMEM. */
static int lay_out(const struct pl_grid *grid, int width, struct layout *out)
{
    struct layout layout = { .widths = calloc(grid->column_count + 1, sizeof *layout.widths) };
    size_t widest = 0;
    int sum = 0;

    if (layout.widths == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < grid->column_count; i++) {
        layout.widths[i] = column_width(grid, i);
        sum += layout.widths[i] > 0 ? layout.widths[i] + GAP : 0;
        if (layout.widths[i] > layout.widths[widest])
            widest = i;
    }
    layout.last = sum - GAP <= width && grid->column_count > 0 ? grid->column_count - 1 : widest;
    layout.others = sum - layout.widths[layout.last] - GAP;
    *out = layout;
    return 0;
}

void pl_grid_print(const struct pl_grid *grid, int width, FILE *out)
{
    struct layout layout;

    if (lay_out(grid, width, &layout) != 0) {
        fprintf(out, "out of memory\n");
        return;
    }
    if (layout.others + layout.widths[layout.last] <= width || layout.others <= width / 2)
        print_table(grid, &layout, width, out);
    else
        print_records(grid, layout.widths, out);
    free(layout.widths);
}

void pl_grid_print_upright(const struct pl_grid *grid, FILE *out)
{
    struct layout layout;

    if (lay_out(grid, 0, &layout) != 0) {
        fprintf(out, "out of memory\n");
        return;
    }
    print_record(grid, grid->rows, layout.widths, out);
    free(layout.widths);
}

void pl_grid_clear(struct pl_grid *grid)
{
    pl_arena_reset(&grid->arena);
    grid->rows = NULL;
    grid->last = NULL;
    grid->rows_before += grid->row_count;
    grid->row_count = 0;
}

void pl_grid_deinit(struct pl_grid *grid)
{
    pl_arena_deinit(&grid->names);
    pl_arena_deinit(&grid->arena);
    free(grid->columns);
    *grid = (struct pl_grid){ 0 };
}
