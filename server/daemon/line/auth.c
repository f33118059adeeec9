/* SPDX-License-Identifier: MIT */
#include "daemon/line/auth.h"

#include "daemon/line/connection.h"
#include "daemon/loop/audit.h"
#include "model/json/json.h"
#include "model/matched_words.h"
#include "protocol/line/line_authorize.h"
#include "protocol/line/line_reply.h"

static const struct pl_client_settings *settings(const struct pl_loop *loop)
{
    return &loop->options.settings;
}

bool pl_auth_is_on(const struct pl_loop *loop)
{
    return settings(loop)->access_keys.count > 0 && settings(loop)->line_access == PL_LINE_ACCESS_KEYS;
}

bool pl_auth_is_due(const struct pl_connection *c)
{
    return c->auth.key == NULL && pl_auth_is_on(c->client.loop);
}

static void refuse(struct pl_connection *c, const struct pl_line *line, int rc, const struct pl_reason *why)
{
    pl_line_write_error(pl_client_out(&c->client), line->tag, rc, why);
}

/* --- the nonce --- */

static void give_nonce(struct pl_connection *c, const struct pl_line *line)
{
    static const char digits[] = "0123456789abcdef";
    char json[PL_ACCESS_NONCE_LEN + 16];
    uint64_t bits = 0;
    int len;

    for (int i = 0; i < PL_ACCESS_NONCE_LEN; i++, bits >>= 4) {
        if (i % 16 == 0)
            bits = pl_random_next(&c->client.loop->options.random);
        c->auth.nonce[i] = digits[bits & 15];
    }
    c->auth.has_nonce = true;
    len = snprintf(json, sizeof json, "{\"nonce\":\"%.*s\"}", PL_ACCESS_NONCE_LEN, c->auth.nonce);
    pl_line_write_ok(pl_client_out(&c->client), line->tag, pl_bytes(json, (size_t)len));
}

/* --- the proof --- */

/* Asked again, about every second, until the time has come. */
static bool is_delayed(struct pl_connection *c, const struct pl_remote *remote)
{
    struct pl_loop *loop = c->client.loop;
    uint64_t now_ms = uv_now(&loop->uv);

    if (c->auth.due_ms == 0)
        c->auth.due_ms = now_ms + pl_auth_delay_ms(&loop->auth_delay, remote->network, now_ms);
    if (now_ms < c->auth.due_ms) {
        c->client.in_order = true; /* no reply of its own can end the wait */
        return true;
    }
    c->auth.due_ms = 0;
    return false;
}

static void use_keys_of_loop(struct pl_connection *c)
{
    memset(c->auth.allowed, 0, sizeof c->auth.allowed);
    pl_key_set_unref(c->auth.keys);
    c->auth.keys = pl_key_set_ref(c->client.loop->keys);
}

/* The last proof counts: after a wrong one the connection is not authenticated, whatever was proved before. */
static int judge(struct pl_connection *c, const struct pl_line *line)
{
    struct pl_auth *auth = &c->auth;
    bool has_nonce = auth->has_nonce;

    auth->key = NULL;
    auth->has_nonce = false;
    pl_buf_clear(&auth->raw_table);
    auth->client = &c->client;
    use_keys_of_loop(c);
    if (!has_nonce)
        return PL_EAUTH;
    return pl_access_proof_verify(&settings(c->client.loop)->access_keys, line->word,
                                  pl_bytes(auth->nonce, sizeof auth->nonce), line->proof, &auth->key);
}

static void note_wrong(struct pl_connection *c, const struct pl_line *line, const struct pl_remote *remote)
{
    struct pl_loop *loop = c->client.loop;

    pl_auth_delay_add(&loop->auth_delay, remote->network, uv_now(&loop->uv));
    pl_audit_wrong_key(loop, &c->client.link, line->word);
}

