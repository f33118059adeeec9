/* SPDX-License-Identifier: MIT */
#include "daemon/local/local.h"

#include "base/folder.h"
#include "daemon/local/database.h"
#include "node/advance.h"
#include "node/settle.h"
#include "node/tokens.h"
#include "protocol/dynamo/leniency.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* So that the stores of all pairs fit into the address space. A larger store extends its map. */
#define PAIR_MAP_BYTES (UINT64_C(64) << 30)

struct pair {
    char name[PL_LOCAL_PAIR_BYTES_MAX];
    size_t name_len;
    struct pl_local_database database;
};

struct pl_local {
    struct pl_local_options options;
    struct pl_dynamo_leniency leniency;
    struct pl_local_seed seed;
    struct pl_local_database main;
    struct pl_faults faults;
    struct pl_names stored_pairs; /* those that had a directory at the start */
    pthread_mutex_t lock;         /* held while a pair is opened, reset or reloaded */
    atomic_uint pair_count;       /* a pair is complete before it is counted, and never changes */
    struct pair pairs[PL_LOCAL_PAIRS_MAX];
};

/* ---- one database ----------------------------------------------------------------------------------- */

typedef int (*work_fn)(struct pl_local *local, struct pl_local_session *session, struct pl_reason *why);

static int in_session(struct pl_local *local, struct pl_node *node, work_fn work, struct pl_reason *why)
{
    struct pl_local_session session;
    int rc = pl_local_session_open(&session, node);

    if (rc != 0)
        return rc;
    rc = work(local, &session, why);
    pl_local_session_close(&session);
    return rc;
}

static int read_seed(struct pl_local *local, struct pl_local_session *session, struct pl_reason *why)
{
    const char *path = local->options.seed_path;

    return path == NULL ? 0 : local->options.read_seed(&local->seed, path, session, why);
}

static int apply_seed(struct pl_local *local, struct pl_local_session *session, struct pl_reason *why)
{
    return local->options.seed_path == NULL ? 0 : pl_seed_apply(&local->seed, session, why);
}

static int reload(struct pl_local *local, struct pl_local_session *session, struct pl_reason *why)
{
    return local->options.node.settings.scripts == NULL ? 0 : pl_local_session_reload(session, why);
}

static int reset(struct pl_local *local, struct pl_local_session *session, struct pl_reason *why)
{
    struct pl_node *node = pl_attachment_node(session->attachment);
    int rc = pl_local_session_drop_all(session, why);

    pl_faults_clear(&local->faults, node);
    pl_node_forget_script_failures(node);
    if (rc == 0)
        rc = pl_node_forget_tokens(node);
    if (rc == 0)
        rc = pl_node_rewind(node);
    if (rc == 0)
        rc = reload(local, session, why);
    return rc != 0 ? rc : apply_seed(local, session, why);
}

static int open_filled(struct pl_local *local, const char *path, work_fn fill, struct pl_local_database *out,
                       struct pl_reason *why)
{
    int rc = pl_local_database_open(out, local->options.node, path, why);

    if (rc == 0)
        rc = in_session(local, out->node, fill, why);
    if (rc != 0)
        pl_local_database_close(out);
    return rc;
}

/* The directory gets its name when it is complete, so no later start finds half of the seed. */
static int make_seeded_directory(struct pl_local *local, const char *path, struct pl_reason *why)
{
    struct pl_local_database database;
    char staging[PATH_MAX];
    int rc = pl_path_format(staging, why, "%s.new", path);

    if (rc != 0)
        return rc;
    pl_folder_remove(staging);
    rc = open_filled(local, staging, apply_seed, &database, why);
    if (rc != 0)
        return rc;
    pl_local_database_close(&database);
    return rename(staging, path) == 0 ? pl_file_sync_name(path, why) : pl_file_failed("rename", staging, why);
}

static int open_database(struct pl_local *local, const char *name, struct pl_local_database *out,
                         struct pl_reason *why)
{
    char path[PATH_MAX];
    int rc;

    if (local->options.folder == NULL)
        return open_filled(local, NULL, apply_seed, out, why);
    rc = pl_path_format(path, why, "%s/%s", local->options.folder, name);
    if (rc == 0 && local->options.seed_path != NULL && access(path, F_OK) != 0)
        rc = make_seeded_directory(local, path, why);
    return rc != 0 ? rc : pl_local_database_open(out, local->options.node, path, why);
}

