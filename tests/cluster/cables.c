/* SPDX-License-Identifier: MIT */
#include "cables.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    CONNECTIONS_MAX = 256,
    FLOW_BYTES = 1 << 16,
    SOCKETS = TRIO_NODES_MAX * TRIO_NODES_MAX, /* one for each way; that of a node to itself is never open */
    POLLED_MAX = 1 + SOCKETS + 2 * CONNECTIONS_MAX,
};

/* What one side of a connection says to the other. */
struct flow {
    int from, to; /* descriptors */
    uint8_t from_node, to_node;
    size_t len, passed;
    char bytes[FLOW_BYTES];
};

struct connection {
    bool used;
    struct flow flows[2];
};

struct cables {
    uint16_t targets[TRIO_NODES_MAX], ports[SOCKETS];
    int listeners[SOCKETS];
    int wakes[2]; /* a pipe: read by the thread, which has something to look at */
    atomic_bool cut[SOCKETS], ends, used;
    pthread_t thread;
    struct connection connections[CONNECTIONS_MAX];
};

static int way(int from, int to)
{
    return from * TRIO_NODES_MAX + to;
}

/* ---- connections ------------------------------------------------------------------------------------ */

static struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){ .sin_family = AF_INET,
                                 .sin_port = htons(port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
}

static int dial(uint16_t port)
{
    struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof address) == 0)
        return fd;
    if (fd >= 0)
        close(fd);
    return -1;
}

static void be_quick(int fd)
{
    int one = 1;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK);
}

static struct connection *find_free(struct cables *cables)
{
    for (int i = 0; i < CONNECTIONS_MAX; i++)
        if (!cables->connections[i].used)
            return &cables->connections[i];
    return NULL;
}

/* A node that does not listen refuses: then the cable hangs up, which the other node takes for the same. */
static void accept_on(struct cables *cables, int from, int to)
{
    int dialler = accept4(cables->listeners[way(from, to)], NULL, NULL, SOCK_CLOEXEC);
    struct connection *connection = find_free(cables);
    int target = dialler < 0 || connection == NULL ? -1 : dial(cables->targets[to]);

    if (target < 0) {
        if (dialler >= 0)
            close(dialler);
        return;
    }
    atomic_store(&cables->used, true);
    be_quick(dialler);
    be_quick(target);
    connection->used = true;
    for (int i = 0; i < 2; i++) {
        struct flow *flow = &connection->flows[i];

        flow->from = i == 0 ? dialler : target;
        flow->to = i == 0 ? target : dialler;
        flow->from_node = (uint8_t)(i == 0 ? from : to);
        flow->to_node = (uint8_t)(i == 0 ? to : from);
        flow->len = flow->passed = 0;
    }
}

static void hang_up(struct connection *connection)
{
    if (!connection->used)
        return;
    close(connection->flows[0].from);
    close(connection->flows[0].to);
    connection->used = false;
}

/* ---- passing on ------------------------------------------------------------------------------------- */

static bool is_cut(const struct cables *cables, const struct flow *flow)
{
    return atomic_load(&cables->cut[way(flow->from_node, flow->to_node)]);
}

/* False: one of the two has hung up. */
static bool pass_on(struct flow *flow)
{
    ssize_t count;

    if (flow->passed == flow->len) {
        count = read(flow->from, flow->bytes, sizeof flow->bytes);
        flow->passed = 0;
        flow->len = count > 0 ? (size_t)count : 0;
        if (count == 0 || (count < 0 && errno != EAGAIN))
            return false;
    }
    if (flow->passed == flow->len)
        return true;
    count = send(flow->to, flow->bytes + flow->passed, flow->len - flow->passed, MSG_NOSIGNAL);
    if (count > 0)
        flow->passed += (size_t)count;
    return count > 0 || errno == EAGAIN;
}

/* A cut one is not looked at: not even whether the other side is still there. */
static struct pollfd interest(const struct cables *cables, const struct flow *flow)
{
    bool holds = flow->passed < flow->len;

    if (is_cut(cables, flow))
        return (struct pollfd){ .fd = -1 };
    return (struct pollfd){ .fd = holds ? flow->to : flow->from, .events = holds ? POLLOUT : POLLIN };
}

