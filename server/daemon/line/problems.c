/* SPDX-License-Identifier: MIT */
/*
 * All nodes are asked at once:
 *
 *     pl_problems_run ─┬▸ this node's report ┄▸ reported ──────────────┬▸ end_question ┄▸ finish
 *                      └▸ ask_other ═▸ pl_problems_serve ═▸ answered ──┘
 */
#include "daemon/line/problems.h"

#include "daemon/line/problem_list.h"
#include "daemon/rpc/named.h"
#include "daemon/rpc/port.h"
#include "model/json/tree.h"

#include <stdlib.h>

enum { DEADLINE_MS = 5000 }; /* a node whose disk hangs keeps its link alive, but never answers */

/* It lives in the request's arena. */
struct survey {
    struct pl_request *request;
    struct pl_problem_list list;
    cJSON *nodes; /* the reply to NODES */
    uv_timer_t deadline;
    size_t count, pending;
    struct question {
        struct survey *survey;
        const cJSON *node;    /* its row of `nodes` */
        struct pl_port *port; /* NULL unless another node's answer is awaited */
        struct pl_forward forward;
        struct pl_buf report;
        int rc;
    } questions[];
};

/* --- at the node that the client has asked --- */

static void finish(uv_handle_t *deadline)
{
    struct survey *survey = deadline->data;
    struct pl_request *request = survey->request;

    for (size_t i = 0; i < survey->count; i++) {
        struct question *question = &survey->questions[i];

        pl_problem_list_add(&survey->list, pl_json_get_text(question->node, "node", ""), question->rc,
                            pl_buf_view(&question->report));
        pl_buf_deinit(&question->report);
    }
    request->op.reply.rc = pl_problem_list_write(&survey->list, request->line.tag, &request->answer);
    pl_problem_list_deinit(&survey->list);
    cJSON_Delete(survey->nodes);
    request->loop->touched = true;
    request->done(request);
}

static void end_question(struct question *question, int rc)
{
    question->rc = rc;
    if (--question->survey->pending == 0)
        uv_close((uv_handle_t *)&question->survey->deadline, finish);
}

static void reported(void *state, int rc, struct pl_bytes report)
{
    struct question *question = state;

    pl_buf_append_bytes(&question->report, report);
    end_question(question, rc != 0 ? rc : pl_buf_status(&question->report));
}

static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct question *question = pl_container_of(forward, struct question, forward);

    (void)rc;
    (void)why;
    question->port->users--;
    question->port->loop->touched = true;
    question->port = NULL;
    end_question(question, pl_named_result(forward, &(struct pl_reason){ 0 }));
}

static void give_up(uv_timer_t *deadline)
{
    struct survey *survey = deadline->data;

    for (size_t i = 0; i < survey->count; i++) {
        survey->questions[i].forward.abandoned = true;
        if (survey->questions[i].port != NULL)
            pl_rpc_client_close_links(&survey->questions[i].port->rpc_client);
    }
}

static bool has_state(const cJSON *node, const char *state)
{
    return strcmp(pl_json_get_text(node, "state", ""), state) == 0;
}

static int ask_other(struct question *question)
{
    static const char *const names[] = { [PL_PROBLEMS_LIST] = PL_PROBLEMS_REQUEST,
                                         [PL_PROBLEMS_LOG] = PL_SCRIPT_LOG_REQUEST,
                                         [PL_PROBLEMS_JOBS] = PL_JOBS_REQUEST };
    struct survey *survey = question->survey;
    const char *name = names[survey->list.subject];

    if (has_state(question->node, "missing"))
        return PL_ECLOSED;
    question->port =
        pl_port_to_node(survey->request->loop, (uint16_t)pl_json_get_number(question->node, "number", 0));
    if (question->port == NULL)
        return PL_ENOMEM;
    question->forward = (struct pl_forward){ .request = { .protocol = PL_RPC_NAMED, .head = pl_str(name) },
                                             .kind = PL_FORWARD_READ,
                                             .client = survey->request->link,
                                             .reply = &question->report,
                                             .done = answered };
    pl_rpc_client_add(&question->port->rpc_client, NULL, &question->forward);
    pl_rpc_client_hurry(&question->port->rpc_client);
    return 0;
}