/* ---- opening and closing ---------------------------------------------------------------------------- */

/* A wrong seed or module ends the start, and not some later request. */
static int try_in_memory(struct pl_local *local, struct pl_reason *why)
{
    struct pl_local_database trial;
    int rc;

    if (local->options.seed_path == NULL && local->options.node.settings.scripts == NULL)
        return 0;
    rc = open_filled(local, NULL, read_seed, &trial, why);
    pl_local_database_close(&trial);
    return rc;
}

static int make_folder(const char *folder, struct pl_reason *why)
{
    struct pl_disk disk = pl_disk_system();
    struct pl_datadir_facts facts;

    if (pl_datadir_look(&disk, folder, &facts, NULL) == 0)
        return pl_reason_set(why, PL_ECONFIG, "%s is a data directory of perilune serve: name another folder",
                             folder);
    return mkdir(folder, 0700) == 0 || errno == EEXIST ? 0 : pl_file_failed("create", folder, why);
}

static int open_main(struct pl_local *local, struct pl_reason *why)
{
    const struct pl_local_options *options = &local->options;
    struct pl_node_options empty = options->node;
    int rc;

    if (options->folder == NULL && !options->mode.separates_pairs)
        return open_filled(local, NULL, read_seed, &local->main, why);
    rc = try_in_memory(local, why);
    if (rc == 0 && options->folder != NULL)
        rc = make_folder(options->folder, why);
    if (rc != 0)
        return rc;
    if (!options->mode.separates_pairs)
        return open_database(local, "shared", &local->main, why);
    empty.settings.scripts = NULL;
    if (options->folder != NULL)
        rc = pl_pair_directory_list(options->folder, &local->stored_pairs, why);
    return rc != 0 ? rc : pl_local_database_open(&local->main, empty, NULL, why);
}

int pl_local_open(const struct pl_local_options *options, struct pl_local **out, struct pl_reason *why)
{
    struct pl_local *local = calloc(1, sizeof *local);
    int rc;

    if (local == NULL)
        return PL_ENOMEM;
    local->options = *options;
    local->options.node.reader_count++; /* for a session */
    if (options->mode.separates_pairs)
        local->options.node.map_bytes = PAIR_MAP_BYTES;
    local->leniency.logger = options->node.logger;
    local->seed.variables = options->seed_variables;
    local->seed.logger = pl_logger_without_quota(options->node.logger); /* each skipped table must be named */
    local->seed.context = (struct pl_dynamo_context){ .region = options->node.settings.region,
                                                      .account = options->account,
                                                      .leniency = pl_local_leniency(local) };
    pthread_mutex_init(&local->lock, NULL);
    pl_faults_init(&local->faults);
    rc = open_main(local, why);
    if (rc == 0)
        *out = local;
    else
        pl_local_close(local);
    return rc;
}

void pl_local_close(struct pl_local *local)
{
    if (local == NULL)
        return;
    for (uint32_t i = 0; i < atomic_load(&local->pair_count); i++)
        pl_local_database_close(&local->pairs[i].database);
    pl_local_database_close(&local->main);
    pl_names_deinit(&local->stored_pairs);
    pl_seed_deinit(&local->seed);
    pthread_mutex_destroy(&local->lock);
    pl_faults_deinit(&local->faults);
    free(local);
}

const struct pl_local_options *pl_local_options(const struct pl_local *local)
{
    return &local->options;
}

struct pl_node *pl_local_main_node(const struct pl_local *local)
{
    return local->main.node;
}

struct pl_faults *pl_local_faults(struct pl_local *local)
{
    return &local->faults;
}

struct pl_dynamo_leniency *pl_local_leniency(struct pl_local *local)
{
    return local->options.mode.is_lenient ? &local->leniency : NULL;
}

/* ---- pairs ------------------------------------------------------------------------------------------ */

struct pl_node *pl_local_pair_node(const struct pl_local *local, uint32_t i)
{
    return local != NULL && i < atomic_load(&local->pair_count) ? local->pairs[i].database.node : NULL;
}

static struct pl_bytes pair_name(const struct pl_local *local, uint32_t i)
{
    return pl_bytes(local->pairs[i].name, local->pairs[i].name_len);
}

