/* SPDX-License-Identifier: MIT */
#include "daemon/line/status.h"

#include "base/machine.h"
#include "model/json/tree.h"
#include "protocol/line/verdict.h"

#include <time.h>

/* --- HEALTH --- */

static void write_health(struct pl_bytes list, bool is_in_cluster, struct pl_buf *out)
{
    cJSON *json = cJSON_CreateObject();
    cJSON *all = pl_json_add(json, "nodes", cJSON_ParseWithLength(list.data, list.len));
    char writes[1024] = "this server is in no cluster";
    bool is_safe = false;

    if (all != NULL && is_in_cluster) {
        pl_verdict_sort(all);
        is_safe = pl_verdict_judge(all, writes, sizeof writes);
        for (cJSON *row = all->child; row != NULL; row = row->next)
            pl_json_add_if_true(row, "holds_all_alone", pl_verdict_holds_all_alone(all, row));
    }
    pl_json_add_text(json, "writes", writes);
    pl_json_add_bool(json, "safe", is_safe);
    pl_json_print_and_delete(json, out);
}

static void listed(void *state, int rc, const struct pl_reason *why, struct pl_bytes list)
{
    struct pl_request *request = state;

    if (rc == 0)
        write_health(list, request->loop->role != NULL, &request->answer);
    pl_operation_fail(&request->op, rc, why);
    request->done(request);
}

bool pl_line_status_run_health(struct pl_request *request)
{
    struct pl_node_command command = { .kind = PL_NODE_LIST };
    int rc = pl_node_run_command(pl_request_attachment(request), &command, listed, request);

    return rc != 0 && pl_request_end(request, rc);
}

/* --- METRICS --- */

static void add_process(cJSON *to, const struct pl_loop_options *options)
{
    struct pl_machine_usage memory = pl_machine_usage();
    struct timespec cpu = { 0 };
    uint32_t connections = 0;

    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    for (uint32_t i = 0; i < options->loop_count; i++)
        connections += pl_loop_connection_count(options->loops[i]);
    pl_json_add_number(to, "connections", connections);
    pl_json_add_number(to, "cpu_seconds", (double)cpu.tv_sec + (double)cpu.tv_nsec / 1e9);
    pl_json_add_number(to, "memory_bytes", (double)memory.anonymous_bytes);
    pl_json_add_number(to, "resident_bytes", (double)memory.resident_bytes);
}

bool pl_line_status_run_metrics(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;
    cJSON *json = cJSON_CreateObject();

    add_process(json, &loop->options);
    if (loop->options.requests != NULL)
        pl_request_metrics_report(loop->options.requests, json);
    pl_json_print_and_delete(json, &request->answer);
    return true;
}

/* --- WHOAMI --- */

/* Each list also has the patterns of the permissions that include it, so a client needs no rules of its own. */
static void add_permissions(cJSON *to, const struct pl_access_key *key)
{
    for (unsigned permission = PL_PERMISSION_READ; permission <= PL_PERMISSION_ADMIN; permission <<= 1) {
        cJSON *patterns = pl_json_add_array(to, pl_permission_word(permission));

        if (key == NULL || pl_key_may(key, permission, PL_EVERYTHING)) {
            pl_json_add_text(patterns, NULL, "*");
            continue;
        }
        for (uint32_t i = 0; i < key->grant_count; i++)
            if ((key->grants[i].allows & permission) != 0)
                pl_json_add_bytes(patterns, NULL, key->grants[i].pattern);
    }
}

int pl_line_status_answer_whoami(struct pl_line_control *control)
{
    const struct pl_access_key *key = control->auth->key;
    struct pl_buf *words = &control->client->loop->words;
    cJSON *json = cJSON_CreateObject();
    int rc;

    if (key == NULL)
        pl_json_add(json, "key", cJSON_CreateNull());
    else
        pl_json_add_bytes(json, "key", key->id);
    pl_json_add_bool(json, "full", key == NULL || pl_key_may(key, PL_PERMISSION_ADMIN, PL_EVERYTHING));
    add_permissions(pl_json_add_object(json, "permissions"), key);
    pl_buf_clear(words);
    rc = pl_json_print_and_delete(json, words);
    if (rc == 0)
        pl_line_write_ok(control->out, control->line->tag, pl_buf_view(words));
    return rc;
}
