/* SPDX-License-Identifier: MIT */
#include "cli/format/csv_columns.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#define KIND(name) (1u << PL_CELL_##name)

enum {
    ALL = KIND(MAYBE_CODE) - 1,
    LOOKALIKES = KIND(MAYBE_CODE) | KIND(MAYBE_VERSION) | KIND(MAYBE_LIST) | KIND(MAYBE_ADDRESS),
    EITHER_MARK = KIND(MAYBE_POINT) | KIND(MAYBE_COMMA),
    WITH_MARK = KIND(POINT) | KIND(COMMA) | EITHER_MARK,
    NUMBERS = KIND(INTEGER) | WITH_MARK,
    DATES = KIND(DMY) | KIND(MDY) | KIND(DATE) | KIND(CLEAR_DATE), /* that are converted without a flag */
    DOCUMENTS = KIND(TYPED) | KIND(BRACKETS),
    PRESENT = ALL & ~KIND(MISSING),
    RARE_ONE_IN = 10, /* fewer numbers among text, such as the title 1984, are text too */
};

const char *pl_column_type_name(enum pl_column_type type)
{
    static const char *const names[] = {
        "", "S", "N", "B", "BOOL", "JSON", "L", "M", "SS", "NS", "BS", "NULL"
    };

    return names[type];
}

enum pl_column_type pl_column_type_of(enum pl_type type)
{
    static const enum pl_column_type scalars[] = { [PL_TYPE_S] = PL_COLUMN_S,
                                                   [PL_TYPE_N] = PL_COLUMN_N,
                                                   [PL_TYPE_B] = PL_COLUMN_B,
                                                   [PL_TYPE_BOOL] = PL_COLUMN_BOOL };

    return type <= PL_TYPE_BOOL ? scalars[type] : PL_COLUMN_JSON;
}

enum pl_column_type pl_column_type_named(struct pl_bytes name)
{
    for (enum pl_column_type type = PL_COLUMN_S; type <= PL_COLUMN_NULL; type++)
        if (pl_bytes_equal(name, pl_str(pl_column_type_name(type))))
            return type;
    return PL_COLUMN_UNKNOWN;
}

static bool remove_suffix(struct pl_bytes *text, const char *suffix)
{
    size_t len = strlen(suffix);

    if (text->len < len || memcmp(text->data + text->len - len, suffix, len) != 0)
        return false;
    text->len -= len;
    return true;
}

/* Remove the capital letters at the end of `text`, and return the type that they name. */
static enum pl_column_type remove_type(struct pl_bytes *text)
{
    size_t end = text->len;

    while (text->len > 0 && text->data[text->len - 1] >= 'A' && text->data[text->len - 1] <= 'Z')
        text->len--;
    return text->len == end ? PL_COLUMN_UNKNOWN
                            : pl_column_type_named(pl_bytes(text->data + text->len, end - text->len));
}

struct pl_bytes pl_column_unescape(struct pl_bytes text)
{
    return text.len > 0 && text.data[0] == '\'' ? pl_bytes(text.data + 1, text.len - 1) : text;
}

struct pl_column_title pl_column_title_parse(struct pl_bytes text)
{
    struct pl_column_title title = { .name = text };

    title.is_escaped = remove_suffix(&title.name, PL_COLUMN_ESCAPED);
    title.type = remove_type(&title.name);
    if (title.type == PL_COLUMN_UNKNOWN || title.type > PL_COLUMN_JSON || !remove_suffix(&title.name, ":"))
        return (struct pl_column_title){ .name = text };
    if (title.is_escaped)
        title.name = pl_column_unescape(title.name);
    return title;
}

struct pl_column_title pl_column_title_parse_console(struct pl_bytes text)
{
    struct pl_bytes rest = pl_bytes_trim(text);
    const char *bracket = remove_suffix(&rest, ")") ? memrchr(rest.data, '(', rest.len) : NULL;

    for (enum pl_column_type type = PL_COLUMN_S; bracket != NULL && type <= PL_COLUMN_NULL; type++) {
        struct pl_bytes name = pl_bytes(rest.data, (size_t)(bracket - rest.data));

        if (pl_name_equal_ignoring_case(pl_bytes(bracket + 1, rest.len - name.len - 1),
                                        pl_str(pl_column_type_name(type))) &&
            remove_suffix(&name, " "))
            return (struct pl_column_title){ .name = name, .type = type };
    }
    return (struct pl_column_title){ .name = text };
}

