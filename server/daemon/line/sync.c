/* SPDX-License-Identifier: MIT */
#include "daemon/line/sync.h"

#include "daemon/backup/barrier.h"
#include "daemon/rpc/port.h"
#include "model/json/tree.h"

static void write_answer(struct pl_request *request)
{
    const struct pl_datadir_facts *facts = pl_node_facts(request->loop->options.node);
    cJSON *answer = cJSON_CreateObject();

    pl_json_add_text(answer, "node", facts->node != 0 ? facts->name : "n1");
    pl_json_add_if_true(answer, "several_groups", request->loop->is_spread);
    pl_json_print_and_delete(answer, &request->answer);
}

/* The reply has raised the watermark, so this node need not have applied its entry. */
static void answered(struct pl_forward *forward, int rc, const struct pl_reason *why)
{
    struct pl_request *request = pl_container_of(forward, struct pl_request, forward);

    if (rc != 0)
        pl_operation_fail(&request->op, rc, why);
    else
        write_answer(request);
    request->done(request);
}

/* With several groups it counts as a write across groups, so the next eventual read of each group goes to its leader (leg.c). */
bool pl_line_sync_run(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;

    if (loop->role != NULL) /* a node that has just joined may not know of the groups yet */
        atomic_fetch_add(&loop->routing->crossings, 1);
    if (loop->role == NULL || loop->is_spread || pl_node_has_newest_state(loop->options.node)) {
        write_answer(request);
        return true;
    }
    request->forward = (struct pl_forward){
        .request = { .protocol = PL_RPC_LINE, .head = pl_str(PL_BARRIER_REQUEST) },
        .kind = PL_FORWARD_READ,
        .client = request->link,
        .reply = &request->reply,
        .done = answered,
    };
    pl_rpc_client_add(&loop->meta->rpc_client, NULL, &request->forward);
    return false;
}
