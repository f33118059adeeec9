/* SPDX-License-Identifier: MIT */
#include "engine/region/quiet.h"

#include "engine/region/notes.h"
#include "engine/region/view.h"

#include <xxhash.h>

/* In `hello_ms`. The next SYNC may reach another node than the HELLO, and that may hear of the change a moment later. */
enum { SETTLE_PERIODS = 2, QUIET_PERIODS = 120 };

/* Never 0. The order of the watches does not matter. */
static uint64_t digest_tables(const struct pl_regions *regions, int region)
{
    const struct pl_regions_options *options = &regions->options;
    uint64_t digest = 0;

    for (const struct pl_region_watch *watch = regions->watches; watch != NULL; watch = watch->next) {
        const struct pl_table *table = watch->table;
        uint64_t facts[5] = { 0 };

        if (table == NULL)
            continue;
        facts[0] = table->id;
        facts[1] = table->version;
        facts[2] = options->own_code_hash != NULL
                       ? options->own_code_hash(options->driver.state, table->code_hash)
                       : table->code_hash;
        facts[3] = table->global != NULL ? pl_region_notes_of(table->global).token : 0;
        facts[4] = watch->peers[region].token;
        digest += XXH3_64bits(facts, sizeof facts);
    }
    return digest | 1;
}

void pl_region_quiet_put(struct pl_flow *flow)
{
    int region = pl_regions_index(flow->regions, flow->region);

    if (region < 0)
        return;
    pl_message_put_number(&flow->out, "tables", digest_tables(flow->regions, region));
    pl_message_put_number(&flow->out, "seen", flow->regions->links[region].their_digest);
}

void pl_region_quiet_hear(struct pl_region_call *hello)
{
    struct pl_region_link *link = &hello->regions->links[hello->region];
    uint64_t digests[] = { pl_message_number(&hello->reply, "tables", UINT64_MAX),
                           pl_message_number(&hello->reply, "seen", UINT64_MAX),
                           digest_tables(hello->regions, hello->region) };
    uint64_t all = XXH3_64bits(digests, sizeof digests);

    if (hello->rc != 0 || digests[0] == 0 || all != link->all_digests)
        link->changed_ms = pl_regions_now_ms(hello->regions);
    link->their_digest = digests[0];
    link->all_digests = all;
}

bool pl_region_is_quiet(const struct pl_regions *regions, const struct pl_region_watch *watch,
                        uint32_t region)
{
    const struct pl_region_link *link = &regions->links[region];
    const struct pl_region_peer *peer = &watch->peers[region];
    const struct pl_global *global = watch->table->global;
    const struct pl_incarnation *other = pl_region_find_live(global, regions->options.names[region]);
    uint64_t period_ms = regions->options.limits.hello_ms;

    return other != NULL && other->state == PL_GLOBAL_ACTIVE && global->state == PL_GLOBAL_ACTIVE &&
           link->is_up && link->their_digest != 0 && peer->displaced_replies == 0 && peer->sync.due_ms != 0 &&
           peer->sync.succeeded_ms >= link->changed_ms + SETTLE_PERIODS * period_ms &&
           pl_regions_now_ms(regions) < peer->sync.succeeded_ms + QUIET_PERIODS * period_ms;
}
