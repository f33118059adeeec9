/* SPDX-License-Identifier: MIT */
#ifndef PL_SETTINGS_H
#define PL_SETTINGS_H

#include "base/error.h"

/**
 * Every setting is one row of this list, in the order in which `perilune help serve` shows them. These follow
 * from the row: the field, the default, the flag, the environment's variable, the name in the file,
 * --print-config, and the option of perilune.open(). Only the code that uses the field is written by hand.
 *
 * The word before a row says which part the setting concerns, and so which struct has the field:
 *
 *     ENGINE     struct pl_engine_settings    below             the node, its shard and its triggers
 *     CLIENTS    struct pl_client_settings    daemon/loop/loop.h      connections of every protocol
 *     HTTP       struct pl_http_settings      daemon/http/http_shared.h      DynamoDB's API
 *     CLUSTER    struct pl_cluster_settings   daemon/membership/cluster.h        this server as a node of a cluster
 *     SERVER     struct pl_server_settings    config.h          the program
 *
 * Columns: field, kind, modes, name, default, least, most, argument, help.
 *
 * The modes (enum pl_modes) are those in which the setting has an effect. If it is set in another one, the log says so.
 *
 * An ENGINE row may have one more column, for programs that embed the engine. perilune.open() then takes the
 * setting under the field's name. A number may be from 1 to the value of that column, which is 1 for settings
 * that are no number. The Lua types are in lua/perilune/meta.lua. Where 0 is a value of an ENGINE row, it is
 * the default.
 */
