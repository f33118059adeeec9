/* SPDX-License-Identifier: MIT */
#include "protocol/http/http_internal.h"

#include "base/error.h"
#include "base/wide.h"

/* --- the scan --- */

#if PL_WIDE
static pl_wide mark_controls(const char *from)
{
    pl_wide bytes = pl_wide_load(from);

    return (pl_wide)(((bytes < ' ') & (bytes != '\t')) | (bytes == 0x7f));
}
#endif

/* Is there a control character that is no tab? */
static bool has_controls(const char *line, size_t len)
{
#if PL_WIDE
    if (len >= PL_WIDE_BYTES) {
        pl_wide marks = mark_controls(line + len - PL_WIDE_BYTES); /* may overlap those before it */

        for (size_t i = 0; i + PL_WIDE_BYTES < len; i += PL_WIDE_BYTES)
            marks |= mark_controls(line + i);
        return pl_wide_first(marks) < PL_WIDE_BYTES;
    }
#endif
    for (size_t i = 0; i < len; i++) {
        unsigned char byte = (unsigned char)line[i];

        if ((byte < ' ' && byte != '\t') || byte == 0x7f)
            return true;
    }
    return false;
}

/*
 * A line may have no control characters except tabs, because some parsers end a line at a CR alone. It must
 * not begin with white space, because some parsers would join it to the line before it.
 */
static bool is_clean_line(const char *line, size_t len)
{
    if (len > 0 && (line[0] == ' ' || line[0] == '\t'))
        return false;
    return !has_controls(line, len);
}

/* METHOD SP target SP version, all printable ASCII, with exactly those two spaces. */
static bool is_clean_request_line(const char *line, size_t len)
{
    unsigned spaces = 0;

    for (size_t i = 0; i < len; i++) {
        unsigned char byte = (unsigned char)line[i];

        if (byte <= ' ' || byte >= 0x7f) {
            if (byte != ' ')
                return false;
            spaces++;
        }
    }
    return spaces == 2;
}

static unsigned judge_line(struct pl_http_scan *scan, const char *line, size_t len)
{
    if (len == 0 || line[len - 1] != '\r')
        return 400;
    len--;
    if (scan->line_len > 0)
        return is_clean_line(line, len) ? 0 : 400;
    if (len + 2 > PL_HTTP_LINE_MAX || !is_clean_request_line(line, len))
        return 400;
    scan->line_len = (uint32_t)len + 2;
    return 0;
}

static bool is_too_long(const struct pl_http_scan *scan, size_t len)
{
    return scan->line_len == 0 ? len > PL_HTTP_LINE_MAX : len - scan->line_len > PL_HTTP_FIELDS_MAX;
}

unsigned pl_http_scan_head(struct pl_http_scan *scan, struct pl_bytes in, size_t *len)
{
    *len = 0;
    while (scan->at < in.len) {
        const char *line = in.data + scan->at, *newline = memchr(line, '\n', in.len - scan->at);
        bool first = scan->line_len == 0;
        unsigned status;

        if (newline == NULL)
            return is_too_long(scan, in.len) ? 400 : 0;
        status = judge_line(scan, line, (size_t)(newline - line));
        scan->at = (uint32_t)(newline + 1 - in.data);
        if (status == 0 && is_too_long(scan, scan->at))
            status = 400;
        if (status != 0)
            return status;
        if (!first && newline - line == 1) {
            *len = scan->at;
            return 0;
        }
    }
    return 0;
}

/* --- the head --- */

static const struct pl_bytes field_names[PL_HTTP_FIELD_NAME_COUNT] = {
#define FIELD_TEXT(name, text) [PL_HTTP_##name] = { text, sizeof(text) - 1 },
    PL_HTTP_FIELD_MAP(FIELD_TEXT)
#undef FIELD_TEXT
};

/* Eight characters. Letters may differ in the bit that makes them small. */
static bool equal_eight(const char *a, const char *b)
{
    const uint64_t each = UINT64_C(0x0101010101010101), high = each * 0x80;
    uint64_t x, y, small, letters;

    memcpy(&x, a, 8);
    memcpy(&y, b, 8);
    if (x == y)
        return true;
    small = (x | each * ' ') & ~high;
    letters = (small + each * (0x80 - 'a')) & ~(small + each * (0x7f - 'z')) & ~x & high;
    return ((x ^ y) & ~(letters >> 2)) == 0;
}

