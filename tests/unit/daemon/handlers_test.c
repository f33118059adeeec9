/* SPDX-License-Identifier: MIT */
#include "daemon/line/handlers.h"

#include "protocol/line/line_authorize.h"
#include "test.h"

static void each_verb_has_the_handler_of_its_kind(void)
{
    for (const struct pl_verb *verb = pl_verbs; verb < pl_verbs + PL_VERB_TOTAL; verb++) {
        const struct pl_line_handler *handler = pl_line_handler_of(verb);
        bool is_for_connection = !pl_request_takes(verb) && verb != &pl_verbs[PL_VERB_AUTH];

        CHECK_MSG((handler->run != NULL) == (verb->kind == PL_VERB_ADMIN), "%s", verb->word);
        CHECK_MSG((handler->answer != NULL) == is_for_connection, "%s", verb->word);
    }
}

static int authorize(const struct pl_verb *verb, enum pl_permission granted, const char *pattern)
{
    struct pl_grant grant = pl_grant_make(granted, pl_str(pattern));
    struct pl_access_key key = { .is_limited = true, .grants = &grant, .grant_count = 1 };
    struct pl_access access = { .key = &key };
    struct pl_line line = { .verb = verb };
    struct pl_operation op = { .asked.table_name = pl_str("Carts") };

    return pl_line_authorize(&access, &line, &op);
}

static void a_row_without_a_permission_is_denied(void)
{
    struct pl_verb verb = { .kind = PL_VERB_ADMIN, .arguments = { PL_ARGUMENT_TABLE } };

    CHECK(authorize(&verb, PL_PERMISSION_ADMIN, "*") == PL_EDENIED);
}

static void a_permission_is_needed_on_the_named_table_or_on_all(void)
{
    struct pl_verb verb = { .kind = PL_VERB_ADMIN,
                            .arguments = { PL_ARGUMENT_TABLE },
                            .permission = PL_PERMISSION_ADMIN };

    CHECK(authorize(&verb, PL_PERMISSION_ADMIN, "Carts") == 0);
    CHECK(authorize(&verb, PL_PERMISSION_WRITE, "Carts") == PL_EDENIED);
    CHECK(authorize(&verb, PL_PERMISSION_ADMIN, "Users") == PL_EDENIED);
    verb.arguments[0] = PL_ARGUMENT_NONE;
    CHECK(authorize(&verb, PL_PERMISSION_ADMIN, "Carts") == PL_EDENIED);
    CHECK(authorize(&verb, PL_PERMISSION_ADMIN, "*") == 0);
}

int main(void)
{
    RUN(each_verb_has_the_handler_of_its_kind);
    RUN(a_row_without_a_permission_is_denied);
    RUN(a_permission_is_needed_on_the_named_table_or_on_all);
    return test_summary();
}
