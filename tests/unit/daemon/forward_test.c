/* SPDX-License-Identifier: MIT */
#include "daemon/forward/forward.h"

#include "test.h"

/* The nodes that a request can reach. A spare has no replica of the meta group. */
static const struct node {
    const char *name;
    bool is_member, leads, has_data, is_ring, is_spread;
} nodes[] = {
    { "a single server" },
    { "a cluster's leader", .is_member = true, .leads = true, .has_data = true },
    { "a cluster's follower", .is_member = true, .has_data = true },
    { "a new member of a cluster", .is_member = true },
    { "the leader of one group", .is_member = true, .leads = true, .has_data = true, .is_ring = true },
    { "a follower of one group", .is_member = true, .has_data = true, .is_ring = true },
    { "a spare of one group", .is_member = true, .is_ring = true },
    { "the meta group's leader", .is_member = true, .leads = true, .has_data = true, .is_ring = true,
      .is_spread = true },
    { "a spare of several groups", .is_member = true, .is_ring = true, .is_spread = true },
};

/* `forms` has a letter for each of those nodes: here (.), bytes (b), operation (o) or legs (l). */
static const struct choice {
    const char *forms;
    enum pl_operation_name name;
    unsigned rules;
    bool consistent;
} choices[] = {
    { "...b..oll", PL_OP_GET },
    { "..bb.ooll", PL_OP_GET, .consistent = true },
    { "...b..oll", PL_OP_QUERY },
    { "...b..oll", PL_OP_SCAN },
    { "...b..oll", PL_OP_BATCH_GET },
    { "...b..oll", PL_OP_RECORDS },
    { "..bb.ooll", PL_OP_TRANSACT_GET },
    { "..bb.ooll", PL_OP_PUT },
    { "..bb.ooll", PL_OP_UPDATE },
    { "..bb.ooll", PL_OP_DELETE },
    { "..bb.ooll", PL_OP_BATCH_WRITE },
    { "..bb.ooll", PL_OP_TRANSACT_WRITE },

    /* One group takes these only as bytes. */
    { "..bb.bbll", PL_OP_CALL },
    { "...b..bll", PL_OP_DESCRIBE },
    { "...b..bll", PL_OP_DEAD_LETTERS },
    { "..bb.bbll", PL_OP_REPLAY_DEAD_LETTERS },
    { "..bb.bbll", PL_OP_PURGE_DEAD_LETTERS },

    /* These belong to the meta group. */
    { "..bb.bb.b", PL_OP_CREATE },
    { "..bb.bb.b", PL_OP_ALTER },
    { "..bb.bb.b", PL_OP_DROP },
    { "..bb.bb.b", PL_OP_RECOVER },
    { "..bb.bb.b", PL_OP_RUN_JOB },
    { "...b..b.b", PL_OP_TABLES },

    /* COUNT at its first page and at a later one, and a write of BatchExecuteStatement. */
    { "...b..bll", PL_OP_SCAN, PL_FORWARD_AS_BYTES },
    { "...b..b.b", PL_OP_SCAN, PL_FORWARD_AS_BYTES | PL_FORWARD_NO_LEGS },
    { "..bb.bbll", PL_OP_PUT, PL_FORWARD_AS_BYTES },

    { ".bbboooll", PL_OP_PUT, PL_FORWARD_BEHIND },
    { ".bbboooll", PL_OP_GET, PL_FORWARD_BEHIND, .consistent = true },
    { "...b..oll", PL_OP_GET, PL_FORWARD_BEHIND },

    { ".ooooooll", PL_OP_REGION_READ, PL_FORWARD_FOR_REGION },
    { ".ooooooll", PL_OP_REGION_WRITE, PL_FORWARD_FOR_REGION },
    { ".oooooooo", PL_OP_REGION_ALTER, PL_FORWARD_FOR_REGION },
};

static char choose(const struct node *node, const struct choice *choice)
{
    static const char letters[] = {
        [PL_RUN_HERE] = '.', [PL_SEND_BYTES] = 'b', [PL_SEND_OPERATION] = 'o', [PL_SEND_LEGS] = 'l'
    };
    struct pl_role role = {
        .lead_term = node->leads, .whole = node->has_data, .is_ring = node->is_ring, .has_caught_up = true
    };
    struct pl_loop loop = { .role = node->is_member ? &role : NULL, .is_spread = node->is_spread };
    struct pl_operation op = { .name = choice->name, .asked.consistent = choice->consistent };

    return letters[pl_forward_choose(&loop, &op, choice->rules)];
}

static void each_operation_has_its_form_at_each_node(void)
{
    for (size_t c = 0; c < sizeof choices / sizeof choices[0]; c++) {
        CHECK(strlen(choices[c].forms) == sizeof nodes / sizeof nodes[0]);
        for (size_t n = 0; n < sizeof nodes / sizeof nodes[0]; n++) {
            char form = choose(&nodes[n], &choices[c]);

            CHECK_MSG(form == choices[c].forms[n], "row %zu at %s: %c", c, nodes[n].name, form);
        }
    }
}

int main(void)
{
    RUN(each_operation_has_its_form_at_each_node);
    return test_summary();
}
