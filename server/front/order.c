/* SPDX-License-Identifier: MIT */
#include "front/order.h"

#include "front/leg.h"

void pl_order_classify(struct pl_request *request, bool by_key)
{
    request->order.is_eventual = !pl_rpc_client_needs_leader(&request->op);
    request->order.has_key = by_key && pl_leg_hash_key(request->loop, &request->op, &request->order.key);
}

static bool may_pass(const struct pl_request_order *earlier, const struct pl_request_order *later)
{
    return (earlier->is_eventual && later->is_eventual) ||
           (earlier->has_key && later->has_key && earlier->key != later->key);
}

bool pl_order_may_leave(const struct pl_request *first, const struct pl_request *request)
{
    for (const struct pl_request *earlier = first; earlier != NULL && earlier != request;
         earlier = earlier->next)
        if (!earlier->complete && !may_pass(&earlier->order, &request->order))
            return false;
    return true;
}
