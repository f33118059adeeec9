/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_RECOVERY_OFF_H
#define PL_MODEL_RECOVERY_OFF_H

#include "model/table.h"

/**
 * Tells `recovery_days = false` from a definition that does not mention the field: it allows the history of all times to be
 * trimmed. Only a definition from pl_table_from_json() says so. Copies and stored tables do not.
 */

static inline void pl_definition_switch_recovery_off(struct pl_table *definition)
{
    definition->history.since_ms = INT64_MAX;
}

static inline bool pl_definition_mentions_recovery(const struct pl_table *definition)
{
    return definition->recovery_days != 0 || definition->history.since_ms == INT64_MAX;
}

#endif
