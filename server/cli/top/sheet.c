/* SPDX-License-Identifier: MIT */
#include "cli/top/sheet.h"

#include "cli/shell/grid.h"

#include <math.h>
#include <stdarg.h>
#include <stdlib.h>

enum { GAP = 2, NUMBER_BYTES = 32, TEXT_BYTES_MAX = 600, CUT_WIDTH_MIN = 22 };

/* Names in the first column may take this much of the width, even if other columns are left out for it. */
enum { FIRST_NAME_PERCENT = 40 };

/* Columns have at least these widths, so that they line up between sheets, and do not move when numbers change. */
enum { FIRST_WIDTH_MIN = 16, NUMBER_WIDTH_MIN = 7 };

/* ---- rows --------------------------------------------------------------------------------------------- */

void pl_sheet_deinit(struct pl_sheet *sheet)
{
    pl_buf_deinit(&sheet->rows);
    pl_arena_deinit(&sheet->arena);
}

struct pl_sheet_row pl_sheet_empty_row(void)
{
    struct pl_sheet_row row = { .weights = { 0 } };

    for (int i = 0; i < PL_SHEET_COLUMNS_MAX; i++)
        row.numbers[i] = NAN;
    return row;
}

void pl_sheet_add(struct pl_sheet *sheet, const struct pl_sheet_row *row)
{
    pl_buf_append(&sheet->rows, row, sizeof *row);
}

const char *pl_sheet_format(struct pl_sheet *sheet, const char *format, ...)
{
    char text[TEXT_BYTES_MAX];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    return pl_arena_copy(&sheet->arena, pl_bytes(text, strlen(text) + 1)).data;
}

size_t pl_sheet_row_count(const struct pl_sheet *sheet)
{
    return sheet->rows.len / sizeof(struct pl_sheet_row);
}

struct pl_sheet_row *pl_sheet_row(const struct pl_sheet *sheet, size_t i)
{
    return (struct pl_sheet_row *)(void *)sheet->rows.data + i;
}

static int heaviest_first(const void *a, const void *b)
{
    const struct pl_sheet_row *x = a, *y = b;

    for (int i = 0; i < 2; i++)
        if (x->weights[i] != y->weights[i])
            return x->weights[i] < y->weights[i] ? 1 : -1;
    return x->texts[0] == NULL || y->texts[0] == NULL ? 0 : strverscmp(x->texts[0], y->texts[0]);
}

/* ---- cells -------------------------------------------------------------------------------------------- */

struct unit {
    double size;
    const char *suffix;
};

/* The largest unit that the number reaches, with at most three digits: "7.5 MB", "75 MB". */
static void format_scaled(double number, const struct unit *unit, char out[NUMBER_BYTES])
{
    const struct unit *smallest = unit;

    while (unit[1].suffix != NULL && number >= unit[1].size * 0.9995)
        unit++;
    number /= unit->size;
    snprintf(out, NUMBER_BYTES, "%.*f%s", number < 9.95 && (unit != smallest || number != round(number)),
             number, unit->suffix);
}

static bool has_texts(const struct pl_sheet_column *column)
{
    return column->kind == PL_SHEET_TEXT || column->kind == PL_SHEET_NAME;
}

static const char *cell_text(const struct pl_sheet *sheet, const struct pl_sheet_row *row, int column,
                             char room[NUMBER_BYTES])
{
    static const struct unit counts[] = { { 1, "" }, { 1e3, "k" }, { 1e6, "M" }, { 1e9, "G" }, { 0, NULL } };
    static const struct unit times[] = { { 1, " ms" },   { 1e3, " s" },   { 6e4, " min" },
                                         { 36e5, " h" }, { 864e5, " d" }, { 0, NULL } };
    static const struct unit sizes[] = { { 1, " B" },    { 1e3, " kB" },  { 1e6, " MB" },
                                         { 1e9, " GB" }, { 1e12, " TB" }, { 0, NULL } };
    enum pl_sheet_kind kind = sheet->columns[column].kind;
    double number = row->numbers[column];

    if (has_texts(&sheet->columns[column]))
        return row->texts[column] != NULL ? row->texts[column] : "";
    if (isnan(number))
        return "";
    if (kind == PL_SHEET_ID || number <= 0)
        snprintf(room, NUMBER_BYTES, "%.0f", fmax(number, 0));
    else if (kind == PL_SHEET_PERCENT)
        snprintf(room, NUMBER_BYTES, "%.0f%%", 100 * number);
    else if (kind == PL_SHEET_MS && number < 0.995)
        snprintf(room, NUMBER_BYTES, "%.2f ms", number);
    else
        format_scaled(number, kind == PL_SHEET_COUNT ? counts : kind == PL_SHEET_MS ? times : sizes, room);
    return room;
}

