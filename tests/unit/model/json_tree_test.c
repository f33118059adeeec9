/* SPDX-License-Identifier: MIT */
#include "base/error.h"
#include "failing_allocation.h"
#include "model/json/tree.h"
#include "test.h"

static const char sample[] =
    "{\"a\":[1,\"x\",{\"on\":true}],\"na\":{\"off\":false,\"text\":\"\"},\"raw\":1.50}";

static int print_sample(struct pl_buf *out)
{
    cJSON *json = cJSON_CreateObject(), *list = pl_json_add_array(json, "a"), *named;
    struct pl_buf raw = { 0 };

    pl_json_add_number(list, NULL, 1);
    pl_json_add_text(list, NULL, "x");
    pl_json_add_if_true(list, NULL, false);
    pl_json_add_if_true(pl_json_add_object(list, NULL), "on", true);
    named = pl_json_add_named_object(json, pl_bytes("name", 2));
    pl_json_add_bool(named, "off", false);
    pl_json_add_bytes(named, "text", (struct pl_bytes){ 0 });
    pl_buf_append_bytes(&raw, pl_str("1.50"));
    pl_json_add_raw(json, "raw", &raw);
    pl_buf_deinit(&raw);
    return pl_json_print_and_delete(json, out);
}

static void a_tree_is_printed_completely_or_not_at_all(void)
{
    long n;

    for (n = 0; allocation_failing(n, false); n++) {
        struct pl_buf out = { 0 };
        int rc = print_sample(&out);

        CHECK_MSG(rc == (allocation_failed() ? PL_ENOMEM : 0), "allocation %ld", n);
        CHECK(rc == pl_buf_status(&out));
        CHECK(pl_bytes_equal(pl_buf_view(&out), pl_str(rc == 0 ? sample : "")));
        pl_buf_deinit(&out);
    }
    CHECK(n > 20);
}

static void a_member_that_is_missing_or_of_another_type_has_the_default(void)
{
    cJSON *json = cJSON_Parse(sample);

    CHECK(pl_json_get_number(json, "raw", 7) == 1.5);
    CHECK(pl_json_get_number(json, "RAW", 7) == 7);
    CHECK(pl_json_get_number(json, "a", 7) == 7);
    CHECK(pl_json_get_number(NULL, "raw", 7) == 7);
    CHECK(strcmp(pl_json_get_text(pl_json_get(json, "na"), "text", "none"), "") == 0);
    CHECK(pl_json_get_text(json, "raw", NULL) == NULL);
    CHECK(pl_json_get_text(pl_json_get(json, "a"), "x", NULL) == NULL);
    CHECK(cJSON_IsObject(pl_json_find(json, pl_bytes("name", 2))));
    CHECK(pl_json_find(pl_json_get(json, "a"), pl_str("x")) == NULL);
    CHECK(pl_json_contains(pl_json_get(json, "a"), "x"));
    CHECK(!pl_json_contains(pl_json_get(json, "a"), "1") && !pl_json_contains(NULL, "x"));
    cJSON_Delete(json);
}

int main(void)
{
    cJSON_InitHooks(&(cJSON_Hooks){ .malloc_fn = malloc, .free_fn = free });
    RUN(a_tree_is_printed_completely_or_not_at_all);
    RUN(a_member_that_is_missing_or_of_another_type_has_the_default);
    return test_summary();
}