static void count_cell(struct pl_column_cells *cells, struct pl_bytes text, uint64_t line)
{
    if (cells->count++ > 0)
        return;
    cells->line = line;
    memcpy(cells->sample, text.data, pl_bytes_shortened(text, sizeof cells->sample - 1).len);
}

/* Numbers of three digits each, separated by commas. */
static bool is_list(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (i % 4 == 3 ? text.data[i] != ',' : text.data[i] < (i % 4 == 0 ? '1' : '0') || text.data[i] > '9')
            return false;
    return text.len % 4 == 3;
}

static bool is_address(struct pl_bytes text)
{
    char copy[INET_ADDRSTRLEN] = "";
    struct in_addr address;

    return text.len < sizeof copy && inet_pton(AF_INET, memcpy(copy, text.data, text.len), &address) == 1;
}

static void observe_number(struct pl_column *column, struct pl_bytes text, uint64_t line)
{
    struct pl_bytes rest = text;
    uint64_t whole = 0;

    for (; rest.len > 0 && isdigit((uint8_t)*rest.data); rest.data++, rest.len--)
        whole = (whole * 10 + (uint64_t)(*rest.data - '0')) % 64;
    if (rest.len < 2 || rest.len == text.len)
        return;
    column->has_padded_fraction |= rest.len > 2 && pl_bytes_has_prefix(rest, pl_str(".0"));
    if (tolower((uint8_t)rest.data[0]) == 'e' && isdigit((uint8_t)rest.data[1])) {
        count_cell(&column->cells[PL_CELL_MAYBE_CODE], text, line);
    } else if (pl_bytes_equal(rest, pl_str(".1")) || pl_bytes_equal(rest, pl_str(".9"))) {
        column->before_tenth |= UINT64_C(1) << whole;
    } else if (pl_bytes_equal(rest, pl_str(".10"))) {
        column->tenth |= UINT64_C(1) << whole;
        count_cell(&column->cells[PL_CELL_MAYBE_VERSION], text, line);
    } else if (is_list(text)) {
        count_cell(&column->cells[PL_CELL_MAYBE_LIST], text, line);
    } else if (rest.len == strlen(".168.100.200") && is_address(text)) {
        count_cell(&column->cells[PL_CELL_MAYBE_ADDRESS], text, line);
    }
}

void pl_column_observe(struct pl_column *column, struct pl_bytes text, uint64_t line)
{
    enum pl_cell_kind kind = pl_cell_kind(text);

    count_cell(&column->cells[kind], text, line);
    if (NUMBERS >> kind & 1)
        observe_number(column, pl_bytes_trim(text), line);
}

static uint64_t count_of(const struct pl_column *column, unsigned kinds)
{
    uint64_t count = 0;

    for (int kind = 0; kind < PL_CELL_KINDS; kind++)
        count += kinds >> kind & 1 ? column->cells[kind].count : 0;
    return count;
}

uint64_t pl_column_cell_count(const struct pl_column *column)
{
    return count_of(column, ALL);
}

/* ---- naming what is ambiguous ----------------------------------------------------------------------- */

static void show_sample(struct pl_buf *out, const struct pl_column *column, unsigned kinds)
{
    int kind = 0;

    while (count_of(column, kinds & 1u << kind) == 0)
        kind++;
    pl_buf_append_format(out, "\"%s\" (line %" PRIu64 ")", column->cells[kind].sample,
                         column->cells[kind].line);
}

/* Begin a line about a column that has cells of `kinds`, and of `others` unless that is 0. */
static void show_problem(struct pl_buf *out, const struct pl_column *column, unsigned kinds, unsigned others,
                         const char *advice)
{
    pl_buf_append_format(out, "\n  column %.*s has ", (int)column->name.len, column->name.data);
    show_sample(out, column, kinds);
    if (others != 0) {
        pl_buf_append_bytes(out, pl_str(" and "));
        show_sample(out, column, others);
    }
    pl_buf_append_format(out, ": %s", advice);
}

/* ---- resolving -------------------------------------------------------------------------------------- */

static enum pl_column_type key_type(const struct pl_table *table, struct pl_bytes name)
{
    const struct pl_key_attribute *key = pl_table_find_key(table, name);

    return key == NULL ? PL_COLUMN_UNKNOWN : pl_column_type_of(key->type);
}

/* A text index also reads lists, so cells in DynamoDB's JSON keep their type. */
static enum pl_column_type searched_type(const struct pl_table *table, const struct pl_column *column)
{
    bool is_text;
    enum pl_type type = pl_format_searched_type(table, column->name, &is_text);

