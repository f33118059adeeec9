/* SPDX-License-Identifier: MIT */
#include "cli/top/probe.h"

#include "base/machine.h"
#include "base/text.h"
#include "base/timed_wait.h"
#include "model/json/tree.h"

#include <stdlib.h>

enum { LATE_MS = 3000, STOP_WAIT_NS = 300 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };
enum { PROBLEMS_PAUSE_MS_MIN = 5000, FIRST_SAMPLE_PAUSE_MS = 50 };

/* ---- asking ------------------------------------------------------------------------------------------- */

static void deinit_sample(struct pl_top_sample *sample)
{
    cJSON_Delete(sample->stats);
    cJSON_Delete(sample->metrics);
    cJSON_Delete(sample->config);
    cJSON_Delete(sample->nodes);
    cJSON_Delete(sample->clients);
    *sample = (struct pl_top_sample){ 0 };
}

static void add_row(cJSON *rows, struct pl_bytes text)
{
    cJSON *row = cJSON_ParseWithLength(text.data, text.len);

    if (!cJSON_AddItemToArray(rows, row))
        cJSON_Delete(row);
}

/* `out` gets what follows OK, or an array of the rows. `end` may be NULL, and gets what follows END. PL_EINVALID: the reply is ERR. */
static int ask(struct pl_shell_client *client, const char *request, cJSON **out, cJSON **end,
               struct pl_reason *why)
{
    struct pl_reply_line line = { .kind = PL_REPLY_ROW };
    cJSON *rows = cJSON_CreateArray();
    int rc = pl_shell_client_send(client, pl_str(request), why);

    while (rc == 0 && (rc = pl_shell_client_receive(client, &line, why)) == 0 && line.kind == PL_REPLY_ROW)
        add_row(rows, line.text);
    if (rc == 0 && line.kind == PL_REPLY_END) {
        *out = rows;
        if (end != NULL)
            *end = cJSON_ParseWithLength(line.text.data, line.text.len);
        return 0;
    }
    cJSON_Delete(rows);
    if (rc == 0 && line.kind != PL_REPLY_OK)
        return pl_reason_set(why, PL_EINVALID, "%.*s", (int)line.text.len, line.text.data);
    if (rc == 0)
        *out = cJSON_ParseWithLength(line.text.data, line.text.len);
    return rc;
}

/* A cache would list the nodes of its origin. */
static int take_sample(struct pl_shell_client *client, struct pl_top_sample *sample, struct pl_reason *why)
{
    int rc = ask(client, "STATS", &sample->stats, NULL, why);

    sample->at_ms = pl_machine_uptime_ms();
    if (rc == 0 && !cJSON_IsObject(sample->stats))
        rc = pl_reason_set(why, PL_ESYNTAX, "the reply to STATS is not an object");
    if (rc == 0)
        rc = ask(client, "METRICS", &sample->metrics, NULL, why);
    if (rc == 0)
        rc = ask(client, "CLIENTS", &sample->clients, NULL, why);
    if (rc == 0)
        rc = ask(client, "CONFIG", &sample->config, NULL, why);
    if (rc == 0 && pl_json_get(sample->stats, "role") != NULL)
        rc = ask(client, "NODES", &sample->nodes, NULL, why);
    if (rc != 0)
        deinit_sample(sample);
    return rc;
}

/* ---- the list of probes. All of this needs the lock --------------------------------------------------- */

static void *run_probe(void *arg);

/* NULL: there is no memory, or no thread. */
static struct pl_top_probe *add_probe(struct pl_top_probes *probes, const char *name,
                                      const struct pl_address *address)
{
    struct pl_top_probe *probe = malloc(sizeof *probe), **at = &probes->first;

    if (probe == NULL)
        return NULL;
    *probe = (struct pl_top_probe){ .all = probes, .address = *address, .began_ms = pl_machine_uptime_ms() };
    pl_text_fill(probe->name, sizeof probe->name, name);
    if (pthread_create(&probe->thread, NULL, run_probe, probe) != 0) {
        free(probe);
        return NULL;
    }
    while (*at != NULL && strverscmp((*at)->name, name) < 0)
        at = &(*at)->next;
    probe->next = *at;
    *at = probe;
    return probe;
}

static struct pl_top_probe *find_probe(const struct pl_top_probes *probes, const char *name)
{
    struct pl_top_probe *probe = probes->first;

    while (probe != NULL && strcmp(probe->name, name) != 0)
        probe = probe->next;
    return probe;
}