static bool equal_one(char a, char b)
{
    char small = (char)(a | ' ');

    return a == b || (small == (b | ' ') && small >= 'a' && small <= 'z');
}

bool pl_http_word_equal(struct pl_bytes a, struct pl_bytes b)
{
    if (a.len != b.len)
        return false;
    if (a.len >= 8) {
        for (size_t i = 0; i + 8 < a.len; i += 8)
            if (!equal_eight(a.data + i, b.data + i))
                return false;
        return equal_eight(a.data + a.len - 8, b.data + a.len - 8); /* may overlap those before them */
    }
    for (size_t i = 0; i < a.len; i++)
        if (!equal_one(a.data[i], b.data[i]))
            return false;
    return true;
}

struct pl_bytes pl_http_find(const struct pl_http_head *head, struct pl_bytes name)
{
    for (uint16_t i = 0; i < head->field_count; i++)
        if (head->fields[i].name.len == name.len &&
            pl_http_word_equal(pl_http_text(head, head->fields[i].name), name))
            return pl_http_text(head, head->fields[i].value);
    return (struct pl_bytes){ 0 };
}

static struct pl_bytes before(struct pl_bytes text, char separator)
{
    const char *at = memchr(text.data, separator, text.len);

    return at == NULL ? text : pl_bytes(text.data, (size_t)(at - text.data));
}

static bool has_element(struct pl_bytes list, struct pl_bytes word)
{
    for (size_t at = 0; at < list.len;) {
        struct pl_bytes element = before(pl_bytes(list.data + at, list.len - at), ',');

        if (pl_http_word_equal(pl_bytes_trim(before(element, ';')), word))
            return true;
        at += element.len + 1;
    }
    return false;
}

bool pl_http_lists(const struct pl_http_head *head, const char *name, const char *word)
{
    for (uint16_t i = 0; i < head->field_count; i++)
        if (pl_http_word_equal(pl_http_text(head, head->fields[i].name), pl_str(name)) &&
            has_element(pl_http_text(head, head->fields[i].value), pl_str(word)))
            return true;
    return false;
}

struct pl_bytes pl_http_content_type(const struct pl_http_head *head)
{
    return pl_bytes_trim(before(pl_http_value(head, PL_HTTP_CONTENT_TYPE), ';'));
}

struct pl_bytes pl_http_value(const struct pl_http_head *head, enum pl_http_field_name name)
{
    return head->known[name] == 0 ? pl_bytes("", 0)
                                  : pl_http_text(head, head->fields[head->known[name] - 1].value);
}

/* The characters of a name, RFC 9110 5.6.2. */
static const bool in_names[256] = {
    ['0' ... '9'] = true, ['A' ... 'Z'] = true, ['a' ... 'z'] = true, ['!'] = true,  ['#'] = true,
    ['$'] = true,         ['%'] = true,         ['&'] = true,         ['\''] = true, ['*'] = true,
    ['+'] = true,         ['-'] = true,         ['.'] = true,         ['^'] = true,  ['_'] = true,
    ['`'] = true,         ['|'] = true,         ['~'] = true,
};

size_t pl_http_name_len(struct pl_bytes text)
{
    size_t len = 0;

#if PL_WIDE
    if (text.len >= PL_WIDE_BYTES) {
        pl_wide bytes = pl_wide_load(text.data), small = bytes | ' ';

        len = pl_wide_first((pl_wide)((small - 'a' > 'z' - 'a') & (bytes - '0' > 9) & (bytes != '-')));
    }
#endif
    while (len < text.len && in_names[(unsigned char)text.data[len]])
        len++;
    return len;
}

void pl_http_head_begin(struct pl_http_head *head, struct pl_bytes text)
{
    /* Clear everything but the array of fields, of which only `field_count` are used. */
    memset(head, 0, offsetof(struct pl_http_head, fields));
    memset(head->known, 0, sizeof head->known);
    head->text = text;
}

static bool may_repeat(unsigned name)
{
    return name == PL_HTTP_ACCEPT_ENCODING || name == PL_HTTP_ACCESS_CONTROL_REQUEST_HEADERS;
}