#define PL_SETTINGS(ENGINE, CLIENTS, HTTP, CLUSTER, SERVER)                                                  \
    ENGINE(scripts, TEXT, FOR_SERVERS, "scripts", "", 0, 0, "DIR",                                           \
           "directory of Lua modules that define tables", 1)                                                 \
    SERVER(watches_scripts, CHOICE, FOR_SERVERS, "watch", "no", 0, 0, "no|yes",                              \
           "reload the Lua modules whenever one of their files is saved")                                    \
    ENGINE(path, TEXT, FOR_DISKS, "data", "perilune.data", 1, 0, "DIR",                                      \
           "data directory, created if it does not exist", 1)                                                \
    SERVER(in_memory, CHOICE, FOR_SERVERS, "in-memory", "no", 0, 0, "no|yes",                                \
           "keep the data in memory only, for tests")                                                        \
    SERVER(seed, TEXT, FOR_TESTS, "seed", "", 0, 0, "FILE",                                                  \
           "file or folder with the tables and items that a server in memory starts with")                   \
    SERVER(seed_variables, TEXT, FOR_TESTS, "seed-var", "", 0, 0, "NAME=VALUE,...",                          \
           "values for the parameters and variables of the seed's templates; may be repeated")               \
    SERVER(listen, ADDRESS, FOR_SERVERS, "listen", "127.0.0.1:7890", 0, 0, "HOST:PORT",                      \
           "address for the line protocol; port 0 picks a free port")                                        \
    SERVER(http, ADDRESS_OR_OFF, FOR_SERVERS, "http", "127.0.0.1:8000", 0, 0, "HOST:PORT|off",               \
           "address for the DynamoDB API; port 0 picks a free port")                                         \
    SERVER(dax, ADDRESS_OR_OFF, FOR_ALL, "dax", "off", 0, 0, "HOST:PORT|off",                                \
           "address for the protocol of DAX clients; port 0 picks a free port")                              \
    SERVER(advertise_dax, ADDRESS_OR_OFF, FOR_ALL, "advertise-dax", "off", 0, 0, "HOST:PORT|off",            \
           "address announced to DAX clients; off uses the one that each has reached")                       \
    SERVER(gateway, ADDRESS_OR_OFF, FOR_SERVERS, "gateway", "off", 0, 0, "HOST:PORT|off",                    \
           "public address for browsers and phones, which reaches only procedures with callers")             \
    SERVER(gateway_files, TEXT, FOR_SERVERS, "gateway-files", "", 0, 0, "DIR",                               \
           "folder of files that the gateway serves to everybody")                                           \
    SERVER(gateway_origins, TEXT, FOR_SERVERS, "gateway-origins", "", 0, 0, "ORIGIN,...|*",                  \
           "web pages that may use the gateway, besides its own and those on loopback")                      \
    SERVER(gateway_proxies, TEXT, FOR_SERVERS, "gateway-proxies", "", 0, 0, "CIDR,...",                      \
           "proxies whose X-Forwarded-For the gateway believes")                                             \
    SERVER(gateway_rate, NUMBER, FOR_SERVERS, "gateway-rate", "200", 0, 1000000, "N",                        \
           "requests per second for each session, or each address without one; 0 disables this")             \
    SERVER(gateway_body_bytes, NUMBER, FOR_SERVERS, "gateway-body-bytes", "262144", 1, 16777216, "N",        \
           "maximum size of a public request's body, or of a socket's message")                              \
    SERVER(gateway_connections, NUMBER, FOR_SERVERS, "gateway-connections", "10000", 1, 1000000, "N",        \
           "maximum number of connections at the gateway; one address gets a tenth")                         \
    SERVER(tls_cert, TEXT, FOR_ALL, "tls-cert", "", 0, 0, "FILE",                                            \
           "certificate chain in PEM format; the client ports then require TLS")                             \
    SERVER(tls_key, TEXT, FOR_ALL, "tls-key", "", 0, 0, "FILE",                                              \
           "private key of that certificate, in PEM format")                                                 \
    CLUSTER(peer, ADDRESS_OR_OFF, FOR_SERVERS, "peer", "off", 0, 0, "HOST:PORT|off",                         \
            "address to listen on for other cluster nodes; off runs a single server")                        \
    CLUSTER(join, ADDRESS_LIST, FOR_NODES, "join", "off", 0, 0, "HOST:PORT,...|off",                         \
            "peer addresses of the cluster to join")                                                         \
    CLUSTER(bootstrap_expect, NUMBER, FOR_NODES, "bootstrap-expect", "0", 0, 128, "N",                       \
            "create the cluster once at least N empty nodes have met; 0 disables this")                      \
    CLUSTER(advertise, ADDRESS_OR_OFF, FOR_NODES, "advertise", "off", 0, 0, "HOST:PORT|off",                 \
            "line protocol address announced to clients; off uses --listen")                                 \
    CLUSTER(advertise_peer, ADDRESS_OR_OFF, FOR_NODES, "advertise-peer", "off", 0, 0, "HOST:PORT|off",       \
            "peer address announced to other nodes; off uses --peer")                                        \
    CLUSTER(found, CHOICE, FOR_NODES, "found", "no", 0, 0, "no|yes",                                         \
            "allow creating a cluster from existing data")                                                   \
    CLUSTER(rejoin, CHOICE, FOR_NODES, "rejoin", "no", 0, 0, "no|yes",                                       \
            "join the cluster again as a new node if this one was removed before its start")                 \
    CLUSTER(node_name, TEXT, FOR_NODES, "name", "", 0, 0, "NAME",                                            \
            "name of this node; defaults to the name of the --data directory, "                              \
            "or to the host name with --bootstrap-expect")                                                   \
    CLUSTER(zone, TEXT, FOR_RINGS, "zone", "", 0, 0, "NAME",                                                 \
            "where this node is; a ring puts its replicas into different zones")                             \
    CLUSTER(cluster_secret, TEXT, FOR_NODES, "cluster-secret", "", 0, 0, "FILE",                             \
            "file with the secret that all nodes share, created by perilune secret")                         \
    CLUSTER(voters, CHOICE, FOR_NODES, "voters", "3", 0, 0, "1|3",                                           \
            "number of voting nodes once enough have joined")                                                \
    CLUSTER(ring, CHOICE, FOR_NODES, "ring", "yes", 0, 0, "no|yes", "needless: every new cluster is a ring") \
    CLUSTER(replace_after_ms, SECONDS, FOR_RINGS, "replace-after-s", "600", 1, 31536000, "S",                \
            "seconds before a ring rebuilds a missing node's replica elsewhere")                             \
    CLUSTER(balance_window_ms, SECONDS, FOR_RINGS, "balance-window-s", "300", 1, 86400, "S",                 \
            "seconds over which a ring measures the load of its groups")                                     \
    CLUSTER(balance_min_writes, NUMBER, FOR_RINGS, "balance-min-writes", "1000", 1, 1000000000, "N",         \
            "writes per second that a group must have before a ring moves partitions because of its load")   \
    SERVER(index_wait_ms, NUMBER, FOR_RINGS, "index-wait-ms", "3000", 0, 3000, "MS",                         \
           "how long a plain write waits for global indexes in other groups of a ring")                      \
    SERVER(scrub_every_ms, SECONDS, FOR_DURABLE, "scrub-every-s", "86400", 0, 31536000, "S",                 \
           "seconds between two reads of all data, which find damage early; 0: never")                       \
    CLUSTER(groups, TEXT, FOR_RINGS, "groups", "", 0, 0, "N",                                                \
            "groups that this node leads in a ring, from 0 to 16 (default: a third for each 8 cores)")       \
    CLUSTER(copy_bytes_per_second, NUMBER, FOR_NODES, "copy-bytes-per-second", "0", 0, UINT64_C(1) << 40,    \
            "N", "rate limit for copying data to this node; 0: 64 MiB while the source has clients")         \
    ENGINE(election_timeout_ms, NUMBER, FOR_NODES, "election-timeout-ms", "300", 300, 60000, "MS",           \
           "minimum time without a leader before this node starts an election")                              \
    SERVER(is_open, CHOICE, FOR_ALL, "access", "keys", 0, 0, "keys|open",                                    \
           "whether other machines may have full access when no keys are set")                               \
    CLIENTS(access_keys, ACCESS_KEYS, FOR_ALL, "access-keys", "", 0, 0, "ID:SECRET,...",                     \
            "keys that clients must use, each with full access")                                             \
    CLIENTS(line_access, CHOICE, FOR_ALL, "line-access", "keys", 0, 0, "keys|open",                          \
            "whether the line protocol requires an access key when keys are set")                            \
    CLIENTS(eval, CHOICE, FOR_ALL, "eval", "auto", 0, 0, "auto|on|off",                                      \
            "whether clients may use EVAL; auto is off if other machines can connect without a key")         \
    SERVER(keys_file, TEXT, FOR_ALL, "keys-file", "", 0, 0, "FILE",                                          \
           "file of access keys with permissions, written by perilune key new; SIGHUP reloads it")           \
    SERVER(watches_secrets, CHOICE, FOR_ALL, "watch-secrets", "no", 0, 0, "no|yes",                          \
           "reload the TLS certificate and the keys file whenever their files change")                       \
    ENGINE(region, NAME, FOR_ALL, "region", "us-east-1", 0, 64, "NAME",                                      \
           "this database's region, in ARNs and global tables")                                              \
    ENGINE(regions, TEXT, FOR_SERVERS, "regions", "", 0, 0, "NAME=HOST:PORT,...",                            \
           "line protocol addresses of the other regions; repeat a name for several")                        \
    SERVER(region_user, TEXT, FOR_SERVERS, "region-user", "", 0, 0, "ID",                                    \
           "which of this server's access keys it uses at other regions")                                    \
    SERVER(region_ca, TEXT, FOR_SERVERS, "region-ca", "", 0, 0, "FILE",                                      \
           "authority of other regions' certificates (default: the system's)")                               \
    ENGINE(tombstone_round_ms, NUMBER, FOR_SERVERS, "tombstone-round-ms", "60000", 100, 86400000, "MS",      \
           "interval between purges of the deletions that all regions have received")                        \
    HTTP(origins, TEXT, FOR_ALL, "http-origins", "", 0, 0, "ORIGIN,...|*",                                   \
         "web pages besides those on loopback that may use the DynamoDB API without keys")                   \
    HTTP(console, CHOICE, FOR_SERVERS, "console", "auto", 0, 0, "auto|on|off",                               \
         "whether /console/ is served; auto is off if other machines can connect without a key")             \
    HTTP(account, DIGITS, FOR_ALL, "account", "000000000000", 12, 12, "ID",                                  \
         "12-digit account ID used in ARNs; ARNs of other accounts are rejected")                            \
    HTTP(table_delay_ms, NUMBER, FOR_SERVERS, "table-delay-ms", "0", 0, 3600000, "MS",                       \
         "how long the DynamoDB API reports a table as CREATING or UPDATING")                                \
    SERVER(io_threads, NUMBER, FOR_ALL, "io-threads", "0", 0, 256, "N",                                      \
           "number of threads that serve connections; 0 adapts to the load")                                 \
    CLIENTS(io_uring, CHOICE, FOR_ALL, "io-uring", "auto", 0, 0, "off|auto|on",                              \
            "whether clients' sockets use io_uring if it works; auto is off under a seccomp filter")         \
    ENGINE(partitions, POWER_OF_TWO, FOR_SERVERS, "partitions", "64", 1, 4096, "N",                          \
           "number of partitions in a new data directory, a power of two", 4096)                             \
    ENGINE(sync, SYNC, FOR_DISKS, "sync", "always", 0, 0, "always|interval:MS|never",                        \
           "when to flush writes to disk; only always is safe against power loss", 1)                        \
    ENGINE(memory_bytes, MEGABYTES, FOR_SERVERS, "memory-mb", "0", 0, 1048576, "MB",                         \
           "memory for writes between checkpoints; 0 takes an eighth of what is available, up to 1024",      \
           INT64_MAX)                                                                                        \
    ENGINE(archive_keep_bytes, MEGABYTES, FOR_SERVERS, "archive-keep-mb", "0", 0, 1073741824, "MB",          \
           "journal that is kept for an archive that lags; 0 takes a quarter of the free disk space")        \
    ENGINE(is_held, CHOICE, FOR_SERVERS, "hold", "no", 0, 0, "no|yes",                                       \
           "pause expiry, trimming, triggers, jobs and migrations, to inspect a restored database")          \
    ENGINE(text_memory_bytes, MEGABYTES, FOR_SERVERS, "text-memory-mb", "0", 0, 1048576, "MB",               \
           "memory for text indexes; 0 takes a quarter of what is available", INT64_MAX)                     \
    ENGINE(vector_memory_bytes, MEGABYTES, FOR_SERVERS, "vector-memory-mb", "0", 0, 1048576, "MB",           \
           "memory for cached parts of vector indexes; 0 takes an eighth of what is available", INT64_MAX)   \
    ENGINE(compress, CHOICE, FOR_SERVERS, "compress", "off", 0, 0, "off|on",                                 \
           "whether checkpoints compress what they store, which saves disk space and slows reads", 1)        \
    ENGINE(runs, CHOICE, FOR_DISKS, "runs", "keep", 0, 0, "keep|auto|on|off",                                \
           "whether a large store moves from LMDB to sorted runs; keep stays with what is in use", 1)        \
    ENGINE(runs_after_bytes, NUMBER, FOR_DISKS, "runs-after-bytes", "0", 0, UINT64_C(1) << 50, "N",          \
           "size at which a store begins to use them; 0 takes its share of --memory-mb, at least 256 MiB",   \
           INT64_MAX)                                                                                        \
    SERVER(log_format, CHOICE, FOR_ALL, "log-format", "text", 0, 0, "text|json",                             \
           "format of the log on stderr")                                                                    \
    SERVER(log_level, CHOICE, FOR_ALL, "log-level", "info", 0, 0, "debug|info|warn|error",                   \
           "lowest severity that is logged")                                                                 \
    SERVER(slow_ms, NUMBER, FOR_ALL, "slow-ms", "0", 0, 86400000, "MS",                                      \
           "log requests that take at least this long; 0 disables this")                                     \
    SERVER(logs_rejected, CHOICE, FOR_ALL, "log-rejected", "off", 0, 0, "off|on",                            \
           "log requests that get an error, with its code")                                                  \
    SERVER(admin, ADDRESS_OR_OFF, FOR_ALL, "admin", "off", 0, 0, "HOST:PORT|off",                            \
           "address for /livez, /readyz and Prometheus /metrics")                                            \
    CLIENTS(connections_max, NUMBER, FOR_ALL, "max-connections", "10000", 1, 1000000, "N",                   \
            "maximum number of connections on all client ports together")                                    \
    CLIENTS(line_bytes_max, NUMBER, FOR_ALL, "max-line-bytes", "16777216", 1024, 268435456, "N",             \
            "maximum size of a line protocol request")                                                       \
    CLIENTS(in_flight_max, NUMBER, FOR_ALL, "max-in-flight", "1024", 1, 65536, "N",                          \
            "maximum number of unanswered requests per connection")                                          \
    CLIENTS(memory_bytes, MEGABYTES, FOR_ALL, "client-memory-mb", "0", 0, 1048576, "MB",                     \
            "memory for all clients' requests and unread replies; 0 takes up to 256 for each I/O thread")    \
    CLIENTS(idle_timeout_ms, SECONDS, FOR_ALL, "idle-timeout", "0", 0, 31536000, "S",                        \
            "seconds before an idle connection is closed; 0 disables this")                                  \
    CLIENTS(stall_timeout_ms, SECONDS, FOR_ALL, "stall-timeout", "60", 0, 31536000, "S",                     \
            "seconds before a client that stalls mid-request or stops reading is dropped; 0 disables this")  \
    CLIENTS(drain_timeout_ms, SECONDS, FOR_ALL, "drain-timeout", "10", 0, 3600, "S",                         \
            "seconds to wait at shutdown for clients to read their replies")                                 \
    ENGINE(script_time_ms, NUMBER, FOR_SERVERS, "script-time-ms", "100", 1, 60000, "MS",                     \
           "time limit for one call of before_write, a condition or a projection", 3600000)                  \
    ENGINE(script_memory_bytes, MEGABYTES, FOR_SERVERS, "script-memory-mb", "64", 1, 65536, "MB",            \
           "memory limit for all Lua modules together, per thread that runs them", INT64_MAX)                \
    ENGINE(script_settings, TEXT, FOR_SERVERS, "script-settings", "", 0, 0, "FILE",                          \
           "file with the values that perilune.setting() returns", 1)                                        \
    ENGINE(script_hosts, TEXT, FOR_SERVERS, "script-hosts", "", 0, 0, "HOST[:PORT],...",                     \
           "hosts to which webhooks and jobs may send requests", 1)                                          \
    ENGINE(script_proxy, TEXT, FOR_SERVERS, "script-proxy", "", 0, 0, "URL",                                 \
           "proxy for all requests of webhooks and jobs", 1)                                                 \
    ENGINE(script_ca, TEXT, FOR_SERVERS, "script-ca", "", 0, 0, "FILE",                                      \
           "certificate authority that webhooks and jobs trust", 1)                                          \
    ENGINE(trigger_threads, NUMBER, FOR_SERVERS, "trigger-threads", "0", 0, 16, "N",                         \
           "number of threads for triggers, and as many for procedures; 0 takes one for each core")          \
    ENGINE(trigger_time_ms, NUMBER, FOR_SERVERS, "trigger-time-ms", "5000", 1, 600000, "MS",                 \
           "time limit for one run of a trigger or procedure", 600000)                                       \
    ENGINE(task_threads, NUMBER, FOR_SERVERS, "task-threads", "4", 1, 32, "N",                               \
           "concurrent deliveries of one trigger")                                                           \
    ENGINE(task_time_ms, NUMBER, FOR_SERVERS, "task-time-ms", "300000", 1, 86400000, "MS",                   \
           "time limit of one delivery or job", 86400000)                                                    \
    ENGINE(provisioned_throughput, CHOICE, FOR_SERVERS, "provisioned-throughput", "described", 0, 0,         \
           "described|enforced",                                                                             \
           "whether throughput set through the DynamoDB API is only reported or enforced", 1)                \
    ENGINE(item_collection_bytes, NUMBER, FOR_SERVERS, "item-collection-bytes", "10737418240", 1,            \
           UINT64_C(1) << 50, "N",                                                                           \
           "size limit per partition key in a table with local indexes, entries included", INT64_MAX)        \
    SERVER(clock_settle_ms, SECONDS, FOR_SERVERS, "clock-settle-s", "300", 0, 86400, "S",                    \
           "seconds that the clock must hold after a step or a start; 0 always believes it")                 \
    ENGINE(ttl_sweep_ms, NUMBER, FOR_SERVERS, "ttl-sweep-ms", "1000", 10, 3600000, "MS",                     \
           "interval between checks for expired items", 3600000)                                             \
    ENGINE(stream_retention_ms, NUMBER, FOR_SERVERS, "stream-retention-ms", "86400000", 100, UINT32_MAX,     \
           "MS", "how long stream records are kept", UINT32_MAX)

