/* SPDX-License-Identifier: MIT */
#include "trio.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    PORT_FIRST =
        12000, /* below those that the system gives to clients: somebody who dials a dead node must not meet himself */
    PORT_COUNT = 18000,
    WAIT_MS = 30000,
    STEP_MS = 20,
    PATIENCE_MS = 5000,
};

/* ---- the processes ---------------------------------------------------------------------------------- */

static bool is_free(uint16_t port)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_port = htons(port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool bound = fd >= 0 && bind(fd, (struct sockaddr *)&address, sizeof address) == 0;

    if (fd >= 0)
        close(fd);
    return bound;
}

/* Tests that run at the same time begin at different ones. */
static uint16_t find_port(void)
{
    static unsigned next;

    if (next == 0)
        next = (unsigned)getpid() * 97;
    for (int tries = 0; tries < PORT_COUNT; tries++) {
        uint16_t port = (uint16_t)(PORT_FIRST + next++ % PORT_COUNT);

        if (is_free(port))
            return port;
    }
    return 0;
}

void trio_add_flag(struct trio_node *node, const char *flag, const char *value)
{
    size_t count = 0;

    while (node->flags[count] != NULL)
        count++;
    if (count + 2 < TRIO_FLAGS_MAX) {
        node->flags[count] = flag;
        node->flags[count + 1] = value;
    }
}

bool trio_init(struct trio *trio, const char *program, const char *const *flags)
{
    return trio_init_many(trio, program, flags, TRIO_NODES);
}

bool trio_init_many(struct trio *trio, const char *program, const char *const *flags, int count)
{
    *trio = (struct trio){ .count = count, .link.fd = -1 };
    for (int i = 0; i < trio->count; i++) {
        struct trio_node *node = &trio->nodes[i];

        if (!served_init(&node->served, program))
            return false;
        snprintf(node->name, sizeof node->name, "n%u", (uint8_t)(i + 1));
        served_put_data(&node->served, node->name);
        node->served.listen = find_port();
        node->served.flags = node->flags;
        node->peer_port = find_port();
        snprintf(node->peer, sizeof node->peer, "127.0.0.1:%u", node->peer_port);
        memcpy(node->join, trio->nodes[0].peer, sizeof node->join);
        trio_add_flag(node, "--peer", node->peer);
        for (const char *const *flag = flags; flag != NULL && *flag != NULL; flag += 2)
            trio_add_flag(node, flag[0], flag[1]);
        if (i > 0)
            trio_add_flag(node, "--join", node->join);
    }
    trio_add_flag(&trio->nodes[0], "--bootstrap-expect", "1");
    trio_add_flag(&trio->nodes[0], "--name", trio->nodes[0].name);
    return true;
}

bool trio_start(struct trio *trio, int node)
{
    struct served *served = &trio->nodes[node].served;

    if (served_start(served) && served_await(served))
        return true;
    fprintf(stderr, "%s does not start\n", trio->nodes[node].name);
    served_quote(served);
    return false;
}

bool trio_found(struct trio *trio, int voters)
{
    for (int i = 0; i < trio->count; i++)
        if (!trio_start(trio, i))
            return false;
    return trio_await(trio, voters);
}

/* The directory gets another name, so the node must be told its own. */
bool trio_replace(struct trio *trio, int node)
{
    struct trio_node *lost = &trio->nodes[node];
    int other = (node + 1) % trio->count;

    served_put_data(&lost->served, "again");
    if (node == 0)
        trio_add_flag(lost, "--join", lost->join);
    memcpy(lost->join, trio->nodes[other].peer, sizeof lost->join);
    trio_add_flag(lost, "--name", lost->name);
    return trio_start(trio, node);
}

void trio_kill(struct trio *trio, int node)
{
    atomic_store(&trio->nodes[node].up, 0);
    served_kill(&trio->nodes[node].served);
}

bool trio_stop_node(struct trio *trio, int node)
{
    struct served *served = &trio->nodes[node].served;
    int status;

    atomic_store(&trio->nodes[node].up, 0);
    status = served->pid != 0 ? served_stop(served) : 0;
    if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
        return true;
    fprintf(stderr, "%s ended with status %x\n", trio->nodes[node].name, (unsigned)status);
    served_quote(served);
    return false;
}

bool trio_stop(struct trio *trio)
{
    bool sound = true;

    for (int i = 0; i < trio->count; i++)
        sound = trio_stop_node(trio, i) && sound;
    return sound;
}

void trio_deinit(struct trio *trio, bool keep)
{
    for (int i = 0; i < trio->count; i++) {
        served_kill(&trio->nodes[i].served);
        served_deinit(&trio->nodes[i].served, keep);
    }
}

/* ---- what they say ---------------------------------------------------------------------------------- */

const char *trio_ask(struct trio *trio, int node, const char *line)
{
    const struct served *served = &trio->nodes[node].served;

    link_close(&trio->link);
    if (served->pid == 0 || !link_open(&trio->link, served->listen))
        return NULL;
    link_be_patient(&trio->link, PATIENCE_MS);
    return link_ask(&trio->link, line);
}

/* The node that answers NODES stands first. */
static bool says_it_leads(const char *nodes)
{
    const char *role = nodes == NULL ? NULL : strstr(nodes, "\"role\":\"leader\"");

    return role != NULL && role < strchr(nodes, '}');
}

int trio_leader(struct trio *trio)
{
    for (int i = 0; i < trio->count; i++)
        if (says_it_leads(trio_ask(trio, i, "NODES\n")))
            return i;
    return -1;
}