int pl_sheet_print_text(const char *text, int width, FILE *out)
{
    struct pl_bytes shown = pl_str(text);
    bool is_cut = pl_grid_text_width(shown) > width;

    if (width <= 0)
        return 0;
    if (is_cut)
        shown = pl_grid_text_cut(shown, width - 1);
    pl_grid_print_text(shown, out);
    fputs(is_cut ? "…" : "", out);
    return pl_grid_text_width(shown) + is_cut;
}

/* ---- long names --------------------------------------------------------------------------------------- */

enum { SHORT_NAME_BYTES = 3 * TEXT_BYTES_MAX }; /* an ellipsis has three bytes, and may replace one */

/* Mark both ends of a name, and each byte at which another name of the column begins to differ from it. */
static void mark_differences(const struct pl_sheet *sheet, int column, struct pl_bytes name, bool *marks)
{
    marks[0] = marks[name.len - 1] = true;
    for (size_t i = 0; i < pl_sheet_row_count(sheet); i++) {
        const char *other = pl_sheet_row(sheet, i)->texts[column];
        size_t at = 0;

        while (other != NULL && at < name.len - 1 && other[at] == name.data[at])
            at++;
        marks[at] = true;
    }
}

/* Copy the characters that are at most `reach` bytes away from a mark, with an ellipsis for each gap. */
static void keep_near_marks(struct pl_bytes name, const bool *marks, size_t reach, char *out)
{
    bool keeps = true;

    for (size_t at = 0; at < name.len; at++) {
        size_t from = at > reach ? at - reach : 0, to = at + reach < name.len ? at + reach + 1 : name.len;
        bool kept_last = keeps, begins_character = (name.data[at] & 0xC0) != 0x80;

        if (begins_character)
            keeps = memchr(marks + from, true, to - from) != NULL;
        if (keeps)
            *out++ = name.data[at];
        else if (kept_last)
            out = stpcpy(out, "…");
    }
    *out = '\0';
}

/* Generated names often share a long beginning, a long end, or both. Returns `text` or `out`. */
static const char *shorten_name(const struct pl_sheet *sheet, int column, const char *text, int width,
                                char out[SHORT_NAME_BYTES])
{
    struct pl_bytes name = pl_bytes_shortened(pl_str(text), TEXT_BYTES_MAX - 1);
    bool marks[TEXT_BYTES_MAX] = { false };
    size_t reach = (size_t)width / 2;

    if (pl_grid_text_width(name) <= width)
        return text;
    mark_differences(sheet, column, name, marks);
    do
        keep_near_marks(name, marks, reach, out);
    while (pl_grid_text_width(pl_str(out)) > width && reach-- > 0);
    return out;
}

/* ---- the layout --------------------------------------------------------------------------------------- */

struct layout {
    int count;
    int needed[PL_SHEET_COLUMNS_MAX], widths[PL_SHEET_COLUMNS_MAX]; /* 0: the column is left out */
    char first_title[64];
};

static const char *title_of(const struct pl_sheet *sheet, const struct layout *layout, int column)
{
    return column == 0 ? layout->first_title : sheet->columns[column].title;
}

static int needed_width(const struct pl_sheet *sheet, const struct layout *layout, int column,
                        size_t row_count)
{
    int widest = 0, title = (int)strlen(title_of(sheet, layout, column));
    int least = column == 0                                 ? FIRST_WIDTH_MIN
                : sheet->columns[column].kind > PL_SHEET_ID ? NUMBER_WIDTH_MIN
                                                            : 0;
    char room[NUMBER_BYTES];

    for (size_t i = 0; i < row_count; i++) {
        int width = pl_grid_text_width(pl_str(cell_text(sheet, pl_sheet_row(sheet, i), column, room)));

        widest = width > widest ? width : widest;
    }
    if (widest == 0 && column > 0)
        return 0;
    widest = widest > title ? widest : title;
    return widest > least ? widest : least;
}

