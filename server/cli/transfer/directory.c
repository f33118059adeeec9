/* SPDX-License-Identifier: MIT */
#include "cli/transfer/directory.h"

#include "base/feature.h"
#include "cli/transfer/progress.h"
#include "daemon/io_thread.h"
#include "daemon/line/connection.h"
#include "engine/shard/direct_fill.h"
#include "model/json/tree.h"
#include "node/backup/offline_backup.h"
#include "node/embedded.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum { IN_FLIGHT_MAX = 4096, LINE_BYTES_MAX = 64 << 20, READER_COUNT = 4 };

struct pl_directory {
    struct pl_disk system, disk;
    struct pl_logger logger;
    struct pl_node *node;
    struct pl_loop *loop;
    struct pl_directory *companions; /* without loops */
    struct pl_node **companion_nodes;
    uint32_t companion_count; /* that are open */
    bool may_lack_writes, can_fill, has_threads;
    bool has_warned; /* of its modules */
};

/* A directory is made only where modules define the tables to import into. */
static int look(struct pl_directory *directory, const struct pl_directory_options *options,
                struct pl_datadir_facts *facts, struct pl_reason *why)
{
    int rc = pl_datadir_look(&directory->system, options->path, facts, why);

    if (rc == PL_ENOTFOUND)
        return options->scripts != NULL
                   ? 0
                   : pl_reason_set(why, rc, "there is no data directory at %s", options->path);
    if (rc == 0 && facts->node != 0 && options->writes)
        return pl_reason_set(
            why, PL_EINVALID,
            "%s belongs to node %s of a cluster: write through a running node, with --connect", options->path,
            facts->name);
    return rc;
}

static int open_node(struct pl_directory *directory, const struct pl_directory_options *given,
                     struct pl_reason *why)
{
    static const struct pl_node_cluster without_links;
    struct pl_node_options options = { .settings = { .path = given->path, .scripts = given->scripts },
                                       .threads = directory->has_threads,
                                       .reader_count = READER_COUNT,
                                       .fills_indexes = given->fills_indexes,
                                       .no_background_work = true,
                                       .keeps_format = !given->writes,
                                       .logger = &directory->logger,
                                       .read_only = given->rescue != NULL ||
                                                    (!given->writes && access(given->path, W_OK) != 0),
                                       .rescue = given->rescue,
                                       .companions = directory->companion_nodes,
                                       .companion_count = directory->companion_count,
                                       .clock = pl_clock_system(),
                                       .random = pl_random_system(),
                                       .disk = &directory->disk };
    struct pl_datadir_facts facts = { 0 };
    int rc;

    directory->system = pl_disk_system();
    directory->disk = options.read_only ? pl_disk_read_only(&directory->system) : directory->system;
    rc = look(directory, given, &facts, why);
    options.cluster = facts.node != 0 ? &without_links : NULL;
    /* A directory does not record the server's setting, only that compression was once turned on. */
    options.settings.compress = given->writes && (facts.features & PL_FEATURE_COMPRESSION) != 0;
    /* Loading modules changes the tables as a reload does, so its warnings are shown. Later failures come as replies. */
    directory->logger =
        (struct pl_logger){ .out = given->scripts != NULL && !directory->has_warned ? stderr : NULL,
                            .least = PL_LOG_WARN };
    if (rc == 0)
        rc = pl_node_open(&options, &directory->node, why);
    directory->logger.out = NULL;
    directory->has_warned = true;
    if (rc == PL_ELOCKED)
        return pl_reason_set(why, rc, "another process has %s open: if it is a server, %s", given->path,
                             given->rescue != NULL ? "stop it first" : "use --connect");
    return rc;
}

static bool can_fill(struct pl_node *node, const char *table)
{
    struct pl_tables *tables = pl_node_tables(node);
    bool suits = pl_direct_fill_suits(pl_node_idle_shard(node), pl_tables_find(tables, pl_str(table)));

    pl_tables_unref(tables);
    return suits;
}

/* A direct fill needs a node without threads, and only an open node can tell whether the table suits one. */
static int open_for_command(struct pl_directory *directory, const struct pl_directory_options *options,
                            struct pl_reason *why)
{
    if (options->filled_table != NULL) {
        int rc = open_node(directory, options, why);

        directory->can_fill = rc == 0 && can_fill(directory->node, options->filled_table);
        if (rc != 0 || directory->can_fill)
            return rc;
        pl_node_close(directory->node);
        directory->node = NULL;
    }
    directory->has_threads = options->writes;
    return open_node(directory, options, why);
}

static int open_companions(struct pl_directory *directory, const struct pl_directory_options *options,
                           struct pl_reason *why)
{
    directory->companions = calloc(options->companion_count + 1, sizeof *directory->companions);
    directory->companion_nodes = calloc(options->companion_count + 1, sizeof(struct pl_node *));
    if (directory->companions == NULL || directory->companion_nodes == NULL)
        return PL_ENOMEM;
    for (size_t i = 0; i < options->companion_count; i++) {
        struct pl_directory_options other = { .path = options->companions[i], .rescue = options->rescue };
        int rc = open_node(&directory->companions[i], &other, why);

        if (rc != 0)
            return rc;
        directory->companion_nodes[directory->companion_count++] = directory->companions[i].node;
    }
    return 0;
}

static int compare_clusters(const struct pl_directory *directory, const struct pl_directory_options *options,
                            struct pl_reason *why)
{
    const struct pl_datadir_facts *first = pl_node_facts(directory->node);

