/* SPDX-License-Identifier: MIT */
#include "daemon/line/handlers.h"

#include "base/trusted_clock.h"
#include "daemon/archive/route.h"
#include "daemon/backup/ring_snapshot.h"
#include "daemon/forward/scatter.h"
#include "daemon/line/clients.h"
#include "daemon/line/live_settings.h"
#include "daemon/line/problems.h"
#include "daemon/line/reload.h"
#include "daemon/line/status.h"
#include "daemon/line/sync.h"
#include "daemon/line/watch.h"
#include "daemon/loop/tally_report.h"
#include "daemon/region/region_driver.h"
#include "engine/execute/prepare.h"
#include "node/backup/backup.h"
#include "node/backup/scrub.h"
#include "node/node_instance.h"
#include "node/stats.h"
#include "protocol/line/line_authorize.h"

/* --- verbs about the node --- */

static const struct pl_tables *tables_of(const struct pl_request *request)
{
    return request->guest == NULL ? pl_loop_tables(request->loop)
                                  : pl_router_tables(pl_request_router(request));
}

static void commanded(void *state, int rc, const struct pl_reason *why, struct pl_bytes answer)
{
    struct pl_request *request = state;

    pl_buf_append_bytes(&request->answer, answer);
    pl_operation_fail(&request->op, rc, why);
    request->done(request);
}

static void compared(void *state, int rc, struct pl_bytes report)
{
    commanded(state, rc, NULL, report);
}

static bool is_wanted(void *state)
{
    const struct pl_request *request = state;

    return !request->link->closing && !request->loop->stopping;
}

/* So far, CHECK has read one replica of each group. */
static void compare_replicas(struct pl_request *request, struct pl_bytes report)
{
    int rc = pl_scrub_all(pl_request_attachment(request), report, is_wanted, compared, request);

    if (rc != 0)
        compared(request, rc, pl_str(""));
}

static void checked_groups(void *state, int rc, struct pl_bytes report)
{
    struct pl_request *request = state;

    if (rc == 0) {
        compare_replicas(request, report);
        return;
    }
    request->op.reply.rc = pl_operation_refuse(&request->op, rc, "%.*s", (int)report.len, report.data);
    request->done(request);
}

static void checked(void *state, int rc, struct pl_bytes report)
{
    struct pl_request *request = state;

    if (rc == PL_EMOVED && pl_ring_snapshot_check(request->loop, request->link, checked_groups, request) == 0)
        return;
    if (rc == 0 && request->loop->role != NULL) {
        compare_replicas(request, report);
        return;
    }
    pl_operation_fail(&request->op, rc, NULL);
    if (rc != 0)
        pl_operation_refuse(&request->op, rc, "%s: %.*s", pl_error_sentence(rc),
                            (int)pl_bytes_shortened(report, 900).len, report.len > 0 ? report.data : "");
    pl_buf_append_bytes(&request->answer, report);
    request->done(request);
}

static bool run_command(struct pl_request *request, struct pl_node_command command)
{
    int rc = pl_node_run_command(pl_request_attachment(request), &command, commanded, request);

    return rc != 0 && pl_request_end(request, rc);
}

static bool run_node(struct pl_request *request)
{
    struct pl_node_command command = { .kind = PL_NODE_CHECK, .name = request->line.word };

    if (request->line.confirms_clock) {
        pl_trusted_clock_confirm(pl_node_trust(request->loop->options.node));
        return true;
    }
    if (request->line.lists_nodes)
        command.kind = PL_NODE_LIST;
    if (command.name.len > 0)
        command.kind = request->line.removes ? PL_NODE_REMOVE : PL_NODE_LEAD;
    return run_command(request, command);
}

/* The leader's tables and metadata are the newest. */
static bool run_where(struct pl_request *request)
{
    struct pl_loop *loop = request->loop;
    struct pl_node_command command = { .kind = PL_NODE_RING_WHERE };

    if (pl_role_is_ring(loop->role) && pl_role_lead_term(loop->role) == 0 &&
        pl_role_leader(loop->role).node != 0 && !pl_role_is_isolated(loop->role))
        return pl_request_end(request, PL_ENOTLEADER);
    if (pl_prepare(&request->op, tables_of(request), pl_node_partition_count(loop->options.node)) != 0)
        return true;
    command.order.partition = request->op.plan.partition;
    return run_command(request, command);
}

