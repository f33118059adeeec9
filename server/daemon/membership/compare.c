/* SPDX-License-Identifier: MIT */
#include "daemon/membership/compare.h"

#include "base/text.h"
#include "daemon/membership/health.h"

#include <unistd.h>

enum {
    LOOK_MS = 250,      /* between two looks for nodes and frames that were lost during a round */
    ANSWER_MS = 5000,   /* for a request that reads nothing */
    READ_MS = 60000,    /* for a range on a slow disk */
    LAGGARD_MS = 3000,  /* for a replica that does not reach an entry that others have reached */
    MISSING_MS = 15000, /* for finding an entry at all */
    RETRY_MS = 10,
};

struct step {
    struct pl_neighbours *neighbours;
    struct pl_replica_comparison *comparison;
    struct pl_roster roster;
    struct pl_digest_round round; /* its calls are in the order of the comparison's replicas */
};

static uint64_t now_ms(const struct step *step)
{
    return pl_clocks_now_ms(&step->neighbours->clocks);
}

/* ---- findings ----------------------------------------------------------------------------------------- */

static struct pl_reason name_group(const struct pl_replica_comparison *comparison, const char *text)
{
    struct pl_reason named;

    if (comparison->is_ring)
        pl_reason_set(&named, 0, "g%u: %s", comparison->group, text);
    else
        pl_reason_set(&named, 0, "%s", text);
    return named;
}

static void report(struct pl_replica_comparison *comparison, enum pl_comparison_finding finding,
                   const char *text)
{
    struct pl_reason named = name_group(comparison, text);

    if (comparison->found != NULL)
        comparison->found(comparison, finding, named.text);
}

static void report_difference(struct step *step, const char *text)
{
    struct pl_reason named = name_group(step->comparison, text);

    pl_log(step->neighbours->options->logger, PL_LOG_ERROR, "replicas differ", "%s", named.text);
    report(step->comparison, PL_COMPARISON_FAULT, text);
}

static void report_omission(struct step *step, const char *text)
{
    struct pl_reason named = name_group(step->comparison, text);

    pl_log(step->neighbours->options->logger, PL_LOG_WARN, "a replica was not compared", "%s", named.text);
    report(step->comparison, PL_COMPARISON_OMISSION, text);
}

static void report_status(struct step *step, const char *name, enum pl_digest_status status)
{
    static const char *const problems[PL_DIGEST_STATUSES] = {
        [PL_DIGEST_SILENT] = "does not answer",
        [PL_DIGEST_AHEAD] = "was not read at the same log entry as the others",
        [PL_DIGEST_BEHIND] = "has not caught up with the others",
        [PL_DIGEST_BUSY] = "is too busy",
        [PL_DIGEST_ABSENT] = "is being copied or removed",
        [PL_DIGEST_DAMAGED] = "is damaged",
        [PL_DIGEST_UNREADABLE] = "cannot be read",
    };
    struct pl_reason text;

    pl_reason_set(&text, 0, "the replica on %s %s", name, problems[status]);
    if (status >= PL_DIGEST_DAMAGED)
        report(step->comparison, PL_COMPARISON_FAULT, text.text);
    else
        report_omission(step, text.text);
}

/* ---- who takes part ----------------------------------------------------------------------------------- */

static bool is_heard(const struct pl_roster *roster, const struct pl_roster_node *node)
{
    return node == roster->each || (node != NULL && pl_health_is_heard(roster, node));
}

static void add_replica(struct step *step, uint16_t number, uint16_t id)
{
    struct pl_replica_comparison *comparison = step->comparison;
    const struct pl_roster_node *node = pl_roster_find(&step->roster, number);
    struct pl_compared_replica *replica = &comparison->replicas[comparison->replica_count];
    struct pl_reason text;

    if (node == NULL || !is_heard(&step->roster, node)) {
        pl_reason_set(&text, 0, "%s is missing", node == NULL ? "a node" : node->name);
        report_omission(step, text.text);
    } else {
        *replica = (struct pl_compared_replica){ .node = number, .id = id };
        pl_text_fill(replica->name, sizeof replica->name, node->name);
        comparison->replica_count++;
    }
}

/* Without the ring, the members are the one group. False: no group is left. */
static bool find_next_group(const struct step *step, struct pl_ring_group *out)
{
    const struct pl_ring *ring = &step->roster.ring;
    const struct pl_members *members = &step->roster.standing.members;
    const struct pl_ring_group *next = NULL;

    *out = (struct pl_ring_group){ .id = PL_META_GROUP };
    if (!pl_roster_is_ring(&step->roster)) {
        for (int i = 0; i < members->voter_count + members->learner_count; i++) {
            uint16_t node =
                i < members->voter_count ? members->voters[i] : members->learners[i - members->voter_count];

            out->replicas[out->replica_count++] = (struct pl_ring_replica){ .id = node, .node = node };
        }
        return step->comparison->next_group == PL_META_GROUP;
    }
    for (const struct pl_ring_group *group = ring->groups; group < ring->groups + ring->group_count; group++)
        if (group->id >= step->comparison->next_group && (next == NULL || group->id < next->id))
            next = group;
    if (next != NULL)
        *out = *next;
    return next != NULL && next->id <= step->comparison->last_group;
}

