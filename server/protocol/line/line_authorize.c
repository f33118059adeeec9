/* SPDX-License-Identifier: MIT */
#include "protocol/line/line_authorize.h"

#include "model/json/tree.h"
#include "protocol/line/line_parser.h"

static int require_server(struct pl_access *access)
{
    return pl_access_require(access, PL_PERMISSION_ADMIN, PL_EVERYTHING);
}

static int authorize_region(struct pl_access *access, const struct pl_line *line)
{
    switch (line->region) {
    case PL_LINE_REGION_HELLO: /* it exchanges only names and clocks */
        return 0;
    case PL_LINE_REGION_LIST:
        return line->word.len > 0 ? pl_access_require(access, PL_PERMISSION_DESCRIBE, line->word)
                                  : require_server(access);
    case PL_LINE_REGION_INSPECT:
        return pl_access_require(access, PL_PERMISSION_READ, line->word);
    case PL_LINE_REGION_CHANGE:
        return pl_access_require(access, PL_PERMISSION_ADMIN, line->word);
    case PL_LINE_REGION_REPLICATE:
        return pl_access_require(access, PL_PERMISSION_REPLICATE, line->word);
    case PL_LINE_REGION_SWITCH:
        break;
    }
    return require_server(access);
}

static int authorize_ring(struct pl_access *access, const struct pl_line *line, const struct pl_operation *op)
{
    if (line->ring.is_for_cache) /* as with NODES: a cache must find the leaders without `admin` */
        return 0;
    return line->ring.action == PL_LINE_RING_WHERE
               ? pl_access_require(access, PL_PERMISSION_READ, op->asked.table_name)
               : require_server(access);
}

static int authorize_other(struct pl_access *access, const struct pl_line *line,
                           const struct pl_operation *op)
{
    const struct pl_verb *verb = line->verb;

    if (verb->open || (verb->flags & PL_VERB_ANY_KEY) != 0)
        return 0;
    if (verb == &pl_verbs[PL_VERB_NODE] && line->lists_nodes) /* it shows no more than NODES */
        return 0;
    if (verb == &pl_verbs[PL_VERB_RING])
        return authorize_ring(access, line, op);
    if (verb == &pl_verbs[PL_VERB_REGION])
        return authorize_region(access, line);
    if (verb == &pl_verbs[PL_VERB_STATS] && line->word.len == 0)
        return require_server(access);
    if (verb->arguments[0] == PL_ARGUMENT_TABLE || verb->arguments[0] == PL_ARGUMENT_SOURCE)
        return pl_access_require(access, verb->permission, op->asked.table_name);
    return pl_access_require(access, verb->permission,
                             verb->arguments[0] == PL_ARGUMENT_WORD ? line->word : PL_EVERYTHING);
}

int pl_line_authorize(struct pl_access *access, const struct pl_line *line, struct pl_operation *op)
{
    return line->verb->kind == PL_VERB_OPERATION ? pl_access_require_operation(access, op)
                                                 : authorize_other(access, line, op);
}

/* --- TABLES --- */

/* PL_EDENIED, or PL_ENOMEM if the row cannot be read. */
static int check_visible(struct pl_bytes line, const struct pl_access_key *key)
{
    size_t start = strlen("ROW ");
    cJSON *row = line.len > start ? cJSON_ParseWithLength(line.data + start, line.len - start) : NULL;
    const char *name = pl_json_get_text(row, "table", NULL);
    int rc = name == NULL ? PL_ENOMEM : 0;

    if (rc == 0 && (key == NULL || !pl_key_may(key, PL_PERMISSION_DESCRIBE, pl_str(name))))
        rc = PL_EDENIED;
    cJSON_Delete(row);
    return rc;
}

void pl_line_filter_tables(struct pl_buf *reply, struct pl_bytes tag, const struct pl_access_key *key)
{
    size_t skipped = tag.len + (tag.len > 0);
    struct pl_buf kept = { .failed = reply->failed };
    struct pl_bytes rest = pl_buf_view(reply);
    uint32_t count = 0;
    const char *end;

    while (rest.len > skipped && (end = memchr(rest.data + skipped, '\n', rest.len - skipped)) != NULL) {
        size_t len = (size_t)(end + 1 - rest.data);
        struct pl_bytes line = pl_bytes(rest.data + skipped, len - skipped);
        int rc = pl_bytes_has_prefix(line, pl_str("ROW ")) ? check_visible(line, key) : 0;

        if (rc == PL_ENOMEM) {
            kept.failed = true;
        } else if (pl_bytes_has_prefix(line, pl_str("END "))) {
            pl_buf_append(&kept, rest.data, skipped);
            pl_buf_append_format(&kept, "END {\"count\":%u}\n", count);
        } else if (rc == 0) {
            pl_buf_append(&kept, rest.data, len);
            count++;
        }
        rest = pl_bytes(end + 1, rest.len - len);
    }
    pl_buf_deinit(reply);
    *reply = kept;
}