struct pl_node *pl_local_find(const struct pl_local *local, struct pl_bytes pair)
{
    if (!local->options.mode.separates_pairs)
        return local->main.node;
    for (uint32_t i = 0, count = atomic_load(&local->pair_count); i < count; i++)
        if (pl_bytes_equal(pair, pair_name(local, i)))
            return local->pairs[i].database.node;
    return NULL;
}

static bool was_stored(const struct pl_local *local, struct pl_bytes pair)
{
    for (size_t i = 0; i < local->stored_pairs.count; i++)
        if (pl_bytes_equal(pair, pl_str(local->stored_pairs.names[i])))
            return true;
    return false;
}

void pl_local_visit_pairs(const struct pl_local *local, void (*visit)(void *state, struct pl_bytes pair),
                          void *state)
{
    for (size_t i = 0; i < local->stored_pairs.count; i++)
        visit(state, pl_str(local->stored_pairs.names[i]));
    for (uint32_t i = 0, count = atomic_load(&local->pair_count); i < count; i++)
        if (!was_stored(local, pair_name(local, i)))
            visit(state, pair_name(local, i));
}

/* Only the console needs the label, so a full disk must not keep clients from their tables. */
static void label_directory(const struct pl_local *local, const char *path, struct pl_bytes pair)
{
    struct pl_reason why;

    if (path != NULL && !was_stored(local, pair) && pl_pair_directory_label(path, pair, &why) != 0)
        pl_log(local->options.node.logger, PL_LOG_WARN, "could not record a pair", "%s", why.text);
}

static int add_pair(struct pl_local *local, struct pl_bytes name, struct pl_reason *why)
{
    uint32_t count = atomic_load(&local->pair_count);
    struct pair *pair = &local->pairs[count];
    char directory[PL_PAIR_DIRECTORY_NAME_BYTES];
    int rc;

    if (name.len > PL_LOCAL_PAIR_BYTES_MAX)
        return pl_reason_set(why, PL_EINVALID,
                             "the access key ID and the region must together be shorter than %d bytes",
                             PL_LOCAL_PAIR_BYTES_MAX);
    if (count == local->options.mode.pairs_max)
        return pl_reason_set(why, PL_EINVALID,
                             "this server has reached its limit of %u pairs of access key and region: use "
                             "one key for each worker, -sharedDb, or --max-pairs",
                             count);
    pl_pair_directory_name(name, directory);
    rc = open_database(local, directory, &pair->database, why);
    if (rc != 0)
        return rc;
    label_directory(local, pair->database.path, name);
    memcpy(pair->name, name.data, name.len);
    pair->name_len = name.len;
    atomic_store(&local->pair_count, count + 1);
    pl_log(local->options.node.logger, PL_LOG_INFO, "a new pair of key and region",
           "%.*s has its own tables, in %s; with -sharedDb all clients see the same tables", (int)name.len,
           name.data, local->options.folder == NULL ? "memory" : pair->database.path);
    return 0;
}

int pl_local_admit(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why)
{
    int rc;

    pthread_mutex_lock(&local->lock);
    rc = pl_local_find(local, pair) != NULL ? 0 : add_pair(local, pair, why);
    pthread_mutex_unlock(&local->lock);
    return rc;
}

int pl_local_reset(struct pl_local *local, struct pl_bytes pair, struct pl_reason *why)
{
    struct pl_node *node;
    int rc;

    PL_ASSERT(local->options.folder == NULL);
    pthread_mutex_lock(&local->lock);
    node = pl_local_find(local, pair);
    rc = node == NULL ? add_pair(local, pair, why) : in_session(local, node, reset, why);
    pthread_mutex_unlock(&local->lock);
    return rc;
}

int pl_local_reload_pairs(struct pl_local *local, struct pl_reason *why)
{
    struct pl_node *node;
    int rc = 0;

    pthread_mutex_lock(&local->lock);
    for (uint32_t i = 0; (node = pl_local_pair_node(local, i)) != NULL; i++) {
        int result = in_session(local, node, reload, rc == 0 ? why : &(struct pl_reason){ { 0 } });

        rc = rc != 0 ? rc : result;
    }
    pthread_mutex_unlock(&local->lock);
    return rc;
}
