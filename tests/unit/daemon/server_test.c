/* SPDX-License-Identifier: MIT */
#include "daemon/server.h"

#include "scratch_tree.h"
#include "test.h"

#include <pthread.h>
#include <signal.h>

/*
 * What a server says when it starts. It listens on loopback only, whatever it is told: the linker puts this function in
 * place of the one that looks at addresses.
 */
static const char *reached_hosts; /* those that the server takes for reachable from other machines */

bool __wrap_pl_address_is_loopback(const struct pl_address *address);

bool __wrap_pl_address_is_loopback(const struct pl_address *address)
{
    return strstr(reached_hosts, address->host) == NULL;
}

struct start {
    struct pl_config config;
    FILE *out;
    int exit_code;
};

static void *serve(void *arg)
{
    struct start *start = arg;

    start->exit_code = pl_server_run(&start->config, start->out);
    fclose(start->out);
    return NULL;
}

/* All of the start lines; the last one tells of the tables. False: the server ended before it. */
static bool read_start(int fd, char *text, size_t size)
{
    FILE *in = fdopen(fd, "r");
    size_t len = 0;
    bool started = false;

    while (!started && fgets(text + len, (int)(size - len), in) != NULL) {
        started = strncmp(text + len, "  tables ", 9) == 0;
        len += strlen(text + len);
    }
    fclose(in);
    return started;
}

/* Start a server and stop it again: its start lines, its log and its exit code. */
static int run_server(char **args, int arg_count, char lines[4096], char log[4096])
{
    struct start start = { 0 };
    char *no_environment[] = { NULL };
    FILE *logged = tmpfile();
    int ends[2], stderr_fd = dup(STDERR_FILENO);
    pthread_t thread;
    size_t len;

    CHECK(pl_config_read(&start.config, arg_count, args, no_environment, NULL) == 0);
    CHECK(logged != NULL && pipe(ends) == 0);
    start.out = fdopen(ends[1], "w");
    dup2(fileno(logged), STDERR_FILENO);
    CHECK(pthread_create(&thread, NULL, serve, &start) == 0);
    if (read_start(ends[0], lines, 4096))
        kill(getpid(), SIGTERM);
    pthread_join(thread, NULL);
    dup2(stderr_fd, STDERR_FILENO);
    close(stderr_fd);
    pl_config_deinit(&start.config);
    rewind(logged);
    len = fread(log, 1, 4095, logged);
    log[len] = '\0';
    fclose(logged);
    return start.exit_code;
}

static void a_server_is_open_to_the_network_only_on_purpose(void)
{
    static const struct {
        const char *reached, *keys, *access, *line_access, *refused;
    } cases[] = {
        { "", "", "keys", "keys", NULL },
        { "127.0.0.1", "", "keys", "keys", "--listen" },
        { "localhost", "", "keys", "keys", "--http" },
        { "127.0.0.1", "", "keys", "open", NULL },
        { "127.0.0.1 localhost", "", "keys", "open", "--http" },
        { "127.0.0.1 localhost", "", "open", "keys", NULL },
        { "127.0.0.1 localhost", "a:b", "keys", "keys", NULL },
        { "127.0.0.1 localhost", "a:b", "keys", "open", NULL },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char lines[4096] = "", log[4096], expected[256], data[PATH_MAX];
        char *args[] = { "--data",        data,
                         "--listen",      "127.0.0.1:0",
                         "--http",        "localhost:0",
                         "--access-keys", (char *)cases[i].keys,
                         "--access",      (char *)cases[i].access,
                         "--line-access", (char *)cases[i].line_access };
        int exit_code;

        snprintf(data, sizeof data, "%s", scratch_fresh("data"));
        reached_hosts = cases[i].reached;
        exit_code = run_server(args, sizeof args / sizeof args[0], lines, log);
        if (cases[i].refused == NULL) {
            CHECK_MSG(exit_code == PL_EXIT_OK && strstr(lines, "WARNING") == NULL, "%zu: %s%s", i, lines,
                      log);
            continue;
        }
        snprintf(expected, sizeof expected, "other machines reach %s without an access key",
                 cases[i].refused);
        CHECK_MSG(exit_code == PL_EXIT_CONFIG && strstr(log, expected) != NULL, "%zu: %s", i, log);
        CHECK(access(data, F_OK) != 0);
    }
}

int main(void)
{
    RUN(a_server_is_open_to_the_network_only_on_purpose);
    return test_summary();
}
