/* SPDX-License-Identifier: MIT */
#include "engine/archive/request.h"

#include "base/feature.h"
#include "engine/archive/stamp.h"
#include "model/base64.h"
#include "model/json/writer.h"

#include <stdio.h>

/* The words of cursors and of places between pages. All others are base64. */
#define NEW_GROUP  "new"
#define FIRST_PAGE "-"

static const struct {
    const char *word, *arguments;
} actions[] = {
    [PL_ARCHIVE_INFO] = { "INFO", "" },
    [PL_ARCHIVE_START] = { "START", " group destination" },
    [PL_ARCHIVE_PAGE] = { "PAGE", " group [after]" },
    [PL_ARCHIVE_LOG] = { "LOG", " group cursor" },
    [PL_ARCHIVE_DONE] = { "DONE", " group destination number cursor through_ms" },
    [PL_ARCHIVE_OFF] = { "OFF", " [group]" },
    [PL_ARCHIVE_ANNOUNCE] = { "ANNOUNCE", "" },
};

/* ---- requests ----------------------------------------------------------------------------------------- */

static struct pl_bytes take_word(struct pl_fields *in)
{
    struct pl_bytes word;
    size_t len = 0;

    while (len < in->rest.len && in->rest.data[len] > ' ' && in->rest.data[len] <= '~')
        len++;
    pl_fields_require(in, len > 0);
    word = pl_fields_take_bytes(in, len);
    in->rest = pl_bytes_trim(in->rest);
    return word;
}

static uint64_t take_number(struct pl_fields *in, uint64_t most)
{
    struct pl_bytes word = take_word(in);
    uint64_t number = 0;

    for (size_t i = 0; i < word.len && !in->failed; i++) {
        unsigned digit = (unsigned)(word.data[i] - '0');

        pl_fields_require(in, digit <= 9 && number <= (most - digit) / 10);
        number = in->failed ? 0 : number * 10 + digit;
    }
    return number;
}

static void take_destination(struct pl_fields *in, struct pl_archive_request *request)
{
    struct pl_bytes word = take_word(in);

    pl_fields_require(in, word.len <= PL_ARCHIVE_DESTINATION_MAX);
    if (!in->failed)
        memcpy(request->destination, word.data, word.len);
}

static void decode(struct pl_fields *in, struct pl_bytes word, struct pl_key *out)
{
    char bytes[PL_KEY_BYTES_MAX + 2];
    size_t len = 0;

    pl_fields_require(in, word.len / 4 * 3 <= sizeof bytes && pl_base64_decode(word, bytes, &len) &&
                              len <= sizeof out->bytes);
    out->len = in->failed ? 0 : (uint16_t)len;
    memcpy(out->bytes, bytes, out->len);
}

static void take_cursor(struct pl_fields *in, struct pl_archive_request *request)
{
    struct pl_bytes word = take_word(in);
    struct pl_fields fields = { 0 };
    struct pl_key bytes;

    if (pl_bytes_equal(word, pl_str(NEW_GROUP))) {
        request->cursor = pl_archive_cursor_of_new_group();
        return;
    }
    decode(in, word, &bytes);
    fields.rest = pl_key_view(&bytes);
    request->cursor = pl_archive_cursor_take(&fields);
    pl_fields_require(in, !fields.failed && fields.rest.len == 0);
}

static void take_after(struct pl_fields *in, struct pl_archive_request *request)
{
    struct pl_bytes word;

    request->wants_heads = !pl_fields_remain(in);
    if (request->wants_heads)
        return;
    word = take_word(in);
    if (!pl_bytes_equal(word, pl_str(FIRST_PAGE)))
        decode(in, word, &request->after);
}

static void take_arguments(struct pl_fields *in, struct pl_archive_request *request)
{
    enum pl_archive_action action = request->action;

    request->is_for_all = action == PL_ARCHIVE_OFF && !pl_fields_remain(in);
    if (action == PL_ARCHIVE_INFO || action == PL_ARCHIVE_ANNOUNCE || request->is_for_all)
        return;
    request->group = (uint16_t)take_number(in, UINT16_MAX);
    if (action == PL_ARCHIVE_START || action == PL_ARCHIVE_DONE)
        take_destination(in, request);
    if (action == PL_ARCHIVE_DONE)
        request->number = take_number(in, INT64_MAX);
    if (action == PL_ARCHIVE_LOG || action == PL_ARCHIVE_DONE)
        take_cursor(in, request);
    if (action == PL_ARCHIVE_DONE)
        request->through_ms = (int64_t)take_number(in, PL_ARCHIVE_MS_MAX);
    if (action == PL_ARCHIVE_PAGE)
        take_after(in, request);
}

int pl_archive_request_parse(struct pl_bytes text, struct pl_archive_request *out, struct pl_reason *why)
{
    struct pl_fields in = { .rest = pl_bytes_trim(text) };
    struct pl_bytes word = take_word(&in);
    size_t action = 0;

    while (!pl_bytes_equal(word, pl_str(actions[action].word)))
        if (++action == sizeof actions / sizeof actions[0])
            return pl_reason_set(why, PL_EINVALID,
                                 "expected INFO, START, PAGE, LOG, DONE or OFF after ARCHIVE");
    *out = (struct pl_archive_request){ .action = (enum pl_archive_action)action };
    take_arguments(&in, out);
    if (in.failed || in.rest.len > 0)
        return pl_reason_set(why, PL_EINVALID, "expected ARCHIVE %s%s", actions[action].word,
                             actions[action].arguments);
    return 0;
}

/* ---- replies ------------------------------------------------------------------------------------------ */