static bool begin_group(struct step *step)
{
    struct pl_replica_comparison *comparison = step->comparison;
    struct pl_ring_group group;

    pl_neighbours_look(step->neighbours, &step->roster);
    if (!find_next_group(step, &group))
        return false;
    *comparison = (struct pl_replica_comparison){ .next_group = group.id + 1U,
                                                  .last_group = comparison->last_group,
                                                  .step_bytes = comparison->step_bytes,
                                                  .found = comparison->found,
                                                  .group = group.id,
                                                  .is_ring = pl_roster_is_ring(&step->roster),
                                                  .progress_ms = now_ms(step) };
    for (uint32_t i = 0; group.replica_count > 1 && i < group.replica_count; i++)
        add_replica(step, group.replicas[i].node, group.replicas[i].id);
    return true;
}

static void remove_replica(struct step *step, uint32_t index)
{
    struct pl_replica_comparison *comparison = step->comparison;

    step->round.count = --comparison->replica_count;
    for (uint32_t i = index; i < comparison->replica_count; i++) {
        comparison->replicas[i] = comparison->replicas[i + 1];
        step->round.calls[i] = step->round.calls[i + 1];
    }
    comparison->progress_ms = now_ms(step);
}

static bool is_transient(enum pl_digest_status status)
{
    return status == PL_DIGEST_AHEAD || status == PL_DIGEST_BEHIND || status == PL_DIGEST_BUSY;
}

static void remove_failed(struct step *step, bool keeps_transient)
{
    for (uint32_t i = 0; i < step->round.count;) {
        enum pl_digest_status status = step->round.calls[i].answer.status;

        if (status == PL_DIGEST_DONE || (keeps_transient && is_transient(status))) {
            i++;
            continue;
        }
        report_status(step, step->comparison->replicas[i].name, status);
        remove_replica(step, i);
    }
}

/* ---- asking ------------------------------------------------------------------------------------------- */

static int run_round(struct step *step, struct pl_digest_round *round)
{
    struct pl_neighbours *neighbours = step->neighbours;
    uint64_t until_ms = now_ms(step) + (round->request.action == PL_DIGEST_READ ? READ_MS : ANSWER_MS);
    int rc;

    pl_digest_round_begin(&neighbours->digests, neighbours->node, neighbours->peers, round);
    while ((rc = pl_digest_round_wait(&neighbours->digests, round, LOOK_MS)) == PL_EINUSE) {
        pl_neighbours_look(neighbours, &step->roster);
        for (struct pl_digest_call *call = round->calls; call < round->calls + round->count; call++)
            if (now_ms(step) >= until_ms ||
                !is_heard(&step->roster, pl_roster_find(&step->roster, call->node)))
                pl_digest_round_give_up(&neighbours->digests, call);
        pl_digest_round_repeat(&neighbours->digests, neighbours->node, neighbours->peers, round);
    }
    pl_digest_round_end(&neighbours->digests, round);
    return rc;
}

static int ask_all(struct step *step, enum pl_digest_action action, uint64_t entry)
{
    const struct pl_replica_comparison *comparison = step->comparison;
    int rc;

    step->round.request = (struct pl_digest_request){ .action = action,
                                                      .group = comparison->group,
                                                      .entry = entry,
                                                      .bytes = comparison->step_bytes,
                                                      .from = comparison->position };
    step->round.count = comparison->replica_count;
    for (uint32_t i = 0; i < comparison->replica_count; i++)
        step->round.calls[i] = (struct pl_digest_call){ .node = comparison->replicas[i].node,
                                                        .replica = comparison->replicas[i].id };
    rc = run_round(step, &step->round);
    if (rc == 0)
        remove_failed(step, true);
    return rc;
}

static uint32_t count_status(const struct pl_digest_round *round, enum pl_digest_status status)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < round->count; i++)
        count += round->calls[i].answer.status == status;
    return count;
}

static uint64_t newest_entry(const struct pl_digest_round *round)
{
    uint64_t entry = 0;

    for (uint32_t i = 0; i < round->count; i++)
        entry = round->calls[i].answer.entry > entry ? round->calls[i].answer.entry : entry;
    return entry;
}

/* Not all replicas were read at the entry. */
static void prepare_retry(struct step *step)
{
    struct pl_replica_comparison *comparison = step->comparison;
    const struct pl_digest_round *round = &step->round;
    bool is_early = count_status(round, PL_DIGEST_AHEAD) > 0;
    bool has_laggard = !is_early && count_status(round, PL_DIGEST_DONE) > 0;

    if (is_early)
        comparison->margin = 2 * comparison->margin + (newest_entry(round) - round->request.entry);
    else if (!has_laggard)
        comparison->margin = 0;
    if (now_ms(step) - comparison->progress_ms >= (has_laggard ? LAGGARD_MS : MISSING_MS))
        remove_failed(step, false);
    else
        usleep(RETRY_MS * 1000);
}

