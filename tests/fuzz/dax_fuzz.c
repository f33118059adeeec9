/* SPDX-License-Identifier: MIT */
/*
 * The input is DAX requests, then a line of dashes, then the answer that each of them gets from the API. A request is
 * refused, or becomes valid JSON. Every reply is complete CBOR. Requests end at the same places when they come byte by byte.
 */
#include "model/json/json.h"
#include "protocol/dax/translation.h"

#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char separator[] = "\n----\n";

/* The types of the key are the capital letters after "Keys" in the table's name. Other tables have S and N. */
static int describe(struct pl_dax_call *call)
{
    struct pl_bytes name = call->missing_table;
    struct pl_bytes types = pl_bytes_has_prefix(name, pl_str("Keys")) && name.len > 4
                                ? pl_bytes(name.data + 4, name.len - 4)
                                : pl_str("SN");
    char answer[256];

    snprintf(answer, sizeof answer,
             "{\"Table\":{\"KeySchema\":[{\"AttributeName\":\"p\"}%s],\"AttributeDefinitions\":["
             "{\"AttributeName\":\"p\",\"AttributeType\":\"%c\"},{\"AttributeName\":\"s\",\"AttributeType\":"
             "\"%c\"}]}}",
             types.len > 1 ? ",{\"AttributeName\":\"s\"}" : "", types.data[0], types.data[types.len - 1]);
    return pl_dax_learn_table(call, pl_str(answer));
}

static void check_json(struct pl_dax_call *call)
{
    struct pl_json_reader reader;

    pl_json_reader_init(&reader, pl_buf_view(&call->json), &call->arena);
    PL_ASSERT(pl_json_skip_deep(&reader, NULL) == 0 && pl_json_take_end(&reader, NULL) == 0);
}

static void check_cbor(const struct pl_buf *reply)
{
    struct pl_dax_call reader = { 0 };

    for (struct pl_bytes in = pl_buf_view(reply); in.len > 0;) {
        pl_dax_take_raw(&reader, &in);
        PL_ASSERT(reader.rc == 0);
    }
}

static void run_call(struct pl_dax_call *call, struct pl_bytes answer, struct pl_buf *out)
{
    int rc;

    while ((rc = pl_dax_translate(call, NULL, NULL)) == PL_ENOTABLE) {
        check_json(call);
        if (describe(call) != 0)
            return;
    }
    if (rc != 0)
        return;
    check_json(call);
    if (pl_bytes_has_prefix(answer, pl_str("{\"__type")))
        PL_ASSERT(pl_dax_write_failure(call, 400, answer, out).len > 0);
    else if (pl_dax_write_result(call, answer, out) == PL_ETHROUGHPUT)
        check_json(call);
}

static void run(struct pl_dax_call *call, const struct pl_dax_frame *frame, struct pl_bytes answer)
{
    struct pl_buf out = { 0 };

    pl_dax_call_reset(call);
    PL_ASSERT(pl_dax_call_begin(call, frame) == 0);
    if (frame->method <= PL_DAX_KEY_SCHEMA) {
        run_call(call, answer, &out);
    } else if (frame->method == PL_DAX_NUMBER_OF_LIST && pl_dax_read_list(call) == 0) {
        check_json(call);
        PL_ASSERT(pl_dax_names_keep(call->names, pl_buf_view(&call->json), NULL) == 0);
    } else if (frame->method == PL_DAX_LIST_OF_NUMBER) {
        pl_dax_answer_list(call, &out);
    } else if (frame->method == PL_DAX_AUTHORIZE && pl_dax_read_authorization(call) == 0) {
        PL_ASSERT(memmem(call->json.data, call->json.len, "\r\n\r\n", 4) ==
                  call->json.data + call->json.len - 4);
    }
    check_cbor(&out);
    pl_buf_deinit(&out);
}

static size_t find_slowly(struct pl_dax_framer *framer, struct pl_bytes in)
{
    struct pl_dax_frame frame = { 0 };

    for (size_t len = 1; len <= in.len && frame.len == 0; len++)
        PL_ASSERT(pl_dax_frame_find(framer, pl_bytes(in.data, len), PL_DAX_REQUEST_BYTES_MAX, &frame, NULL) ==
                  0);
    return frame.len;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *end = size == 0 ? NULL : memmem(data, size, separator, strlen(separator));
    struct pl_bytes in = pl_bytes(data, end == NULL ? size : (size_t)(end - (const char *)data));
    struct pl_bytes answer =
        end == NULL ? pl_str("{}") : pl_bytes(end + strlen(separator), size - in.len - strlen(separator));
    struct pl_dax_call call = { .names = pl_dax_names_new(1) };
    struct pl_dax_framer framer = { 0 }, slow = { 0 };
    struct pl_dax_frame frame;

    while (in.len > 0 && pl_dax_frame_find(&framer, in, PL_DAX_REQUEST_BYTES_MAX, &frame, NULL) == 0 &&
           frame.len > 0) {
        PL_ASSERT(find_slowly(&slow, in) == frame.len);
        run(&call, &frame, answer);
        in = pl_bytes(in.data + frame.len, in.len - frame.len);
    }
    pl_dax_names_free(call.names);
    pl_dax_call_deinit(&call);
    return 0;
}