static bool answer_proof(struct pl_connection *c, const struct pl_line *line)
{
    struct pl_remote remote;
    int rc;

    pl_link_remote(&c->client.link, &remote);
    if (is_delayed(c, &remote))
        return false;
    rc = judge(c, line);
    pl_client_set_key(&c->client, c->auth.key);
    if (rc == PL_EAUTH)
        note_wrong(c, line, &remote);
    if (rc != 0)
        refuse(c, line, rc, NULL);
    else
        pl_line_write_ok(pl_client_out(&c->client), line->tag, pl_str(""));
    return true;
}

/* --- either --- */

/* As with other verbs of the connection, there is no operation to fill. */
static int parse(struct pl_line *line, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_TABLES);
    rc = pl_line_parse(line, &op, why);
    pl_operation_deinit(&op);
    return rc;
}

bool pl_auth_answer(struct pl_connection *c, struct pl_line *line)
{
    static const struct pl_reason not_needed = { .text = PL_WORDS_NO_AUTH
                                                 ": every connection to this port may do everything" };
    struct pl_reason why = { .text = "" };
    int rc;

    if (!pl_auth_is_on(c->client.loop)) {
        refuse(c, line, PL_EINVALID, &not_needed);
        return true;
    }
    rc = parse(line, &why);
    if (rc == 0 && line->proof.len > 0)
        return answer_proof(c, line);
    if (rc != 0)
        refuse(c, line, rc, &why);
    else
        give_nonce(c, line);
    return true;
}

/* --- permissions --- */

static int remember(struct pl_buf *name, struct pl_bytes text)
{
    pl_buf_clear(name);
    pl_buf_append_bytes(name, text);
    return pl_buf_status(name);
}

static bool switches_archive(const struct pl_line *line)
{
    return pl_bytes_equal(line->word, pl_str("START")) || pl_bytes_equal(line->word, pl_str("OFF"));
}

/* Programs poll these, and they change no data. */
static bool is_status_query(const struct pl_line *line)
{
    return line->verb == &pl_verbs[PL_VERB_STATS] || line->verb == &pl_verbs[PL_VERB_METRICS] ||
           ((line->verb->flags & PL_VERB_ABOUT_PROCESS) != 0 && line->word.len == 0) ||
           line->verb == &pl_verbs[PL_VERB_PROBLEMS] ||
           (line->verb == &pl_verbs[PL_VERB_REGION] && line->region == PL_LINE_REGION_LIST) ||
           (line->verb == &pl_verbs[PL_VERB_ARCHIVE] && !switches_archive(line)) ||
           (line->verb == &pl_verbs[PL_VERB_RING] && line->ring.action == PL_LINE_RING_SHOW) ||
           (line->verb == &pl_verbs[PL_VERB_NODE] && line->word.len == 0 && !line->confirms_clock);
}

/*
 * A raw import gets one line in the log, and not one for each item. A table's definition is left out, but RECOVERY keeps its
 * arguments, because only they say what it does. Those of an EVAL may be secrets.
 */
static void audit_action(struct pl_auth *auth, const struct pl_line *line, const struct pl_operation *op,
                         const struct pl_access *access)
{
    const char *request = line->verb->word;
    struct pl_bytes subject = pl_bytes_trim(line->rest);
    struct pl_buf source = { 0 };

    if (op->asked.actor == PL_ACTOR_RAW) {
        if (pl_bytes_equal(pl_buf_view(&auth->raw_table), access->name))
            return;
        (void)remember(&auth->raw_table, access->name); /* without memory, the next one is logged too */
        request = "RAW";
        subject = access->name;
    } else if (line->verb->kind == PL_VERB_OPERATION && pl_operation_is_eval(op)) {
        request = pl_verbs[PL_VERB_EVAL].word;
        pl_json_write_string(&source, op->asked.lua_source);
        subject = pl_buf_status(&source) == 0 ? pl_buf_view(&source) : pl_str("");
    } else if (line->verb->kind == PL_VERB_OPERATION && pl_operation_kind(op->name) == PL_OPERATION_SCHEMA &&
               op->name != PL_OP_RECOVER) {
        subject = access->name;
    }
    if (!is_status_query(line))
        pl_audit_action(auth->client->loop, &auth->client->link, access, request, subject);
    pl_buf_deinit(&source);
}