/**
 * The settings that only `perilune cache` has, in the same form. CACHE rows are the fields of struct pl_proxy_settings
 * (daemon/proxy/proxy.h). SERVER rows give a field of the list above another default. A cache also has the rows FOR_ALL.
 */
#define PL_CACHE_SETTINGS(CACHE, SERVER)                                                                     \
    CACHE(origin, TEXT, FOR_CACHES, "origin", "", 0, 0, "URL,...",                                           \
          "the database's DynamoDB API; the first URL that answers is used")                                 \
    CACHE(origin_line, ADDRESS_LIST, FOR_CACHES, "origin-line", "", 0, 0, "HOST:PORT,...|off",               \
          "line protocol addresses of a Perilune origin; off keeps entries for their TTL without it")        \
    CACHE(origin_ca, TEXT, FOR_CACHES, "origin-ca", "", 0, 0, "FILE",                                        \
          "authority of the origin's certificate (default: the system's)")                                   \
    CACHE(origin_user, TEXT, FOR_CACHES, "origin-user", "", 0, 0, "ID",                                      \
          "which of the cache's access keys, or which profile of the credentials, it uses at the origin")    \
    CACHE(origin_credentials, TEXT, FOR_CACHES, "origin-credentials", "", 0, 0, "FILE",                      \
          "credentials for the origin in AWS's format (default: AWS_ACCESS_KEY_ID and its kin)")             \
    CACHE(origin_connections, NUMBER, FOR_CACHES, "origin-connections", "64", 1, 10000, "N",                 \
          "maximum number of HTTP connections to the origin")                                                \
    CACHE(origin_timeout_ms, SECONDS, FOR_CACHES, "origin-timeout", "10", 1, 3600, "S",                      \
          "seconds to wait for the origin's reply")                                                          \
    CACHE(memory_bytes, MEGABYTES, FOR_CACHES, "memory-mb", "256", 16, 1048576, "MB",                        \
          "memory for cached items and queries")                                                             \
    CACHE(item_ttl_ms, SECONDS, FOR_CACHES, "item-ttl", "300", 0, 31536000, "S",                             \
          "seconds for which an item is cached; 0 caches no items")                                          \
    CACHE(query_ttl_ms, SECONDS, FOR_CACHES, "query-ttl", "300", 0, 31536000, "S",                           \
          "seconds for which a query or scan is cached; 0 caches none")                                      \
    CACHE(max_stale_ms, NUMBER, FOR_CACHES, "max-stale-ms", "1000", 300, 86400000, "MS",                     \
          "with --origin-line, the longest time for which a write at the origin may be unseen")              \
    CACHE(write, CHOICE, FOR_CACHES, "write", "through", 0, 0, "through|around",                             \
          "whether an item is loaded at once after it was written")                                          \
    CACHE(dax_names, TEXT, FOR_CACHES, "dax-names", "", 0, 0, "FILE",                                        \
          "file that keeps the attribute names that DAX clients have defined; --dax needs it")               \
    SERVER(listen, ADDRESS, FOR_CACHES, "listen", "127.0.0.1:7892", 0, 0, "HOST:PORT",                       \
           "address for the line protocol; port 0 picks a free port")                                        \
    SERVER(http, ADDRESS_OR_OFF, FOR_CACHES, "http", "127.0.0.1:8001", 0, 0, "HOST:PORT|off",                \
           "address for the DynamoDB API; port 0 picks a free port")

