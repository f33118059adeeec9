/* SPDX-License-Identifier: MIT */
#include "cli/shell/session.h"

#include "base/clock.h"
#include "cli/shell/interrupt.h"
#include "cli/shell/pages.h"
#include "cli/shell/reply.h"
#include "cli/shell/tail.h"

#include <time.h>

enum {
    UNSENT_BYTES_MAX = 1024 * 1024,
    PLACE_MAX = 300,
    LEADERLESS_MS_MAX = 10000, /* for so long nodes are asked again */
    LEADERLESS_PAUSE_MS = 100,
};

/*
 * A statement's way:
 *
 *     begin ─▸ (make way for it) ─▸ queued ─▸ sent while replies are waited for ─▸ take_reply ─▸ shown
 */

/* ---- errors outside of replies ---------------------------------------------------------------------- */

/* " (seed.txt:3)", or "" when the source has no name. */
static void write_place(const struct pl_session *session, uint64_t line, char place[PLACE_MAX])
{
    place[0] = '\0';
    if (session->source_name != NULL)
        snprintf(place, PLACE_MAX, " (%.255s:%llu)", session->source_name, (unsigned long long)line);
}

void pl_session_fail(struct pl_session *session, const char *sentence)
{
    session->failed = true;
    session->over |= session->stop_on_error;
    fflush(stdout);
    fprintf(stderr, "%s\n", sentence);
}

static void fail_at(struct pl_session *session, uint64_t line, const char *sentence)
{
    struct pl_reason said;
    char place[PLACE_MAX];

    write_place(session, line, place);
    pl_reason_set(&said, 0, "%s%s", sentence, place);
    pl_session_fail(session, said.text);
}

static bool has_several_nodes(const struct pl_session *session)
{
    return session->connector.nodes.count > 1;
}

/* A server that was restarted has closed the connection. */
static int connect_again(struct pl_session *session, struct pl_reason *why)
{
    if (session->client.fd >= 0 && session->in_flight == 0 && pl_shell_client_is_lost(&session->client))
        pl_shell_client_close(&session->client);
    if (session->client.fd >= 0)
        return 0;
    if (session->connects_once)
        return pl_reason_set(why, PL_ECLOSED, "the server has closed the connection");
    return pl_connector_connect(&session->connector, &session->client, why);
}

bool pl_session_open(struct pl_session *session)
{
    struct pl_reason why = { { 0 } };
    int rc;

    session->connector.gives_up = pl_interrupt_was_pressed;
    rc = session->connects_once
             ? pl_shell_client_connect(&session->client, session->connector.nodes.each, NULL, &why)
             : connect_again(session, &why);
    if (rc != 0)
        pl_session_fail(session, pl_reason_text(&why, rc));
    return rc == 0;
}

/* Prints the reason of a failure. A script does not go on to wait for a silent server at each of its statements. */
static bool ensure_connected(struct pl_session *session)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_interrupt_was_pressed() ? pl_reason_set(&why, PL_ECANCELLED, "interrupted")
                                        : connect_again(session, &why);

    if (rc == 0)
        return true;
    pl_session_fail(session, pl_reason_text(&why, rc));
    session->over |= session->connects_once || (session->client.timed_out && !session->interactive);
    return false;
}

void pl_session_look_up(struct pl_session *session, enum pl_lookup_kind kind, struct pl_bytes source,
                        struct pl_buf *names)
{
    struct pl_reason why;

    if (connect_again(session, &why) == 0)
        pl_lookup(&session->client, kind, source, names);
}

/*
 * A failed write of the output is a failure of the shell: an incomplete table on a full disk must not look
 * like success.
 */
static void flush_output(struct pl_session *session)
{
    if (fflush(stdout) == 0 && ferror(stdout) == 0)
        return;
    pl_session_fail(session, "cannot write what was asked for: is the disk full?");
    clearerr(stdout);
    session->over = true;
}

/* ---- statements under way --------------------------------------------------------------------------- */

static void add_sent(struct pl_session *session, const struct pl_sent_statement *sent)
{
    session->sent[(session->first + session->in_flight++) % PL_SESSION_IN_FLIGHT_MAX] = *sent;
    session->paged_in_flight += sent->text.len > 0;
}

static struct pl_sent_statement take_sent(struct pl_session *session)
{
    struct pl_sent_statement sent = session->sent[session->first];

