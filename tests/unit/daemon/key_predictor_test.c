/* SPDX-License-Identifier: MIT */
#include "daemon/forward/call_key.h"
#include "daemon/forward/key_predictor.h"
#include "model/json/json.h"

#include "test.h"

#include <stdlib.h>

static struct pl_key_predictor *predictor;
static struct pl_operation call;
static struct pl_buf key;

static void begin(void)
{
    free(predictor);
    predictor = pl_key_predictor_new();
    CHECK(predictor != NULL);
}

/* True if the key was predicted. Then the predictor learns it. Both are JSON, and the key is the attribute "k". */
static bool predicts(const char *procedure, const char *arguments, const char *key_json)
{
    struct pl_buf bytes = { 0 };
    struct pl_value value = { 0 };
    struct pl_item item;
    uint64_t hash;
    bool is_right;

    pl_operation_reset(&call, PL_OP_CALL);
    call.asked.procedure = pl_str(procedure);
    CHECK(pl_json_read_item(pl_str(arguments), PL_JSON_PLAIN, &call.arena, &call.bytes, &call.asked.item,
                            NULL) == 0);
    CHECK(pl_json_read_item(pl_str(key_json), PL_JSON_PLAIN, &call.arena, &bytes, &item, NULL) == 0);
    CHECK(pl_item_find(item, pl_str("k"), &value));
    pl_buf_clear(&key);
    pl_key_append_component(&key, value);
    pl_buf_deinit(&bytes);
    is_right = pl_key_predictor_predict(predictor, &call, &hash) && hash == pl_key_hash(pl_buf_view(&key));
    pl_key_predictor_learn(predictor, &call, pl_buf_view(&key));
    return is_right;
}

/* In a form, A and B stand for two numbers that change from call to call. */
static void fill(char *out, const char *form, int a, int b)
{
    for (; *form != '\0'; form++)
        if (*form == 'A' || *form == 'B')
            out += snprintf(out, 12, "%d", *form == 'A' ? a : b);
        else
            *out++ = *form;
    *out = '\0';
}

static int count_misses(const char *procedure, const char *arguments, const char *key_json, int calls)
{
    int misses = 0;

    for (int i = 1; i <= calls; i++) {
        char filled[2][512];

        fill(filled[0], arguments, i * 7919 % 1000, i % 10);
        fill(filled[1], key_json, i * 7919 % 1000, i % 10);
        misses += !predicts(procedure, filled[0], filled[1]);
    }
    return misses;
}

static void common_ways_to_make_a_key_are_learned_from_a_few_calls(void)
{
    static const char *const cases[][2] = {
        { "{\"a\":A,\"b\":B}", "{\"k\":A}" },
        { "{\"a\":A,\"b\":B,\"one\":1}", "{\"k\":B}" },
        { "{\"a\":\"uA\",\"b\":B}", "{\"k\":\"uA\"}" },
        { "{\"a\":A,\"b\":B}", "{\"k\":\"v1:A\"}" },
        { "{\"a\":\"uA\",\"b\":B}", "{\"k\":\"shop B#uA#cart\"}" },
        { "{\"order\":{\"ids\":[\"xA\",\"yB\"]}}", "{\"k\":\"xA\"}" },
        { "{\"a\":\"\\u0000A\",\"empty\":\"\"}", "{\"k\":\"\\u0000A\"}" },
        { "{\"a\":A,\"b\":B}", "{\"k\":\"totals\"}" },
        { "{}", "{\"k\":7}" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin();
        count_misses("p", cases[i][0], cases[i][1], 10);
        CHECK_MSG(count_misses("p", cases[i][0], cases[i][1], 200) == 0, "case %zu", i);
    }
}

static void a_pattern_survives_an_exception_but_not_a_new_procedure(void)
{
    begin();
    count_misses("p", "{\"a\":A,\"b\":\"xB\"}", "{\"k\":A}", 100);
    CHECK(!predicts("p", "{}", "{\"k\":\"other\"}"));
    CHECK(count_misses("p", "{\"a\":A,\"b\":\"xB\"}", "{\"k\":A}", 100) == 0);
    CHECK(count_misses("p", "{\"a\":A,\"b\":\"xB\"}", "{\"k\":\"xB\"}", 100) <= 8);
}

static void nothing_is_predicted_for_a_key_that_is_not_in_the_arguments(void)
{
    uint64_t hash;

    begin();
    count_misses("p", "{}", "{\"k\":A}", 50);
    CHECK(!pl_key_predictor_predict(predictor, &call, &hash));
}

static void a_key_that_is_too_long_is_neither_learned_nor_predicted(void)
{
    char arguments[512], key_json[512];

    begin();
    snprintf(arguments, sizeof arguments, "{\"a\":\"%0200d\"}", 1);
    snprintf(key_json, sizeof key_json, "{\"k\":\"%0200d\"}", 1);
    count_misses("p", "{\"a\":\"uA\"}", "{\"k\":\"uA\"}", 2);
    CHECK(count_misses("p", arguments, key_json, 10) == 10);
    CHECK(predicts("p", "{\"a\":\"u\"}", "{\"k\":\"u\"}"));
}

static void a_busy_procedure_keeps_its_pattern_among_many_rare_ones(void)
{
    begin();
    count_misses("busy", "{\"a\":A}", "{\"k\":A}", 3);
    for (int i = 0; i < 3000; i++) {
        char name[16];

        snprintf(name, sizeof name, "rare%d", i);
        CHECK(!predicts(name, "{\"b\":1}", "{\"k\":2}"));
        CHECK(predicts("busy", "{\"a\":5}", "{\"k\":5}"));
    }
}

static void a_key_is_taken_off_its_reply_only_if_it_fits(void)
{
    struct pl_buf reply = { 0 };
    struct pl_forward forward = { .reply = &reply, .status = PL_RPC_DONE };

    pl_buf_append_bytes(&reply, pl_str("replykey\3"));
    CHECK(pl_call_key_take(&forward).len == 0 && reply.len == 9);
    forward.status = PL_RPC_DONE_WITH_KEY;
    CHECK(pl_bytes_equal(pl_call_key_take(&forward), pl_str("key")));
    CHECK(forward.status == PL_RPC_DONE && pl_bytes_equal(pl_buf_view(&reply), pl_str("reply")));
    for (int i = 0; i < 2; i++) {
        forward.status = PL_RPC_DONE_WITH_KEY;
        CHECK(pl_call_key_take(&forward).len == 0 && reply.len == 0);
    }
    pl_buf_deinit(&reply);
}

int main(void)
{
    RUN(common_ways_to_make_a_key_are_learned_from_a_few_calls);
    RUN(a_pattern_survives_an_exception_but_not_a_new_procedure);
    RUN(nothing_is_predicted_for_a_key_that_is_not_in_the_arguments);
    RUN(a_key_that_is_too_long_is_neither_learned_nor_predicted);
    RUN(a_busy_procedure_keeps_its_pattern_among_many_rare_ones);
    RUN(a_key_is_taken_off_its_reply_only_if_it_fits);
    free(predictor);
    pl_operation_deinit(&call);
    pl_buf_deinit(&key);
    return test_summary();
}
