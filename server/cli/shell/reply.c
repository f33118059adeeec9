/* SPDX-License-Identifier: MIT */
#include "cli/shell/reply.h"

#include "base/text.h"
#include "cli/client/json_member.h"
#include "cli/shell/pages.h"
#include "model/json/json.h"
#include "model/json/tree.h"

static void print_line(struct pl_bytes text, FILE *out)
{
    pl_text_print(out, out != stdout, "%.*s\n", (int)text.len, text.data); /* another stream is the pager's */
}

/* ---- for a person ----------------------------------------------------------------------------------- */

static bool is_for_one_item(const struct pl_shell_reply *reply)
{
    return reply->verb == &pl_verbs[PL_VERB_GET];
}

static void show_object(struct pl_bytes json, FILE *out)
{
    struct pl_grid grid = { 0 };

    if (json.data[0] == '{' && pl_grid_add_row(&grid, json, NULL) == 0 && grid.column_count > 0)
        pl_grid_print_upright(&grid, out);
    else
        print_line(json, out);
    pl_grid_deinit(&grid);
}

static void show_page(struct pl_shell_reply *reply)
{
    int columns, lines;

    pl_terminal_size(&columns, &lines);
    if (reply->grid.row_count > 0)
        pl_grid_print(&reply->grid, columns, reply->out);
    pl_grid_clear(&reply->grid);
    reply->enough = !pl_pager_show(&reply->pager, &reply->out);
}

static void show_end(const struct pl_shell_reply *reply)
{
    struct pl_arena arena = { 0 };
    struct pl_bytes json = pl_buf_view(&reply->end);
    struct pl_bytes count = pl_json_member_find(json, "count", &arena),
                    scanned = pl_json_member_find(json, "scanned", &arena);
    struct pl_bytes next = pl_json_member_find(json, "next", &arena),
                    capacity = pl_json_member_find(json, "capacity", &arena);
    struct pl_bytes unprocessed = pl_json_member_find(json, "unprocessed", &arena);

    if (is_for_one_item(reply) && reply->row_count == 0)
        fputs("there is no such item\n", reply->out);
    if (count.len > 0)
        fprintf(reply->out, "%.*s row%s", (int)count.len, count.data,
                pl_bytes_equal(count, pl_str("1")) ? "" : "s");
    if (scanned.len > 0 && !pl_bytes_equal(count, scanned))
        fprintf(reply->out, " of %.*s scanned", (int)scanned.len, scanned.data);
    if (capacity.len > 0)
        fprintf(reply->out, "%scapacity %.*s", count.len > 0 ? ", " : "", (int)capacity.len, capacity.data);
    fputc('\n', reply->out);
    if (next.len > 0)
        pl_text_print(reply->out, true, "there is more: add  AFTER %.*s\n", (int)next.len, next.data);
    if (unprocessed.len > 0)
        pl_text_print(reply->out, true, "not processed, send again: %.*s\n", (int)unprocessed.len,
                      unprocessed.data);
    pl_arena_deinit(&arena);
}

/* Append a member such as "Body snippet":"My [printer] jams". */
static void add_snippet(struct pl_buf *row, const cJSON *parts)
{
    struct pl_buf text = { 0 };

    pl_buf_append_format(&text, "%s snippet", parts->string);
    pl_buf_append_byte(row, ',');
    pl_json_write_string(row, pl_buf_view(&text));
    pl_buf_clear(&text);
    for (const cJSON *part = parts->child; part != NULL; part = part->next) {
        const char *shown = cJSON_GetStringValue(pl_json_get(part, "text"));

        pl_buf_append_format(&text, pl_json_get(part, "match") != NULL ? "[%s]" : "%s",
                             shown != NULL ? shown : "");
    }
    pl_buf_append_byte(row, ':');
    pl_json_write_string(row, pl_buf_view(&text));
    row->failed |= text.failed;
    pl_buf_deinit(&text);
}

/* Each snippet of a hit becomes a column of text. They are the last member of their row. */
static int add_hit(struct pl_grid *grid, struct pl_bytes hit)
{
    struct pl_arena arena = { 0 };
    struct pl_buf row = { 0 };
    struct pl_bytes json = pl_json_member_find(hit, "snippets", &arena), name = pl_str(",\"snippets\":");
    cJSON *snippets = cJSON_ParseWithLength(json.data, json.len);
    int rc;

    if (cJSON_IsObject(snippets) && json.data > hit.data + name.len) {
        pl_buf_append(&row, hit.data, (size_t)(json.data - hit.data) - name.len);
        for (const cJSON *parts = snippets->child; parts != NULL; parts = parts->next)
            add_snippet(&row, parts);
        pl_buf_append_byte(&row, '}');
    }
    rc = pl_grid_add_row(grid, row.len > 0 && !row.failed ? pl_buf_view(&row) : hit, NULL);
    cJSON_Delete(snippets);
    pl_buf_deinit(&row);
    pl_arena_deinit(&arena);
    return rc;
}

static int add_row(struct pl_shell_reply *reply, struct pl_bytes row)
{
    return reply->verb == &pl_verbs[PL_VERB_SEARCH] ? add_hit(&reply->grid, row)
                                                    : pl_grid_add_row(&reply->grid, row, NULL);
}