/* For all but the usual case. `rc` is the decision. */
__attribute__((noinline)) static int conclude(struct pl_auth *auth, const struct pl_line *line,
                                              struct pl_operation *op, const struct pl_access *access, int rc)
{
    bool is_backup = line->verb == &pl_verbs[PL_VERB_BACKUP];

    if (rc == PL_EDENIED) {
        pl_audit_refusal(auth->client->loop, &auth->client->link, access, line->verb->word);
        return pl_access_explain(access, line->verb->word, pl_operation_why(op));
    }
    if (rc == 0 && (access->permission == PL_PERMISSION_ADMIN || is_backup))
        audit_action(auth, line, op, access);
    if (rc == 0 && line->verb->kind == PL_VERB_LASTING)
        rc = remember(&auth->followed, is_backup ? line->word : op->asked.table_name);
    return rc;
}

const struct pl_tables *pl_auth_tables(const struct pl_auth *auth, const struct pl_operation *op)
{
    return auth->key->is_limited && pl_operation_kind(op->name) == PL_OPERATION_WRITE
               ? pl_loop_tables(auth->client->loop)
               : NULL;
}

int pl_auth_authorize(struct pl_auth *auth, const struct pl_line *line, struct pl_operation *op)
{
    struct pl_access access = { .key = auth->key, .tables = pl_auth_tables(auth, op) };
    int rc = pl_line_authorize(&access, line, op);

    if (rc == 0 && pl_auth_is_plain(line, op) && op->asked.table_name.len <= sizeof auth->allowed[0].table) {
        auth->allowed[op->name].len = (uint8_t)op->asked.table_name.len;
        memcpy(auth->allowed[op->name].table, op->asked.table_name.data, op->asked.table_name.len);
    }
    if (rc == 0 && access.permission != PL_PERMISSION_ADMIN && line->verb->kind != PL_VERB_LASTING)
        return 0;
    return op->reply.rc = conclude(auth, line, op, &access, rc);
}

/* --- new keys --- */

/* NULL: there is none. `key` is the new one with the connection's id. */
static const char *cause_to_close(const struct pl_connection *c, const struct pl_access_key *key)
{
    if (key == NULL || !pl_bytes_equal(key->secret, c->auth.key->secret))
        return "was revoked";
    if ((c->tail != NULL || c->backup != NULL) &&
        !pl_key_may(key, PL_PERMISSION_READ, pl_buf_view(&c->auth.followed)))
        return "may no longer read what it was receiving";
    return NULL;
}

void pl_auth_renew(struct pl_client *client)
{
    struct pl_connection *c = pl_container_of(client, struct pl_connection, client);
    const struct pl_access_key *key;
    const char *cause;

    if (client->kind != &pl_connection_kind || c->auth.key == NULL || c->auth.keys == client->loop->keys)
        return;
    key = pl_access_key_find(&settings(client->loop)->access_keys, c->auth.key->id);
    cause = cause_to_close(c, key);
    if (cause != NULL) {
        pl_log(client->loop->options.logger, PL_LOG_INFO, "closed a connection", "the access key %.*s %s",
               (int)c->auth.key->id.len, c->auth.key->id.data, cause);
        client->ignores_input = client->ending = true; /* also if it is about to move to another loop */
        pl_client_cut(client);
    }
    c->auth.key = cause == NULL ? key : NULL;
    pl_client_set_key(client, c->auth.key);
    use_keys_of_loop(c);
}

void pl_auth_deinit(struct pl_auth *auth)
{
    pl_key_set_unref(auth->keys);
    pl_buf_deinit(&auth->followed);
    pl_buf_deinit(&auth->raw_table);
}