    return type == 0 || (is_text && count_of(column, KIND(TYPED)) > 0) ? PL_COLUMN_UNKNOWN
                                                                       : pl_column_type_of(type);
}

/* Lists and maps may be in plain JSON, or in DynamoDB's. */
void pl_column_take_table_type(struct pl_column *column, const struct pl_table *table)
{
    const struct pl_declared_type *declared = pl_declared_types_find(table->attributes, column->name);

    if (declared == NULL || column->declared != PL_COLUMN_UNKNOWN)
        return;
    column->is_declared_by_table = true;
    column->declared = pl_column_type_named(pl_str(pl_type_name(declared->type)));
    if ((declared->type == PL_TYPE_L || declared->type == PL_TYPE_M) &&
        count_of(column, PRESENT & ~DOCUMENTS) > 0)
        column->declared = PL_COLUMN_JSON;
}

static enum pl_column_type infer_document_type(const struct pl_column *column, struct pl_buf *problems)
{
    enum pl_column_type type = column->cells[PL_CELL_TYPED].sample[0] == '{' ? PL_COLUMN_M : PL_COLUMN_L;

    if (count_of(column, PRESENT & ~DOCUMENTS) == 0)
        return type;
    show_problem(problems, column, KIND(TYPED), PRESENT & ~DOCUMENTS, "DynamoDB's JSON or text? Add ");
    pl_buf_append_format(problems, "--type '%.*s:S', or :%s to reject the other rows", (int)column->name.len,
                         column->name.data, pl_column_type_name(type));
    return PL_COLUMN_UNKNOWN;
}

static enum pl_column_type infer_type(const struct pl_column *column, struct pl_buf *problems)
{
    uint64_t all = count_of(column, ALL), numbers = count_of(column, NUMBERS);
    bool are_rare = numbers * RARE_ONE_IN < all;

    if (all > 0 && count_of(column, KIND(BOOL)) == all)
        return PL_COLUMN_BOOL;
    if (numbers > 0 && numbers == count_of(column, PRESENT) && !(are_rare && column->keeps_rare_numbers))
        return PL_COLUMN_N;
    if (count_of(column, KIND(TYPED)) > 0 && !column->keeps_typed_json)
        return infer_document_type(column, problems);
    if (all == 0 || count_of(column, KIND(CODE)) > 0 || are_rare)
        return PL_COLUMN_S;
    show_problem(problems, column, NUMBERS, PRESENT & ~NUMBERS, "numbers or text? Add ");
    pl_buf_append_format(problems,
                         "--type '%.*s:S', or :N to reject the rows without a number, or --null WORD",
                         (int)column->name.len, column->name.data);
    return PL_COLUMN_UNKNOWN;
}

/*
 * Programs write an exponent with a sign or a decimal mark, so 12E3 among integers may be a code. Versions count from
 * 1.1 through 1.9 to 1.10, whereas prices either have the same number of decimals, or sooner or later include a 1.05.
 */
static void check_numbers(const struct pl_column *column, bool is_key, struct pl_buf *problems)
{
    if (!is_key && count_of(column, KIND(MAYBE_CODE)) > 0 && count_of(column, WITH_MARK) == 0)
        show_problem(problems, column, KIND(MAYBE_CODE), 0, "a number or a code? Add ");
    else if ((column->before_tenth & column->tenth) != 0 && !column->has_padded_fraction)
        show_problem(problems, column, KIND(MAYBE_VERSION), 0, "a number or a version? Add ");
    else
        return;
    pl_buf_append_format(problems, "--type '%.*s:%s", (int)column->name.len, column->name.data,
                         is_key ? "N', or use a table in which this key is a string" : "S' or :N");
}

/* Expiry ignores all but numbers, so the items of a file that has dates there would stay for ever. */
static void check_ttl(const struct pl_column *column, struct pl_buf *problems)
{
    if (column->type != PL_COLUMN_S || count_of(column, PRESENT & ~NUMBERS) == 0)
        return;
    show_problem(problems, column, PRESENT & ~NUMBERS, 0, "it is the ttl, and text never expires. ");
    pl_buf_append_format(problems, "Write seconds since 1970, or add --raw --type '%.*s:S' to keep the text",
                         (int)column->name.len, column->name.data);
}

