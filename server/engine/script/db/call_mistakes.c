/* SPDX-License-Identifier: MIT */
#include "engine/script/db/call_mistakes.h"

#include "engine/script/diagnostics/diagnostics.h"
#include "engine/script/diagnostics/rules.h"
#include "model/expr/mistakes.h"

#include <xxhash.h>

enum { NAME_SHOWN_MAX = 100 };

/* If the table is not known here, the request checks the name when it runs. */
static bool may_be_attribute(void *state, struct pl_bytes name)
{
    const struct pl_call *call = state;
    const struct pl_table *table = pl_call_table(call, call->op);

    return table == NULL || pl_table_knows_attribute(table, name);
}

int pl_call_check_condition(lua_State *L, struct pl_call *call, const char *option, struct pl_bytes text)
{
    uint64_t hash = XXH3_64bits(text.data, text.len);
    uint64_t *known = &call->good_conditions[hash % PL_CALL_GOOD_CONDITIONS];
    struct pl_reason mistake, message;
    int rc;

    if (*known == hash)
        return 0;
    rc = pl_condition_find_mistake(text, (struct pl_bare_name_test){ may_be_attribute, call }, &mistake);
    if (rc == 0)
        *known = hash;
    if (rc <= 0)
        return rc;
    pl_reason_set(&message, 0, "%s: %s", option, mistake.text);
    if (rc == PL_CONDITION_MISTAKE)
        return pl_rules_raise(L, message.text, "", "");
    pl_diagnostics_warn_caller(L, message.text);
    return 0;
}

void pl_call_report_path(lua_State *L, const char *field, struct pl_bytes name, const char *before,
                         const char *after)
{
    struct pl_reason message;

    name = pl_bytes_shortened(name, NAME_SHOWN_MAX);
    pl_reason_set(
        &message, 0,
        "%s: \"%.*s\" is one name here, and not a path: use the string \"%s%.*s%s\" instead of a table. "
        "If it is one name, write #name in that string, and pass it in names",
        field, (int)name.len, name.data, before, (int)name.len, name.data, after);
    pl_rules_raise(L, message.text, "", "");
}