bool pl_http_head_know(struct pl_http_head *head, uint16_t field)
{
    struct pl_bytes name = pl_http_text(head, head->fields[field].name);

    for (unsigned known = 0; known < PL_HTTP_FIELD_NAME_COUNT; known++) {
        if (name.len != field_names[known].len || !pl_http_word_equal(name, field_names[known]))
            continue;
        if (head->known[known] != 0)
            return may_repeat(known);
        head->known[known] = (uint8_t)(field + 1);
        return true;
    }
    return true;
}

/* The state that llhttp's callbacks fill in. */
struct reading {
    llhttp_t parser;
    struct pl_http_head *head;
    bool in_value;   /* the last callback was for a value */
    unsigned status; /* why a callback ended the reading */
};

static struct reading *reading_of(llhttp_t *parser)
{
    return pl_container_of(parser, struct reading, parser);
}

/* A head is read in one piece, but llhttp may pass a word in several. */
static void extend(struct pl_http_head *head, struct pl_http_span *span, const char *at, size_t len)
{
    if (span->len == 0)
        span->at = (uint16_t)(at - head->text.data);
    span->len = (uint16_t)(at + len - head->text.data - span->at);
}

static int on_url(llhttp_t *parser, const char *at, size_t len)
{
    struct pl_http_head *head = reading_of(parser)->head;

    extend(head, &head->path, at, len);
    return 0;
}

static int on_method(llhttp_t *parser, const char *at, size_t len)
{
    struct pl_http_head *head = reading_of(parser)->head;

    extend(head, &head->method_word, at, len);
    return 0;
}

static int on_field(llhttp_t *parser, const char *at, size_t len)
{
    struct reading *reading = reading_of(parser);
    struct pl_http_head *head = reading->head;

    if (reading->in_value || head->field_count == 0) {
        if (head->field_count == PL_HTTP_FIELD_COUNT_MAX) {
            reading->status = 400;
            return -1;
        }
        head->fields[head->field_count++] = (struct pl_http_field){ 0 };
        reading->in_value = false;
    }
    extend(head, &head->fields[head->field_count - 1].name, at, len);
    return 0;
}

static int on_value(llhttp_t *parser, const char *at, size_t len)
{
    struct reading *reading = reading_of(parser);
    struct pl_http_head *head = reading->head;

    reading->in_value = true;
    extend(head, &head->fields[head->field_count - 1].value, at, len);
    return 0;
}

/* For an empty value llhttp calls only this function. */
static int on_value_complete(llhttp_t *parser)
{
    reading_of(parser)->in_value = true;
    return 0;
}

static int on_headers_complete(llhttp_t *parser)
{
    (void)parser;
    return HPE_PAUSED;
}

static const llhttp_settings_t head_settings = {
    .on_url = on_url,
    .on_method = on_method,
    .on_header_field = on_field,
    .on_header_value = on_value,
    .on_header_value_complete = on_value_complete,
    .on_headers_complete = on_headers_complete,
};

static bool is_white(char c)
{
    return c == ' ' || c == '\t';
}

static void trim(const struct pl_http_head *head, struct pl_http_span *span)
{
    const char *text = head->text.data;

    while (span->len > 0 && is_white(text[span->at + span->len - 1]))
        span->len--;
    while (span->len > 0 && is_white(text[span->at])) {
        span->at++;
        span->len--;
    }
}

/*
 * A field that must be single is refused when it occurs twice: another server on the way may use the other value. The
 * llhttp of Debian 12 also accepts spaces in a name, and an empty one.
 */
static unsigned know_fields(struct pl_http_head *head)
{
    for (uint16_t i = 0; i < head->field_count; i++) {
        struct pl_bytes name = pl_http_text(head, head->fields[i].name);

        if (name.len == 0 || pl_http_name_len(name) < name.len)
            return 400;
        trim(head, &head->fields[i].value);
        if (!pl_http_head_know(head, i))
            return 400;
    }
    return 0;
}

/* llhttp also reads other protocols whose heads look alike. */
static bool speaks_http(const struct pl_http_head *head)
{
    static const char version[] = " HTTP/";
    size_t at = (size_t)head->path.at + head->path.len;

    return head->text.len - at > sizeof version &&
           memcmp(head->text.data + at, version, sizeof version - 1) == 0;
}

/* The length of the part of `target` before its path. Clients that believe to speak to a proxy send a whole URL. */
static size_t host_len(struct pl_bytes target)
{
    static const char *const schemes[] = { "http://", "https://" };

    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(schemes[i]);

        if (target.len < len || !pl_http_word_equal(pl_bytes(target.data, len), pl_str(schemes[i])))
            continue;
        while (len < target.len && target.data[len] != '/' && target.data[len] != '?')
            len++;
        return len;
    }
    return 0;
}