#define PL_ENGINE_SETTINGS(ROW)                                                                              \
    PL_SETTINGS(ROW, PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP)
#define PL_CLIENT_SETTINGS(ROW)                                                                              \
    PL_SETTINGS(PL_SETTING_SKIP, ROW, PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP)
#define PL_HTTP_SETTINGS(ROW)                                                                                \
    PL_SETTINGS(PL_SETTING_SKIP, PL_SETTING_SKIP, ROW, PL_SETTING_SKIP, PL_SETTING_SKIP)
#define PL_CLUSTER_SETTINGS(ROW)                                                                             \
    PL_SETTINGS(PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP, ROW, PL_SETTING_SKIP)
#define PL_SERVER_SETTINGS(ROW)                                                                              \
    PL_SETTINGS(PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP, PL_SETTING_SKIP, ROW)

enum pl_sync_mode { PL_SYNC_ALWAYS, PL_SYNC_INTERVAL, PL_SYNC_NEVER };
struct pl_sync {
    enum pl_sync_mode mode;
    uint32_t interval_ms; /* for PL_SYNC_INTERVAL */
};

/* Of `provisioned_throughput`. */
enum { PL_THROUGHPUT_DESCRIBED, PL_THROUGHPUT_ENFORCED };

enum pl_write_policy { PL_WRITE_THROUGH, PL_WRITE_AROUND };

