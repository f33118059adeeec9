/* SPDX-License-Identifier: MIT */
#include "node/router/metrics_sum.h"

#include "test.h"

struct part {
    uint16_t group;
    const char *json; /* with ' for " */
};

static struct pl_bytes quoted(const char *text, struct pl_buf *out)
{
    pl_buf_clear(out);
    for (; *text != '\0'; text++)
        pl_buf_append_byte(out, *text == '\'' ? '"' : *text);
    return pl_buf_view(out);
}

/* The last part has no text. */
static bool sums_to(const struct part *parts, const char *expected)
{
    struct pl_metrics_sum sum = { 0 };
    struct pl_buf text = { 0 }, out = { 0 };
    bool is_equal = true;

    for (; parts->json != NULL; parts++)
        is_equal = is_equal && pl_metrics_sum_add(&sum, quoted(parts->json, &text), parts->group) == 0;
    is_equal = is_equal && pl_metrics_sum_write(&sum, false, &out) == 0 &&
               pl_bytes_equal(pl_buf_view(&out), quoted(expected, &text));
    pl_metrics_sum_deinit(&sum);
    pl_buf_deinit(&text);
    pl_buf_deinit(&out);
    return is_equal;
}

static void a_group_counts_once_and_each_of_its_runs_counts(void)
{
    const struct part parts[] = {
        { 0, "{'items':1,'triggers':{'errors':{'runs':5,'lag_records':1,'lag_ms':7}},'node':1}" },
        { 1, "{'items':2,'triggers':{'errors':{'runs':6,'lag_records':2,'lag_ms':9}},'node':1}" },
        { 0, "{'items':4,'triggers':{'errors':{'runs':5,'lag_records':4,'lag_ms':8}},'node':1}" },
        { 0 },
    };

    CHECK(sums_to(parts, "{'items':7,'triggers':{'errors':{'runs':11,'lag_records':7,'lag_ms':9}}}"));
}

static void errors_of_one_line_are_merged_and_a_node_counts_once(void)
{
    const struct part parts[] = {
        { 0, "{'node':1}" },
        { 1, "{'errors':[{'times':1,'last_at':5,'error':'a.lua:1: x'}],'node':2}" },
        { 2, "{'errors':[{'times':1,'last_at':5,'error':'a.lua:1: x'}],'node':2}" },
        { 3, "{'errors':[{'times':4,'error':'a.lua:12: x'},{'times':2,'last_at':6,'error':'a.lua:1: "
             "y'}],'node':3}" },
        { 0 },
    };

    CHECK(sums_to(
        parts,
        "{'errors':[{'times':3,'last_at':6,'error':'a.lua:1: x'},{'times':4,'error':'a.lua:12: x'}]}"));
}

static void hot_keys_are_sorted_and_keep_all_digits(void)
{
    const struct part parts[] = {
        { 0, "{'hot_keys':{'requests':[{'key':'1','requests':3},{'key':'12345678901234567890123','requests':"
             "2}]},'node':1}" },
        { 1,
          "{'hot_keys':{'requests':[{'key':'12345678901234567890123','requests':2,'error':1}]},'node':2}" },
        { 0 },
    };

    CHECK(sums_to(parts, "{'hot_keys':{'requests':[{'key':12345678901234567890123,'requests':4,'error':1},{'"
                         "key':1,'requests':3}]}}"));
}

int main(void)
{
    RUN(a_group_counts_once_and_each_of_its_runs_counts);
    RUN(errors_of_one_line_are_merged_and_a_node_counts_once);
    RUN(hot_keys_are_sorted_and_keep_all_digits);
    return test_summary();
}
