/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_header.h"

#include "model/key.h"

#include <inttypes.h>
#include <stdlib.h>

enum { HEADER_LINE_MAX = 100, QUOTED_BYTES_MAX = 100 };

/* ---- recognizing a header --------------------------------------------------------------------------- */

static struct pl_bytes text_of(const struct pl_cell *cell)
{
    return cell->quoted ? cell->text : pl_bytes_trim(cell->text);
}

/* Joined files have byte-order marks in the middle. */
static struct pl_bytes without_bom(struct pl_bytes text)
{
    struct pl_bytes bom = pl_str("\xEF\xBB\xBF");

    return pl_bytes_has_prefix(text, bom) ? pl_bytes(text.data + bom.len, text.len - bom.len) : text;
}

bool pl_csv_header_cell_names(struct pl_bytes text, struct pl_bytes key)
{
    /* This is called for every cell, and the last byte rules out most of them. */
    if (text.len == 0 || ((text.data[text.len - 1] | ' ') != (key.data[key.len - 1] | ' ') &&
                          strchr("SNBLd) \t", text.data[text.len - 1]) == NULL))
        return false;
    text = without_bom(text);
    key = without_bom(key);
    return pl_name_equal_ignoring_case(pl_column_title_parse(text).name, key) ||
           pl_name_equal_ignoring_case(pl_column_title_parse_console(text).name, key);
}

/* Returns the record's `count` if no cell names the key. */
static size_t position_of(const struct pl_csv_records *records, const struct pl_key_attribute *key)
{
    size_t i = 0;

    while (i < records->count && !pl_csv_header_cell_names(text_of(&records->cells[i]), key->name))
        i++;
    return i;
}

static bool names_keys(const struct pl_csv_records *records, const struct pl_key_schema *keys)
{
    return records->fault == NULL && position_of(records, keys->partition) < records->count &&
           (keys->sort_count == 0 || position_of(records, keys->sort) < records->count);
}

/* A row of data can name the key by chance, such as the state ID, but then it rarely has the same spelling. */
static bool spells_key_exactly(const struct pl_csv_records *records, const struct pl_key_schema *keys)
{
    return pl_bytes_has_prefix(text_of(&records->cells[position_of(records, keys->partition)]),
                               keys->partition->name);
}

bool pl_csv_header_is_repeated(const struct pl_csv_header *header, const struct pl_csv_records *records)
{
    if (pl_bytes_equal(without_bom(pl_input_without_line_end(pl_buf_view(&records->text))), header->text))
        return true;
    if (records->count < header->column_count)
        return false;
    for (size_t i = 0; i < header->column_count; i++)
        if (!pl_name_equal_ignoring_case(text_of(&records->cells[i]), header->titles[i]))
            return false;
    return header->column_count > 1 && pl_csv_records_width(records) == header->column_count;
}

bool pl_csv_header_is_underline(const struct pl_csv_header *header, const struct pl_csv_records *records)
{
    if (records->line != header->body_line || records->count != header->column_count || records->count < 2)
        return false;
    for (size_t i = 0; i < records->count; i++) {
        struct pl_bytes text = records->cells[i].text;

        if (text.len < header->titles[i].len)
            return false;
        for (size_t at = 0; at < text.len; at++)
            if (text.data[at] != '-')
                return false;
    }
    return true;
}

static int compare_titles(const void *left, const void *right)
{
    const struct pl_bytes *a = left, *b = right;

    return a->len != b->len ? (a->len < b->len ? -1 : 1) : strncasecmp(a->data, b->data, a->len);
}

static bool shares_another_title(const struct pl_csv_header *header, const struct pl_csv_records *records)
{
    for (size_t i = 0; i < records->count && header->other_title_count > 0; i++) {
        struct pl_bytes text = without_bom(text_of(&records->cells[i]));

        if (bsearch(&text, header->other_titles, header->other_title_count, sizeof text, compare_titles) !=
            NULL)
            return true;
    }
    return false;
}

static bool is_rival(const struct pl_csv_header *header, const struct pl_csv_records *records,
                     uint64_t previous_line)
{
    const struct pl_key_schema *keys = &header->job->table->keys;
    bool is_first = previous_line<header->body_line, follows_gap = records->line> previous_line + 1;

    if (pl_csv_records_width(records) > header->column_count || shares_another_title(header, records))
        return true;
    if (position_of(records, keys->partition) == 0 && is_first && header->column_count > 1)
        return true;
    return spells_key_exactly(records, keys) && (follows_gap || (is_first && header->key_column > 0));
}