enum pl_runs_setting { PL_RUNS_KEEP, PL_RUNS_AUTO, PL_RUNS_ON, PL_RUNS_OFF };
enum pl_eval_setting { PL_EVAL_AUTO, PL_EVAL_ON, PL_EVAL_OFF };
enum pl_io_uring_setting { PL_IO_URING_OFF, PL_IO_URING_AUTO, PL_IO_URING_ON };
enum pl_line_access { PL_LINE_ACCESS_KEYS, PL_LINE_ACCESS_OPEN };

/** The ways in which the program runs, and the sets of them that a row can name. */
enum pl_modes {
    PL_MODE_SINGLE = 1 << 0,
    PL_MODE_MEMORY = 1 << 1,
    PL_MODE_LOCAL = 1 << 2,   /* `perilune local` with a data directory */
    PL_MODE_CLUSTER = 1 << 3, /* without a ring */
    PL_MODE_RING = 1 << 4,
    PL_MODE_CACHE = 1 << 5,

    PL_FOR_CACHES = PL_MODE_CACHE,
    PL_FOR_TESTS = PL_MODE_MEMORY | PL_MODE_LOCAL,
    PL_FOR_RINGS = PL_MODE_RING,
    PL_FOR_NODES = PL_MODE_CLUSTER | PL_MODE_RING,
    PL_FOR_DURABLE = PL_MODE_SINGLE | PL_FOR_NODES,
    PL_FOR_DISKS = PL_FOR_DURABLE | PL_MODE_LOCAL,
    PL_FOR_SERVERS = PL_FOR_DISKS | PL_MODE_MEMORY,
    PL_FOR_ALL = PL_FOR_SERVERS | PL_MODE_CACHE,
};

