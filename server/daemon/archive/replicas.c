/* SPDX-License-Identifier: MIT */
#include "daemon/archive/replicas.h"

#include "daemon/rpc/port.h"

#include <stdlib.h>

struct question {
    struct search *search;
    struct pl_port *port;
    struct pl_forward forward;
    struct pl_buf reply;
};

struct search {
    struct pl_loop *loop;
    struct pl_buf text;
    pl_node_archive_fn done; /* NULL: it was called */
    void *state;
    int rc; /* for `done`, if no replica has the log */
    uint32_t pending_count;
    struct question meta, replicas[PL_RING_REPLICAS_MAX];
};

static void release(struct search *search)
{
    if (--search->pending_count > 0)
        return;
    if (search->done != NULL)
        search->done(search->state, search->rc, NULL, pl_str(""));
    pl_buf_deinit(&search->text);
    free(search);
}

/* Nobody waits for the other nodes after the first answer, because one of them may be down. */
static void take_log(struct search *search, struct pl_bytes answer)
{
    if (answer.len > 0 && search->done != NULL) {
        search->done(search->state, 0, NULL, answer);
        search->done = NULL;
        for (size_t i = 0; i < PL_RING_REPLICAS_MAX; i++)
            search->replicas[i].forward.abandoned = true;
    }
}

/* Empty after a failure. */
static struct pl_bytes answer_of(const struct question *question, int rc)
{
    if (rc != 0 || question->forward.status != PL_RPC_DONE || question->reply.len == 0)
        return pl_str("");
    return pl_bytes(question->reply.data + 1, question->reply.len - 1);
}

static void replica_answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct question *question = pl_container_of(forward, struct question, forward);

    (void)why;
    question->port->users--;
    question->port->loop->touched = true;
    take_log(question->search, answer_of(question, rc));
    pl_buf_deinit(&question->reply);
    release(question->search);
}

static int ask(struct search *search, struct question *question, struct pl_port *port, const char *head,
               void (*done)(struct pl_forward *forward, int rc, const struct pl_reason *why))
{
    if (port == NULL)
        return PL_ENOMEM;
    *question = (struct question){ .search = search, .port = port };
    question->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_SNAPSHOT, .head = pl_str(head), .body = pl_buf_view(&search->text) },
        .kind = PL_FORWARD_READ,
        .reply = &question->reply,
        .done = done,
    };
    search->pending_count++;
    pl_rpc_client_add(&port->rpc_client, NULL, &question->forward);
    pl_rpc_client_hurry(&port->rpc_client);
    return 0;
}

static void meta_answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct search *search = pl_container_of(forward, struct search, meta.forward);
    struct pl_fields in = { .rest = answer_of(&search->meta, rc) };
    struct pl_bytes nodes = pl_fields_take_sized(&in);

    (void)why;
    if (search->loop->stopping)
        rc = PL_ECLOSED;
    for (size_t i = 0; rc == 0 && i < nodes.len / 2 && i < PL_RING_REPLICAS_MAX; i++)
        rc = ask(search, &search->replicas[i], pl_port_to_node(search->loop, pl_get_le16(nodes.data + 2 * i)),
                 PL_ARCHIVE_RPC_HEAD_REPLICA, replica_answered);
    search->rc = rc != 0 ? rc : PL_ENOTFOUND;
    pl_buf_deinit(&search->meta.reply);
    release(search);
}

int pl_archive_ask_replicas(struct pl_loop *loop, struct pl_bytes text, pl_node_archive_fn done, void *state)
{
    struct search *search = malloc(sizeof *search);
    int rc;

    if (search == NULL)
        return PL_ENOMEM;
    *search = (struct search){ .loop = loop, .done = done, .state = state };
    pl_buf_append_bytes(&search->text, text);
    rc = pl_buf_status(&search->text);
    if (rc == 0)
        rc = ask(search, &search->meta, pl_port_of(loop, PL_META_GROUP), PL_ARCHIVE_RPC_HEAD_META,
                 meta_answered);
    if (rc == 0)
        return 0;
    pl_buf_deinit(&search->text);
    free(search);
    return rc;
}
