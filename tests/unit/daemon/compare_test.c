/* SPDX-License-Identifier: MIT */
#include "daemon/membership/compare.h"
#include "daemon/membership/roll_call.h"

#include "test.h"

#include <stdatomic.h>
#include <unistd.h>

/* Node 1 compares its replica with that of node 2. Both stay connected, but frames are lost, or a read is slow. */
enum { ACTION_OFFSET = 9 };

/* It also stands for the node's engine and links. */
static struct side {
    struct pl_neighbours neighbours;
    struct pl_datadir_facts facts;
} sides[2];

static struct wire {
    int lost_requests, lost_answers; /* so many of the first ones for a range */
    int read_until;                  /* node 2 reads until so many requests have been delivered or lost */
    atomic_int requests, answers, reads;
    int findings;
} wire;

int __wrap_pl_peers_post(struct pl_peers *peers, uint16_t node, enum pl_frame_kind kind, uint16_t group,
                         struct pl_bytes payload);
const struct pl_datadir_facts *__wrap_pl_node_facts(const struct pl_node *node);
void __wrap_pl_digest_serve(struct pl_node *node, const struct pl_digest_request *request,
                            struct pl_digest_answer *out);
void __wrap_pl_neighbours_look(struct pl_neighbours *neighbours, struct pl_roster *out);

int __wrap_pl_peers_post(struct pl_peers *peers, uint16_t node, enum pl_frame_kind kind, uint16_t group,
                         struct pl_bytes payload)
{
    struct pl_neighbours *to = &sides[node - 1].neighbours;
    bool asks_for_range =
        payload.data[0] == PL_ROLL_CALL_DIGEST_REQUEST && payload.data[ACTION_OFFSET] == PL_DIGEST_READ;
    bool is_lost = asks_for_range ? wire.requests < wire.lost_requests
                                  : wire.reads > 0 && wire.answers++ < wire.lost_answers;

    (void)kind;
    (void)group;
    if (!is_lost)
        pl_digest_service_hear(&to->digests, to->node, to->peers, ((struct side *)peers)->facts.node,
                               payload);
    wire.requests += asks_for_range;
    return 0;
}

const struct pl_datadir_facts *__wrap_pl_node_facts(const struct pl_node *node)
{
    return &((const struct side *)node)->facts;
}

void __wrap_pl_digest_serve(struct pl_node *node, const struct pl_digest_request *request,
                            struct pl_digest_answer *out)
{
    *out = (struct pl_digest_answer){ .status = PL_DIGEST_DONE };
    if (request->action != PL_DIGEST_READ || node != sides[1].neighbours.node)
        return;
    wire.reads++;
    for (int ms = 0; ms < test_patience_ms() && wire.requests < wire.read_until; ms++)
        usleep(1000);
}

void __wrap_pl_neighbours_look(struct pl_neighbours *neighbours, struct pl_roster *out)
{
    (void)neighbours;
    memset(out, 0, sizeof *out);
    out->count = 2;
    out->now_ms = 1;
    out->standing.members = (struct pl_members){ .voter_count = 2, .voters = { 1, 2 } };
    for (uint16_t i = 0; i < 2; i++)
        out->each[i] = (struct pl_roster_node){ .node = i + 1, .connected = true, .status_ms = 1 };
}

static void count_finding(struct pl_replica_comparison *comparison, enum pl_comparison_finding finding,
                          const char *text)
{
    (void)comparison;
    (void)finding;
    fprintf(stderr, "%s\n", text);
    wire.findings++;
}

static void compare(void)
{
    struct pl_replica_comparison comparison = { .found = count_finding };

    memset(sides, 0, sizeof sides);
    for (uint16_t i = 0; i < 2; i++) {
        sides[i].facts.node = i + 1;
        sides[i].neighbours.node = (struct pl_node *)&sides[i];
        sides[i].neighbours.peers = (struct pl_peers *)&sides[i];
        pl_clocks_init(&sides[i].neighbours.clocks, pl_clock_system());
        pl_digest_service_init(&sides[i].neighbours.digests);
    }
    while (pl_compare_step(&sides[0].neighbours, &comparison) == PL_COMPARISON_UNFINISHED)
        continue;
    for (int i = 1; i >= 0; i--) { /* the threads of node 2 call node 1 */
        pl_digest_service_stop(&sides[i].neighbours.digests);
        pl_digest_service_deinit(&sides[i].neighbours.digests);
    }
}

static void lost_frames_leave_no_replica_out(void)
{
    wire = (struct wire){ .lost_requests = 1, .lost_answers = 1 };
    compare();
    CHECK(wire.findings == 0 && wire.reads >= 2);
}

static void a_slow_read_is_not_begun_again(void)
{
    wire = (struct wire){ .read_until = 5 };
    compare();
    CHECK(wire.findings == 0 && wire.requests >= 5);
    CHECK(wire.reads <= 1 + wire.requests - 5); /* a later request may have crossed the answer */
}

int main(void)
{
    RUN(lost_frames_leave_no_replica_out);
    RUN(a_slow_read_is_not_begun_again);
    return test_summary();
}