static bool run_ring_question(struct pl_request *request)
{
    if (request->line.ring.action == PL_LINE_RING_WHERE)
        return run_where(request);
    if (pl_role_is_ring(request->loop->role))
        return run_command(request, (struct pl_node_command){ .kind = PL_NODE_RING_SHOW });
    pl_node_ring(request->loop->options.node, &request->answer);
    return true;
}

static bool run_ring(struct pl_request *request)
{
    static const int orders[] = { [PL_LINE_RING_MOVE] = PL_PLANNER_MOVE,
                                  [PL_LINE_RING_PAUSE] = PL_PLANNER_PAUSE,
                                  [PL_LINE_RING_RESUME] = PL_PLANNER_RESUME,
                                  [PL_LINE_RING_GROUPS] = PL_PLANNER_GROUPS };
    const struct pl_line_ring *ring = &request->line.ring;
    struct pl_node_command command = {
        .kind = ring->action == PL_LINE_RING_ON ? PL_NODE_RING_ON : PL_NODE_RING_ORDER,
        .order = { .kind = orders[ring->action],
                   .partition = ring->partition,
                   .group = ring->group,
                   .count = ring->count },
    };

    return ring->action <= PL_LINE_RING_WHERE ? run_ring_question(request) : run_command(request, command);
}

static bool run_check(struct pl_request *request)
{
    int rc = pl_ring_snapshot_is_needed(request->loop)
                 ? pl_ring_snapshot_check(request->loop, request->link, checked_groups, request)
                 : pl_node_check(pl_request_attachment(request), checked, request);

    return rc != 0 && pl_request_end(request, rc);
}

static bool run_archive(struct pl_request *request)
{
    struct pl_archive_route_options options = { .loop = request->loop,
                                                .attachment = pl_request_attachment(request),
                                                .client = request->link,
                                                .text = request->line.rest,
                                                .done = commanded,
                                                .state = request };
    struct pl_reason why = { 0 };
    int rc = pl_archive_route(&options, &why);

    return rc != 0 && pl_request_end(request, pl_operation_fail(&request->op, rc, &why));
}

static void stats_summed(struct pl_operation *op)
{
    struct pl_request *request = op->owner;

    pl_buf_append_bytes(&request->answer, op->reply.text);
    request->done(request);
}

static bool sum_stats(struct pl_request *request)
{
    struct pl_operation *op = &request->op;

    op->name = PL_OP_DESCRIBE;
    op->asked.table_name = request->line.word;
    op->asked.wants_metrics = true;
    op->owner = request;
    op->done = stats_summed;
    return pl_scatter_run(request->loop, op, request->link, false);
}

static bool refuse_table(struct pl_request *request, struct pl_bytes table)
{
    return pl_request_end(request, pl_operation_refuse(&request->op, PL_ENOTABLE,
                                                       "Requested resource not found: Table: %.*s not found",
                                                       (int)pl_bytes_shortened(table, 256).len, table.data));
}

/* A table's figures are the leader's, where its writes and triggers run. */
static bool run_stats(struct pl_request *request)
{
    const struct pl_role *role = request->loop->role;
    struct pl_bytes table = request->line.word;

    /* The walk would find a backup by this name, and the permission is not that of the backup's table. */
    if (pl_bytes_has_prefix(table, pl_str(PL_BACKUP_PREFIX)))
        return refuse_table(request, table);
    if (table.len > 0 && request->loop->is_spread)
        return sum_stats(request);
    if (table.len > 0 && role != NULL && pl_role_lead_term(role) == 0 &&
        !(pl_role_is_isolated(role) && pl_role_serves_reads(role)))
        return pl_request_end(request, PL_ENOTLEADER);
    if (table.len > 0 && pl_tables_find(tables_of(request), table) == NULL)
        return refuse_table(request, table);
    pl_node_stats(pl_request_attachment(request), table, &request->answer);
    return table.len > 0 || pl_request_end(request, pl_tally_report_stats(request->loop, &request->answer));
}

