/* SPDX-License-Identifier: MIT */
#include "cli/client/connector.h"

#include "base/machine.h"
#include "model/instance.h"

#include <stdio.h>

/* --- connecting --- */

int pl_connector_load(struct pl_connector *connector, const struct pl_connect_options *options,
                      pl_shell_secret_fn configured, struct pl_reason *why)
{
    int rc = options->uses_tls ? pl_tls_keys_new_client(options->authorities_path, &connector->tls, why) : 0;

    connector->user = options->user;
    if (rc == 0 && options->user != NULL)
        rc = pl_shell_secret_find(pl_str(options->user), configured, &connector->secret, why);
    return rc;
}

static bool differ(const char *known, const char *reported)
{
    return known[0] != '\0' && reported[0] != '\0' && strcmp(known, reported) != 0;
}

/* A node that is cut off must not keep the command from a majority that has restarted. */
static bool refuses_instance(struct pl_connector *connector, const struct pl_shell_client *client)
{
    struct pl_bytes known = pl_str(connector->instance), instance = pl_str(client->instance);

    if (!pl_instances_differ(known, instance) ||
        pl_address_equal(&client->address, &connector->instance_address)) {
        if (connector->deferred_count == 0 || !pl_instance_is_cut_off(instance))
            return false;
    } else if (!pl_instance_may_be_restart(known, instance, pl_machine_uptime_ms() - connector->led_ms)) {
        return true;
    }
    connector->deferred_count += connector->seeks_instance;
    return connector->seeks_instance;
}

static void note_instance(struct pl_connector *connector, const struct pl_shell_client *client)
{
    if (client->instance[0] == '\0')
        return;
    memcpy(connector->instance, client->instance, sizeof connector->instance);
    connector->instance_address = client->address;
    if (pl_instance_has_leader(pl_str(client->instance)))
        connector->led_ms = pl_machine_uptime_ms();
}

static bool is_founder(const struct pl_connector *connector, const struct pl_shell_client *client)
{
    return client->founded_from[0] != '\0' && strcmp(connector->database, client->founded_from) == 0;
}

static bool has_become_cluster(const struct pl_connector *connector, const struct pl_shell_client *client)
{
    return is_founder(connector, client) &&
           pl_address_equal(&client->address, &connector->instance_address) &&
           pl_instances_share_directory(pl_str(connector->instance), pl_str(client->instance));
}

static int check_database(struct pl_connector *connector, const struct pl_shell_client *client,
                          struct pl_reason *why)
{
    char text[PL_ADDRESS_TEXT_MAX];

    pl_address_format(&client->address, text);
    /* Only the instance tells it from a copy, and it has none until it leads. */
    if (is_founder(connector, client) && client->instance[0] == '\0')
        return pl_reason_set(why, PL_ECLOSED, "%s is still founding its cluster", text);
    if (has_become_cluster(connector, client))
        memcpy(connector->database, client->database, sizeof connector->database);
    if (differ(connector->database, client->database))
        return pl_reason_set(why, PL_EMISMATCH,
                             "%s serves another database (%s) than this command began with (%s)", text,
                             client->database, connector->database);
    if (refuses_instance(connector, client))
        return pl_reason_set(why, PL_EMISMATCH,
                             "%s serves another copy of the database than this command began with", text);
    return 0;
}

static int greet(struct pl_connector *connector, const struct pl_address *address, uint32_t timeout_ms,
                 struct pl_shell_client *client, struct pl_reason *why)
{
    int rc = pl_shell_client_connect(client, address, connector->tls, why);

    client->gives_up = connector->gives_up;
    if (rc == 0)
        rc = pl_shell_client_greet(client, timeout_ms, why);
    if (rc == 0)
        rc = check_database(connector, client, why);
    if (rc == 0)
        note_instance(connector, client);
    else
        pl_shell_client_close(client);
    return rc;
}

static int authenticate(const struct pl_connector *connector, struct pl_shell_client *client,
                        struct pl_reason *why)
{
    if (connector->user == NULL)
        return 0;
    return pl_shell_client_authenticate(client, pl_str(connector->user), pl_buf_view(&connector->secret),
                                        why);
}

/* A database that refuses the key is still the one that was meant. */
int pl_connector_connect_to(struct pl_connector *connector, const struct pl_address *address,
                            uint32_t timeout_ms, struct pl_shell_client *client, struct pl_reason *why)
{
    int rc = greet(connector, address, timeout_ms, client, why);

    if (rc != 0)
        return rc;
    if (connector->database[0] == '\0')
        memcpy(connector->database, client->database, sizeof connector->database);
    return authenticate(connector, client, why);
}

/*
 * Each node gets a short time first. Those that were silent then get the full time, because all may be busy. A cluster with a new
 * instance waits for that second round too, because the old one may still run.
 */
int pl_connector_connect(struct pl_connector *connector, struct pl_shell_client *client,
                         struct pl_reason *why)
{
    uint32_t count = connector->nodes.count, first = connector->current + client->timed_out;
    bool has_failed[PL_ADDRESS_LIST_MAX] = { false };
    struct pl_reason failure = { { 0 } }, misdirected = { { 0 } };
    int rc = PL_ECLOSED;

    PL_ASSERT(count > 0);
    connector->deferred_count = 0;
    for (uint32_t i = 0; i < 2 * count && rc != PL_EAUTH; i++) {
        uint32_t node = (first + i) % count, timeout_ms = i < count ? PL_SHELL_PROBE_MS : PL_SHELL_SILENCE_MS;
        uint32_t deferred_count = connector->deferred_count;

        if (has_failed[node])
            continue;
        connector->seeks_instance = i < count;
        rc = pl_connector_connect_to(connector, &connector->nodes.each[node], timeout_ms, client, &failure);
        connector->seeks_instance = false;
        if (rc == 0) {
            connector->current = node;
            return 0;
        }
        if (connector->gives_up != NULL && connector->gives_up())
            return pl_reason_set(why, PL_ECANCELLED, "interrupted");
        if (connector->deferred_count > deferred_count)
            continue;
        if (rc == PL_ECONFIG || rc == PL_EMISMATCH)
            misdirected = failure;
        has_failed[node] = !client->timed_out;
    }
    if (misdirected.text[0] != '\0' && rc != PL_EAUTH)
        return pl_reason_set(why, PL_ECONFIG, "%s", misdirected.text);
    return pl_reason_set(why, rc, "%s", failure.text);
}

void pl_connector_deinit(struct pl_connector *connector)
{
    if (connector->secret.data != NULL)
        explicit_bzero(connector->secret.data, connector->secret.capacity);
    pl_buf_deinit(&connector->secret);
    pl_tls_keys_free(connector->tls);
    connector->tls = NULL;
}

/* --- following a redirect --- */

/* Without an identity, the address could belong to any database. */
void pl_connector_redirect(struct pl_connector *connector, struct pl_shell_client *client,
                           const char *message)
{
    struct pl_shell_client leader = { .fd = -1 };
    char text[PL_ADDRESS_TEXT_MAX];
    struct pl_address address;

    /* The message begins with the leader's address, or with "-". */
    snprintf(text, sizeof text, "%.*s", (int)strcspn(message, " "), message);
    if (pl_address_parse(text, &address, NULL) == 0 &&
        greet(connector, &address, PL_SHELL_PROBE_MS, &leader, NULL) == 0 &&
        authenticate(connector, &leader, NULL) == 0 &&
        (connector->database[0] == '\0' || leader.database[0] == '\0'))
        pl_shell_client_close(&leader);
    pl_shell_client_close(client);
    if (leader.fd >= 0)
        *client = leader;
    else
        connector->current++;
}