int pl_csv_header_check_rival(const struct pl_csv_header *header, const struct pl_csv_records *records,
                              uint64_t previous_line, struct pl_reason *why)
{
    const struct pl_key_schema *keys = &header->job->table->keys;

    if (header->job->options.header_line > 0 || !names_keys(records, keys))
        return 0;
    if (is_rival(header, records, previous_line))
        return pl_reason_set(why, PL_EINVALID,
                             "%s: lines %" PRIu64 " and %" PRIu64
                             " both look like a header, and nothing was imported. Add --header LINE, or "
                             "split the file if it has two tables",
                             records->input->name, header->line, records->line);
    if (position_of(records, keys->partition) == header->key_column)
        header->job->note("warning: %s:%" PRIu64 " could be another header, and is read as an item",
                          records->input->name, records->line);
    return 0;
}

/* ---- finding it ------------------------------------------------------------------------------------- */

struct candidate {
    uint64_t line;       /* 0: none was found */
    uint64_t first_line; /* of the first row that names the keys, which may have been a title */
    size_t width, key_column;
    char delimiter;
};

/* Was `earlier` only a title, such as "Sorted by,Id"? The last record names the keys too, and no data lies between them. */
static bool supersedes(const struct pl_csv_records *records, const struct pl_key_schema *keys,
                       const struct candidate *earlier)
{
    return pl_csv_records_width(records) > earlier->width ||
           (records->line > earlier->line + 1 &&
            position_of(records, keys->partition) < earlier->key_column && spells_key_exactly(records, keys));
}

static bool is_data(const struct pl_csv_records *records, const struct candidate *header)
{
    return header->width > 1 && records->count >= header->width &&
           !pl_cell_is_empty(&records->cells[header->key_column]);
}

static int find_candidate(const struct pl_read_job *job, struct pl_csv_records *records,
                          struct candidate *out, struct pl_reason *why)
{
    const struct pl_key_schema *keys = &job->table->keys;
    uint64_t given = job->options.header_line, last_line = given > 0 ? given : HEADER_LINE_MAX;
    int rc = pl_csv_records_seek(records, given, why);

    while (rc >= 0 && (rc = pl_csv_records_next(records, why)) == 1 && records->line <= last_line) {
        if (names_keys(records, keys) && (out->line == 0 || supersedes(records, keys, out))) {
            out->first_line = out->line == 0 ? records->line : out->first_line;
            out->line = records->line;
            out->width = pl_csv_records_width(records);
            out->key_column = position_of(records, keys->partition);
        } else if (is_data(records, out)) {
            break;
        }
    }
    return rc == 1 || rc == PL_ESYNTAX ? 0 : rc;
}

static int no_header(const struct pl_key_schema *keys, struct pl_input *input, struct pl_reason *why)
{
    struct pl_bytes sort = keys->sort_count > 0 ? keys->sort->name : pl_str(""), first;

    if (pl_input_rewind(input, NULL) != 0 || pl_input_next(input, &first, NULL) != 1)
        first = pl_str("");
    if (pl_input_check_first_line(input, first, why) != 0)
        return PL_EINVALID;
    first = pl_bytes_shortened(pl_input_without_line_end(first), QUOTED_BYTES_MAX);
    return pl_reason_set(why, PL_EINVALID,
                         "%s has no header that names the table's key, %.*s%s%.*s: check the spelling, "
                         "or add --delimiter or --encoding. The file begins with: %.*s",
                         input->name, (int)keys->partition->name.len, keys->partition->name.data,
                         sort.len > 0 ? " and " : "", (int)sort.len, sort.data, (int)first.len, first.data);
}