static void take_for_person(struct pl_shell_reply *reply, const struct pl_reply_line *line)
{
    switch (line->kind) {
    case PL_REPLY_OK:
        if (line->text.len > 0)
            show_object(line->text, reply->out);
        else
            fputs(is_for_one_item(reply) ? "there is no such item\n" : "OK\n", reply->out);
        break;
    case PL_REPLY_ERR:
        show_page(reply);
        pl_text_print(reply->out, true, "ERR %.*s%s\n", (int)line->text.len, line->text.data, reply->place);
        break;
    case PL_REPLY_ROW:
        if (add_row(reply, line->text) != 0)
            print_line(line->text, reply->out);
        break;
    case PL_REPLY_END:
    case PL_REPLY_MALFORMED:
        show_page(reply);
        break;
    }
}

/* ---- for a program ---------------------------------------------------------------------------------- */

static void note(const char *what, struct pl_bytes json)
{
    if (json.len == 0)
        return;
    fflush(stdout);
    pl_text_print(stderr, false, "%s %.*s\n", what, (int)json.len, json.data);
}

static void take_for_program(const struct pl_shell_reply *reply, const struct pl_reply_line *line)
{
    switch (line->kind) {
    case PL_REPLY_OK:
        print_line(line->text.len > 0 ? line->text : pl_str("OK"), stdout);
        break;
    case PL_REPLY_ERR:
        fflush(stdout);
        pl_text_print(stderr, false, "ERR %.*s%s\n", (int)line->text.len, line->text.data, reply->place);
        break;
    case PL_REPLY_ROW:
        print_line(line->text, stdout);
        break;
    case PL_REPLY_END:
    case PL_REPLY_MALFORMED:
        break;
    }
}

/* A program gets the rows. Without any it gets the END, unless that only says that there are none. */
static void finish_for_program(struct pl_shell_reply *reply)
{
    struct pl_bytes end = pl_buf_view(&reply->end);
    struct pl_arena arena = { 0 };
    struct pl_bytes unprocessed = pl_json_member_find(end, "unprocessed", &arena);
    bool is_empty_list =
        !reply->only_counts && pl_bytes_equal(pl_json_member_find(end, "count", &arena), pl_str("0"));

    if (reply->row_count == 0) {
        fflush(stdout);
        print_line(end, is_empty_list ? stderr : stdout);
    } else {
        note("there is more: AFTER", pl_json_member_find(end, "next", &arena));
        note("left out:", unprocessed);
    }
    reply->failed |= unprocessed.len > 0;
    pl_arena_deinit(&arena);
}

/* ---- the interface ---------------------------------------------------------------------------------- */

void pl_shell_reply_open(struct pl_shell_reply *reply, bool pager)
{
    reply->out = pl_pager_open(&reply->pager, pager);
}

/* A program gets only the result on stdout. False: the row is shown as it is. */
static bool show_printed(const struct pl_shell_reply *reply, struct pl_bytes row)
{
    cJSON *json = cJSON_ParseWithLength(row.data, row.len);
    char *text = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(json, "printed"));
    bool is_shown = text != NULL;

    /* print() puts tabs between its arguments, and they would be shown escaped. */
    for (char *tab = text; is_shown && (tab = strchr(tab, '\t')) != NULL;)
        *tab = ' ';
    if (is_shown && !reply->person)
        fflush(stdout);
    if (is_shown)
        print_line(pl_str(text), reply->person ? reply->out : stderr);
    cJSON_Delete(json);
    return is_shown;
}

static void take_end(struct pl_shell_reply *reply, struct pl_bytes end)
{
    if (reply->all_pages)
        pl_pages_add(&reply->end, end, &reply->next);
    else
        pl_buf_append_bytes(&reply->end, end);
}

int pl_shell_reply_take(struct pl_shell_reply *reply, const struct pl_reply_line *line, struct pl_reason *why)
{
    if (reply->verb == &pl_verbs[PL_VERB_EVAL] && line->kind == PL_REPLY_ROW &&
        show_printed(reply, line->text))
        return 0;
    reply->row_count += line->kind == PL_REPLY_ROW;
    reply->failed |= line->kind == PL_REPLY_ERR;
    if (line->kind == PL_REPLY_ERR)
        reply->hint = pl_hint_find(line->text);
    if (reply->person)
        take_for_person(reply, line);
    else
        take_for_program(reply, line);
    if (line->kind == PL_REPLY_END)
        take_end(reply, line->text);
    if (pl_buf_status(&reply->end) == 0 && pl_buf_status(&reply->next) == 0)
        return 0;
    return pl_reason_set(why, PL_ENOMEM, "out of memory");
}

void pl_shell_reply_finish(struct pl_shell_reply *reply)
{
    if (reply->end.len == 0)
        return;
    if (reply->person)
        show_end(reply);
    else
        finish_for_program(reply);
}

void pl_shell_reply_close(struct pl_shell_reply *reply)
{
    pl_pager_close(&reply->pager);
    pl_buf_deinit(&reply->end);
    pl_buf_deinit(&reply->next);
    pl_grid_deinit(&reply->grid);
}
