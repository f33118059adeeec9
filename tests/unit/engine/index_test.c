/* SPDX-License-Identifier: MIT */
#include "engine/execute/computed_entries.h"

#include "test.h"

enum { INDEX_ID = 2, FIRST_REBUILD = 3, SECOND_REBUILD = 4 };

static struct pl_table *computed_table(void)
{
    struct pl_table *table = NULL;

    CHECK(pl_table_from_text(pl_str("{\"table\":\"Things\",\"partition_key\":\"P:S\",\"indexes\":{\"ByV\":"
                                    "{\"partition_key\":\"V:S\",\"project\":{\"$function\":true}}}}"),
                             true, &table, NULL) == 0);
    table->indexes[0].id = INDEX_ID;
    return table;
}

/* Prepare and resolve a write. No module is loaded, so calling the function gives PL_ESCRIPT. */
static int resolve(uint32_t rebuild_at_prepare, uint32_t rebuild_at_resolve)
{
    struct pl_table *table = computed_table();
    struct pl_arena arena = { 0 };
    struct pl_buf results = { 0 };
    struct pl_index_work work = {
        .table = table, .partition_count = 1, .arena = &arena, .results = &results
    };
    struct pl_item item = { .bytes = pl_str("") };
    struct pl_index_entry entry;
    struct pl_bytes stored;
    int rc;

    table->indexes[0].rebuild_id = rebuild_at_prepare;
    CHECK(pl_index_entry_of(&work, table->indexes, &item, &entry, NULL) == PL_ESCRIPT);
    stored = pl_buf_view(&results);
    work.results = NULL;
    work.resolved = &stored;
    table->indexes[0].rebuild_id = rebuild_at_resolve;
    rc = pl_index_entry_of(&work, table->indexes, &item, &entry, NULL);
    pl_buf_deinit(&results);
    pl_arena_deinit(&arena);
    pl_table_unref(table);
    return rc;
}

/* The rebuild may have passed the locked item already, and would not correct its entry. */
static void a_locked_write_uses_no_result_from_before_a_rebuild(void)
{
    CHECK(resolve(0, 0) == PL_ENOTFOUND);
    CHECK(resolve(FIRST_REBUILD, FIRST_REBUILD) == PL_ENOTFOUND);
    CHECK(resolve(0, FIRST_REBUILD) == PL_ESCRIPT);
    CHECK(resolve(FIRST_REBUILD, SECOND_REBUILD) == PL_ESCRIPT);
}

/* These bytes are stored in the locks of a ring, so later releases must read them. */
static void a_locked_list_keeps_its_form(void)
{
    static const char list[] = "\2\0\0\0\2\22\0\0\0"
                               "\5\0\0\0\1V\1\1y"
                               "\5\0\0\0\1V\1\1x";
    struct pl_bytes stored = pl_bytes(list, sizeof list - 1);
    struct pl_table *table = computed_table();
    struct pl_arena arena = { 0 };
    struct pl_index_work work = {
        .table = table, .partition_count = 1, .arena = &arena, .resolved = &stored
    };
    struct pl_item item = { pl_str("\1P\1\1p"), 2 };
    struct pl_computed_entries entries;

    CHECK(pl_computed_entries_of(&work, table->indexes, &item, &entries, NULL) == 0 && entries.count == 2);
    CHECK(pl_bytes_equal(entries.all[0].item.bytes, pl_str("\1P\1\1p\1V\1\1x")));
    for (stored.len--; stored.len > 0; stored.len--)
        CHECK(pl_computed_entries_of(&work, table->indexes, &item, &entries, NULL) == PL_ECORRUPT);
    pl_arena_deinit(&arena);
    pl_table_unref(table);
}

int main(void)
{
    RUN(a_locked_write_uses_no_result_from_before_a_rebuild);
    RUN(a_locked_list_keeps_its_form);
    return test_summary();
}
