/* SPDX-License-Identifier: MIT */
#include "protocol/dynamo/leniency.h"

bool pl_dynamo_leniency_accepts(struct pl_dynamo_leniency *leniency, enum pl_dynamo_mistake mistake)
{
    static const char *const names[PL_DYNAMO_MISTAKE_COUNT] = {
        [PL_DYNAMO_UNUSED_ATTRIBUTES] = "AttributeDefinitions that no key uses",
        [PL_DYNAMO_EMPTY_PARAMETERS] = "an empty list of Parameters",
        [PL_DYNAMO_UNUSED_THROUGHPUT] = "a ProvisionedThroughput beside PAY_PER_REQUEST",
        [PL_DYNAMO_EARLY_CHANGE] = "a change of a table that is still CREATING or UPDATING",
    };

    if (leniency == NULL)
        return false;
    if (!atomic_exchange(&leniency->was_logged[mistake], true))
        pl_log(leniency->logger, PL_LOG_WARN, "accepted what AWS would refuse", "%s; --strict refuses it too",
               names[mistake]);
    return true;
}