static int total_width(const struct layout *layout)
{
    int total = -GAP;

    for (int i = 0; i < layout->count; i++)
        total += layout->widths[i] > 0 ? layout->widths[i] + GAP : 0;
    return total;
}

/* False: only those are left that must stay. */
static bool leave_one_out(const struct pl_sheet *sheet, struct layout *layout)
{
    int least = 0;

    for (int i = 1; i < layout->count; i++)
        if (layout->widths[i] > 0 && sheet->columns[i].rank > sheet->columns[least].rank)
            least = i;
    if (least > 0)
        layout->widths[least] = 0;
    return least > 0;
}

static void lay_out(const struct pl_sheet *sheet, size_t row_count, int width, struct layout *layout)
{
    for (int i = 0; sheet->columns[i].title != NULL; i++, layout->count++) {
        int share = i == 0 && sheet->columns[i].kind == PL_SHEET_NAME ? width * FIRST_NAME_PERCENT / 100 : 0;
        int most = share > CUT_WIDTH_MIN ? share : CUT_WIDTH_MIN;

        layout->needed[i] = needed_width(sheet, layout, i, row_count);
        layout->widths[i] = layout->needed[i] > most ? most : layout->needed[i];
    }
    while (total_width(layout) > width && leave_one_out(sheet, layout))
        continue;
    for (int i = 0; i < layout->count; i++) {
        int spare = width - total_width(layout), lacking = layout->needed[i] - layout->widths[i];

        if (layout->widths[i] > 0 && spare > 0 && lacking > 0)
            layout->widths[i] += lacking < spare ? lacking : spare;
    }
}

/* `row` is NULL for the titles. Returns the width of the line. */
static int print_line(const struct pl_sheet *sheet, const struct layout *layout,
                      const struct pl_sheet_row *row, int width, FILE *out)
{
    int printed = 0;

    for (int i = 0, begin = 0; i < layout->count; i++) {
        char room[SHORT_NAME_BYTES];
        const char *text = row == NULL ? title_of(sheet, layout, i) : cell_text(sheet, row, i, room);
        int end = begin + layout->widths[i];
        int at = has_texts(&sheet->columns[i]) ? begin : end - (int)strlen(text);

        if (layout->widths[i] == 0)
            continue;
        if (row != NULL && sheet->columns[i].kind == PL_SHEET_NAME)
            text = shorten_name(sheet, i, text, layout->widths[i], room);
        if (text[0] != '\0' && at < width) {
            fprintf(out, "%*s", at - printed, "");
            printed = at + pl_sheet_print_text(text, (end < width ? end : width) - at, out);
        }
        begin = end + GAP;
    }
    return printed;
}

void pl_sheet_print(struct pl_sheet *sheet, size_t rows_max, int width, bool is_terminal, FILE *out)
{
    size_t count = pl_sheet_row_count(sheet), shown = count < rows_max ? count : rows_max;
    struct layout layout = { 0 };
    int printed;

    if (count > 1)
        qsort(sheet->rows.data, count, sizeof(struct pl_sheet_row), heaviest_first);
    snprintf(layout.first_title, sizeof layout.first_title, shown < count ? "%s (+%zu)" : "%s",
             sheet->columns[0].title, count - shown);
    lay_out(sheet, shown, width, &layout);
    fputs(is_terminal ? "\033[7m" : "", out);
    printed = print_line(sheet, &layout, NULL, width, out);
    if (count == 0 && printed + GAP < width) {
        printed += fprintf(out, "%*s", GAP, "");
        printed +=
            pl_sheet_print_text(sheet->when_empty != NULL ? sheet->when_empty : "none", width - printed, out);
    }
    if (is_terminal)
        fprintf(out, "%*s\033[m", width - printed, "");
    fputc('\n', out);
    for (size_t i = 0; i < shown; i++) {
        print_line(sheet, &layout, pl_sheet_row(sheet, i), width, out);
        fputc('\n', out);
    }
}