/* A node without a known address gets the port 0. */
static void follow_nodes(struct pl_top_probes *probes, const cJSON *nodes)
{
    const cJSON *row;

    if (cJSON_GetArraySize(nodes) == 0)
        return;
    for (struct pl_top_probe *probe = probes->first; probe != NULL; probe = probe->next)
        probe->has_left = true;
    cJSON_ArrayForEach(row, nodes)
    {
        const char *name = pl_json_get_text(row, "node", "");
        struct pl_top_probe *probe = find_probe(probes, name);
        struct pl_address address = { .port = 0 };
        bool has_address = pl_address_parse(pl_json_get_text(row, "address", ""), &address, NULL) == 0;

        if (strcmp(pl_json_get_text(row, "state", ""), "gone") == 0)
            continue;
        if (probe == NULL)
            probe = add_probe(probes, name, &address);
        if (probe == NULL)
            continue;
        probe->has_left = false;
        /* The address that the user has given may be the only way to its node, as through a tunnel. */
        if (has_address && (!probe->is_given || probe->problem.text[0] != '\0'))
            probe->address = address;
    }
}

/* The row of the node that has answered; NULL: it is in no cluster. */
static const cJSON *own_row(const struct pl_top_sample *sample)
{
    const cJSON *row;

    cJSON_ArrayForEach(row, sample->nodes)
    {
        if (cJSON_IsTrue(pl_json_get(row, "self")))
            return row;
    }
    return NULL;
}

/* Nodes may disagree about their cluster for a while, so the first one that answers decides. */
static bool decides_on_nodes(const struct pl_top_probe *probe)
{
    const struct pl_top_probe *first = probe->all->first;

    while (first != NULL && (first->has_left || !pl_top_probe_is_current(first, probe->now.at_ms)))
        first = first->next;
    return first == probe;
}

/* Takes the sample, which is empty after a failure. */
static void publish(struct pl_top_probe *probe, struct pl_top_sample sample, const char *problem)
{
    deinit_sample(&probe->before);
    if (sample.stats != NULL)
        probe->before = probe->now;
    else
        deinit_sample(&probe->now);
    probe->now = sample;
    pl_reason_set(&probe->problem, 0, "%s", problem);
    probe->all->changes++;
    if (!probe->all->stops && decides_on_nodes(probe))
        follow_nodes(probe->all, sample.nodes);
}

bool pl_top_probe_is_current(const struct pl_top_probe *probe, uint64_t now_ms)
{
    return probe->now.stats != NULL && now_ms < probe->now.at_ms + probe->all->interval_ms + LATE_MS;
}

/* ---- a probe's thread --------------------------------------------------------------------------------- */

/* Behind a load balancer another node may answer, which must not count twice. */
static int check_name(const struct pl_top_probe *probe, struct pl_top_sample *sample, struct pl_reason *why)
{
    const char *name = pl_json_get_text(own_row(sample), "node", probe->name);

    if (strcmp(name, probe->name) == 0)
        return 0;
    pl_reason_set(why, 0, "its address leads to the node %s", name);
    deinit_sample(sample);
    return PL_EMISMATCH;
}

static int visit(const struct pl_top_probe *probe, struct pl_connector *connector,
                 const struct pl_address *address, struct pl_shell_client *client,
                 struct pl_top_sample *sample, struct pl_reason *why)
{
    int rc = 0;

    if (address->port == 0)
        return pl_reason_set(why, PL_ECLOSED, "its address is not known");
    if (client->fd < 0)
        rc = pl_connector_connect_to(connector, address, PL_SHELL_PROBE_MS, client, why);
    if (rc == 0)
        rc = take_sample(client, sample, why);
    if (rc == 0)
        rc = check_name(probe, sample, why);
    if (rc != 0)
        pl_shell_client_close(client);
    return rc;
}

/* Under the lock. */
static void pause_for(struct pl_top_probes *probes, uint32_t ms)
{
    struct timespec until = pl_timed_wait_end(ms * PL_MS_NS);

    while (!probes->stops && pthread_cond_timedwait(&probes->wake, &probes->lock, &until) == 0)
        continue;
}

static void *run_probe(void *arg)
{
    struct pl_top_probe *probe = arg;
    struct pl_top_probes *all = probe->all;
    struct pl_connector connector = *all->connector; /* it borrows the secret and the keys for TLS */
    struct pl_shell_client client = { .fd = -1 };

    pthread_mutex_lock(&all->lock);
    while (!all->stops) {
        struct pl_address address = probe->address;
        struct pl_top_sample sample = { 0 };
        struct pl_reason why = { { 0 } };
        int rc;

        if (!probe->has_left) {
            pthread_mutex_unlock(&all->lock);
            rc = visit(probe, &connector, &address, &client, &sample, &why);
            pthread_mutex_lock(&all->lock);
            publish(probe, sample, rc == 0 ? "" : pl_reason_text(&why, rc));
        }
        pause_for(all, all->interval_ms);
    }
    pthread_mutex_unlock(&all->lock);
    pl_shell_client_close(&client);
    return NULL;
}

/* ---- the thread for PROBLEMS -------------------------------------------------------------------------- */

/*
 * Under the lock. Nodes are tried in turn until one answers. The connection is not kept, so that it is not shown among the
 * clients.
 */