static const char *const states[] = {
    [PL_ARCHIVE_IS_OK] = "ok",       [PL_ARCHIVE_IS_OFF] = "off",         [PL_ARCHIVE_IS_TAKEN] = "taken",
    [PL_ARCHIVE_IS_STALE] = "stale", [PL_ARCHIVE_IS_TRIMMED] = "trimmed", [PL_ARCHIVE_IS_FORKED] = "forked",
    [PL_ARCHIVE_IS_GONE] = "gone",
};

bool pl_archive_state_parse(const char *word, enum pl_archive_state *out)
{
    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        if (strcmp(word, states[i]) == 0) {
            *out = (enum pl_archive_state)i;
            return true;
        }
    }
    return false;
}

void pl_archive_reply_deinit(struct pl_archive_reply *reply)
{
    pl_buf_deinit(&reply->groups);
    pl_buf_deinit(&reply->body);
}

void pl_archive_reply_write_chunk(const struct pl_archive_reply *reply, struct pl_buf *out)
{
    struct pl_archive_chunk chunk = reply->chunk;

    chunk.body = pl_buf_view(&reply->body);
    pl_archive_chunk_write(&chunk, out);
}

/* Takes `bytes`. */
static void write_base64(struct pl_json_writer *w, const char *name, struct pl_buf *bytes)
{
    struct pl_buf *out = pl_json_begin_value(w, name);

    pl_buf_append_byte(out, '"');
    pl_base64_write(out, pl_buf_view(bytes));
    pl_buf_append_byte(out, '"');
    out->failed = out->failed || bytes->failed;
    pl_buf_deinit(bytes);
}

static void write_data(const struct pl_archive_reply *reply, struct pl_json_writer *w)
{
    struct pl_buf bytes = { 0 };

    pl_archive_reply_write_chunk(reply, &bytes);
    write_base64(w, "data", &bytes);
}

static void write_cursor(const struct pl_archive_cursor *cursor, struct pl_json_writer *w)
{
    struct pl_buf bytes = { 0 };

    pl_archive_cursor_write(cursor, &bytes);
    write_base64(w, "cursor", &bytes);
}

static void write_destination(const struct pl_archive_reply *reply, struct pl_json_writer *w)
{
    if (reply->destination[0] == '\0')
        pl_json_put_raw(w, "destination", pl_str("null"));
    else
        pl_json_write_string(pl_json_begin_value(w, "destination"), pl_str(reply->destination));
}

static void write_info(const struct pl_archive_reply *reply, struct pl_json_writer *w)
{
    char database[2 * sizeof reply->database + 1];

    for (size_t i = 0; i < sizeof reply->database; i++)
        snprintf(database + 2 * i, sizeof "ff", "%02x", reply->database[i]);
    pl_json_put_text(w, "database", database);
    pl_json_put_uint(w, "format", PL_ARCHIVE_FORMAT);
    pl_json_put_uint(w, "partitions", reply->chunk.partition_count);
    pl_features_write_json(reply->chunk.features, pl_json_begin_value(w, "features"));
    pl_json_begin_array(w, "groups");
    for (size_t at = 0; at < reply->groups.len; at += 2)
        pl_json_put_uint(w, NULL, pl_get_le16(reply->groups.data + at));
    pl_json_end_array(w);
    write_destination(reply, w);
    pl_json_put_uint(w, "number", reply->number);
    pl_json_put_int(w, "silent_ms", reply->silent_ms);
}

static void write_page(const struct pl_archive_reply *reply, struct pl_json_writer *w)
{
    struct pl_buf after = { 0 };

    pl_json_put_int(w, "at_ms", reply->chunk.at_ms);
    if (reply->chunk.kind == PL_ARCHIVE_CHUNK_HEADS) {
        pl_json_put_text(w, "next", FIRST_PAGE);
        write_cursor(&reply->chunk.cursor, w);
    } else if (reply->has_more) {
        pl_buf_append_bytes(&after, pl_key_view(&reply->after));
        write_base64(w, "next", &after);
    } else {
        pl_json_put_raw(w, "next", pl_str("null"));
    }
    write_data(reply, w);
}

static void write_log(const struct pl_archive_reply *reply, struct pl_json_writer *w)
{
    write_cursor(&reply->cursor, w);
    pl_json_put_int(w, "through_ms", reply->through_ms);
    pl_json_put_bool(w, "more", reply->has_more);
    pl_json_put_bool(w, "has_writes", reply->has_writes);
    if (reply->unsure_to_ms != 0) {
        pl_json_begin_array(w, "unsure");
        pl_json_put_int(w, NULL, reply->unsure_from_ms);
        pl_json_put_int(w, NULL, reply->unsure_to_ms);
        pl_json_end_array(w);
    }
    write_data(reply, w);
}

static void write_state(const struct pl_archive_request *request, const struct pl_archive_reply *reply,
                        struct pl_json_writer *w)
{
    pl_json_put_text(w, "state", states[reply->state]);
    if (reply->state == PL_ARCHIVE_IS_TAKEN)
        write_destination(reply, w);
    else if (reply->state == PL_ARCHIVE_IS_STALE)
        pl_json_put_uint(w, "number", reply->number);
    else if (reply->state == PL_ARCHIVE_IS_OK && request->action == PL_ARCHIVE_PAGE)
        write_page(reply, w);
    else if (reply->state == PL_ARCHIVE_IS_OK && request->action == PL_ARCHIVE_LOG)
        write_log(reply, w);
}

void pl_archive_reply_write_json(const struct pl_archive_request *request,
                                 const struct pl_archive_reply *reply, struct pl_buf *out)
{
    struct pl_json_writer w = { .out = out };

    pl_json_begin_object(&w, NULL);
    if (request->action == PL_ARCHIVE_INFO)
        write_info(reply, &w);
    else
        write_state(request, reply, &w);
    pl_json_end_object(&w);
}
