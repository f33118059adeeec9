/* SPDX-License-Identifier: MIT */
#include "load/auth.h"
#include "load/connection.h"
#include "load/grpc.h"
#include "load/mix_wire.h"
#include "load/template.h"
#include "load/timeline.h"
#include "load/zipf.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <openssl/err.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

/*
 * A load generator that costs little itself: one thread, requests made beforehand, one look at the
 * clock for each piece of input, no allocation once it runs. Every connection keeps `pipeline`
 * requests in flight: as many replies as come in, so many requests go out, in one write.
 *
 *   open all ─▸ warm up ─▸ measure ─▸ drain ─▸ one JSON line
 *
 * With a number of requests, or with --load, which makes each key once, there is no warming up and
 * it ends with the last reply. What is still in flight when the time is over is waited for and its
 * latency is counted, for a stall at the end is a stall.
 *
 * With --rate, `pipeline` requests at a time are due at fixed times instead, whatever the server does.
 * Latency counts from that time, also for a request that had to wait because all connections were full.
 */

enum { PORTS_MAX = 128, PARTITIONS_MAX = 4096, DRAWS_MAX = 1000 };

struct options {
    enum protocol protocol;
    enum operation operation;
    const char *host;
    const char *template;      /* replaces `operation`; NULL: none */
    const char *pattern;       /* replaces the text of `operation`; NULL: none */
    struct mix mix;            /* replaces `operation` */
    uint32_t more_commands;    /* in `pattern`, after its first */
    const char *user;          /* the id of an access key; NULL: none */
    SSL_CTX *tls;              /* NULL: plain text */
    uint16_t ports[PORTS_MAX]; /* connections take them in turn */
    struct holding {
        const char *flags; /* '1' for each partition that the node at this port holds; NULL: not given */
        uint32_t partition_count;
    } holdings[PORTS_MAX];
    uint32_t port_count, connections, pipeline, value_bytes;
    uint64_t keys, requests; /* requests 0: by time */
    uint64_t rate;           /* requests per second; 0: as many as the server answers */
    uint32_t write_percent;  /* of a mix with gets or queries */
    double seconds, warmup_seconds, window_seconds;
    bool load, zipf;
    bool order_key; /* each connection begins with ORDER KEY */
};

struct load {
    struct options options;
    struct request request;
    struct request write; /* of a mix */
    struct connection *connections;
    uint32_t next_connection; /* with a rate, they take turns */
    uint64_t started_ns;
    int poll_fd;
    uint64_t made, answered, in_flight;
    uint64_t made_max; /* make no more than that */
    uint64_t random;
    uint64_t first_sequence; /* another in each run: a put of the value that is there writes nothing */
    bool measuring;
    uint64_t measured; /* answered within the measured time */
    struct zipf zipf;
    struct histogram latency;
    struct histogram latency_by_kind[MIX_KINDS];
    struct mix_text mix_text;
    struct timeline timeline;
    struct reply_totals totals;
};

static const char *const protocols[] = { "line", "resp",   "grpc",     "memcached",
                                         "http", "iproto", "postgres", NULL };

/* As options and results name them, in the order of enum operation. */
static const char *const operations[] = { "put",
                                          "get",
                                          "query",
                                          "transact-2",
                                          "transact-10",
                                          "put-stream",
                                          "put-trigger",
                                          "put-trigger-keys",
                                          "get-consistent",
                                          "template",
                                          "query-from",
                                          "mix",
                                          NULL };

static void die(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));

static void die(const char *format, ...)
{
    va_list args;

    va_start(args, format);
    fputs("load: ", stderr);
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
    va_end(args);
    exit(1);
}

