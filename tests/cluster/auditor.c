/* SPDX-License-Identifier: MIT */
#include "auditor.h"

#include "bank.h"
#include "caller.h"
#include "test.h"

#include <fcntl.h>
#include <pthread.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    ACCOUNTS = BANKS * BANK_ACCOUNTS,
    ABSENT = -1,
    REST_US = 3000000, /* between two backups, at most */
    STEP_US = 100000,
    WAIT_MS = 60000,
    REASON_BYTES = 1024,
};

static struct {
    const struct trio *trio;
    const char *modules;
    pthread_t thread;
    bool is_started;
    uint64_t random;
    atomic_bool ends;
    atomic_uint backups, mistakes;
} auditor;

/* ---- the books -------------------------------------------------------------------------------------- */

/* Each function that takes this returns false if something is wrong, and writes what into `reason`. */
struct audit {
    struct link link;
    char reason[REASON_BYTES];
};

#define OBJECT(audit, ...) (snprintf((audit)->reason, REASON_BYTES, __VA_ARGS__), false)

static bool read_money(struct audit *audit, const char *source, long *money)
{
    char line[64];
    const char *reply;

    for (int i = 0; i < ACCOUNTS; i++)
        money[i] = ABSENT;
    snprintf(line, sizeof line, "SCAN %s\n", source);
    for (reply = link_ask(&audit->link, line); reply != NULL && strncmp(reply, "ROW ", 4) == 0;
         reply = link_take(&audit->link)) {
        long account = trio_number_after(reply, "\"Id\":\"b") * BANK_ACCOUNTS + trio_number_after(reply, ".");

        if (account < 0 || account >= ACCOUNTS || money[account] != ABSENT)
            return OBJECT(audit, "%s has a row too many: %.200s", source, reply);
        money[account] = trio_number_after(reply, "\"Money\":");
    }
    if (reply == NULL || strncmp(reply, "END ", 4) != 0)
        return OBJECT(audit, "SCAN %s: %.500s", source, reply != NULL ? reply : "no answer");
    return true;
}

static bool has_right_sums(struct audit *audit, const long *money)
{
    for (int bank = 0; bank < BANKS; bank++) {
        long sum = 0;

        for (int i = bank * BANK_ACCOUNTS; i < (bank + 1) * BANK_ACCOUNTS; i++)
            sum += money[i] == ABSENT ? 0 : money[i];
        if (sum != BANK_WORTH)
            return OBJECT(audit, "bank %d has %ld", bank, sum);
    }
    return true;
}

/* `closed` is what `source` must have for an account that does not exist. */
static bool agrees(struct audit *audit, const char *source, const long *money, long closed)
{
    long copy[ACCOUNTS];

    if (!read_money(audit, source, copy))
        return false;
    for (int i = 0; i < ACCOUNTS; i++)
        if (copy[i] != (money[i] == ABSENT ? closed : money[i]))
            return OBJECT(audit, "account b%d.%d has %ld, but %ld in %s", i / BANK_ACCOUNTS,
                          i % BANK_ACCOUNTS, money[i], copy[i], source);
    return true;
}

static bool passes_check(struct audit *audit)
{
    const char *reply = link_ask(&audit->link, "CHECK\n");

    if (reply == NULL || strstr(reply, "\"ok\":true") == NULL || strstr(reply, "\"skipped\":") != NULL ||
        trio_number_after(reply, "\"locks\":") > 0 || trio_number_after(reply, "\"commits\":") > 0 ||
        trio_number_after(reply, "\"queued_entries\":") > 0)
        return OBJECT(audit, "CHECK: %.900s", reply != NULL ? reply : "no answer");
    return true;
}

static bool is_all_right(struct audit *audit, uint16_t port)
{
    long money[ACCOUNTS];

    if (!link_open(&audit->link, port))
        return OBJECT(audit, "no connection");
    link_be_patient(&audit->link, WAIT_MS);
    return read_money(audit, "Accounts CONSISTENT", money) && has_right_sums(audit, money) &&
           agrees(audit, "Accounts/ByMoney", money, ABSENT) &&
           agrees(audit, "Accounts/ByRemainder", money, ABSENT) && agrees(audit, "Totals", money, 0) &&
           passes_check(audit);
}

bool auditor_approves(uint16_t port)
{
    struct audit audit = { .link.fd = -1 };

    for (uint64_t begun_ns = caller_now_ns(); (caller_now_ns() - begun_ns) / 1000000 < WAIT_MS;
         usleep(STEP_US)) {
        bool is_right = is_all_right(&audit, port);

        link_close(&audit.link);
        if (is_right)
            return true;
    }
    fprintf(stderr, "the books are wrong: %s\n", audit.reason);
    return false;
}

/* ---- backups ---------------------------------------------------------------------------------------- */

/* What the command says goes to the server's file of errors. */
static bool run_command(const struct served *served, const char *const *words)
{
    posix_spawn_file_actions_t actions;
    int status = -1;
    pid_t pid;

    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, served->errors, O_WRONLY | O_CREAT | O_APPEND,
                                     0600);
    if (posix_spawn(&pid, words[0], &actions, NULL, (char *const *)words, environ) == 0)
        waitpid(pid, &status, 0);
    posix_spawn_file_actions_destroy(&actions);
    return status == 0;
}

/* False: the backup is complete, but wrong. */
static bool try_backup(struct served *restored)
{
    const struct trio_node *node =
        &auditor.trio->nodes[test_random(&auditor.random) % (unsigned)auditor.trio->count];
    const char *program = restored->program;
    char address[32], folder[96];

    snprintf(address, sizeof address, "127.0.0.1:%u", node->served.listen);
    snprintf(folder, sizeof folder, "%s/backup", restored->home);
    if (!run_command(restored, (const char *[]){ program, "backup", "--connect", address, folder, NULL }))
        return true;
    atomic_fetch_add(&auditor.backups, 1);
    return run_command(restored, (const char *[]){ program, "restore", folder, restored->data, NULL }) &&
           served_start(restored) && served_await(restored) && auditor_approves(restored->port);
}

static void *run(void *arg)
{
    const char *const flags[] = { "--scripts", auditor.modules, NULL };
    struct served restored;

    while (!atomic_load(&auditor.ends) && served_init(&restored, auditor.trio->nodes[0].served.program)) {
        bool is_right;

        restored.flags = flags;
        is_right = try_backup(&restored);
        if (!is_right) {
            fprintf(stderr, "a backup is wrong\n");
            served_quote(&restored);
            atomic_fetch_add(&auditor.mistakes, 1);
        }
        served_kill(&restored);
        served_deinit(&restored, !is_right && getenv("PL_KEEP") != NULL);
        for (uint64_t steps = test_random(&auditor.random) % (REST_US / STEP_US);
             steps > 0 && !atomic_load(&auditor.ends); steps--)
            usleep(STEP_US);
    }
    return arg;
}

bool auditor_start(const struct trio *trio, const char *modules, uint64_t seed)
{
    auditor.trio = trio;
    auditor.modules = modules;
    auditor.random = seed;
    auditor.is_started = pthread_create(&auditor.thread, NULL, run, NULL) == 0;
    return auditor.is_started;
}

void auditor_stop(void)
{
    atomic_store(&auditor.ends, true);
    if (auditor.is_started)
        pthread_join(auditor.thread, NULL);
    auditor.is_started = false;
}

unsigned auditor_backups(void)
{
    return atomic_load(&auditor.backups);
}

unsigned auditor_mistakes(void)
{
    return atomic_load(&auditor.mistakes);
}
