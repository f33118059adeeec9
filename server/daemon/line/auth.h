/* SPDX-License-Identifier: MIT */
#ifndef PL_DAEMON_LINE_AUTH_H
#define PL_DAEMON_LINE_AUTH_H

#include "protocol/access/key_set.h"
#include "protocol/access/permission.h"
#include "protocol/line/line.h"

struct pl_client;
struct pl_connection;
struct pl_loop;

/**
 * AUTH: a client of the line protocol shows that it has the secret of an access key.
 *
 *     AUTH id          ─▸ a nonce, for one proof
 *     AUTH id proof    ─▸ the verdict, at once ┄▸ or after a delay, when many were wrong lately (daemon/loop/auth_delay.h)
 *
 * A proof that is delayed stays unread in the connection's input, and so does all that follows it.
 */
struct pl_auth {
    struct pl_client *client;        /* set with `key` */
    const struct pl_access_key *key; /* as whom the connection has authenticated; NULL: as nobody */
    struct pl_key_set *keys;         /* a reference to the set that has `key`; NULL without a keys file */
    struct pl_buf followed;          /* the table of its last TAIL or BACKUP */
    struct pl_buf raw_table;         /* that of its last raw write, which is in the log */
    /* For each of PUT, GET, UPDATE, DELETE and QUERY, the last table that `key` was allowed to use plainly. */
    struct pl_auth_allowed {
        uint8_t len; /* 0: none */
        char table[63];
    } allowed[PL_OP_QUERY + 1];
    char nonce[PL_ACCESS_NONCE_LEN];
    bool has_nonce;
    uint64_t due_ms; /* when the proof at the front of the input is judged; 0: none waits */
};

/** Does the loop's line protocol ask for access keys at all? */
bool pl_auth_is_on(const struct pl_loop *loop);

/** Must the connection authenticate before it may do more than what is open to all? */
bool pl_auth_is_due(const struct pl_connection *c);

/** Answer an AUTH. False when its verdict must wait: then nothing was done. */
bool pl_auth_answer(struct pl_connection *c, struct pl_line *line);

/** Does the decision about this request depend on nothing but the operation's name and table? */
static inline bool pl_auth_is_plain(const struct pl_line *line, const struct pl_operation *op)
{
    return op->name <= PL_OP_QUERY && line->verb->kind == PL_VERB_OPERATION &&
           op->asked.actor == PL_ACTOR_CLIENT && op->asked.returns == PL_RETURN_NONE &&
           !op->asked.return_old_on_failure;
}

/** For a struct pl_access. NULL unless `op` writes and the key is limited. */
const struct pl_tables *pl_auth_tables(const struct pl_auth *auth, const struct pl_operation *op);

/** True: pl_auth_authorize() has allowed the same before, and need not be asked. */
static inline bool pl_auth_was_allowed(const struct pl_auth *auth, const struct pl_line *line,
                                       const struct pl_operation *op)
{
    struct pl_bytes table = op->asked.table_name;

    return pl_auth_is_plain(line, op) && table.len > 0 && auth->allowed[op->name].len == table.len &&
           memcmp(auth->allowed[op->name].table, table.data, table.len) == 0 &&
           (op->name == PL_OP_GET || !pl_access_is_guarded(pl_auth_tables(auth, op), table));
}

/**
 * May the key of a client that has authenticated make this parsed request? Logs refusals and administrative actions.
 * A failure, PL_EDENIED or PL_ENOMEM, is also put into the reply of `op`.
 */
int pl_auth_authorize(struct pl_auth *auth, const struct pl_line *line, struct pl_operation *op);

/**
 * Go on with the keys that the client's loop has now. A connection is closed if its key is gone, has another secret, or may no
 * longer read what a TAIL or BACKUP is sending. Clients of HTTP need nothing, because they sign each request.
 */
void pl_auth_renew(struct pl_client *client);

void pl_auth_deinit(struct pl_auth *auth);

#endif
