/* SPDX-License-Identifier: MIT */
#include "model/caller.h"
#include "model/wire.h"
#include "protocol/line/line.h"
#include "protocol/line/line_public.h"

/* Any bytes as a session. They never change the line around them, and the caller is the same on the next node. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_forwarding(const struct pl_operation *call)
{
    struct pl_operation received;
    struct pl_buf bytes = { 0 };

    pl_operation_init(&received, PL_OP_GET);
    pl_wire_write_request(call, &bytes);
    PL_ASSERT(pl_wire_read_request(pl_buf_view(&bytes), &received, NULL) == 0 &&
              pl_call_is_public(&received));
    PL_ASSERT(pl_bytes_equal(received.asked.caller->id, call->asked.caller->id));
    PL_ASSERT(pl_bytes_equal(received.asked.caller->session, call->asked.caller->session));
    PL_ASSERT(pl_call_digest(&received).low == pl_call_digest(call).low);
    pl_operation_deinit(&received);
    pl_buf_deinit(&bytes);
}

static void check_sealing(struct pl_operation *call, struct pl_bytes secret)
{
    struct pl_buf bytes = { 0 };
    struct pl_builder b;
    struct pl_value result;

    pl_builder_init(&b, &bytes, &call->arena);
    pl_builder_binary(&b, secret);
    PL_ASSERT(pl_builder_finish_value(&b, &result, NULL) == 0);
    call->reply.result = &result;
    PL_ASSERT(pl_call_seal_result(call) == 0 && !pl_value_equal(*call->reply.result, result));
    PL_ASSERT(pl_call_unseal_result(call) == 0 && pl_value_equal(*call->reply.result, result));
    call->reply.result = &result;
    PL_ASSERT(pl_call_unseal_result(call) == PL_EUNSURE);
    pl_buf_deinit(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_bytes session = pl_bytes(data, size);
    struct pl_reason why = { .text = "" };
    struct pl_buf text = { 0 };
    struct pl_operation call;
    struct pl_new_session made;
    struct pl_line line;

    pl_buf_append_bytes(&text, pl_str("CALL any {}"));
    pl_line_write_public(&text, &(struct pl_line_public){ pl_str("192.0.2.1"), session, 200 });
    pl_buf_append_bytes(&text, pl_str(" TOKEN \"0123456789abcdef0123456789abcdef\""));
    pl_operation_init(&call, PL_OP_GET);
    PL_ASSERT(pl_line_read(pl_buf_view(&text), &line, &why) == 0 && pl_line_parse(&line, &call, &why) == 0);
    PL_ASSERT(pl_call_is_public(&call) &&
              (call.asked.caller->id.len > 0) == pl_session_is_well_formed(session));
    PL_ASSERT((call.asked.caller->id.len > 0) == (call.asked.caller->session.len == PL_SESSION_KEY_BYTES));
    check_forwarding(&call);
    check_sealing(&call, session);
    if (pl_caller_id_is_valid(session)) {
        pl_session_make(session, &made);
        PL_ASSERT(pl_session_is_well_formed(pl_str(made.token)));
    }
    pl_operation_deinit(&call);
    pl_buf_deinit(&text);
    return 0;
}
