/* SPDX-License-Identifier: MIT */
#include "node/internal.h"

#include <stdlib.h>

struct command {
    struct pl_attachment_job job;
    struct pl_node *node;
    enum pl_node_command what;
    struct pl_bytes name;
    int rc;
    struct pl_reason why;
    pl_node_command_fn done;
    void *state;
};

static void run(struct pl_attachment_job *job)
{
    struct command *command = pl_container_of(job, struct command, job);
    const struct pl_node_roster *roster = &command->node->cluster.roster;

    if (roster->command == NULL)
        command->rc = pl_reason_set(&command->why, PL_EINVALID,
                                    "this server is in no cluster: it was started without --peer");
    else
        command->rc = roster->command(roster->state, command->what, command->name, &command->why);
    if (command->rc == PL_ENOTLEADER)
        pl_node_tell_leader(command->node, &command->why);
    pl_attachment_post(&job->message);
}

static void finish(struct pl_attachment_job *job)
{
    struct command *command = pl_container_of(job, struct command, job);

    command->done(command->state, command->rc, &command->why);
    free(command);
}

int pl_node_run_command(struct pl_attachment *attachment, enum pl_node_command what, struct pl_bytes name,
                        pl_node_command_fn done, void *state)
{
    struct command *command = malloc(sizeof *command);
    int rc;

    if (command == NULL)
        return PL_ENOMEM;
    *command = (struct command){ .job = { .body = run, .done = finish },
                                 .node = pl_attachment_node(attachment),
                                 .what = what,
                                 .name = name,
                                 .done = done,
                                 .state = state };
    rc = pl_attachment_start_job(attachment, &command->job);
    if (rc != 0)
        free(command);
    return rc;
}
