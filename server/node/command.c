/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include <stdlib.h>

struct command {
    struct pl_attachment_job job;
    struct pl_node *node;
    struct pl_node_command what;
    struct pl_buf answer;
    int rc;
    struct pl_reason why;
    pl_node_command_fn done;
    void *state;
};

static int run_alone(struct command *command)
{
    if (command->what.kind == PL_NODE_LIST) {
        pl_node_nodes(command->node, &command->answer);
        return 0;
    }
    if (command->what.kind != PL_NODE_RING_WHERE)
        return pl_reason_set(&command->why, PL_EINVALID,
                             "this server is in no cluster: it was started without --peer%s",
                             command->what.kind == PL_NODE_RING_ON
                                 ? ". To make a ring of it, restart it with --peer HOST:PORT --found"
                                 : "");
    pl_buf_append_format(&command->answer, "{\"partition\":%u}", command->what.order.partition);
    return 0;
}

static void run(struct pl_attachment_job *job)
{
    struct command *command = pl_container_of(job, struct command, job);
    const struct pl_node_roster *roster = &command->node->cluster.roster;

    command->rc = roster->command == NULL
                      ? run_alone(command)
                      : roster->command(roster->state, &command->what, &command->answer, &command->why);
    if (command->rc == 0)
        command->rc = pl_buf_status(&command->answer);
    if (command->rc == PL_ENOTLEADER)
        pl_node_tell_leader(command->node, &command->why);
    pl_attachment_post(&job->message);
}

static void finish(struct pl_attachment_job *job)
{
    struct command *command = pl_container_of(job, struct command, job);

    command->done(command->state, command->rc, &command->why, pl_buf_view(&command->answer));
    pl_buf_deinit(&command->answer);
    free(command);
}

int pl_node_run_command(struct pl_attachment *attachment, const struct pl_node_command *what,
                        pl_node_command_fn done, void *state)
{
    struct command *command = malloc(sizeof *command);
    int rc;

    if (command == NULL)
        return PL_ENOMEM;
    *command = (struct command){ .job = { .body = run, .done = finish },
                                 .node = pl_attachment_node(attachment),
                                 .what = *what,
                                 .done = done,
                                 .state = state };
    rc = pl_attachment_start_job(attachment, &command->job);
    if (rc != 0)
        free(command);
    return rc;
}