static uint64_t now_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static double own_cpu_seconds(void)
{
    struct rusage usage;

    getrusage(RUSAGE_SELF, &usage);
    return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

/* --- requests and replies ---------------------------------------------------------------------------- */

static uint64_t next_random(struct load *l)
{
    l->random ^= l->random << 13;
    l->random ^= l->random >> 7;
    l->random ^= l->random << 17;
    return l->random;
}

/* Queries choose among partition keys. */
static uint64_t key_count(const struct options *o)
{
    return o->operation == OPERATION_QUERY || o->operation == OPERATION_QUERY_FROM ? o->keys / RANGE_ITEMS
                                                                                   : o->keys;
}

/* As the server finds the partition of a key of Bench: see server/model/key.h. */
static bool holds(const struct holding *holding, uint64_t key)
{
    char encoded[1 + KEY_DIGITS + 2] = { 'k', [1 + KEY_DIGITS + 1] = 1 };

    for (int i = KEY_DIGITS; i > 0; i--, key /= 10)
        encoded[i] = (char)('0' + key % 10);
    return holding->flags[(XXH3_64bits(encoded, sizeof encoded) >> 32) * holding->partition_count >> 32] ==
           '1';
}

static uint64_t draw_key(struct load *l, const struct connection *c)
{
    const struct holding *holding =
        &l->options.holdings[(size_t)(c - l->connections) % l->options.port_count];

    for (int draws = 0; draws < DRAWS_MAX; draws++) {
        uint64_t key =
            l->options.zipf ? zipf_rank(&l->zipf, next_random(l)) : next_random(l) % key_count(&l->options);

        if (holding->flags == NULL || holds(holding, key))
            return key;
    }
    die("--holds: hardly any key is in these partitions");
}

static void add_from_template(struct load *l, struct connection *c, uint64_t number, uint64_t made_ns)
{
    char bytes[TEMPLATE_REQUEST_MAX];
    /* Ids count on from the start in microseconds, so that runs do not share any and a double can hold them. */
    size_t len = template_write(l->options.template, l->options.protocol, next_random(l),
                                l->first_sequence / 1000 + number, bytes);

    memcpy(connection_add_request(c, len, made_ns), bytes, len);
    l->in_flight++;
}

static void add_from_mix(struct load *l, struct connection *c, uint64_t number, uint64_t made_ns)
{
    char bytes[MIX_REQUEST_MAX];
    size_t len;

    mix_draw(&l->options.mix, number, &c->mixed);
    c->mixed_rows = 0;
    len = mix_write(&c->mixed, l->options.protocol, &l->mix_text, bytes);
    memcpy(connection_add_request(c, len, made_ns), bytes, len);
    l->in_flight++;
}

static void add_request(struct load *l, struct connection *c, uint64_t made_ns)
{
    uint64_t number = l->made++, key, sort = 0;
    const struct request *request = &l->request;
    char *place;

    if (l->options.template != NULL) {
        add_from_template(l, c, number, made_ns);
        return;
    }
    if (l->options.operation == OPERATION_MIX) {
        add_from_mix(l, c, number, made_ns);
        return;
    }
    if (l->options.operation == OPERATION_FILL_RANGES) {
        key = number / RANGE_ITEMS;
        sort = RANGE_FIRST + number % RANGE_ITEMS;
    } else if (l->options.load) {
        key = number;
    } else {
        key = draw_key(l, c);
    }
    if (l->options.operation == OPERATION_QUERY_FROM)
        sort = RANGE_FIRST + next_random(l) % RANGE_ITEMS;
    if (l->options.write_percent > 0 && next_random(l) % 100 < l->options.write_percent) {
        request = &l->write;
        if (l->options.operation == OPERATION_QUERY_FROM)
            key = key_count(&l->options) + number / RANGE_ITEMS; /* an insert, where no query reads */
    }
    place = connection_add_request(c, request->len, made_ns);
    request_write(request, key, sort, l->first_sequence + number, place);
    if (l->options.protocol == PROTOCOL_GRPC)
        grpc_set_stream(place, c->streams++);
    l->in_flight++;
}

/* Only while the socket is full does its poll set hold EPOLLOUT. */
static void send_requests(struct load *l, struct connection *c)
{
    bool waits;

    if (connection_send(c) != 0)
        die("the server closed a connection: %s", strerror(errno));
    waits = c->out_begin < c->out_end;
    if (waits != c->waits_to_send) {
        struct epoll_event event = { .events = waits ? EPOLLIN | EPOLLOUT : EPOLLIN, .data.ptr = c };

        if (epoll_ctl(l->poll_fd, EPOLL_CTL_MOD, c->fd, &event) != 0)
            die("epoll_ctl: %s", strerror(errno));
        c->waits_to_send = waits;
    }
}

static void fill_window(struct load *l, struct connection *c, uint64_t made_ns)
{
    while (c->in_flight < c->pipeline && l->made < l->made_max)
        add_request(l, c, made_ns);
    send_requests(l, c);
}

static uint64_t due_ns(const struct load *l)
{
    uint64_t first = l->made - l->made % l->options.pipeline;

    return l->started_ns + (uint64_t)((double)first * 1e9 / (double)l->options.rate);
}

static bool may_make_due(const struct load *l)
{
    return l->options.rate > 0 && l->made < l->made_max &&
           l->in_flight < (uint64_t)l->options.connections * l->options.pipeline;
}

static void make_due(struct load *l)
{
    uint64_t at_ns = now_ns();

    while (may_make_due(l) && due_ns(l) <= at_ns) {
        struct connection *c = &l->connections[l->next_connection++ % l->options.connections];

        while (c->in_flight < c->pipeline && due_ns(l) <= at_ns)
            add_request(l, c, due_ns(l));
        send_requests(l, c);
    }
}

static void take_mixed_reply(struct load *l, const struct connection *c, bool is_empty, uint64_t latency_ns)
{
    if (l->totals.errors == 0 &&
        !mix_reply_is_complete(&c->mixed, l->options.protocol, c->mixed_rows, is_empty))
        die("--mix: rows are missing for a request of the kind %s", mix_kind_names[c->mixed.kind]);
    histogram_add(&l->latency_by_kind[c->mixed.kind], latency_ns);
}

/* False: nothing has arrived. */
static bool take_replies(struct load *l, struct connection *c)
{
    static char bytes[256 * 1024];
    ssize_t len = connection_receive(c, bytes, sizeof bytes);
    uint64_t at_ns, rows_before = l->totals.rows, empty_before = l->totals.empty;
    int64_t replies;

    if (len < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (len <= 0)
        die("the server closed a connection%s%s", len < 0 ? ": " : "", len < 0 ? strerror(errno) : "");
    replies = reply_count(&c->replies, bytes, (size_t)len, &l->totals);
    if (replies < 0 || replies > c->in_flight)
        die("this is not the reply of a server for --protocol %s: %.60s", protocols[l->options.protocol],
            c->replies.head);
    at_ns = now_ns();
    c->mixed_rows += l->totals.rows - rows_before;
    for (int64_t i = 0; i < replies; i++) {
        uint64_t latency_ns = at_ns - connection_take_reply(c);

        histogram_add(&l->latency, latency_ns);
        timeline_add(&l->timeline, at_ns, latency_ns);
        if (l->options.operation == OPERATION_MIX)
            take_mixed_reply(l, c, l->totals.empty > empty_before, latency_ns);
    }
    l->answered += (uint64_t)replies;
    l->in_flight -= (uint64_t)replies;
    if (l->measuring)
        l->measured += (uint64_t)replies;
    if (replies > 0 && l->options.rate == 0)
        fill_window(l, c, at_ns);
    return true;
}

/* --- the run ----------------------------------------------------------------------------------------- */

enum { EVENTS_MAX = 256, PATIENCE_MS = 120000, IPROTO_GREETING_BYTES = 128 };

static void start_postgres(struct connection *c, const struct options *o)
{
    char bytes[MIX_REQUEST_MAX];
    size_t start_len = o->template != NULL ? template_write_postgres_start(o->template, bytes)
                                           : mix_write_postgres_start(&o->mix, bytes);
    struct reply_totals totals = { 0 };

    if (send(c->fd, bytes, start_len, MSG_NOSIGNAL) < 0)
        die("the server closed a connection: %s", strerror(errno));
    for (int64_t missing = 2; missing > 0;) {
        ssize_t len = connection_receive(c, bytes, sizeof bytes);
        int64_t replies = len > 0 ? reply_count(&c->replies, bytes, (size_t)len, &totals) : -1;

        if (replies < 0 || totals.errors > 0)
            die("PostgreSQL did not prepare the call: %s",
                totals.errors > 0 ? totals.first_error : "no reply");
        missing -= replies;
    }
}

static void prepare_connection(const struct options *o, struct connection *c)
{
    const struct timeval patience = { .tv_sec = PATIENCE_MS / 1000 };
    const char *problem;
    char reply[256];

    fcntl(c->fd, F_SETFL, 0);
    setsockopt(c->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    if (o->tls != NULL && !connection_start_tls(c, o->tls, o->host))
        die("--tls-ca: %s", ERR_error_string(ERR_get_error(), NULL));
    problem = o->user != NULL ? auth_prove(c, o->user) : NULL;
    if (problem != NULL)
        die("--user %s: %s", o->user, problem);
    if (o->protocol == PROTOCOL_GRPC && grpc_greet(c->fd) != 0)
        die("the server closed a connection: %s", strerror(errno));
    if (o->protocol == PROTOCOL_IPROTO &&
        recv(c->fd, reply, IPROTO_GREETING_BYTES, MSG_WAITALL) != IPROTO_GREETING_BYTES)
        die("Tarantool sent no greeting");
    if (o->protocol == PROTOCOL_POSTGRES)
        start_postgres(c, o);
    if (o->order_key) {
        connection_ask(c, "ORDER KEY\n", reply);
        if (strcmp(reply, "OK") != 0)
            die("--order-key: %s", reply);
    }
    fcntl(c->fd, F_SETFL, O_NONBLOCK);
}

static void open_connections(struct load *l)
{
    struct sockaddr_in address = { .sin_family = AF_INET };
    uint32_t request_bytes = l->write.len > l->request.len ? l->write.len : l->request.len;

    if (l->options.template != NULL)
        request_bytes = TEMPLATE_REQUEST_MAX;
    if (l->options.operation == OPERATION_MIX)
        request_bytes = MIX_REQUEST_MAX;
    if (inet_pton(AF_INET, l->options.host, &address.sin_addr) != 1)
        die("--host: %s is no IPv4 address", l->options.host);
    l->poll_fd = epoll_create1(EPOLL_CLOEXEC);
    l->connections = calloc(l->options.connections, sizeof *l->connections);
    if (l->poll_fd < 0 || l->connections == NULL)
        die("%s", strerror(errno));
    for (uint32_t i = 0; i < l->options.connections; i++) {
        struct connection *c = &l->connections[i];
        struct epoll_event event = { .events = EPOLLIN, .data.ptr = c };

        address.sin_port = htons(l->options.ports[i % l->options.port_count]);
        if (connection_open(c, &address, l->options.protocol, l->options.pipeline, request_bytes) != 0 ||
            epoll_ctl(l->poll_fd, EPOLL_CTL_ADD, c->fd, &event) != 0)
            die("%s:%u: %s", l->options.host, ntohs(address.sin_port), strerror(errno));
        c->replies.more_commands = l->options.more_commands;
        prepare_connection(&l->options, c);
    }
}

/* Waits for input, or until the next request is due. */
static int wait_for_events(struct load *l, struct epoll_event events[EVENTS_MAX])
{
    int count;

    if (may_make_due(l)) {
        uint64_t at_ns = now_ns(), wait_ns = due_ns(l) > at_ns ? due_ns(l) - at_ns : 0;
        struct timespec wait = { (time_t)(wait_ns / 1000000000), (long)(wait_ns % 1000000000) };

        return epoll_pwait2(l->poll_fd, events, EVENTS_MAX, &wait, NULL);
    }
    count = epoll_wait(l->poll_fd, events, EVENTS_MAX, PATIENCE_MS);
    if (count == 0)
        die("no reply in %d s", PATIENCE_MS / 1000);
    return count;
}

static void turn(struct load *l)
{
    struct epoll_event events[EVENTS_MAX];
    int count = wait_for_events(l, events);

    if (count < 0 && errno != EINTR)
        die("epoll_wait: %s", strerror(errno));
    for (int i = 0; i < count; i++) {
        struct connection *c = events[i].data.ptr;

        if ((events[i].events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0)
            while (take_replies(l, c) && c->tls != NULL && SSL_has_pending(c->tls))
                continue;
        if ((events[i].events & EPOLLOUT) != 0)
            send_requests(l, c);
    }
    if (l->options.rate > 0)
        make_due(l);
}

static void run_for(struct load *l, double seconds)
{
    uint64_t end_ns = now_ns() + (uint64_t)(seconds * 1e9);

    while (now_ns() < end_ns)
        turn(l);
}

static void drain(struct load *l)
{
    while (l->in_flight > 0)
        turn(l);
}

static void start_all(struct load *l)
{
    l->started_ns = now_ns();
    for (uint32_t i = 0; i < l->options.connections && l->options.rate == 0; i++)
        fill_window(l, &l->connections[i], now_ns());
}

static void print_kinds(const struct load *l)
{
    const char *before = "";

    printf("\"kinds\":{");
    for (enum mix_kind kind = 0; kind < MIX_KINDS; kind++) {
        const struct histogram *latency = &l->latency_by_kind[kind];

        if (latency->total == 0)
            continue;
        printf("%s\"%s\":{\"p50_us\":%.1f,\"p99_us\":%.1f}", before, mix_kind_names[kind],
               (double)histogram_percentile_ns(latency, 0.5) / 1e3,
               (double)histogram_percentile_ns(latency, 0.99) / 1e3);
        before = ",";
    }
    printf("},");
}

static void run(struct load *l)
{
    const struct options *o = &l->options;
    double own_cpu_s, took_s;
    uint64_t begun_ns, warmup_errors = 0;

    l->made_max = o->requests > 0 ? o->requests : UINT64_MAX;
    if (o->requests == 0) {
        start_all(l);
        run_for(l, o->warmup_seconds);
        histogram_clear(&l->latency);
        for (enum mix_kind kind = 0; kind < MIX_KINDS; kind++)
            histogram_clear(&l->latency_by_kind[kind]);
        warmup_errors = l->totals.errors;
        if (warmup_errors > 0 && o->operation == OPERATION_MIX)
            die("an error in the warm-up: %s", l->totals.first_error);
        l->totals = (struct reply_totals){ 0 };
        l->answered = 0;
    }
    l->measuring = true;
    own_cpu_s = own_cpu_seconds();
    begun_ns = now_ns();
    timeline_start(&l->timeline, begun_ns, (uint64_t)(o->window_seconds * 1e9));
    if (o->requests == 0) {
        run_for(l, o->seconds);
    } else {
        start_all(l);
        drain(l);
    }
    took_s = (double)(now_ns() - begun_ns) / 1e9;
    own_cpu_s = own_cpu_seconds() - own_cpu_s;
    l->measuring = false;
    l->made_max = 0;
    drain(l);

    printf("{\"operation\":\"%s%s\",\"connections\":%u,\"pipeline\":%u,\"requests\":%llu,"
           "\"errors\":%llu,\"empty\":%llu,\"rows_each\":%.1f,\"seconds\":%.3f,\"per_second\":%.0f,",
           o->load ? "load " : "",
           operations[o->operation < OPERATION_FILL_RANGES ? o->operation : OPERATION_QUERY], o->connections,
           o->pipeline, (unsigned long long)l->measured, (unsigned long long)l->totals.errors,
           o->operation == OPERATION_GET || o->operation == OPERATION_GET_CONSISTENT
               ? (unsigned long long)l->totals.empty
               : 0,
           l->answered > 0 ? (double)l->totals.rows / (double)l->answered : 0, took_s,
           (double)l->measured / took_s);
    /* These two include the warm-up and the last replies, so that a caller can check the server's data. */
    printf("\"sent\":%llu,\"failed\":%llu,", (unsigned long long)l->made,
           (unsigned long long)(warmup_errors + l->totals.errors));
    if (o->operation == OPERATION_MIX)
        print_kinds(l);
    if (o->window_seconds > 0) {
        printf("\"windows\":");
        timeline_print(&l->timeline, now_ns(), stdout);
        printf(",");
    }
    printf("\"p50_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f,\"max_us\":%.1f,"
           "\"client_cpu_s\":%.2f}\n",
           (double)histogram_percentile_ns(&l->latency, 0.5) / 1e3,
           (double)histogram_percentile_ns(&l->latency, 0.99) / 1e3,
           (double)histogram_percentile_ns(&l->latency, 0.999) / 1e3, (double)l->latency.max_ns / 1e3,
           own_cpu_s);
}

/* --- options ----------------------------------------------------------------------------------------- */

static const char usage[] =
    "usage: load --protocol line|resp|grpc|memcached --operation "
    "put|get|query|transact-2|transact-10|put-stream|\n"
    "            put-trigger|put-trigger-keys|get-consistent|query-from\n"
    "            (--port PORT [--holds FLAGS])... [--order-key] [--tls-ca FILE]\n"
    "            [--host 127.0.0.1] [--connections 64] [--pipeline 1] [--keys 1000000] [--value-bytes 256]\n"
    "            [--seconds 10] [--warmup 1] | [--requests N] | [--load]\n"
    "            [--rate PER_SECOND] [--zipf] [--writes PERCENT] [--window SECONDS]\n"
    "            [--user ID, an access key of PERILUNE_ACCESS_KEYS (line protocol only)]\n"
    "--protocol grpc is for etcd, with --operation put or get-consistent. memcached has put and get.\n"
    "--template TEXT replaces --operation: see bench/load/template.h. It also works with --protocol iproto\n"
    "(Tarantool) and postgres.\n"
    "--mix KIND=WEIGHT,... replaces --operation, for --protocol line and postgres: see bench/load/mix.h.\n"
    "--keys is then the number of items or messages, and --hot PERCENT of the requests use 200 fixed keys.\n"
    "--pattern TEXT is sent as it is, with a key and a value: see bench/load/request.h. --protocol http "
    "needs it.\n"
    "--commands N says how many commands of --protocol resp it has.\n"
    "--rate sends at fixed times, and counts latency from them. --zipf skews the keys as YCSB does.\n"
    "--writes mixes puts into --operation get, or inserts into query-from. --window adds results over time.\n"
    "--holds has 0 or 1 for each partition. The port before it gets only keys of Bench that are in those "
    "with 1.\n"
    "--order-key sends ORDER KEY on each connection: pipelines need that on a ring of several groups.\n"
    "--load makes every key once: of Bench, or with --operation query of BenchRange, 100 to a partition "
    "key.\n";

static uint64_t number_option(const char *name, const char *text, uint64_t min, uint64_t max)
{
    char *end;
    unsigned long long number = strtoull(text, &end, 10);

    if (*text < '0' || *text > '9' || *end != '\0' || number < min || number > max)
        die("--%s: %s is no number from %llu to %llu", name, text, (unsigned long long)min,
            (unsigned long long)max);
    return number;
}

/* Parts of a second too. */
static double seconds_option(const char *name, const char *text, double min)
{
    char *end;
    double seconds = strtod(text, &end);

    if (*text < '0' || *text > '9' || *end != '\0' || !(seconds >= min && seconds <= 86400))
        die("--%s: %s is no number of seconds from %g to 86400", name, text, min);
    return seconds;
}

static uint32_t word_option(const char *name, const char *text, const char *const *words)
{
    for (uint32_t i = 0; words[i] != NULL; i++)
        if (strcmp(text, words[i]) == 0)
            return i;
    die("--%s: there is no %s", name, text);
}

static SSL_CTX *tls_option(const char *path)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());

    if (context == NULL || SSL_CTX_load_verify_file(context, path) != 1)
        die("--tls-ca: cannot load %s", path);
    signal(SIGPIPE, SIG_IGN); /* OpenSSL does not use MSG_NOSIGNAL */
    return context;
}

static void check_grpc(const struct options *o)
{
    enum { KEY_AND_TAGS_BYTES = 32 };

    if (o->operation != OPERATION_PUT && o->operation != OPERATION_GET_CONSISTENT)
        die("--protocol grpc: there is only --operation put and get-consistent");
    if (o->value_bytes > GRPC_VALUE_BYTES_MAX ||
        o->pipeline * (o->value_bytes + KEY_AND_TAGS_BYTES) > GRPC_IN_FLIGHT_BYTES)
        die("--protocol grpc: a value has at most %d bytes, and a pipeline %d", GRPC_VALUE_BYTES_MAX,
            GRPC_IN_FLIGHT_BYTES);
}

static void start_mix(struct options *o)
{
    if (o->mix.weight_sum == 0 || o->template != NULL)
        die("--operation mix: needs --mix, and no --template");
    if ((o->protocol != PROTOCOL_LINE && o->protocol != PROTOCOL_POSTGRES) || o->pipeline > 1)
        die("--mix: only for --protocol line and postgres, and without a pipeline");
    o->mix.rows = o->keys;
    o->mix.is_zipf = o->zipf;
    if (!mix_start(&o->mix, now_ns()))
        die("--mix: --keys must be a multiple of 1000, and at least 20000 for messages");
    if (mix_load_requests(&o->mix) > 0)
        o->requests = mix_load_requests(&o->mix);
}

static struct options parse_options(int argc, char **argv)
{
    static const struct option names[] = {
        { "protocol", required_argument, NULL, 'P' },
        { "operation", required_argument, NULL, 'o' },
        { "template", required_argument, NULL, 'e' },
        { "pattern", required_argument, NULL, 'a' },
        { "mix", required_argument, NULL, 'm' },
        { "hot", required_argument, NULL, 'x' },
        { "commands", required_argument, NULL, 'C' },
        { "host", required_argument, NULL, 'h' },
        { "user", required_argument, NULL, 'u' },
        { "tls-ca", required_argument, NULL, 't' },
        { "port", required_argument, NULL, 'p' },
        { "holds", required_argument, NULL, 'H' },
        { "connections", required_argument, NULL, 'c' },
        { "pipeline", required_argument, NULL, 'n' },
        { "keys", required_argument, NULL, 'k' },
        { "value-bytes", required_argument, NULL, 'v' },
        { "seconds", required_argument, NULL, 's' },
        { "warmup", required_argument, NULL, 'w' },
        { "requests", required_argument, NULL, 'r' },
        { "rate", required_argument, NULL, 'R' },
        { "writes", required_argument, NULL, 'W' },
        { "window", required_argument, NULL, 'T' },
        { "zipf", no_argument, NULL, 'z' },
        { "load", no_argument, NULL, 'l' },
        { "order-key", no_argument, NULL, 'O' },
        { NULL, 0, NULL, 0 },
    };
    struct options o = { .host = "127.0.0.1",
                         .connections = 64,
                         .pipeline = 1,
                         .value_bytes = 256,
                         .keys = 1000000,
                         .seconds = 10,
                         .warmup_seconds = 1 };
    int name;

    while ((name = getopt_long(argc, argv, "", names, NULL)) != -1) {
        switch (name) {
        case 'P':
            o.protocol = (enum protocol)word_option("protocol", optarg, protocols);
            break;
        case 'o':
            o.operation = (enum operation)word_option("operation", optarg, operations);
            break;
        case 'e':
            o.template = optarg;
            o.operation = OPERATION_TEMPLATE;
            break;
        case 'a':
            o.pattern = optarg;
            break;
        case 'm':
            if (!mix_parse(&o.mix, optarg))
                die("--mix: %s is not valid; see bench/load/mix.h", optarg);
            o.operation = OPERATION_MIX;
            break;
        case 'x':
            o.mix.hot_percent = (uint32_t)number_option("hot", optarg, 0, 100);
            break;
        case 'C':
            o.more_commands = (uint32_t)number_option("commands", optarg, 1, 100) - 1;
            break;
        case 'u':
            o.user = optarg;
            break;
        case 't':
            o.tls = tls_option(optarg);
            break;
        case 'h':
            o.host = optarg;
            break;
        case 'p':
            if (o.port_count == PORTS_MAX)
                die("--port: at most %d of them", PORTS_MAX);
            o.ports[o.port_count++] = (uint16_t)number_option("port", optarg, 1, 65535);
            break;
        case 'H':
            if (o.port_count == 0 || optarg[0] == '\0' || strlen(optarg) > PARTITIONS_MAX ||
                optarg[strspn(optarg, "01")] != '\0')
                die("--holds: expected 0 or 1 for each partition, after a --port");
            o.holdings[o.port_count - 1] = (struct holding){ optarg, (uint32_t)strlen(optarg) };
            break;
        case 'c':
            o.connections = (uint32_t)number_option("connections", optarg, 1, 60000);
            break;
        case 'n':
            o.pipeline = (uint32_t)number_option("pipeline", optarg, 1, 10000);
            break;
        case 'k':
            o.keys = number_option("keys", optarg, RANGE_ITEMS, KEYS_MAX);
            break;
        case 'v':
            o.value_bytes = (uint32_t)number_option("value-bytes", optarg, VALUE_BYTES_MIN, 400000);
            break;
        case 's':
            o.seconds = seconds_option("seconds", optarg, 0.01);
            break;
        case 'w':
            o.warmup_seconds = seconds_option("warmup", optarg, 0);
            break;
        case 'r':
            o.requests = number_option("requests", optarg, 1, UINT64_MAX / 2);
            break;
        case 'R':
            o.rate = number_option("rate", optarg, 1, 100000000);
            break;
        case 'W':
            o.write_percent = (uint32_t)number_option("writes", optarg, 0, 100);
            break;
        case 'T':
            o.window_seconds = seconds_option("window", optarg, 0.01);
            break;
        case 'z':
            o.zipf = true;
            break;
        case 'l':
            o.load = true;
            break;
        case 'O':
            o.order_key = true;
            break;
        default:
            fputs(usage, stderr);
            exit(2);
        }
    }
    if (o.port_count == 0 || optind < argc) {
        fputs(usage, stderr);
        exit(2);
    }
    if (o.operation == OPERATION_MIX)
        start_mix(&o);
    if (o.operation == OPERATION_TEMPLATE && o.template == NULL)
        die("--operation template: needs --template");
    if (o.template != NULL && !template_is_valid(o.template, o.protocol))
        die("--template: not valid for --protocol %s; see bench/load/template.h", protocols[o.protocol]);
    if (o.protocol >= PROTOCOL_IPROTO &&
        ((o.template == NULL && o.operation != OPERATION_MIX) || o.tls != NULL))
        die("--protocol %s: needs --template or --mix, and has no TLS", protocols[o.protocol]);
    if (o.protocol == PROTOCOL_HTTP && o.pattern == NULL)
        die("--protocol http: needs --pattern");
    if (o.pattern != NULL && (o.operation != OPERATION_PUT || o.protocol == PROTOCOL_GRPC))
        die("--pattern: only for --operation put, and not with --protocol grpc");
    if (o.protocol == PROTOCOL_GRPC)
        check_grpc(&o);
    if (o.protocol == PROTOCOL_MEMCACHED && o.operation > OPERATION_GET)
        die("--protocol memcached: there is only --operation put and get");
    if (o.operation > OPERATION_QUERY && o.template == NULL && o.protocol == PROTOCOL_RESP)
        die("--operation %s: of Perilune only", operations[o.operation]);
    if (o.user != NULL && o.protocol != PROTOCOL_LINE)
        die("--user: of Perilune only");
    if (o.tls != NULL && o.protocol == PROTOCOL_GRPC)
        die("--tls-ca: not with --protocol grpc");
    if (o.order_key && o.protocol != PROTOCOL_LINE)
        die("--order-key: of Perilune only");
    if (o.write_percent > 0 && o.operation != OPERATION_GET && o.operation != OPERATION_QUERY_FROM)
        die("--writes: only with --operation get or query-from");
    if (o.rate > 0 && (o.load || o.requests > 0))
        die("--rate: only for a run by time");
    if (o.zipf && key_count(&o) < 3)
        die("--zipf: there are too few keys");
    if (o.load && o.operation > OPERATION_QUERY)
        die("--load: --operation %s makes no key once", operations[o.operation]);
    if (o.load) {
        o.requests = o.operation == OPERATION_QUERY ? o.keys / RANGE_ITEMS * RANGE_ITEMS : o.keys;
        o.operation = o.operation == OPERATION_QUERY ? OPERATION_FILL_RANGES : OPERATION_PUT;
    }
    return o;
}

int main(int argc, char **argv)
{
    static struct load l;
    const struct reply_totals *totals = &l.totals;
    const struct options *o = &l.options;

    l.options = parse_options(argc, argv);
    l.first_sequence = now_ns();
    /* With a fixed seed, each run would find the keys of the last one in the caches. */
    l.random = UINT64_C(0x9E3779B97F4A7C15) ^ l.first_sequence;
    if (o->operation == OPERATION_MIX)
        mix_text_init(&l.mix_text, l.random);
    if (o->zipf)
        zipf_init(&l.zipf, key_count(o));
    if (o->write_percent > 0 &&
        request_init(&l.write, o->protocol,
                     o->operation == OPERATION_GET ? OPERATION_PUT : OPERATION_FILL_RANGES,
                     o->value_bytes) != 0)
        die("out of memory");
    if (o->pattern != NULL && request_init_pattern(&l.request, o->pattern, o->value_bytes) != 0)
        die("--pattern: too many keys and values");
    if (o->template == NULL && o->pattern == NULL && o->operation != OPERATION_MIX &&
        request_init(&l.request, o->protocol, o->operation, o->value_bytes) != 0)
        die("out of memory");
    open_connections(&l);
    run(&l);
    for (uint32_t i = 0; i < l.options.connections; i++)
        connection_close(&l.connections[i]);
    free(l.connections);
    SSL_CTX_free(o->tls);
    close(l.poll_fd);
    request_deinit(&l.write);
    request_deinit(&l.request);
    if (totals->errors > 0)
        die("%llu errors; the first: %s", (unsigned long long)totals->errors, totals->first_error);
    return 0;
}
