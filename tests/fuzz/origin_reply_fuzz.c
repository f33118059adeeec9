/* SPDX-License-Identifier: MIT */
/*
 * What a cache reads from its origin. Any bytes are refused or are an HTTP response, in whatever pieces they come. Any body is
 * refused or gives sound items, a page that is JSON, or a table with keys.
 */
#include "model/json/json.h"
#include "protocol/dynamo/replies.h"
#include "protocol/http/http_response.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BODY_BYTES_MAX = 2048 };

static bool read_response(struct pl_http_response *response, struct pl_bytes bytes, size_t piece_len)
{
    struct pl_reason why;
    int rc = 0;

    pl_http_response_begin(response, BODY_BYTES_MAX);
    for (size_t at = 0; at < bytes.len && rc == 0 && !response->is_complete; at += piece_len)
        rc = pl_http_response_read(response, pl_bytes(bytes.data + at, piece_len), &why);
    if (rc == 0 && !response->is_complete)
        rc = pl_http_response_end(response, &why);
    PL_ASSERT(rc == 0 ? response->is_complete && response->body.len <= BODY_BYTES_MAX : rc == PL_ESYNTAX);
    return rc == 0;
}

static int check_item(void *state, struct pl_item item, bool is_unprocessed)
{
    struct pl_item checked;

    (void)state;
    (void)is_unprocessed;
    PL_ASSERT(pl_item_check(item.bytes, &checked) == 0 && checked.size_bytes == item.size_bytes);
    return 0;
}

static void check_page(struct pl_bytes body, struct pl_arena *arena)
{
    struct pl_json_reader reader;
    struct pl_buf page = { 0 };
    struct pl_bytes capacity;

    if (pl_dynamo_reply_page(body, arena, &page, &capacity) == 0) {
        pl_json_reader_init(&reader, pl_buf_view(&page), arena);
        PL_ASSERT(pl_json_skip_deep(&reader, NULL) == 0 && pl_json_take_end(&reader, NULL) == 0);
    }
    pl_buf_deinit(&page);
}

static void check_keys(const struct pl_key_schema *keys)
{
    PL_ASSERT(keys->partition_count > 0 && keys->partition_count <= PL_KEY_COMPONENTS_MAX &&
              keys->sort_count <= PL_KEY_COMPONENTS_MAX);
    for (int i = 0; i < keys->partition_count + keys->sort_count; i++) {
        enum pl_type type =
            (i < keys->partition_count ? keys->partition[i] : keys->sort[i - keys->partition_count]).type;

        PL_ASSERT(type == PL_TYPE_S || type == PL_TYPE_N || type == PL_TYPE_B);
    }
}

static void check_table(struct pl_bytes body, int (*read_table)(struct pl_bytes body, struct pl_table **out))
{
    struct pl_table *table;

    if (read_table(body, &table) != 0)
        return;
    check_keys(&table->keys);
    for (uint32_t i = 0; i < table->index_count; i++)
        check_keys(&table->indexes[i].keys);
    pl_table_unref(table);
}

static void read_body(struct pl_bytes body)
{
    struct pl_dynamo_remote_error error;
    struct pl_arena arena = { 0 };

    if (pl_dynamo_reply_error(body, &arena, &error) == 0)
        PL_ASSERT(pl_error_is_known(error.rc));
    pl_dynamo_reply_items(body, false, &arena, check_item, NULL);
    pl_dynamo_reply_items(body, true, &arena, check_item, NULL);
    check_page(body, &arena);
    check_table(body, pl_dynamo_reply_table);
    check_table(body, pl_dynamo_reply_native_table);
    pl_arena_deinit(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_http_response at_once = { 0 }, bytewise = { 0 };
    struct pl_bytes bytes = pl_bytes(data, size);
    bool is_response = read_response(&at_once, bytes, size);

    if (read_response(&bytewise, bytes, 1) && is_response)
        PL_ASSERT(at_once.status == bytewise.status &&
                  pl_bytes_equal(pl_buf_view(&at_once.body), pl_buf_view(&bytewise.body)));
    read_body(is_response ? pl_buf_view(&at_once.body) : bytes);
    pl_http_response_deinit(&at_once);
    pl_http_response_deinit(&bytewise);
    return 0;
}