bool pl_column_needs_all_rows(const struct pl_column *column, const struct pl_table *table)
{
    if (column->declared != PL_COLUMN_UNKNOWN || pl_format_is_defined_name(table, column->name))
        return false;
    if (column->type == PL_COLUMN_N)
        return count_of(column, KIND(MISSING) | LOOKALIKES) > 0;
    return column->type == PL_COLUMN_S && column->dates == PL_DATES_TEXT &&
           count_of(column, NUMBERS | DATES | KIND(BOOL) | KIND(TYPED)) > 0;
}

/* The mark that the numbers of these columns prove, if they agree. */
static enum pl_decimal_mark proven_mark(const struct pl_column *columns, size_t count)
{
    bool point = false, comma = false;

    for (const struct pl_column *column = columns; column < columns + count; column++) {
        point |= column->type == PL_COLUMN_N && count_of(column, KIND(POINT)) > 0;
        comma |= column->type == PL_COLUMN_N && count_of(column, KIND(COMMA)) > 0;
    }
    return point == comma ? PL_DECIMAL_UNKNOWN : point ? PL_DECIMAL_POINT : PL_DECIMAL_COMMA;
}

/* In a comma-separated file, "2,4" is as likely a list as a number, unless such cells are the rule in their column. */
static bool may_be_lists(const struct pl_column *column, char delimiter)
{
    uint64_t with_comma = count_of(column, KIND(COMMA) | KIND(MAYBE_COMMA));

    return delimiter == ',' && strchr(column->cells[PL_CELL_COMMA].sample, '.') == NULL &&
           (with_comma < 2 || 2 * with_comma < count_of(column, NUMBERS));
}

/* The kind of cell that casts doubt on a column whose numbers prove the mark `own`, or 0. */
static unsigned maybe_text(const struct pl_column *column, enum pl_decimal_mark own, char delimiter)
{
    if (own == PL_DECIMAL_UNKNOWN || column->declared == PL_COLUMN_N)
        return 0;
    /* One cell such as 1,200,300 or 100,000,000 shows that the commas separate thousands. */
    if (own == PL_DECIMAL_POINT)
        return count_of(column, KIND(MAYBE_LIST)) == count_of(column, WITH_MARK) ? KIND(POINT) : 0;
    /* Few amounts look like an IP address by chance. */
    if (count_of(column, KIND(MAYBE_ADDRESS)) * RARE_ONE_IN >= count_of(column, KIND(COMMA)))
        return KIND(MAYBE_ADDRESS);
    return may_be_lists(column, delimiter) ? KIND(COMMA) : 0;
}

/*
 * Other columns can confirm that the mark in 1.234 or 1,234 is a decimal mark. They cannot prove that it separates
 * thousands, because files mix local prices with coordinates. The exception is "1,234" in a comma-separated file.
 */
static unsigned doubtful_kinds(enum pl_decimal_mark of_file, char delimiter)
{
    if (of_file == PL_DECIMAL_COMMA)
        return KIND(MAYBE_POINT);
    if (of_file == PL_DECIMAL_POINT)
        return delimiter == ',' ? 0 : KIND(MAYBE_COMMA);
    return delimiter == ',' ? KIND(MAYBE_COMMA) : EITHER_MARK;
}

static enum pl_decimal_mark infer_mark(const struct pl_column *column, enum pl_decimal_mark of_file,
                                       char delimiter, struct pl_buf *problems)
{
    static const char advice[] = "which is the decimal mark? Add --decimal point or --decimal comma";
    unsigned doubtful = doubtful_kinds(of_file, delimiter);
    enum pl_decimal_mark own = proven_mark(column, 1);
    unsigned text = maybe_text(column, own, delimiter);
    struct pl_bytes name = column->name;

    if (text != 0) {
        show_problem(problems, column, text, 0, "a number or text? Add ");
        pl_buf_append_format(problems, "--decimal %s or --type '%.*s:S'",
                             own == PL_DECIMAL_POINT ? "point" : "comma", (int)name.len, name.data);
    } else if (own != PL_DECIMAL_UNKNOWN) {
        return own;
    } else if (count_of(column, KIND(POINT)) > 0) {
        show_problem(problems, column, KIND(POINT), KIND(COMMA), advice);
    } else if (count_of(column, doubtful) > 0) {
        show_problem(problems, column, doubtful, 0, advice);
        pl_buf_append_format(problems, "; for this column alone, --decimal '%.*s:point' or :comma",
                             (int)name.len, name.data);
    }
    return of_file != PL_DECIMAL_UNKNOWN ? of_file : PL_DECIMAL_POINT;
}