/* Make the header the last record. Of two delimiters, the one that finds the keys earlier wins, and then the one that gives more columns. */
static int find_header(const struct pl_read_job *job, struct pl_csv_records *records, struct pl_reason *why)
{
    const char given[] = { job->options.delimiter, '\0' };
    struct candidate best = { .first_line = UINT64_MAX };
    int rc;

    records->trims = true;
    for (const char *delimiter = given[0] != '\0' ? given : ",;\t|"; *delimiter != '\0'; delimiter++) {
        struct candidate found = { .delimiter = *delimiter };

        records->delimiter = *delimiter;
        rc = find_candidate(job, records, &found, why);
        if (rc != 0)
            return rc;
        if (found.line > 0 && (found.first_line < best.first_line ||
                               (found.first_line == best.first_line && found.width > best.width)))
            best = found;
    }
    if (best.line == 0 && records->too_wide_line != 0)
        return pl_reason_set(
            why, PL_EINVALID, "%s: line %llu has more than %d columns, which is the limit for CSV",
            records->input->name, (unsigned long long)records->too_wide_line, PL_COLUMNS_MAX);
    if (best.line == 0)
        return no_header(&job->table->keys, records->input, why);
    records->delimiter = best.delimiter;
    rc = pl_csv_records_seek(records, best.line, why);
    if (rc == 0)
        rc = pl_csv_records_next(records, why);
    if (rc < 0)
        return rc;
    return rc == 1 && names_keys(records, &job->table->keys)
               ? 0
               : pl_reason_set(why, PL_EIO, "%s has changed while it was read", records->input->name);
}

/* Spaces belong to their cell, unless the header too has one after each delimiter. */
static bool is_padded(const struct pl_csv_records *header)
{
    size_t spaces = 0;
    bool quoted = false;

    for (size_t i = 0; i + 1 < header->text.len; i++) {
        quoted ^= header->text.data[i] == '"';
        spaces += !quoted && header->text.data[i] == header->delimiter && header->text.data[i + 1] == ' ';
    }
    return spaces > 0 && spaces + 1 == header->count;
}

/* ---- its columns ------------------------------------------------------------------------------------ */

static struct pl_column *find_column(const struct pl_csv_header *header, struct pl_bytes name)
{
    for (size_t i = 0; i < header->column_count && name.len > 0; i++)
        if (pl_bytes_equal(header->columns[i].name, name))
            return &header->columns[i];
    return NULL;
}

/* Brackets hold types only if the key has one too. In other files, "Force (N)" is a name. */
static bool is_console(const struct pl_csv_records *records, struct pl_bytes key)
{
    for (size_t i = 0; i < records->count; i++)
        if (pl_name_equal_ignoring_case(pl_column_title_parse(text_of(&records->cells[i])).name, key))
            return false;
    return true;
}

/* `slots` is a hash table with two for each column. Returns the slot of the first column with this name, or an empty one. */
static const struct pl_column **slot_of(const struct pl_csv_header *header, const struct pl_column **slots,
                                        struct pl_bytes name)
{
    size_t count = 2 * header->column_count, at = pl_key_hash(name) % count;

    while (slots[at] != NULL && !pl_bytes_equal(slots[at]->name, name))
        at = (at + 1) % count;
    return &slots[at];
}

static int name_column(struct pl_csv_header *header, const struct pl_csv_records *records, size_t i,
                       const struct pl_column **slots, struct pl_reason *why)
{
    struct pl_bytes text = text_of(&records->cells[i]);
    struct pl_column_title title;
    const struct pl_column *twin, **slot;

    header->titles[i] = text.len == 0 ? pl_str("") : pl_arena_copy(&header->arena, text);
    if (header->titles[i].data == NULL)
        return PL_ENOMEM;
    title = (header->is_console ? pl_column_title_parse_console : pl_column_title_parse)(header->titles[i]);
    if (text.len > 0 && i != header->key_column)
        header->other_titles[header->other_title_count++] = header->titles[i];
    slot = slot_of(header, slots, title.name);
    twin = *slot;
    if (twin == NULL && title.name.len > 0)
        *slot = &header->columns[i];
    /* The console gives an attribute one column for each of its types. */
    if (twin != NULL && (!header->is_console || twin->declared == title.type))
        return pl_reason_set(why, PL_EINVALID, "%s:%" PRIu64 ": the header has the column %.*s twice",
                             records->input->name, header->line, (int)title.name.len, title.name.data);
    header->has_escaped_column |= title.is_escaped;
    header->columns[i] =
        (struct pl_column){ .name = title.name, .declared = title.type, .is_escaped = title.is_escaped };
    /* Earlier releases exported strings with typed JSON in them without a type. The console quotes its header, and they did not. */
    header->columns[i].keeps_typed_json =
        records->delimiter == ',' && header->key_column == 0 && !records->cells[0].quoted;
    return 0;
}