    for (uint32_t i = 0; i < directory->companion_count; i++) {
        const struct pl_datadir_facts *other = pl_node_facts(directory->companion_nodes[i]);

        if (other->node == 0 || other->partition_count != first->partition_count ||
            memcmp(other->cluster, first->cluster, sizeof first->cluster) != 0)
            return pl_reason_set(why, PL_EINVALID, "%s and %s do not belong to the same cluster",
                                 options->path, options->companions[i]);
    }
    return 0;
}

/* A member's directory is only opened for a backup or an export. */
static int prepare_member(struct pl_directory *directory, struct pl_reason *why)
{
    int rc = pl_offline_backup_prepare(directory->node, &directory->may_lack_writes, why);

    if (rc == 0 && directory->may_lack_writes)
        pl_progress_note(
            "acknowledged writes may be missing, because other nodes of the cluster may have "
            "newer data. Start the nodes and use --connect, or give perilune backup a --data for "
            "each node that is left");
    return rc;
}

/* Modules begin the migrations of all their tables, and not only of the one that the command is about. */
static void warn_of_migrations(struct pl_node *node)
{
    struct pl_tables *tables = pl_node_tables(node);

    for (uint32_t i = 0; i < tables->count; i++) {
        const struct pl_table *table = tables->tables[i];

        for (uint32_t m = 0; m < table->migration_count; m++)
            if (table->migrations[m].id != 0)
                pl_progress_note("warning: the migration %.*s of the table %.*s has begun. The next server "
                                 "continues it, and needs a module that lists it",
                                 (int)table->migrations[m].name.len, table->migrations[m].name.data,
                                 (int)table->name.len, table->name.data);
    }
    pl_tables_unref(tables);
}

static int serve(struct pl_directory *directory, int *fd)
{
    struct pl_loop_options options = { .node = directory->node,
                                       .settings = { .in_flight_max = IN_FLIGHT_MAX,
                                                     .line_bytes_max = LINE_BYTES_MAX },
                                       .unsent_bytes_max = 1 << 20 };
    int ends[2], rc = pl_loop_start(&options, &directory->loop);

    if (rc != 0)
        return rc;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0)
        return PL_ELIMIT;
    rc = pl_loop_adopt(directory->loop, &pl_connection_kind, ends[0]);
    if (rc != 0) {
        close(ends[0]);
        close(ends[1]);
        return rc;
    }
    *fd = ends[1];
    return 0;
}

int pl_directory_open(const struct pl_directory_options *options, struct pl_directory **out, int *fd,
                      struct pl_reason *why)
{
    struct pl_directory *directory = calloc(1, sizeof *directory);
    int rc = directory == NULL ? PL_ENOMEM : open_companions(directory, options, why);

    if (rc == 0)
        rc = open_for_command(directory, options, why);
    if (rc == 0)
        rc = compare_clusters(directory, options, why);
    if (rc == 0 && pl_node_facts(directory->node)->node != 0)
        rc = prepare_member(directory, why);
    if (rc == 0 && options->scripts != NULL)
        warn_of_migrations(directory->node);
    if (rc == 0)
        rc = serve(directory, fd);
    if (rc != 0) {
        pl_directory_close(directory);
        return rc;
    }
    *out = directory;
    return 0;
}

bool pl_directory_may_lack_writes(const struct pl_directory *directory)
{
    return directory != NULL && directory->may_lack_writes;
}

bool pl_directory_can_fill(const struct pl_directory *directory)
{
    return directory != NULL && directory->can_fill;
}

static void stop_loop(struct pl_directory *directory)
{
    if (directory->loop == NULL)
        return;
    pl_loop_stop(directory->loop);
    pl_loop_join(directory->loop);
    directory->loop = NULL;
}

struct pl_shard *pl_directory_stop_serving(struct pl_directory *directory)
{
    stop_loop(directory);
    return pl_node_idle_shard(directory->node);
}

void pl_directory_close(struct pl_directory *directory)
{
    if (directory == NULL)
        return;
    stop_loop(directory);
    pl_node_close(directory->node);
    for (uint32_t i = 0; i < directory->companion_count; i++)
        pl_node_close(directory->companion_nodes[i]);
    free(directory->companions);
    free(directory->companion_nodes);
    free(directory);
}

int pl_directory_try(const char *path, struct pl_reason *why)
{
    struct pl_directory directory = { 0 };
    int rc = open_node(&directory, &(struct pl_directory_options){ .path = path }, why);

    pl_node_close(directory.node);
    return rc;
}

struct check {
    struct pl_buf *report;
    int rc;
};

static void take_report(void *state, int rc, struct pl_bytes report)
{
    struct check *check = state;

    pl_buf_append_bytes(check->report, report);
    check->rc = rc != 0 ? rc : pl_buf_status(check->report);
}

static int read_report(const char *path, struct pl_buf *report, struct pl_reason *why)
{
    struct pl_directory directory = { 0 };
    struct pl_attachment *attachment = NULL;
    struct check check = { .report = report };
    int rc = open_node(&directory, &(struct pl_directory_options){ .path = path }, why);

    if (rc == 0)
        rc = pl_node_attach(directory.node, NULL, NULL, &attachment);
    if (rc == 0)
        rc = pl_node_check(attachment, take_report, &check);
    pl_attachment_close(attachment);
    pl_node_close(directory.node);
    return rc != 0 ? rc : check.rc;
}

int pl_directory_check(const char *path, struct pl_buf *faults, struct pl_reason *why)
{
    int rc = read_report(path, faults, why);
    cJSON *report = rc == 0 ? cJSON_ParseWithLength(faults->data, faults->len) : NULL;

    if (cJSON_IsTrue(pl_json_get(report, "ok")))
        pl_buf_clear(faults);
    cJSON_Delete(report);
    return rc;
}