/* True if most cells are of `kinds`, or some are and the others have the form that those would get. */
static bool has_dates(const struct pl_column *column, unsigned kinds)
{
    uint64_t count = count_of(column, kinds);

    return 2 * count > count_of(column, ALL) ||
           (count > 0 && count_of(column, ALL & ~kinds & ~KIND(ISO_DATE)) == 0);
}

/* Programs ask for an item by the key that they know, so only a flag that names the column may rewrite one. */
static void show_key_of_dates(const struct pl_column *column, unsigned kinds, struct pl_buf *problems)
{
    int len = (int)column->name.len;

    show_problem(problems, column, kinds, 0, "dates in a key. Add ");
    pl_buf_append_format(
        problems,
        "--type '%.*s:S' to keep them as they are, or --dates '%.*s:dmy' or :mdy to store them as YYYY-MM-DD",
        len, column->name.data, len, column->name.data);
}

static enum pl_date_order infer_order(const struct pl_column *column, struct pl_buf *problems)
{
    static const char advice[] = "day or month first? Add --dates dmy, --dates mdy or --dates text";
    bool dmy = count_of(column, KIND(DMY)) > 0, mdy = count_of(column, KIND(MDY)) > 0;
    unsigned others = ALL & ~DATES & ~KIND(ISO_DATE);

    if (count_of(column, others) > 0)
        show_problem(
            problems, column, DATES, others,
            "dates or text? Add --dates text, or --dates dmy or mdy to reject the rows without a date");
    else if (dmy && mdy)
        show_problem(problems, column, KIND(DMY), KIND(MDY), advice);
    else if (!dmy && !mdy && count_of(column, KIND(DATE)) > 0)
        show_problem(problems, column, KIND(DATE), 0, advice);
    return mdy ? PL_DATES_MDY : PL_DATES_DMY;
}

static enum pl_date_order infer_dates(const struct pl_column *column, bool is_key, enum pl_date_order given,
                                      struct pl_buf *problems)
{
    unsigned kinds = given == PL_DATES_UNKNOWN ? DATES : DATES | KIND(FAR_DATE);
    bool is_kept =
        column->is_declared_by_table ? given == PL_DATES_UNKNOWN : column->declared != PL_COLUMN_UNKNOWN;

    if (column->type != PL_COLUMN_S)
        return PL_DATES_TEXT;
    if (column->dates != PL_DATES_UNKNOWN)
        return column->dates;
    if (is_kept || given == PL_DATES_TEXT || !has_dates(column, kinds))
        return PL_DATES_TEXT;
    if (is_key) {
        show_key_of_dates(column, kinds, problems);
        return PL_DATES_TEXT;
    }
    return given != PL_DATES_UNKNOWN ? given : infer_order(column, problems);
}

int pl_columns_resolve(struct pl_column *columns, size_t count, const struct pl_table *table,
                       const struct pl_read_options *options, struct pl_reason *why)
{
    struct pl_buf problems = { 0 };
    enum pl_decimal_mark of_file;
    int rc;

    for (struct pl_column *column = columns; column < columns + count; column++) {
        enum pl_column_type of_key = key_type(table, column->name);

        column->type = column->declared != PL_COLUMN_UNKNOWN ? column->declared : of_key;
        if (column->type == PL_COLUMN_UNKNOWN)
            column->type = searched_type(table, column);
        if (column->type == PL_COLUMN_UNKNOWN)
            column->type = infer_type(column, &problems);
        if (column->type == PL_COLUMN_N && column->declared == PL_COLUMN_UNKNOWN)
            check_numbers(column, of_key != PL_COLUMN_UNKNOWN, &problems);
        if (column->declared == PL_COLUMN_UNKNOWN && of_key == PL_COLUMN_UNKNOWN && column->name.len > 0 &&
            pl_bytes_equal(column->name, table->ttl_attribute))
            check_ttl(column, &problems);
        column->dates = infer_dates(column, of_key != PL_COLUMN_UNKNOWN, options->dates, &problems);
        if (column->decimal == PL_DECIMAL_UNKNOWN)
            column->decimal = options->decimal;
    }
    of_file = proven_mark(columns, count);
    for (struct pl_column *column = columns; column < columns + count; column++)
        if (column->type == PL_COLUMN_N && column->decimal == PL_DECIMAL_UNKNOWN)
            column->decimal = infer_mark(column, of_file, options->delimiter, &problems);
    rc = pl_buf_status(&problems);
    if (problems.len > 0)
        rc = pl_reason_set(why, PL_EINVALID, "the file is ambiguous, and nothing was imported:%.*s",
                           (int)problems.len, problems.data);
    pl_buf_deinit(&problems);
    return rc;
}
