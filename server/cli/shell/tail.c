/* SPDX-License-Identifier: MIT */
#include "cli/shell/tail.h"

#include "base/clock.h"
#include "base/text.h"
#include "cli/client/json_member.h"

#include <signal.h>
#include <stdio.h>
#include <time.h>

/* Well over the time that a node which is cut off from its cluster takes to say so. */
enum { RECOVERED_MS = 60000 };

struct tail {
    struct pl_connector *connector;
    uint32_t unavailable_count; /* consecutive ServiceUnavailable errors */
    uint64_t unavailable_ms;    /* monotonic time of the last one */
    struct pl_shell_client *client;
    bool person;
    bool can_move;          /* to another node */
    uint64_t count;         /* of the records that were shown */
    struct pl_buf position; /* the last one that this connection has reported */
    struct pl_buf held;     /* the records after it, a line each: another node would send them again */
};

/* ---- Ctrl-C ----------------------------------------------------------------------------------------- */

/* A signal handler has no argument of ours, so this is a global. */
static volatile sig_atomic_t interrupted;

/* The client sends an empty line to end the TAIL, and the server replies with the position. After that Ctrl-C ends the program. */
static void end_tail(int number)
{
    (void)number;
    interrupted = true;
}

static bool was_interrupted(void)
{
    return interrupted != 0;
}

static void catch_interrupt(struct sigaction *before)
{
    struct sigaction action = { .sa_handler = end_tail, .sa_flags = (int)(SA_RESTART | SA_RESETHAND) };

    interrupted = false;
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, before);
}

/* ---- showing ---------------------------------------------------------------------------------------- */

/* `at` has seconds since 1970: 1765432101.25. strtod() would expect the decimal point of the locale. */
static void print_time(struct pl_bytes at)
{
    char clock[16], digits[4] = "000";
    const char *point = memchr(at.data, '.', at.len);
    size_t fraction = point == NULL ? 0 : at.len - (size_t)(point - at.data) - 1;
    time_t seconds = 0;
    struct tm local;

    for (size_t i = 0; i < at.len && at.data[i] >= '0' && at.data[i] <= '9'; i++)
        seconds = seconds * 10 + (at.data[i] - '0');
    for (size_t i = 0; i < fraction && i < 3; i++)
        digits[i] = point[1 + i];
    if (localtime_r(&seconds, &local) != NULL && strftime(clock, sizeof clock, "%H:%M:%S", &local) > 0)
        printf("%s.%s  ", clock, digits);
}

static void print_image(const char *name, struct pl_bytes image)
{
    if (image.len > 0)
        pl_text_print(stdout, true, "    %s  %.*s\n", name, (int)image.len, image.data);
}

/*
 *     14:03:21.123  modify  {"ChatID":"chat#123","MsgID":"001"}
 *         old  {..}
 *         new  {..}
 */
static void show_record(struct pl_bytes json)
{
    struct pl_arena arena = { 0 };
    struct pl_bytes event = pl_json_member_find(json, "event", &arena),
                    keys = pl_json_member_find(json, "keys", &arena);
    struct pl_bytes by = pl_json_member_find(json, "by", &arena);

    if (event.len > 2) {
        print_time(pl_json_member_find(json, "at", &arena));
        pl_text_print(stdout, true, "%-6.*s  %.*s%s\n", (int)event.len - 2, event.data + 1, (int)keys.len,
                      keys.data, by.len > 0 ? "  (expired)" : "");
        print_image("old", pl_json_member_find(json, "old", &arena));
        print_image("new", pl_json_member_find(json, "new", &arena));
    }
    pl_arena_deinit(&arena);
}

static void show_end(struct pl_bytes json, uint64_t count)
{
    struct pl_arena arena = { 0 };
    struct pl_bytes position = pl_json_member_find(json, "position", &arena);

    printf("%llu record%s%s\n", (unsigned long long)count, count == 1 ? "" : "s",
           pl_json_member_find(json, "ended", &arena).len > 0
               ? ", and there will be no more: the stream has ended"
               : "");
    if (position.len > 2)
        printf("to resume from here: FROM %.*s\n", (int)position.len - 2, position.data + 1);
    pl_arena_deinit(&arena);
}

static void show_row(const struct tail *tail, struct pl_bytes json)
{
    if (tail->person)
        show_record(json);
    else
        pl_text_print(stdout, false, "%.*s\n", (int)json.len, json.data);
}

static void show_held(struct tail *tail)
{
    for (size_t at = 0, len; at < tail->held.len; at += len + 1) {
        const char *record = tail->held.data + at;

        len = (size_t)((const char *)memchr(record, '\n', tail->held.len - at) - record);
        show_row(tail, pl_bytes(record, len));
        tail->count++;
    }
    pl_buf_clear(&tail->held);
}

/* ---- following -------------------------------------------------------------------------------------- */

static int take_record(struct tail *tail, struct pl_bytes json)
{
    pl_buf_append_bytes(&tail->held, json);
    pl_buf_append_byte(&tail->held, '\n');
    if (pl_buf_status(&tail->held) != 0)
        return PL_ENOMEM;
    if (!tail->can_move)
        show_held(tail);
    return 0;
}

