/* SPDX-License-Identifier: MIT */
#include "daemon/membership/cluster.h"

#include "scratch_tree.h"
#include "test.h"
#include "wrapped_allocation.h"

#include <signal.h>

/* Three nodes with their links in one process. Each allocation of the thread that ticks and commands them fails in turn. */

enum { NODES = 3, ROUNDS_MAX = 6000, ROUND_MS = 10 };

static _Thread_local long allocations_left = -1;

static bool allocation_fails(void)
{
    return allocations_left >= 0 && allocations_left-- == 0;
}

struct server {
    struct pl_cluster *cluster;
    struct pl_node *node;
    struct pl_attachment *attachment;
    char path[PATH_MAX];
    int excluded;
};

static void wake(void *state)
{
    (void)state;
}

static void start(struct server *s, const char *folder, const char *name, struct pl_address join)
{
    struct pl_address here = { .host = "127.0.0.1" };
    struct pl_cluster_options options = { .settings = { .peer = here,
                                                        .join = { .each = { join },
                                                                  .count = join.host[0] != 0 },
                                                        .bootstrap_expect = join.host[0] == 0,
                                                        .voters = 1 },
                                          .engine.path = s->path,
                                          .out = stdout };
    struct pl_node_options engine = { .settings.path = s->path,
                                      .reader_count = 1,
                                      .threads = true,
                                      .clock = pl_clock_system(),
                                      .random = pl_random_system() };
    struct pl_reason why = { { 0 } };

    snprintf(s->path, sizeof s->path, "%s", scratch_path(folder, name));
    CHECK_MSG(pl_cluster_open(&options, &s->cluster, &why) == 0, "%s", why.text);
    engine.cluster = pl_cluster_node(s->cluster);
    CHECK_MSG(pl_node_open(&engine, &s->node, &why) == 0, "%s", why.text);
    CHECK_MSG(pl_cluster_connect(s->cluster, s->node, &here, &why) == 0, "%s", why.text);
    CHECK(pl_node_attach(s->node, wake, NULL, &s->attachment) == 0);
}

static void stop(struct server *s)
{
    pl_attachment_close(s->attachment);
    pl_cluster_close_inbox(s->cluster);
    pl_node_close(s->node);
    pl_cluster_close(s->cluster);
}

/* What follows `text` in the buffer, which is given up. False: it is not there. */
static bool find(struct pl_buf *in, const char *text, char rest[PL_ADDRESS_TEXT_MAX])
{
    const char *at;

    pl_buf_append_byte(in, '\0');
    at = strstr(in->data, text);
    rest[0] = '\0';
    if (at != NULL)
        sscanf(at + strlen(text), "%200[^\"]", rest);
    pl_buf_deinit(in);
    return rest[0] != '\0';
}

static struct pl_address address_of(struct server *s)
{
    char text[PL_ADDRESS_TEXT_MAX];
    struct pl_buf nodes = { 0 };
    struct pl_address address;

    pl_node_nodes(s->node, &nodes);
    CHECK(find(&nodes, "\"peer_address\":\"", text) && pl_address_parse(text, &address, NULL) == 0);
    return address;
}

static bool has_kept(struct server *s, const char *name)
{
    char rest[PL_ADDRESS_TEXT_MAX];
    struct pl_buf kept = { 0 };

    CHECK(pl_node_neighbours(s->node, &kept, NULL) == 0);
    return find(&kept, name, rest);
}

/* A tick with its first allocation failing, one with its second, and so on until none is left. */
static void tick_all(struct server *all, int round)
{
    CHECK(round < ROUNDS_MAX);
    for (struct server *s = all; s < all + NODES; s++) {
        for (long n = 0; allocations_left < 0; n++) {
            allocations_left = n;
            s->excluded = pl_cluster_tick(s->cluster, NULL);
        }
        allocations_left = -1;
        pl_attachment_deliver(s->attachment);
    }
    usleep(ROUND_MS * 1000);
}

static void answered(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    (void)why;
    (void)answer;
    *(int *)state = rc;
}

static int remove_n3(struct server *all, struct server *at)
{
    struct pl_node_command command = { .kind = PL_NODE_REMOVE, .name = pl_str("n3") };
    int rc = 1;

    allocations_left = 0;
    CHECK(pl_node_run_command(at->attachment, &command, answered, &rc) == PL_ENOMEM);
    CHECK(pl_node_run_command(at->attachment, &command, answered, &rc) == 0);
    for (int round = 0; rc == 1; round++)
        tick_all(all, round);
    return rc;
}

static void a_cluster_grows_and_shrinks_whichever_allocation_fails(void)
{
    static struct server all[NODES];
    const char *folder = scratch();

    start(&all[0], folder, "n1", (struct pl_address){ 0 });
    start(&all[1], folder, "n2", address_of(&all[0]));
    start(&all[2], folder, "n3", address_of(&all[0]));
    for (int round = 0; pl_node_standing(all[0].node).members.voter_count < NODES; round++)
        tick_all(all, round);
    CHECK(has_kept(&all[0], " n2 ") && has_kept(&all[0], " n3 "));
    allocations_left = 0;
    pl_node_give_lead(all[0].node, pl_node_facts(all[1].node)->node);
    CHECK(allocations_left < 0);
    for (int round = 0; remove_n3(all, &all[round % NODES]) == PL_ENOTLEADER; round++)
        tick_all(all, round);
    for (int round = 0; all[2].excluded == 0; round++)
        tick_all(all, round);
    CHECK(all[0].excluded == 0 && all[1].excluded == 0);
    for (int i = 0; i < NODES; i++)
        stop(&all[i]);
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN); /* as the server does */
    RUN(a_cluster_grows_and_shrinks_whichever_allocation_fails);
    return test_summary();
}