    session->first = (session->first + 1) % PL_SESSION_IN_FLIGHT_MAX;
    session->in_flight--;
    session->paged_in_flight -= sent.text.len > 0;
    return sent;
}

static void deinit_sent(struct pl_sent_statement *sent)
{
    pl_buf_deinit(&sent->text);
    pl_buf_deinit(&sent->table);
}

static bool is_read(const struct pl_verb *verb)
{
    return verb == &pl_verbs[PL_VERB_GET] || verb == &pl_verbs[PL_VERB_QUERY] ||
           verb == &pl_verbs[PL_VERB_SCAN] || verb == &pl_verbs[PL_VERB_COUNT] ||
           verb == &pl_verbs[PL_VERB_SEARCH];
}

/*
 * The connection is lost, and the statements that were sent get no reply. When they are sent one at a time,
 * the shell connects again and goes on. After statements that were sent ahead it stops: nobody knows how many
 * were done, and the rest may depend on them.
 */
static void lose(struct pl_session *session, const struct pl_sent_statement *first, const char *sentence)
{
    struct pl_reason said;

    if (session->interactive && pl_interrupt_was_pressed())
        sentence =
            is_read(first->verb) ? "\ninterrupted" : "\ninterrupted: a write may or may not have happened";
    else if ((has_several_nodes(session) || session->client.timed_out) && !is_read(first->verb))
        sentence = "the connection to the node was lost: a write may or may not have happened";
    if (session->in_flight == 0) {
        fail_at(session, first->line, sentence);
        return;
    }
    pl_reason_set(&said, 0, "%s: this and %u more statements were not answered, and the rest was not sent",
                  sentence, session->in_flight);
    fail_at(session, first->line, said.text);
    while (session->in_flight > 0) {
        struct pl_sent_statement sent = take_sent(session);

        deinit_sent(&sent);
    }
    session->over = true;
}

/* ---- nodes that do not lead ------------------------------------------------------------------------- */

static uint64_t now_ms(void)
{
    struct pl_clock clock = pl_clock_system();

    return pl_clock_monotonic_ns(&clock) / 1000000;
}

/* True when the statement is to be sent again, to another node: this one has done nothing. */
static bool is_sent_on(struct pl_session *session, const struct pl_reply_line *line)
{
    uint64_t now = now_ms();

    if (!has_several_nodes(session) || session->begun || !pl_reply_line_has_code(line, PL_ENOTLEADER))
        return false;
    if (session->refused_ms == 0)
        session->refused_ms = now;
    if (now - session->refused_ms >= LEADERLESS_MS_MAX)
        return false;
    pl_reason_set(&session->refusal, 0, "%.*s", (int)line->message.len, line->message.data);
    session->moves = true;
    return true;
}

/* ---- replies ---------------------------------------------------------------------------------------- */

static int receive_page(struct pl_session *session, struct pl_shell_client *client,
                        struct pl_shell_reply *reply, struct pl_reason *why)
{
    struct pl_reply_line line = { .kind = PL_REPLY_ROW };
    int rc = 0;

    while (rc == 0 && line.kind == PL_REPLY_ROW) {
        if (!pl_shell_client_has_line(client))
            flush_output(session); /* before waiting, write all output, so that the reader of a pipe has it */
        rc = pl_shell_client_receive(client, &line, why);
        if (rc == 0 && is_sent_on(session, &line))
            rc = PL_ENOTLEADER;
        if (rc == 0)
            rc = pl_shell_reply_take(reply, &line, why);
        session->begun = true;
    }
    if (rc != 0)
        pl_shell_client_close(client); /* any further data on that connection belongs to this reply */
    return rc;
}

/* Use the connection itself, unless other replies wait in it behind this one. */
static int choose_client(struct pl_session *session, struct pl_shell_client **out, struct pl_reason *why)
{
    *out = session->in_flight == 0 ? &session->client : &session->aside;
    return (*out)->fd >= 0 ? 0 : pl_connector_connect(&session->connector, *out, why);
}

static int receive_more_pages(struct pl_session *session, struct pl_bytes text, struct pl_shell_reply *reply,
                              struct pl_reason *why)
{
    struct pl_shell_client *client;
    struct pl_buf request = { 0 };
    struct pl_line line;
    int rc = choose_client(session, &client, why);

