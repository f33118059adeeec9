/* SPDX-License-Identifier: MIT */
#include "model/tables.h"

#include "model/tables_load.h"
#include "test.h"

enum { TABLE_COUNT = 50 };

/* Takes `tables`. */
static struct pl_tables *changed(struct pl_tables *tables, uint32_t id, const char *name)
{
    struct pl_table *table = NULL;
    struct pl_tables *next;
    char text[100];

    if (name != NULL) {
        snprintf(text, sizeof text, "{\"table\":\"%s%u\",\"partition_key\":\"p:S\"}", name, id);
        CHECK(pl_table_from_text(pl_str(text), false, &table, NULL) == 0);
        table->id = id;
    }
    next = pl_tables_with(tables, id, table);
    CHECK(next != NULL);
    pl_table_unref(table);
    pl_tables_unref(tables);
    return next;
}

static void tables_are_found_by_id_after_they_were_added_renamed_and_dropped_in_any_order(void)
{
    struct pl_tables *tables = pl_tables_new();

    for (uint32_t i = 0; i < TABLE_COUNT; i++)
        tables = changed(tables, 1 + i * 7 % TABLE_COUNT, "Old");
    for (uint32_t id = 1; id <= TABLE_COUNT; id++)
        if (id % 3 != 2)
            tables = changed(tables, id, id % 3 == 0 ? NULL : "New");
    for (uint32_t id = 0; id <= TABLE_COUNT + 1; id++) {
        const struct pl_table *found = pl_tables_find_id(tables, id);

        CHECK((found == NULL) == (id % 3 == 0));
        CHECK(found == NULL || (found->id == id && found == pl_tables_find(tables, found->name)));
    }
    pl_tables_unref(tables);
}

static void a_loaded_set_equals_one_that_was_copied_for_each_table(void)
{
    struct pl_tables *copied = pl_tables_new(), *loaded = pl_tables_new();

    for (uint32_t i = 0; i < TABLE_COUNT; i++) {
        uint32_t id = 1 + i * 7 % TABLE_COUNT;

        copied = changed(copied, id, "Table");
        CHECK(pl_tables_load(loaded, pl_tables_find_id(copied, id)) == 0);
    }
    CHECK(loaded->count == TABLE_COUNT && loaded->version == copied->version);
    for (uint32_t i = 0; i < TABLE_COUNT; i++) {
        CHECK(loaded->tables[i] == copied->tables[i] && loaded->by_id[i]->id == i + 1);
        CHECK(i == 0 || pl_bytes_compare(loaded->tables[i - 1]->name, loaded->tables[i]->name) < 0);
    }
    pl_tables_unref(copied);
    pl_tables_unref(loaded);
}

int main(void)
{
    RUN(a_loaded_set_equals_one_that_was_copied_for_each_table);
    RUN(tables_are_found_by_id_after_they_were_added_renamed_and_dropped_in_any_order);
    return test_summary();
}