int trio_await_leader(struct trio *trio)
{
    int leader = trio_leader(trio);

    for (int waited_ms = 0; leader == -1 && waited_ms < WAIT_MS; waited_ms += STEP_MS) {
        usleep(STEP_MS * 1000);
        leader = trio_leader(trio);
    }
    return leader;
}

bool trio_give_lead(struct trio *trio, int node)
{
    const char *reply = NULL;
    char line[32];

    snprintf(line, sizeof line, "NODE LEAD %s\n", trio->nodes[node].name);
    for (int waited_ms = 0; waited_ms < WAIT_MS; waited_ms += STEP_MS) {
        reply = trio_ask(trio, node, line);
        if (reply != NULL && strncmp(reply, "OK", 2) == 0)
            return true;
        usleep(STEP_MS * 1000);
    }
    fprintf(stderr, "%s does not get the lead: %s\n", trio->nodes[node].name,
            reply != NULL ? reply : "no answer");
    return false;
}

long trio_number_after(const char *reply, const char *label)
{
    const char *at = reply == NULL ? NULL : strstr(reply, label);

    return at == NULL ? -1 : atol(at + strlen(label));
}

static int count_of(const char *text, const char *word)
{
    int count = 0;

    for (; (text = strstr(text, word)) != NULL; text++)
        count++;
    return count;
}

/* A lost node still has its vote while another takes its place: so those count that are up and vote. */
static bool is_whole(struct trio *trio, int voters)
{
    for (int i = 0; i < trio->count; i++) {
        const char *nodes = trio_ask(trio, i, "NODES\n");

        if (nodes == NULL || count_of(nodes, "\"state\":\"up\"") != trio->count)
            return false;
        if (voters == TRIO_RING)
            continue;
        if (count_of(nodes, "\"role\":\"leader\"") != 1 ||
            count_of(nodes, "\"votes\":true,\"state\":\"up\"") != voters ||
            count_of(nodes, "\"votes\":true") != voters)
            return false;
    }
    return true;
}

bool trio_await(struct trio *trio, int voters)
{
    for (int waited_ms = 0; waited_ms < WAIT_MS; waited_ms += STEP_MS) {
        if (is_whole(trio, voters)) {
            for (int i = 0; i < trio->count; i++)
                atomic_store(&trio->nodes[i].up, trio->nodes[i].served.pid);
            return true;
        }
        usleep(STEP_MS * 1000);
    }
    for (int i = 0; i < trio->count; i++) {
        const char *nodes = trio_ask(trio, i, "NODES\n");

        fprintf(stderr, "%s: %s\n", trio->nodes[i].name, nodes != NULL ? nodes : "no answer");
        served_quote(&trio->nodes[i].served);
    }
    return false;
}

/* ---- what they hold --------------------------------------------------------------------------------- */

static long long applied(struct trio *trio, int node)
{
    return trio_number_after(trio_ask(trio, node, "NODES\n"), "\"applied\":");
}

static bool await_equal_index(struct trio *trio)
{
    for (int waited_ms = 0; waited_ms < WAIT_MS; waited_ms += STEP_MS) {
        long long first = applied(trio, 0);

        if (first >= 0 && applied(trio, 1) == first && applied(trio, 2) == first)
            return true;
        usleep(STEP_MS * 1000);
    }
    return false;
}

/* The row that a page begins behind, as a clause. */
static bool find_next(const char *end, char *clause, size_t size)
{
    const char *next = strstr(end, "\"next\":{");

    if (next == NULL)
        return false;
    next += strlen("\"next\":");
    snprintf(clause, size, " AFTER %.*s", (int)(strchr(next, '}') + 1 - next), next);
    return true;
}

/* All rows that this node shows, in their order; which one leads does not matter. 0: it did not show them all. */
static uint64_t hash_rows(struct trio *trio, int node, const char *table)
{
    uint64_t hash = UINT64_C(14695981039346656037);
    char line[1024], after[512] = "";
    const char *reply;

    do {
        snprintf(line, sizeof line, "SCAN %s%s\n", table, after);
        for (reply = trio_ask(trio, node, line); reply != NULL && strncmp(reply, "ROW ", 4) == 0;
             reply = link_take(&trio->link))
            for (const char *at = reply; *at != '\0'; at++)
                hash = (hash ^ (uint8_t)*at) * UINT64_C(1099511628211);
        if (reply == NULL || strncmp(reply, "END ", 4) != 0)
            return 0;
    } while (find_next(reply, after, sizeof after));
    return hash;
}

bool trio_agrees(struct trio *trio, const char *table)
{
    char checks[TRIO_NODES][1024];
    uint64_t hashes[TRIO_NODES];
    bool equal = await_equal_index(trio);

    for (int i = 0; i < TRIO_NODES; i++) {
        const char *check = trio_ask(trio, i, "CHECK\n");
        char *omissions;

        snprintf(checks[i], sizeof checks[i], "%s", check != NULL ? check : "no answer");
        omissions = strstr(checks[i], ",\"not_compared\"");
        if (omissions != NULL) /* this node may not have its links to all others again */
            memcpy(omissions, "}\n", 3);
        hashes[i] = hash_rows(trio, i, table);
        equal = equal && hashes[i] != 0 && hashes[i] == hashes[0] && strcmp(checks[i], checks[0]) == 0 &&
                strstr(checks[i], "\"ok\":true") != NULL;
    }
    for (int i = 0; i < TRIO_NODES && !equal; i++)
        fprintf(stderr, "%s: applied %lld, rows %016llx, %s\n", trio->nodes[i].name, applied(trio, i),
                (unsigned long long)hashes[i], checks[i]);
    return equal;
}