static size_t gather(const struct cables *cables, struct pollfd *polled)
{
    size_t count = 0;

    polled[count++] = (struct pollfd){ .fd = cables->wakes[0], .events = POLLIN };
    for (int i = 0; i < SOCKETS; i++)
        polled[count++] = (struct pollfd){ .fd = cables->listeners[i], .events = POLLIN };
    for (int i = 0; i < 2 * CONNECTIONS_MAX; i++) {
        const struct connection *connection = &cables->connections[i / 2];

        polled[count++] =
            connection->used ? interest(cables, &connection->flows[i % 2]) : (struct pollfd){ .fd = -1 };
    }
    return count;
}

static void *run(void *arg)
{
    struct cables *cables = arg;
    struct pollfd polled[POLLED_MAX];
    char woken[64];

    while (!atomic_load(&cables->ends)) {
        size_t count = gather(cables, polled);

        if (poll(polled, count, -1) < 0)
            continue;
        if (polled[0].revents != 0)
            (void)!read(cables->wakes[0], woken, sizeof woken);
        for (int i = 0; i < 2 * CONNECTIONS_MAX; i++) {
            struct connection *connection = &cables->connections[i / 2];

            if (polled[1 + SOCKETS + i].revents != 0 && connection->used &&
                !pass_on(&connection->flows[i % 2]))
                hang_up(connection);
        }
        for (int i = 0; i < SOCKETS; i++)
            if (polled[1 + i].revents != 0)
                accept_on(cables, i / TRIO_NODES_MAX, i % TRIO_NODES_MAX);
    }
    return NULL;
}

/* ---- beginning and end ------------------------------------------------------------------------------ */

static int listen_at(uint16_t *port)
{
    struct sockaddr_in address = loopback(0);
    socklen_t len = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(fd, 16) == 0 &&
        getsockname(fd, (struct sockaddr *)&address, &len) == 0) {
        *port = ntohs(address.sin_port);
        return fd;
    }
    if (fd >= 0)
        close(fd);
    return -1;
}

static void free_all(struct cables *cables)
{
    for (int i = 0; i < CONNECTIONS_MAX; i++)
        hang_up(&cables->connections[i]);
    for (int i = 0; i < SOCKETS; i++)
        if (cables->listeners[i] >= 0)
            close(cables->listeners[i]);
    close(cables->wakes[0]);
    close(cables->wakes[1]);
    free(cables);
}

struct cables *cables_open(const uint16_t ports[TRIO_NODES_MAX])
{
    struct cables *cables = calloc(1, sizeof *cables);
    bool ready = true;

    if (cables == NULL || pipe2(cables->wakes, O_CLOEXEC) != 0) {
        free(cables);
        return NULL;
    }
    for (int i = 0; i < SOCKETS; i++) {
        cables->targets[i % TRIO_NODES_MAX] = ports[i % TRIO_NODES_MAX];
        cables->listeners[i] = i / TRIO_NODES_MAX == i % TRIO_NODES_MAX ? -1 : listen_at(&cables->ports[i]);
        ready = ready && (cables->listeners[i] >= 0 || i / TRIO_NODES_MAX == i % TRIO_NODES_MAX);
    }
    if (ready && pthread_create(&cables->thread, NULL, run, cables) == 0)
        return cables;
    free_all(cables);
    return NULL;
}

static void wake(struct cables *cables)
{
    (void)!write(cables->wakes[1], "", 1);
}

void cables_close(struct cables *cables)
{
    if (cables == NULL)
        return;
    atomic_store(&cables->ends, true);
    wake(cables);
    pthread_join(cables->thread, NULL);
    free_all(cables);
}

uint16_t cables_port(const struct cables *cables, int from, int to)
{
    return cables->ports[way(from, to)];
}

bool cables_are_used(const struct cables *cables)
{
    return atomic_load(&cables->used);
}

void cables_cut(struct cables *cables, int from, int to, bool cut)
{
    atomic_store(&cables->cut[way(from, to)], cut);
    wake(cables);
}