/* This node comes first. NULL: no memory. */
static cJSON *list_nodes(struct pl_loop *loop)
{
    pl_buf_clear(&loop->words);
    pl_node_nodes(loop->options.node, &loop->words);
    return pl_buf_status(&loop->words) != 0 ? NULL : cJSON_ParseWithLength(loop->words.data, loop->words.len);
}

/* A ring has replaced the nodes that are gone, so their silence hides nothing. NULL: no memory. */
static struct survey *new_survey(struct pl_request *request)
{
    cJSON *nodes = list_nodes(request->loop);
    size_t count = (size_t)cJSON_GetArraySize(nodes);
    struct survey *survey =
        pl_arena_alloc(&request->op.arena, sizeof *survey + count * sizeof(struct question));

    if (nodes == NULL || count == 0 || survey == NULL) {
        cJSON_Delete(nodes);
        return NULL;
    }
    *survey = (struct survey){ .request = request, .nodes = nodes, .deadline.data = survey };
    for (const cJSON *node = nodes->child; node != NULL; node = node->next)
        if (node == nodes->child || !has_state(node, "gone"))
            survey->questions[survey->count++] = (struct question){ .survey = survey, .node = node };
    survey->pending = survey->count;
    return survey;
}

static enum pl_problems_subject subject_of(struct pl_bytes word)
{
    if (word.len == 0)
        return PL_PROBLEMS_LIST;
    return pl_bytes_equal(word, pl_str("LOG")) ? PL_PROBLEMS_LOG : PL_PROBLEMS_JOBS;
}

bool pl_problems_run(struct pl_request *request)
{
    enum pl_problems_subject subject = subject_of(request->line.word);
    struct survey *survey = new_survey(request);

    if (survey == NULL)
        return pl_request_end(request, PL_ENOMEM);
    pl_problem_list_init(
        &survey->list, subject,
        pl_node_partition_count(request->guest != NULL ? request->guest->node : request->loop->options.node));
    uv_timer_init(&request->loop->uv, &survey->deadline);
    uv_timer_start(&survey->deadline, give_up, DEADLINE_MS, 0);
    for (size_t i = 0; i < survey->count; i++) {
        struct question *question = &survey->questions[i];
        int rc = i > 0 ? ask_other(question)
                       : pl_node_report_problems(pl_request_attachment(request), subject, reported, question);

        if (rc != 0)
            end_question(question, rc);
    }
    return false;
}

/* --- at the other nodes --- */

struct served {
    struct pl_rpc_server *server;
    uint32_t number;
};

static void send_report(void *state, int rc, struct pl_bytes report)
{
    struct served *served = state;

    if (rc == 0) {
        size_t begun = pl_rpc_server_begin_reply(served->server);

        pl_buf_append_bytes(pl_rpc_server_out(served->server), report);
        pl_rpc_server_end_reply(served->server, begun, served->number,
                                (struct pl_rpc_reply){ .outcome = PL_OUTCOME_UNCHANGED });
    } else {
        pl_rpc_server_fail(served->server, served->number, rc, NULL);
    }
    pl_rpc_server_release(served->server, 0);
    free(served);
}

static void serve(struct pl_rpc_server *server, uint32_t number, enum pl_problems_subject subject)
{
    struct served *served = malloc(sizeof *served);
    int rc;

    if (served == NULL) {
        pl_rpc_server_fail(server, number, PL_ENOMEM, NULL);
        return;
    }
    *served = (struct served){ server, number };
    pl_rpc_server_hold(server, 0);
    rc = pl_node_report_problems(pl_rpc_server_loop(server)->attachment, subject, send_report, served);
    if (rc != 0)
        send_report(served, rc, pl_str(""));
}

void pl_problems_serve(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body)
{
    (void)body;
    serve(server, number, PL_PROBLEMS_LIST);
}

void pl_problems_serve_log(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body)
{
    (void)body;
    serve(server, number, PL_PROBLEMS_LOG);
}

void pl_problems_serve_jobs(struct pl_rpc_server *server, uint32_t number, struct pl_bytes body)
{
    (void)body;
    serve(server, number, PL_PROBLEMS_JOBS);
}