    if (rc == 0)
        rc = pl_line_read(text, &line, why);
    while (rc == 0 && reply->next.len > 0 && !reply->enough && !session->over) {
        pl_buf_clear(&request);
        pl_pages_ask(&request, &line, pl_buf_view(&reply->next));
        rc = pl_buf_status(&request) != 0 ? pl_reason_set(why, PL_ENOMEM, "out of memory")
                                          : pl_shell_client_send(client, pl_buf_view(&request), why);
        pl_buf_clear(&reply->next);
        if (rc == 0)
            rc = receive_page(session, client, reply, why);
    }
    pl_buf_deinit(&request);
    return rc;
}

static void show_hint(struct pl_session *session, const struct pl_sent_statement *sent,
                      const struct pl_shell_reply *reply)
{
    struct pl_shell_client *client = NULL;
    struct pl_reason unused = { { 0 } };
    bool can_ask = reply->hint->lists_index_keys && sent->table.len > 0 && pl_buf_status(&sent->table) == 0 &&
                   choose_client(session, &client, &unused) == 0;

    pl_hint_print(reply->hint, can_ask ? client : NULL, sent->table.data,
                  reply->person ? reply->out : stderr);
}

static int receive_reply(struct pl_session *session, const struct pl_sent_statement *sent,
                         struct pl_shell_reply *reply, struct pl_reason *why)
{
    int rc = receive_page(session, &session->client, reply, why);

    if (rc == 0 && reply->next.len > 0)
        rc = receive_more_pages(session, pl_buf_view(&sent->text), reply, why);
    if (rc == 0 && !reply->failed)
        pl_shell_reply_finish(reply);
    if (rc == 0 && reply->hint != NULL)
        show_hint(session, sent, reply);
    return rc;
}

/* The reply to the first statement under way. */
static void take_reply(struct pl_session *session)
{
    struct pl_sent_statement sent = take_sent(session);
    char place[PLACE_MAX];
    struct pl_shell_reply reply = {
        .verb = sent.verb,
        .place = place,
        .person = session->person,
        .only_counts = sent.only_counts,
        .all_pages = sent.text.len > 0,
        .grid = session->columns,
    };
    struct pl_reason why = { { 0 } };
    int rc;

    session->columns = (struct pl_grid){ 0 };
    write_place(session, sent.line, place);
    pl_shell_reply_open(&reply, session->pager);
    rc = receive_reply(session, &sent, &reply, &why);
    pl_shell_reply_close(&reply);
    if (session->moves)
        rc = 0;
    if (rc != 0 && session->client.fd < 0)
        lose(session, &sent, why.text);
    else if (rc != 0)
        fail_at(session, sent.line, why.text);
    session->failed |= reply.failed;
    session->over |= sent.verb == &pl_verbs[PL_VERB_QUIT] || (reply.failed && session->stop_on_error);
    deinit_sent(&sent);
}

/* The same, but a person can end the wait with Ctrl-C. */
static void take_reply_or_interrupt(struct pl_session *session)
{
    struct pl_interrupt interrupt;

    if (!session->interactive) {
        take_reply(session);
        return;
    }
    pl_interrupt_begin(&interrupt, session->client.fd);
    take_reply(session);
    pl_interrupt_end(&interrupt);
}

static void take_replies(struct pl_session *session)
{
    while (session->in_flight > 0)
        take_reply(session);
}

static void follow(struct pl_session *session, struct pl_bytes arguments, uint64_t line)
{
    struct pl_reason why = { { 0 } };
    int rc = pl_shell_tail(&session->connector, &session->client, arguments, session->person, &why);

    session->failed |= rc != 0;
    if (why.text[0] != '\0')
        fail_at(session, line, why.text);
}

/* ---- statements ------------------------------------------------------------------------------------- */

/* May the statement be sent before all earlier ones are answered? */
static bool may_join(const struct pl_session *session, const struct pl_sent_statement *sent)
{
    return session->paged_in_flight == 0 || is_read(sent->verb);
}

/* A person sees the key first, so the server is asked for its names before the rows. */
static bool needs_columns(const struct pl_session *session, const struct pl_sent_statement *sent)
{
    return session->person && pl_lookup_has_first_columns(sent->verb);
}

static bool is_alone(const struct pl_session *session, const struct pl_sent_statement *sent)
{
    return session->interactive || session->stop_on_error || has_several_nodes(session) ||
           sent->verb == &pl_verbs[PL_VERB_TAIL] || sent->verb == &pl_verbs[PL_VERB_QUIT] ||
           needs_columns(session, sent);
}