static void divide_target(struct pl_http_head *head)
{
    struct pl_bytes whole = pl_http_text(head, head->path);
    size_t before = host_len(whole);
    struct pl_bytes target = pl_bytes(whole.data + before, whole.len - before);
    const char *mark = memchr(target.data, '?', target.len);
    size_t path_len = mark == NULL ? target.len : (size_t)(mark - target.data);

    head->query = (struct pl_http_span){ head->path.at, 0 };
    if (mark != NULL) {
        head->query.at = (uint16_t)(mark + 1 - head->text.data);
        head->query.len = (uint16_t)(target.len - path_len - 1);
    }
    if (before > 0 && path_len == 0) {
        /* A host without a path means "/". The URL has one in its "//". */
        target.data = memchr(whole.data, '/', whole.len);
        path_len = 1;
    }
    head->path = (struct pl_http_span){ (uint16_t)(target.data - head->text.data), (uint16_t)path_len };
}

static enum pl_http_method method_of(uint8_t method)
{
    switch (method) {
    case HTTP_GET:
        return PL_HTTP_GET;
    case HTTP_HEAD:
        return PL_HTTP_HEAD;
    case HTTP_POST:
        return PL_HTTP_POST;
    case HTTP_OPTIONS:
        return PL_HTTP_OPTIONS;
    default:
        return PL_HTTP_OTHER;
    }
}

static bool is_number(struct pl_bytes text)
{
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] < '0' || text.data[i] > '9')
            return false;
    return text.len > 0;
}

/* How long is the body? The head must give exactly one answer. */
static unsigned judge_framing(struct pl_http_head *head, const llhttp_t *parser)
{
    bool counted = pl_http_has(head, PL_HTTP_CONTENT_LENGTH);

    head->chunked = pl_http_has(head, PL_HTTP_TRANSFER_ENCODING);
    if (counted && (head->chunked || !is_number(pl_http_value(head, PL_HTTP_CONTENT_LENGTH))))
        return 400;
    if (head->chunked) {
        if (head->minor == 0)
            return 400;
        if (!pl_http_word_equal(pl_http_value(head, PL_HTTP_TRANSFER_ENCODING), pl_str("chunked")))
            return 501;
    }
    head->content_length = counted ? parser->content_length : 0;
    return 0;
}

static unsigned judge_expectation(struct pl_http_head *head)
{
    if (!pl_http_has(head, PL_HTTP_EXPECT) || head->minor == 0)
        return 0;
    head->expects_continue = pl_http_word_equal(pl_http_value(head, PL_HTTP_EXPECT), pl_str("100-continue"));
    return head->expects_continue ? 0 : 417;
}

static unsigned judge_head(struct pl_http_head *head, llhttp_t *parser)
{
    unsigned status;

    if (parser->http_major != 1 || parser->http_minor > 1)
        return 505;
    head->minor = parser->http_minor;
    head->method = method_of(parser->method);
    head->keep_alive = llhttp_should_keep_alive(parser) != 0;
    status = know_fields(head);
    if (status == 0 && head->minor == 1 && !pl_http_has(head, PL_HTTP_HOST))
        status = 400;
    if (status == 0)
        status = judge_framing(head, parser);
    return status == 0 ? judge_expectation(head) : status;
}

unsigned pl_http_head_read_any(struct pl_http_head *head, struct pl_bytes text)
{
    struct reading reading = { .head = head };
    llhttp_errno_t error;

    pl_http_head_begin(head, text);
    llhttp_init(&reading.parser, HTTP_REQUEST, &head_settings);
    error = llhttp_execute(&reading.parser, text.data, text.len);
    if (reading.status != 0)
        return reading.status;
    if (error == HPE_INVALID_VERSION)
        return 505;
    /* llhttp must find the end of the head at the same place as the scan. */
    if (error != HPE_PAUSED || llhttp_get_error_pos(&reading.parser) != text.data + text.len ||
        !speaks_http(head))
        return 400;
    divide_target(head);
    return judge_head(head, &reading.parser);
}

unsigned pl_http_head_read(struct pl_http_head *head, struct pl_bytes text)
{
    return pl_http_head_read_usual(head, text) ? 0 : pl_http_head_read_any(head, text);
}