/* ---- evaluating --------------------------------------------------------------------------------------- */

static bool agree(const struct pl_digest_answer *a, const struct pl_digest_answer *b)
{
    return a->digest == b->digest && pl_bytes_equal(pl_key_view(&a->next), pl_key_view(&b->next));
}

int pl_compare_find_outlier(const struct pl_digest_round *round)
{
    const struct pl_digest_answer *shared = NULL;
    int outlier = PL_COMPARE_EQUAL;

    for (uint32_t i = 0; i < round->count && round->count > 1; i++) {
        const struct pl_digest_answer *answer = &round->calls[i].answer;
        uint32_t equals = 0;

        for (uint32_t k = 0; k < round->count; k++)
            equals += agree(answer, &round->calls[k].answer);
        if (equals == 1)
            outlier = (int)i;
        else if (shared != NULL && !agree(shared, answer))
            return PL_COMPARE_DISPUTED;
        else
            shared = answer;
    }
    return outlier != PL_COMPARE_EQUAL && shared == NULL ? PL_COMPARE_DISPUTED : outlier;
}

static int reject(struct step *step, uint32_t index)
{
    const struct pl_compared_replica *replica = &step->comparison->replicas[index];
    struct pl_digest_round round = { .request = { .action = PL_DIGEST_REJECT,
                                                  .group = step->comparison->group },
                                     .count = 1,
                                     .calls[0] = { .node = replica->node, .replica = replica->id } };
    struct pl_reason text;
    int rc = run_round(step, &round);

    pl_reason_set(&text, 0, "the replica on %s differs from two that agree%s", replica->name,
                  round.calls[0].answer.status == PL_DIGEST_DONE ? ", and will be rebuilt" : "");
    report_difference(step, text.text);
    remove_replica(step, index);
    return rc;
}

static void report_dispute(struct step *step)
{
    struct pl_replica_comparison *comparison = step->comparison;
    struct pl_reason names = { { 0 } }, before;

    for (uint32_t i = 0; i < comparison->replica_count; i++) {
        before = names;
        pl_reason_set(&names, 0, "%s%s%s", before.text, i > 0 ? ", " : "", comparison->replicas[i].name);
    }
    before = names;
    pl_reason_set(&names, 0, "the replicas on %s differ, and no majority shows which is right", before.text);
    if (!comparison->has_dispute)
        report_difference(step, names.text);
    comparison->has_dispute = true;
}

/* Replicas that differ may end the range at different keys. From the first of them, no record is skipped. */
static void advance(struct step *step)
{
    struct pl_replica_comparison *comparison = step->comparison;
    struct pl_key *position = &comparison->position;

    position->len = 0;
    for (uint32_t i = 0; i < step->round.count; i++) {
        const struct pl_key *next = &step->round.calls[i].answer.next;

        if (next->len > 0 &&
            (position->len == 0 || pl_bytes_compare(pl_key_view(next), pl_key_view(position)) < 0))
            *position = *next;
    }
    if (position->len == 0)
        comparison->replica_count = 0;
    comparison->suspect = 0;
    comparison->margin -= (comparison->margin + 3) / 4;
}

/* A rebuild is costly, so the range is read again before it. After a rejection the others read it once more. */
static int evaluate(struct step *step)
{
    struct pl_replica_comparison *comparison = step->comparison;
    int outlier = pl_compare_find_outlier(&step->round);

    comparison->progress_ms = now_ms(step);
    if (outlier >= 0 && comparison->suspect == comparison->replicas[outlier].node)
        return reject(step, (uint32_t)outlier);
    if (outlier >= 0 && comparison->suspect == 0) {
        comparison->suspect = comparison->replicas[outlier].node;
        return 0;
    }
    if (outlier != PL_COMPARE_EQUAL)
        report_dispute(step);
    advance(step);
    return 0;
}

int pl_compare_step(struct pl_neighbours *neighbours, struct pl_replica_comparison *comparison)
{
    struct step step = { .neighbours = neighbours, .comparison = comparison };
    int rc;

    while (comparison->replica_count == 0)
        if (!begin_group(&step))
            return 0;
    rc = ask_all(&step, PL_DIGEST_POSITION, 0);
    if (rc == 0)
        rc = ask_all(&step, PL_DIGEST_READ, newest_entry(&step.round) + comparison->margin);
    if (rc == 0 && count_status(&step.round, PL_DIGEST_DONE) < step.round.count)
        prepare_retry(&step);
    else if (rc == 0)
        rc = evaluate(&step);
    return rc != 0 ? rc : PL_COMPARISON_UNFINISHED;
}