static void ask_problems(struct pl_top_probes *all, struct pl_connector *connector)
{
    cJSON *rows = NULL, *end = NULL;
    bool has_heard_all = true;

    for (const struct pl_top_probe *probe = all->first; probe != NULL && rows == NULL; probe = probe->next) {
        struct pl_address address = probe->address;
        struct pl_shell_client client = { .fd = -1 };
        struct pl_reason why;

        if (!probe->has_left && probe->now.stats == NULL && probe->problem.text[0] == '\0')
            has_heard_all = false;
        if (probe->now.stats == NULL || !pl_top_probe_is_current(probe, pl_machine_uptime_ms()))
            continue;
        pthread_mutex_unlock(&all->lock);
        if (pl_connector_connect_to(connector, &address, PL_SHELL_PROBE_MS, &client, &why) == 0)
            (void)ask(&client, "PROBLEMS", &rows, &end, &why);
        pl_shell_client_close(&client);
        pthread_mutex_lock(&all->lock);
    }
    cJSON_Delete(all->problems);
    cJSON_Delete(all->problems_end);
    all->problems = rows;
    all->problems_end = end;
    all->has_asked_problems = all->has_asked_problems || rows != NULL || has_heard_all;
    all->changes += rows != NULL;
}

static void *watch_problems(void *arg)
{
    struct pl_top_probes *all = arg;
    struct pl_connector connector = *all->connector;
    uint32_t pause_ms = all->interval_ms > PROBLEMS_PAUSE_MS_MIN ? all->interval_ms : PROBLEMS_PAUSE_MS_MIN;

    pthread_mutex_lock(&all->lock);
    while (!all->stops) {
        ask_problems(all, &connector);
        pause_for(all, all->has_asked_problems ? pause_ms : FIRST_SAMPLE_PAUSE_MS);
    }
    pthread_mutex_unlock(&all->lock);
    return NULL;
}

/* ---- starting and stopping ---------------------------------------------------------------------------- */

static int add_first_probes(struct pl_top_probes *probes, const struct pl_address *address,
                            const struct pl_top_sample *sample)
{
    char text[PL_ADDRESS_TEXT_MAX];
    struct pl_top_probe *probe;

    pl_address_format(address, text);
    pthread_mutex_lock(&probes->lock);
    probe = add_probe(probes, pl_json_get_text(own_row(sample), "node", text), address);
    if (probe != NULL) {
        probe->is_given = true;
        follow_nodes(probes, own_row(sample) != NULL ? sample->nodes : NULL);
    }
    pthread_mutex_unlock(&probes->lock);
    return probe == NULL ? PL_ENOMEM : 0;
}

int pl_top_probes_start(struct pl_top_probes *probes, struct pl_connector *connector, uint32_t interval_ms,
                        struct pl_reason *why)
{
    struct pl_shell_client client = { .fd = -1 };
    struct pl_top_sample sample = { 0 };
    int rc;

    *probes = (struct pl_top_probes){ .connector = connector, .interval_ms = interval_ms };
    pthread_mutex_init(&probes->lock, NULL);
    pl_timed_wait_cond_init(&probes->wake);
    rc = pl_connector_connect(connector, &client, why);
    if (rc == 0)
        rc = take_sample(&client, &sample, why);
    pl_shell_client_close(&client);
    if (rc == 0)
        rc = add_first_probes(probes, &client.address, &sample);
    deinit_sample(&sample);
    if (rc == 0 && pthread_create(&probes->problems_thread, NULL, watch_problems, probes) != 0)
        rc = PL_ENOMEM;
    probes->has_problems_thread = rc == 0;
    return rc;
}

/* By the wall clock, which pthread_timedjoin_np() needs. */
static struct timespec stop_deadline(void)
{
    struct timespec until;

    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += STOP_WAIT_NS;
    until.tv_sec += until.tv_nsec / SECOND_NS;
    until.tv_nsec %= SECOND_NS;
    return until;
}

bool pl_top_probes_stop(struct pl_top_probes *probes)
{
    struct timespec until = stop_deadline();

    pthread_mutex_lock(&probes->lock);
    probes->stops = true;
    pthread_cond_broadcast(&probes->wake);
    pthread_mutex_unlock(&probes->lock);
    for (struct pl_top_probe *probe = probes->first; probe != NULL; probe = probe->next)
        if (pthread_timedjoin_np(probe->thread, NULL, &until) != 0)
            return false;
    if (probes->has_problems_thread && pthread_timedjoin_np(probes->problems_thread, NULL, &until) != 0)
        return false;
    cJSON_Delete(probes->problems);
    cJSON_Delete(probes->problems_end);
    for (struct pl_top_probe *probe = probes->first, *next; probe != NULL; probe = next) {
        next = probe->next;
        deinit_sample(&probe->now);
        deinit_sample(&probe->before);
        free(probe);
    }
    pthread_cond_destroy(&probes->wake);
    pthread_mutex_destroy(&probes->lock);
    return true;
}
