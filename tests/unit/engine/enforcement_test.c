/* SPDX-License-Identifier: MIT */
#include "model/enforcement.h"

#include "engine/catalog/schema.h"

#include "test.h"

#define RATE     "\"throughput\":{\"read\":5,\"write\":5}"
#define INDEXED  "\"indexes\":{\"ByG\":{\"partition_key\":\"G:S\"," RATE "}}"
#define TABLE    "{\"table\":\"Things\",\"partition_key\":\"P:S\""
#define ENFORCED "\"throughput\":\"enforced\""

/* As it comes back from the catalog, which is when the kinds of its rates are known. */
static struct pl_table *stored(struct pl_table *definition)
{
    struct pl_table *table = NULL;

    CHECK(pl_table_copy(definition, &table) == 0);
    pl_table_unref(definition);
    return table;
}

static struct pl_table *defined(const char *text)
{
    struct pl_reason why = { 0 };
    struct pl_table *definition = NULL;

    CHECK_MSG(pl_schema_parse(pl_str(text), &definition, &why) == 0, "%s", why.text);
    return stored(definition);
}

static struct pl_table *patched(struct pl_table *table, const char *patch)
{
    struct pl_reason why = { 0 };
    struct pl_table *definition = NULL;

    CHECK_MSG(pl_schema_patch(table, pl_str(patch), &definition, &why) == 0, "%s", why.text);
    pl_table_unref(table);
    return stored(definition);
}

/* "described", "enforced" or "none" of the table, and the same of its index. Takes `table`. */
static void check_kinds(struct pl_table *table, const char *of_table, const char *of_index)
{
    const struct pl_throughput none = { 0 };
    struct pl_throughput throughput = table->throughput;
    struct pl_throughput index = table->index_count > 0 ? table->indexes[0].throughput : none;
    const char *found = throughput.described ? "described" : throughput.provisioned ? "enforced" : "none";

    CHECK_MSG(strcmp(found, of_table) == 0, "the table's is %s: %.*s", found, (int)table->dynamodb.len,
              table->dynamodb.data);
    found = index.described ? "described" : index.provisioned ? "enforced" : "none";
    CHECK_MSG(strcmp(found, of_index) == 0, "the index's is %s: %.*s", found, (int)table->dynamodb.len,
              table->dynamodb.data);
    pl_table_unref(table);
}

static void a_definition_tells_the_kinds_of_its_rates(void)
{
    check_kinds(defined(TABLE "," RATE "," INDEXED "}"), "enforced", "enforced");
    check_kinds(defined(TABLE "," RATE "," INDEXED ",\"dynamodb\":{}}"), "described", "described");
    check_kinds(defined(TABLE "," RATE "," INDEXED ",\"dynamodb\":{" ENFORCED "}}"), "enforced", "described");
    check_kinds(defined(TABLE "," RATE "," INDEXED ",\"dynamodb\":{\"indexes\":{\"ByG\":{" ENFORCED "}}}}"),
                "described", "enforced");
    check_kinds(defined(TABLE ",\"dynamodb\":{}}"), "none", "none");
}

static void what_a_module_defines_is_enforced(void)
{
    struct pl_table *table = defined(TABLE "," RATE ",\"dynamodb\":{}}");

    table->module = pl_str("things.lua");
    check_kinds(stored(table), "enforced", "none");
}

static void a_patch_of_dynamodbs_api_changes_numbers_and_no_kinds(void)
{
    static const char patch[] =
        "{\"throughput\":{\"read\":7},\"indexes\":{\"ByG\":{\"throughput\":{\"read\":8}}},"
        "\"dynamodb\":{\"tags\":{\"a\":\"b\"}}}";
    struct pl_table *table = patched(defined(TABLE "," RATE "," INDEXED "}"), patch);

    CHECK(table->throughput.read_units == 7 && table->indexes[0].throughput.read_units == 8);
    table = patched(table, patch); /* now it has the member itself */
    check_kinds(table, "enforced", "enforced");
    check_kinds(patched(defined(TABLE "," RATE "," INDEXED ",\"dynamodb\":{}}"), patch), "described",
                "described");
}

static void a_rate_that_is_new_through_dynamodbs_api_is_described(void)
{
    static const char index[] = "{" INDEXED ",\"dynamodb\":{}}";

    check_kinds(patched(defined(TABLE "}"), "{" RATE ",\"dynamodb\":{}}"), "described", "none");
    check_kinds(patched(defined(TABLE "," RATE "}"), index), "enforced", "described");
}

static void rates_that_any_other_patch_names_are_enforced(void)
{
    static const char api[] = TABLE "," RATE "," INDEXED ",\"dynamodb\":{}}";

    check_kinds(patched(defined(api), "{\"ttl\":\"T\"}"), "described", "described");
    check_kinds(patched(defined(api), "{" RATE "}"), "enforced", "described");
    check_kinds(patched(defined(api), "{" INDEXED "}"), "described", "enforced");
    check_kinds(patched(defined(TABLE ",\"dynamodb\":{}}"), "{" RATE "," INDEXED "}"), "enforced",
                "enforced");
    check_kinds(patched(defined(api), "{\"dynamodb\":null}"), "enforced", "enforced");
    check_kinds(patched(defined(api), "{\"dynamodb\":{" ENFORCED "}}"), "enforced", "described");
}

static void a_mark_goes_with_its_rate(void)
{
    static const char on_demand[] = "{\"throughput\":null,\"indexes\":{\"ByG\":{\"throughput\":null}}}";
    static const char again[] = "{" RATE "," INDEXED ",\"dynamodb\":{}}";
    struct pl_table *table =
        patched(defined(TABLE ",\"dynamodb\":{}}"), "{" RATE "," INDEXED "}"); /* both are marked */

    check_kinds(patched(patched(table, on_demand), again), "described", "described");
    table = patched(defined(TABLE "," RATE ",\"dynamodb\":{}}"), "{" INDEXED "}");
    table = patched(table, "{\"indexes\":{\"ByG\":null}}");
    check_kinds(patched(table, again), "described", "described");
}

static void notes_that_are_no_json_are_damage(void)
{
    struct pl_table *table = defined(TABLE "," RATE ",\"dynamodb\":{}}"), *out = NULL;

    table->dynamodb = pl_str("{\"throughput\"");
    CHECK(pl_table_copy(table, &out) == PL_ECORRUPT && out == NULL);
    pl_table_unref(table);
}

int main(void)
{
    RUN(a_definition_tells_the_kinds_of_its_rates);
    RUN(what_a_module_defines_is_enforced);
    RUN(a_patch_of_dynamodbs_api_changes_numbers_and_no_kinds);
    RUN(a_rate_that_is_new_through_dynamodbs_api_is_described);
    RUN(rates_that_any_other_patch_names_are_enforced);
    RUN(a_mark_goes_with_its_rate);
    RUN(notes_that_are_no_json_are_damage);
    return test_summary();
}