/** What a text may be. Bounds count in the unit of the text, a field in the unit that its name ends with. */
enum pl_setting_kind {
    PL_SETTING_NUMBER,
    PL_SETTING_POWER_OF_TWO,
    PL_SETTING_SECONDS,   /* the field has milliseconds */
    PL_SETTING_MEGABYTES, /* the field has bytes */
    PL_SETTING_CHOICE,    /* one of the words in the argument's column; the field has its place, from 0 */
    PL_SETTING_TEXT,      /* empty, where `least` is 0: NULL */
    PL_SETTING_NAME,      /* of a-z, 0-9 and hyphens */
    PL_SETTING_DIGITS,    /* `least` of them */
    PL_SETTING_SYNC,
    PL_SETTING_ADDRESS,        /* this and what follows is read by config.c */
    PL_SETTING_ADDRESS_OR_OFF, /* off: no host */
    PL_SETTING_ADDRESS_LIST,   /* separated by commas; off: none */
    PL_SETTING_ACCESS_KEYS,
};

#define PL_SETTING_TYPE_NUMBER         uint64_t
#define PL_SETTING_TYPE_POWER_OF_TWO   uint64_t
#define PL_SETTING_TYPE_SECONDS        uint64_t
#define PL_SETTING_TYPE_MEGABYTES      uint64_t
#define PL_SETTING_TYPE_CHOICE         unsigned
#define PL_SETTING_TYPE_TEXT           const char *
#define PL_SETTING_TYPE_NAME           struct pl_bytes
#define PL_SETTING_TYPE_DIGITS         struct pl_bytes
#define PL_SETTING_TYPE_SYNC           struct pl_sync
#define PL_SETTING_TYPE_ADDRESS        struct pl_address
#define PL_SETTING_TYPE_ADDRESS_OR_OFF struct pl_address
#define PL_SETTING_TYPE_ADDRESS_LIST   struct pl_address_list
#define PL_SETTING_TYPE_ACCESS_KEYS    struct pl_access_keys

