/* SPDX-License-Identifier: MIT */
#include "rig.h"
#include "storage/store/store.h"
#include "test.h"

/* The rig's clock stands still, so no checkpoint takes the writes out of memory. */

static uint64_t spare_bytes = UINT64_MAX;

int __real_pl_store_room(struct pl_store *store, struct pl_store_room *out);
int __wrap_pl_store_room(struct pl_store *store, struct pl_store_room *out);

int __wrap_pl_store_room(struct pl_store *store, struct pl_store_room *out)
{
    int rc = __real_pl_store_room(store, out);

    out->spare_bytes = spare_bytes;
    return rc;
}

static bool says(struct rig *rig, const char *line, const char *text)
{
    return rig_ask(rig, line) == 0 && memmem(rig->reply.data, rig->reply.len, text, strlen(text)) != NULL;
}

static void a_restore_says_that_it_waits_when_unflushed_writes_need_the_spare_room(void)
{
    struct rig rig;

    rig_init(&rig, NULL);
    CHECK_MSG(rig_open(&rig) == 0, "%s", rig.why.text);
    rig_must(&rig, "CREATE Things {\"partition_key\":\"Id:N\",\"recovery_days\":1}");
    rig_must(&rig, "PUT Things {\"Id\":1}");
    spare_bytes = 1;
    rig_must(&rig, "RECOVERY RESTORE Things AS Copy");
    CHECK(says(&rig, "DESCRIBE Copy", "\"waits_for\":\"disk space\""));
    spare_bytes = UINT64_MAX;
    CHECK(!says(&rig, "DESCRIBE Copy", "waits_for"));
    for (int i = 0; !says(&rig, "COUNT Copy", "\"count\":1,"); i++) {
        CHECK(i < 1000);
        rig_pass_ms(&rig, 100);
        rig_must(&rig, "PUT Things {\"Id\":1}");
    }
    rig_close(&rig);
    rig_deinit(&rig);
}

int main(void)
{
    RUN(a_restore_says_that_it_waits_when_unflushed_writes_need_the_spare_room);
    if (test_fail_count > 0)
        rig_give_up();
    return test_summary();
}
