/* SPDX-License-Identifier: MIT */
#include "daemon/line/order.h"

#include "daemon/forward/request_keys.h"
#include "daemon/rpc/rpc_client.h"

bool pl_order_add(struct pl_order *order, struct pl_request *request)
{
    struct pl_request_order *own = &request->order;
    uint8_t *count;

    own->is_eventual = !pl_rpc_client_needs_leader(&request->op);
    own->has_key = order->scope != PL_LINE_ORDER_ALL &&
                   pl_request_keys_hash(request->loop, pl_loop_tables(request->loop), &request->op,
                                        order->scope == PL_LINE_ORDER_ITEM, &own->key);
    order->strict += !own->is_eventual;
    if (!own->has_key) {
        order->keyless++;
        return order->strict == 0;
    }
    count = &order->keyed[own->key % sizeof order->keyed];
    *count += *count < UINT8_MAX;
    return order->strict == 0 || (*count == 1 && order->keyless == 0);
}

void pl_order_remove(struct pl_order *order, const struct pl_request *request)
{
    uint8_t *count = &order->keyed[request->order.key % sizeof order->keyed];

    order->strict -= !request->order.is_eventual;
    if (request->order.has_key)
        *count -= *count < UINT8_MAX;
    else
        order->keyless--;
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