/* A position, or the END. PL_ECLOSED: the node has ended the TAIL because it is stopping. */
static int take_position(struct tail *tail, const struct pl_reply_line *line)
{
    struct pl_arena arena = { 0 };
    struct pl_bytes position = pl_json_member_find(line->text, "position", &arena);
    bool has_ended = pl_json_member_find(line->text, "ended", &arena).len > 0;

    pl_arena_deinit(&arena);
    show_held(tail);
    pl_buf_clear(&tail->position);
    if (position.len > 2)
        pl_buf_append(&tail->position, position.data + 1, position.len - 2);
    if (line->kind == PL_REPLY_ROW)
        show_row(tail, line->text);
    else if (tail->can_move && !has_ended && !was_interrupted())
        return PL_ECLOSED;
    else if (tail->person)
        show_end(line->text, tail->count);
    return 0;
}

/* Leave a node that is cut off, unless there has just been one such error for each address. */
static bool leave_unavailable_node(struct tail *tail, struct pl_bytes error)
{
    struct pl_clock clock = pl_clock_system();
    uint64_t now_ms = pl_clock_monotonic_ns(&clock) / 1000000;

    if (!pl_bytes_has_prefix(error, pl_str(pl_error_code(PL_ECLOSED))) || tail->position.len == 0)
        return false;
    if (now_ms - tail->unavailable_ms >= RECOVERED_MS)
        tail->unavailable_count = 0;
    tail->unavailable_ms = now_ms;
    if (++tail->unavailable_count >= tail->connector->nodes.count)
        return false;
    pl_shell_client_close(tail->client);
    tail->connector->current++;
    return true;
}

static int take_line(struct tail *tail, const struct pl_reply_line *line, struct pl_reason *why)
{
    int rc;

    if (line->kind == PL_REPLY_ERR) {
        if (leave_unavailable_node(tail, line->text))
            return PL_ECLOSED;
        show_held(tail);
        fflush(stdout);
        pl_text_print(tail->person ? stdout : stderr, tail->person, "ERR %.*s\n", (int)line->text.len,
                      line->text.data);
        if (tail->person && tail->position.len > 0)
            printf("(the last position was %.*s)\n", (int)tail->position.len, tail->position.data);
        return PL_EINVALID;
    }
    if (line->kind == PL_REPLY_ROW && !pl_bytes_has_prefix(line->text, pl_str("{\"position\":")))
        rc = take_record(tail, line->text);
    else
        rc = take_position(tail, line);
    if (rc == 0)
        return 0;
    pl_shell_client_close(tail->client);
    return pl_reason_set(why, rc, "%s", pl_error_sentence(rc));
}

static int follow(struct tail *tail, struct pl_reason *why)
{
    struct pl_shell_client *client = tail->client;
    struct pl_reply_line line = { .kind = PL_REPLY_ROW };
    bool (*gave_up)(void) = client->gives_up;
    struct sigaction before;
    int rc = 0;

    catch_interrupt(&before);
    client->gives_up = was_interrupted;
    client->is_tailing = true;
    while (rc == 0 && line.kind == PL_REPLY_ROW) {
        if (!pl_shell_client_has_line(client))
            fflush(stdout); /* before waiting, write all output, so that the reader of a pipe has it */
        rc = pl_shell_client_receive(client, &line, why);
        if (rc == 0)
            rc = take_line(tail, &line, why);
    }
    client->is_tailing = false;
    client->gives_up = gave_up;
    sigaction(SIGINT, &before, NULL);
    return rc == PL_ECLOSED && was_interrupted() ? pl_reason_set(why, PL_ECANCELLED, "interrupted") : rc;
}

static int resume(struct tail *tail, struct pl_bytes arguments, struct pl_reason *why)
{
    struct pl_bytes table = pl_bytes_trim(arguments);
    struct pl_buf request = { 0 };
    int rc = pl_connector_connect(tail->connector, tail->client, why), len = 0;

    if (rc != 0)
        return rc;
    while ((size_t)len < table.len && table.data[len] > ' ')
        len++;
    pl_buf_append_format(&request, "TAIL %.*s FROM ", len, table.data);
    pl_buf_append_bytes(&request, pl_buf_view(&tail->position));
    pl_buf_clear(&tail->position);
    pl_buf_clear(&tail->held);
    why->text[0] = '\0';
    rc = pl_buf_status(&request) != 0 ? pl_reason_set(why, PL_ENOMEM, "out of memory")
                                      : pl_shell_client_queue(tail->client, pl_buf_view(&request), why);
    pl_buf_deinit(&request);
    return rc;
}

int pl_shell_tail(struct pl_connector *connector, struct pl_shell_client *client, struct pl_bytes arguments,
                  bool person, struct pl_reason *why)
{
    struct tail tail = {
        .connector = connector, .client = client, .person = person, .can_move = connector->nodes.count > 1
    };
    int rc;

    if (person)
        puts("(press Ctrl-C to stop)");
    do {
        rc = follow(&tail, why);
    } while (rc == PL_ECLOSED && tail.can_move && tail.position.len > 0 &&
             (rc = resume(&tail, arguments, why)) == 0);
    pl_buf_deinit(&tail.position);
    pl_buf_deinit(&tail.held);
    return rc;
}
