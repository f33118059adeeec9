/* SPDX-License-Identifier: MIT */
#include "cli/local/seed_items.h"

#include "cli/format/file.h"
#include "cli/format/format.h"
#include "cli/local/seed_plan.h"
#include "model/json/json.h"

#include <inttypes.h>

struct loader {
    struct pl_local_seed *seed;
    const struct pl_table *table;
    struct pl_buf body;
};

static int add_row(void *state, const struct pl_row *row, struct pl_reason *why)
{
    struct loader *loader = state;
    struct pl_buf *body = &loader->body;
    bool is_put = row->kind == PL_ROW_PUT;
    char place[PATH_MAX + 32];

    snprintf(place, sizeof place, "%s:%" PRIu64, row->file, row->line);
    if (row->kind == PL_ROW_REJECTED)
        return pl_reason_set(why, PL_ECONFIG, "%s: %s", place, row->reason);
    pl_buf_clear(body);
    pl_buf_append_bytes(body, pl_str("{\"TableName\":"));
    pl_json_write_string(body, loader->table->name);
    pl_buf_append_bytes(body, pl_str(is_put ? ",\"Item\":" : ",\"Key\":"));
    pl_json_write_item(body, PL_JSON_TYPED, row->item);
    pl_buf_append_byte(body, '}');
    if (pl_buf_status(body) != 0)
        return PL_ENOMEM;
    return pl_seed_add(loader->seed, is_put ? PL_SEED_PUT_ITEM : PL_SEED_DELETE_ITEM, pl_buf_view(body),
                       place);
}

static int accept_period(void *state, const struct pl_export_period *period, struct pl_reason *why)
{
    (void)state, (void)period, (void)why;
    return 0;
}

/* The notes are about how a file is read, and recommend flags of `import`. A dry run of that command shows them. */
static void ignore_note(const char *format, ...)
{
    (void)format;
}

static void log_left_out(void *state, const char *file, struct pl_bytes source)
{
    const struct pl_logger *logger = &((struct loader *)state)->seed->logger;

    if (source.len == 0)
        pl_log(logger, PL_LOG_WARN, PL_SEED_WARNING,
               "%s ends with a LastEvaluatedKey or NextToken, so its table may have more items", file);
    else
        pl_log(logger, PL_LOG_WARN, PL_SEED_WARNING,
               "%s: skipped %.*s, because a file that is named after a table fills only that table", file,
               (int)source.len, source.data);
}

/* The readers word their messages for `import`, which has one file, a terminal, and flags that a server lacks. */
static void reword(const char *path, struct pl_reason *why)
{
    struct pl_reason said = *why;
    bool names_file = strstr(said.text, path) != NULL;

    for (char *at = said.text; (at = strchr(at, '\n')) != NULL;)
        *at = ' ';
    pl_reason_set(why, 0, "%s%s%s%s", names_file ? "" : path, names_file ? "" : ": ", said.text,
                  strstr(said.text, " --") == NULL
                      ? ""
                      : ". Only perilune import has such flags. For a seed, put a column's type into the "
                        "header, as in Name:S, or import the file and export it again");
}

int pl_seed_items_add(struct pl_local_seed *seed, const char *path, const struct pl_table *table,
                      const char *source, struct pl_reason *why)
{
    struct loader loader = { .seed = seed, .table = table };
    struct pl_read_job job = { .path = path,
                               .table = table,
                               .options.source = source,
                               .row = add_row,
                               .period = accept_period,
                               .note = ignore_note,
                               .left_out = source == NULL ? log_left_out : NULL,
                               .state = &loader };
    int rc = pl_format_read(&job, why);

    if (rc != 0 && rc != PL_ENOMEM && why != NULL)
        reword(path, why);
    pl_buf_deinit(&loader.body);
    return rc;
}