/* False after a failure that was reported. */
static bool queue(struct pl_session *session, struct pl_bytes text, const struct pl_sent_statement *sent)
{
    struct pl_reason why = { { 0 } };

    if (session->in_flight == 0 && !ensure_connected(session))
        return false;
    if (pl_buf_status(&sent->text) != 0)
        pl_reason_set(&why, PL_ENOMEM, "out of memory");
    else if (pl_shell_client_queue(&session->client, text, &why) == 0)
        return true;
    fail_at(session, sent->line, why.text);
    return false;
}

static void run_once(struct pl_session *session, struct pl_statement *statement)
{
    struct pl_bytes text = pl_buf_view(&statement->text);
    struct pl_sent_statement sent = { .line = statement->line };
    struct pl_line line;

    pl_statement_spell(statement);
    if (pl_line_read(text, &line, NULL) == 0)
        sent.verb = line.verb;
    if (is_alone(session, &sent) || !may_join(session, &sent))
        take_replies(session);
    if (needs_columns(session, &sent)) {
        if (!ensure_connected(session))
            return;
        pl_lookup_first_columns(&session->client, &line, &session->columns);
    }
    if (sent.verb != NULL && pl_pages_are_all_wanted(&line))
        pl_buf_append_bytes(&sent.text, text);
    sent.only_counts = sent.verb != NULL && pl_pages_are_only_counted(&line);
    if (sent.verb == &pl_verbs[PL_VERB_UPDATE]) {
        pl_buf_append_bytes(&sent.table, pl_lookup_source(&line));
        pl_buf_append_byte(&sent.table, 0);
    }
    if (session->over || !queue(session, text, &sent)) {
        deinit_sent(&sent);
        return;
    }
    if (sent.verb == &pl_verbs[PL_VERB_TAIL]) {
        follow(session, line.rest, sent.line);
        return;
    }
    if (sent.verb == &pl_verbs[PL_VERB_DEADLETTERS]) /* so that a replay ends with the shell */
        pl_shell_client_reset_at_close(&session->client);
    add_sent(session, &sent);
    if (is_alone(session, &sent))
        take_reply_or_interrupt(session);
}

void pl_session_run_one(struct pl_session *session, struct pl_statement *statement)
{
    struct pl_interrupt interrupt;

    if (session->interactive)
        pl_interrupt_begin(&interrupt, -1); /* for the waits before the statement is sent */
    session->refused_ms = 0;
    do {
        if (session->moves) {
            /* The next leader may not have been elected, or may not know it yet. */
            nanosleep(&(struct timespec){ .tv_nsec = LEADERLESS_PAUSE_MS * 1000000L }, NULL);
            pl_connector_redirect(&session->connector, &session->client, session->refusal.text);
        }
        session->moves = session->begun = false;
        run_once(session, statement);
    } while (session->moves);
    if (session->interactive)
        pl_interrupt_end(&interrupt);
}

static bool has_room(const struct pl_session *session)
{
    return session->in_flight < PL_SESSION_IN_FLIGHT_MAX &&
           pl_shell_client_unsent_bytes(&session->client) < UNSENT_BYTES_MAX;
}

void pl_session_run(struct pl_session *session, struct pl_source *source)
{
    enum pl_source_state state = PL_SOURCE_STATEMENT;
    struct pl_reason why = { { 0 } };

    session->source_name = source->name;
    while (!session->over && (state < PL_SOURCE_END || session->in_flight > 0)) {
        if (session->in_flight == 0)
            flush_output(session);
        if (state < PL_SOURCE_END)
            state =
                has_room(session) ? pl_source_next(source, session->in_flight == 0, &why) : PL_SOURCE_NOT_YET;
        if (state == PL_SOURCE_STATEMENT)
            pl_session_run_one(session, &source->statement);
        else if (session->in_flight > 0)
            take_reply(session);
    }
    if (state == PL_SOURCE_FAILED)
        pl_session_fail(session, why.text);
    flush_output(session);
}

void pl_session_close(struct pl_session *session)
{
    pl_shell_client_close(&session->client);
    pl_shell_client_close(&session->aside);
    pl_grid_deinit(&session->columns);
    pl_connector_deinit(&session->connector);
}
