/* SPDX-License-Identifier: MIT */
#include "daemon/local/session.h"

static void wake(void *state)
{
    sem_post(&((struct pl_local_session *)state)->has_mail);
}

int pl_local_session_open(struct pl_local_session *session, struct pl_node *node)
{
    int rc;

    *session = (struct pl_local_session){ 0 };
    sem_init(&session->has_mail, 0, 0);
    rc = pl_node_attach(node, wake, session, &session->attachment);
    if (rc == 0)
        session->router = pl_attachment_router(session->attachment);
    else
        sem_destroy(&session->has_mail);
    return rc;
}

void pl_local_session_close(struct pl_local_session *session)
{
    pl_attachment_close(session->attachment);
    sem_destroy(&session->has_mail);
}

static void returned(struct pl_operation *op)
{
    ((struct pl_local_session *)op->owner)->pending--;
}

void pl_local_session_start(struct pl_local_session *session, struct pl_operation *op)
{
    op->done = returned;
    op->owner = session;
    session->pending++;
    if (pl_router_run(session->router, op))
        returned(op);
}

/* A shard answers every operation, also when it has failed. */
void pl_local_session_wait(struct pl_local_session *session)
{
    pl_attachment_flush(session->attachment);
    while (session->pending > 0) {
        (void)sem_wait(&session->has_mail);
        pl_attachment_deliver(session->attachment);
        pl_attachment_flush(session->attachment);
    }
}

/* ---- modules ---------------------------------------------------------------------------------------- */

struct reload {
    struct pl_local_session *session;
    struct pl_reason *why;
    int rc;
};

static void reloaded(void *state, int rc, const struct pl_reason *why, struct pl_bytes modules)
{
    struct reload *reload = state;

    (void)modules;
    reload->session->pending--;
    reload->rc = rc == 0 ? 0 : pl_reason_set(reload->why, rc, "%s", pl_reason_text(why, rc));
}

int pl_local_session_reload(struct pl_local_session *session, struct pl_reason *why)
{
    struct reload reload = { .session = session, .why = why };
    int rc;

    session->pending++;
    rc = pl_node_reload(session->attachment, pl_bytes(NULL, 0), reloaded, &reload);
    if (rc != 0)
        reloaded(&reload, rc, NULL, pl_bytes(NULL, 0));
    pl_local_session_wait(session);
    pl_router_renew_tables(session->router);
    return reload.rc;
}

/* ---- dropping --------------------------------------------------------------------------------------- */

int pl_local_session_drop_all(struct pl_local_session *session, struct pl_reason *why)
{
    struct pl_operation op;
    int rc;

    pl_operation_init(&op, PL_OP_DROP);
    op.asked.actor = PL_ACTOR_RAW;
    pl_local_session_start(session, &op);
    pl_local_session_wait(session);
    rc = op.reply.rc;
    if (rc != 0)
        pl_reason_set(why, rc, "cannot drop the tables: %s", pl_reply_sentence(&op.reply));
    pl_operation_deinit(&op);
    return rc;
}