/* A node that may lack a table must not answer with a shorter list. Older leaders do not take TABLES from other nodes. */
static bool run_tables(struct pl_request *request)
{
    const struct pl_role *role = request->loop->role;
    bool is_current = role == NULL || (pl_role_knows_tables(role) && !pl_role_awaits_catch_up(role));
    const struct pl_tables *tables =
        is_current ? pl_router_tables(pl_request_router(request)) : pl_loop_tables(request->loop);

    /* With several groups each node has a copy of the tables, and they cannot change while g0 has no majority. */
    if (is_current || (pl_role_is_isolated(role) && tables->catalog_version != 0)) {
        pl_line_write_tables(&request->answer, request->line.tag, tables);
        if (request->authenticated != NULL)
            pl_line_filter_tables(&request->answer, request->line.tag, request->authenticated->key);
        return true;
    }
    if (pl_role_is_ring(role) || pl_role_knows_tables(role))
        return pl_request_end(request, PL_ENOTLEADER);
    return pl_request_end(
        request,
        pl_operation_refuse(&request->op, PL_ECLOSED,
                            "this node has not caught up with its cluster: try again, or ask another node"));
}

static void region_answered(struct pl_region_question *question)
{
    struct pl_request *request = question->owner;

    pl_region_question_conclude(question, &request->op);
    request->done(request);
}

/* An operator's request must find a table that was created a moment ago. LIST should also work without a leader. */
static bool needs_newest_tables(const struct pl_request *request)
{
    const struct pl_line *line = &request->line;

    if (line->region == PL_LINE_REGION_LIST && line->word.len > 0 && !request->is_broadcast)
        return pl_tables_find(pl_loop_tables(request->loop), line->word) == NULL;
    return line->region == PL_LINE_REGION_CHANGE || line->region == PL_LINE_REGION_INSPECT;
}

static bool run_region(struct pl_request *request)
{
    const struct pl_role *role = request->loop->role;
    struct pl_region_question *question;
    struct pl_reason why;
    int rc;

    if (role != NULL && pl_role_lead_term(role) == 0 && needs_newest_tables(request))
        return pl_request_end(request, PL_ENOTLEADER);
    question = pl_arena_alloc(&request->op.arena, sizeof *question);
    if (question == NULL)
        return pl_request_end(request, PL_ENOMEM);
    *question = (struct pl_region_question){ .loop = request->loop,
                                             .text = pl_bytes_trim(request->line.rest),
                                             .is_from_node = request->is_broadcast,
                                             .answer = &request->answer,
                                             .done = region_answered,
                                             .owner = request };
    rc = pl_region_ask(question, &why);
    return rc != 0 && pl_request_end(request, pl_operation_fail(&request->op, rc, &why));
}

/* A server has no entries. It answers OK, so that a program runs with and without a cache. */
static bool run_invalidate(struct pl_request *request)
{
    return pl_request_end(request, 0);
}

/* --- verbs about the connection --- */

static int answer_ok(struct pl_line_control *control)
{
    pl_line_write_ok(control->out, control->line->tag, pl_str(""));
    return 0;
}

static int answer_nodes(struct pl_line_control *control)
{
    struct pl_loop *loop = control->client->loop;

    pl_buf_clear(&loop->words);
    pl_node_nodes(loop->options.node, &loop->words);
    if (pl_buf_status(&loop->words) != 0)
        pl_line_write_error(control->out, control->line->tag, PL_ENOMEM, NULL);
    else
        pl_line_write_ok(control->out, control->line->tag, pl_buf_view(&loop->words));
    return 0;
}