/*
 * An export begins with the keys, followed by the other names in order. Earlier releases declared no type for strings
 * such as NULL with a few numbers among them.
 */
static bool may_be_export(const struct pl_csv_header *header, const struct pl_csv_records *records)
{
    const struct pl_key_schema *keys = &header->job->table->keys;

    for (size_t i = 2 + (size_t)keys->sort_count; i < header->column_count; i++)
        if (pl_bytes_compare(header->columns[i - 1].name, header->columns[i].name) > 0)
            return false;
    return header->line == 1 && records->delimiter == ',' && !records->cells[0].quoted &&
           pl_bytes_equal(header->columns[0].name, keys->partition->name);
}

static int name_columns(struct pl_csv_header *header, const struct pl_csv_records *records,
                        struct pl_reason *why)
{
    const struct pl_column **slots = pl_arena_zalloc(&header->arena, 2 * header->column_count, sizeof *slots);
    struct pl_bytes row_name = pl_str("RowName");
    int rc = 0;

    header->text = pl_arena_copy(&header->arena, pl_input_without_line_end(pl_buf_view(&records->text)));
    header->columns = pl_arena_zalloc(&header->arena, header->column_count, sizeof *header->columns);
    header->titles = pl_arena_zalloc(&header->arena, header->column_count, sizeof *header->titles);
    header->other_titles =
        pl_arena_zalloc(&header->arena, header->column_count, sizeof *header->other_titles);
    if (slots == NULL || header->text.data == NULL || header->columns == NULL || header->titles == NULL ||
        header->other_titles == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < header->column_count && rc == 0; i++)
        rc = name_column(header, records, i, slots, why);
    qsort(header->other_titles, header->other_title_count, sizeof *header->other_titles, compare_titles);
    if (rc == 0 && may_be_export(header, records))
        for (size_t i = 0; i < header->column_count; i++)
            header->columns[i].keeps_rare_numbers = true;
    header->has_row_names = header->titles[0].len == 0 && find_column(header, row_name) == NULL;
    if (header->has_row_names)
        header->columns[0].name = row_name;
    return rc;
}

/* ID stands for the key Id, unless there is a column Id too. */
static void respell_key(struct pl_csv_header *header, struct pl_bytes key)
{
    for (size_t i = 0; i < header->column_count; i++)
        if (pl_name_equal_ignoring_case(header->columns[i].name, key) && find_column(header, key) == NULL)
            header->columns[i].name = key;
}

/* A column with a declared type keeps its name, so that an export can preserve such an attribute. */
static void respell_other_names(struct pl_csv_header *header)
{
    for (struct pl_column *column = header->columns; column < header->columns + header->column_count;
         column++) {
        struct pl_bytes name = pl_format_similar_name(header->job->table, column->name);

        if (name.len == 0 || find_column(header, name) != NULL ||
            (column->declared != PL_COLUMN_UNKNOWN && !header->is_console))
            continue;
        header->job->note("column %.*s is stored as %.*s, as the table's definition spells it",
                          (int)column->name.len, column->name.data, (int)name.len, name.data);
        column->name = name;
    }
}

/* Split "COLUMN:WORD", where the column may be spelled as in the file or as in the table. NULL: there is no such column. */
static struct pl_column *split_option(const struct pl_csv_header *header, const char *option,
                                      const char **word)
{
    const char *colon = strrchr(option, ':');
    struct pl_bytes name = pl_bytes(option, colon == NULL ? 0 : (size_t)(colon - option));
    struct pl_column *column = find_column(header, name);

    *word = colon == NULL ? "" : colon + 1;
    for (size_t i = 0; i < header->column_count && column == NULL && name.len > 0; i++)
        if (pl_name_equal_ignoring_case(header->columns[i].name, name))
            column = &header->columns[i];
    return column;
}