/* What a list makes of a row: a field, an element of an array of struct pl_setting, or nothing. */
#define PL_SETTING_FIELD(field, kind, ...) PL_SETTING_TYPE_##kind field;
#define PL_SETTING_ROW(place, field, kind, modes, ...)                                                       \
    { place, #field, PL_SETTING_##kind, PL_##modes, __VA_ARGS__ },
#define PL_SETTING_SKIP(...)

/** A row, for code that treats all settings alike. */
struct pl_setting {
    size_t place; /* of the field, in the struct that pl_setting_read() is given */
    const char *field;
    enum pl_setting_kind kind;
    enum pl_modes modes;
    const char *name;
    const char *fallback;
    uint64_t least, most;
    const char *argument;
    const char *help;
    uint64_t embedded_most; /* 0: not for perilune.open() */
};

/** Is the field a uint64_t? */
bool pl_setting_is_number(const struct pl_setting *setting);

/**
 * Set the setting's field in `settings` to the value that `text` means. The field may be a view of `text`.
 * PL_ECONFIG, with a sentence: `text` is no value of this setting.
 */
int pl_setting_read(const struct pl_setting *setting, const char *text, void *settings,
                    struct pl_reason *why);

/** The settings of the node, its shard and its triggers. Texts must live as long as these do. */
struct pl_engine_settings {
    PL_ENGINE_SETTINGS(PL_SETTING_FIELD)
    struct pl_bytes
        account; /* a server's --account, for the ARNs that Lambda handlers get; empty when embedded */
    const uint64_t
        *index_wait_ms; /* a server's --index-wait-ms, for which 0 is not the default; NULL: the default */
};

/** The rows of ENGINE, with their places in struct pl_engine_settings. The last one has no name. */
extern const struct pl_setting pl_engine_setting_rows[];

/** Replace a 0 that is out of bounds by the default. So zeroed settings are the defaults. */
void pl_engine_settings_complete(struct pl_engine_settings *settings);

#endif
