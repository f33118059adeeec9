/* SPDX-License-Identifier: MIT */
#include "daemon/loop/census.h"

#include "daemon/loop/client.h"

#include <inttypes.h>
#include <stdlib.h>

enum { NAMES_MAX = 5 };

/* It belongs to the loop that it visits. */
struct census {
    struct pl_loop_errand errand;
    struct pl_tally addresses, keys; /* each connection is a call of 1 ns, so they sort by connections */
    uint32_t total, idle;
    uint32_t unvisited;
    struct pl_loop *loops[];
};

static void census_free(struct census *census)
{
    pl_tally_deinit(&census->addresses);
    pl_tally_deinit(&census->keys);
    free(census);
}

/* --- counting --- */

static int count_name(struct pl_tally *tally, struct pl_bytes name)
{
    struct pl_bytes shown = name.len > 0 ? name : pl_str("-");
    struct pl_tally_entry *entry = pl_tally_find(tally, shown);

    if (entry == NULL)
        entry = pl_tally_add(tally, shown);
    if (entry == NULL)
        return PL_ENOMEM;
    pl_tally_count_call(entry, 1);
    return 0;
}

static int count_client(struct census *census, const struct pl_client *client)
{
    struct pl_client_activity activity = { 0 };
    int rc = count_name(&census->addresses, pl_str(client->remote.host));

    client->kind->describe(client, &activity);
    census->total++;
    census->idle += activity.operation == NULL && client->in_flight == 0;
    return rc != 0 ? rc : count_name(&census->keys, client->key != NULL ? client->key->id : pl_str(""));
}

/* --- logging --- */

/* " addresses=10.0.0.7(48),10.0.0.9(2)" */
static int append_largest(struct pl_buf *out, const char *field, const struct pl_tally *tally)
{
    const struct pl_tally_entry **sorted = pl_tally_sorted(tally);

    if (sorted == NULL)
        return PL_ENOMEM;
    pl_buf_append_format(out, " %s=", field);
    for (uint32_t i = 0; i < tally->entries.count && i < NAMES_MAX; i++)
        pl_buf_append_format(out, "%s%.*s(%" PRIu64 ")", i > 0 ? "," : "", (int)sorted[i]->name_len,
                             sorted[i]->name, atomic_load(&sorted[i]->calls));
    if (tally->entries.count > NAMES_MAX)
        pl_buf_append_format(out, " more_%s=%zu", field, tally->entries.count - NAMES_MAX);
    free(sorted);
    return pl_buf_status(out);
}

static void log_holders(const struct census *census, const struct pl_logger *logger)
{
    struct pl_buf names = { 0 };

    if (append_largest(&names, "addresses", &census->addresses) == 0 &&
        append_largest(&names, "keys", &census->keys) == 0)
        pl_log(logger, PL_LOG_WARN, "connections by client", "total=%u idle=%u%.*s", census->total,
               census->idle, (int)names.len, names.data);
    pl_buf_deinit(&names);
}

/* --- from loop to loop --- */

static void send_on(struct census *census)
{
    if (pl_loop_send_errand(census->loops[--census->unvisited], &census->errand) != 0)
        census_free(census);
}

static void visit(struct pl_loop_errand *errand, struct pl_loop *loop)
{
    struct census *census = pl_container_of(errand, struct census, errand);
    int rc = 0;

    for (const struct pl_client *client = loop->clients; client != NULL && rc == 0;
         client = client->links.next)
        if (!client->gone)
            rc = count_client(census, client);
    if (rc == 0 && census->unvisited > 0) {
        send_on(census);
        return;
    }
    if (rc == 0)
        log_holders(census, loop->options.logger);
    census_free(census);
}

void pl_census_log(struct pl_loop *const *loops, uint32_t loop_count)
{
    struct census *census = calloc(1, sizeof *census + loop_count * sizeof(struct pl_loop *));

    if (census == NULL)
        return;
    census->errand.run = visit;
    pl_tally_init(&census->addresses);
    pl_tally_init(&census->keys);
    for (; census->unvisited < loop_count; census->unvisited++)
        census->loops[census->unvisited] = loops[census->unvisited];
    send_on(census);
}