static int apply_date_orders(struct pl_csv_header *header, struct pl_reason *why)
{
    const struct pl_option_list *orders = &header->job->options.date_orders;

    for (size_t i = 0; i < orders->count; i++) {
        const char *word;
        struct pl_column *column = split_option(header, orders->values[i], &word);
        enum pl_date_order order = strcmp(word, "dmy") == 0    ? PL_DATES_DMY
                                   : strcmp(word, "mdy") == 0  ? PL_DATES_MDY
                                   : strcmp(word, "text") == 0 ? PL_DATES_TEXT
                                                               : PL_DATES_UNKNOWN;

        if (column == NULL || order == PL_DATES_UNKNOWN)
            return pl_reason_set(why, PL_EINVALID,
                                 "--dates %s: expected a column of the file, a colon, and dmy, mdy or text",
                                 orders->values[i]);
        column->dates = order;
    }
    return 0;
}

static int apply_options(struct pl_csv_header *header, struct pl_reason *why)
{
    const struct pl_read_options *options = &header->job->options;
    const char *word;

    for (size_t i = 0; i < options->types.count; i++) {
        struct pl_column *column = split_option(header, options->types.values[i], &word);
        enum pl_column_type type = pl_column_type_named(pl_str(word));

        if (column == NULL || type == PL_COLUMN_UNKNOWN)
            return pl_reason_set(
                why, PL_EINVALID,
                "--type %s: expected a column of the file, a colon, and S, N, B, BOOL or JSON",
                options->types.values[i]);
        column->declared = type;
    }
    for (size_t i = 0; i < options->decimals.count; i++) {
        struct pl_column *column = split_option(header, options->decimals.values[i], &word);

        if (column == NULL || (strcmp(word, "point") != 0 && strcmp(word, "comma") != 0))
            return pl_reason_set(why, PL_EINVALID,
                                 "--decimal %s: expected a column of the file, a colon, and point or comma",
                                 options->decimals.values[i]);
        column->decimal = strcmp(word, "point") == 0 ? PL_DECIMAL_POINT : PL_DECIMAL_COMMA;
    }
    return apply_date_orders(header, why);
}

int pl_csv_header_read(struct pl_csv_header *header, const struct pl_read_job *job,
                       struct pl_csv_records *records, struct pl_reason *why)
{
    const struct pl_key_schema *keys = &job->table->keys;
    int rc = find_header(job, records, why);

    *header =
        (struct pl_csv_header){ .job = job, .line = records->line, .body_line = records->input->line + 1 };
    if (rc != 0)
        return rc;
    records->trims = is_padded(records);
    header->column_count = pl_csv_records_width(records);
    header->key_column = position_of(records, keys->partition);
    header->is_console = is_console(records, keys->partition->name);
    rc = name_columns(header, records, why);
    if (rc != 0)
        return rc;
    respell_key(header, keys->partition->name);
    if (keys->sort_count > 0)
        respell_key(header, keys->sort->name);
    respell_other_names(header);
    return apply_options(header, why);
}

int pl_csv_header_write_typed(const struct pl_csv_header *header, const struct pl_csv_records *records,
                              struct pl_buf *out)
{
    bool quotes = !records->ignores_quotes && memchr(header->text.data, '"', header->text.len) != NULL;

    for (size_t i = 0; i < header->column_count; i++) {
        /* A part of the row names could look like row numbers, so their column gets its name. */
        bool has_row_names = i == 0 && header->has_row_names && !header->columns[0].is_skipped;
        struct pl_bytes title = has_row_names ? header->columns[0].name : header->titles[i];

        if (i > 0)
            pl_buf_append_format(out, "%c%s", records->delimiter, records->trims ? " " : "");
        if (quotes)
            pl_buf_append_byte(out, '"');
        for (size_t at = 0; at < title.len; at++) {
            if (quotes && title.data[at] == '"')
                pl_buf_append_byte(out, '"');
            pl_buf_append(out, &title.data[at], 1);
        }
        if (title.len > 0 && pl_column_needs_all_rows(&header->columns[i], header->job->table))
            pl_buf_append_format(out, header->is_console ? " (%s)" : ":%s",
                                 pl_column_type_name(header->columns[i].type));
        if (quotes)
            pl_buf_append_byte(out, '"');
    }
    return pl_buf_status(out);
}

void pl_csv_header_deinit(struct pl_csv_header *header)
{
    pl_arena_deinit(&header->arena);
}