static int answer_hello(struct pl_line_control *control)
{
    struct pl_loop *loop = control->client->loop;
    const struct pl_datadir_facts *facts = pl_node_facts(loop->options.node);
    struct pl_bytes database = pl_bytes(facts->node != 0 ? facts->cluster : facts->id, PL_DATADIR_ID_BYTES);
    struct pl_bytes founded_from =
        pl_bytes(facts->id, facts->node != 0 && !facts->joined ? PL_DATADIR_ID_BYTES : 0);
    char instance[PL_INSTANCE_TEXT_BYTES];

    pl_node_instance(loop->options.node, instance);
    if (pl_line_write_hello(control->out, control->line, database, founded_from, instance) == 2 &&
        control->connection != NULL)
        control->connection->heartbeat_ms = uv_now(&loop->uv);
    return 0;
}

static int answer_help(struct pl_line_control *control)
{
    pl_line_write_help(control->out, control->line);
    return 0;
}

static int answer_quit(struct pl_line_control *control)
{
    control->connection->client.ignores_input = true;
    control->connection->client.ending = true;
    return answer_ok(control);
}

static int answer_order(struct pl_line_control *control)
{
    control->connection->order.scope = control->line->order;
    return answer_ok(control);
}

static int begin_tail(struct pl_line_control *control)
{
    const struct pl_line *line = control->line;

    return pl_tail_begin(&control->tail, line->tag, control->op.asked.table_name,
                         line->word.len > 0 ? line->word : pl_str("latest"), &control->why);
}

static int begin_backup(struct pl_line_control *control)
{
    int rc = pl_backup_sender_begin(control->connection, control->line->tag, control->line->word);

    return rc == PL_EOVERLOAD ? pl_reason_set(&control->why, rc, PL_TOO_MANY_BACKUPS) : rc;
}

static const struct pl_line_handler handlers[PL_VERB_TOTAL] = {
    [PL_VERB_TABLES].run = run_tables,
    [PL_VERB_RING].run = run_ring,
    [PL_VERB_NODE].run = run_node,
    [PL_VERB_REGION].run = run_region,
    [PL_VERB_STATS].run = run_stats,
    [PL_VERB_RELOAD].run = pl_reload_run,
    [PL_VERB_CHECK].run = run_check,
    [PL_VERB_ARCHIVE].run = run_archive,
    [PL_VERB_WATCH].run = pl_watch_run,
    [PL_VERB_INVALIDATE].run = run_invalidate,
    [PL_VERB_SYNC].run = pl_line_sync_run,
    [PL_VERB_HEALTH].run = pl_line_status_run_health,
    [PL_VERB_METRICS].run = pl_line_status_run_metrics,
    [PL_VERB_CLIENTS].run = pl_clients_run,
    [PL_VERB_CONFIG].run = pl_live_settings_run,
    [PL_VERB_PROBLEMS].run = pl_problems_run,

    [PL_VERB_TAIL].answer = begin_tail,
    [PL_VERB_BACKUP].answer = begin_backup,
    [PL_VERB_NODES].answer = answer_nodes,
    [PL_VERB_PING].answer = answer_ok,
    [PL_VERB_HELLO].answer = answer_hello,
    [PL_VERB_HELP].answer = answer_help,
    [PL_VERB_ORDER].answer = answer_order,
    [PL_VERB_QUIT].answer = answer_quit,
    [PL_VERB_WHOAMI].answer = pl_line_status_answer_whoami,
};

const struct pl_line_handler *pl_line_handler_of(const struct pl_verb *verb)
{
    return &handlers[verb - pl_verbs];
}

int pl_line_control_answer(struct pl_line_control *control, struct pl_line *line)
{
    struct pl_operation *op = &control->op;
    int rc;

    control->line = line;
    control->why.text[0] = '\0';
    pl_operation_init(op, PL_OP_TABLES);
    rc = pl_line_parse(line, op, &control->why);
    if (rc == 0 && control->auth->key != NULL && pl_auth_authorize(control->auth, line, op) != 0)
        rc = pl_reason_set(&control->why, op->reply.rc, "%s", pl_reply_sentence(&op->reply));
    if (rc == 0)
        rc = pl_line_handler_of(line->verb)->answer(control);
    pl_operation_deinit(op);
    return rc;
}
