/* SPDX-License-Identifier: MIT */

/*
 * filtered CALL ACTION PROGRAM [ARGUMENT...] runs a program under a real seccomp filter, which matches one call:
 *
 *     setup    io_uring_setup
 *     enter    io_uring_enter
 *     submit   io_uring_enter with work, so that the server's start succeeds
 *
 * Since 1.45, libuv has an io_uring of its own. The filter tells those calls apart by their arguments, and allows them.
 */
#include "protocol/net/link_batch.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))

static uint32_t action_named(const char *name)
{
    if (strcmp(name, "kill-thread") == 0)
        return SECCOMP_RET_KILL_THREAD;
    if (strcmp(name, "kill-process") == 0)
        return SECCOMP_RET_KILL_PROCESS;
    return strcmp(name, "trap") == 0 ? SECCOMP_RET_TRAP : SECCOMP_RET_ERRNO | EPERM;
}

static int install(const char *call, uint32_t action)
{
    struct sock_filter setup[] = {
        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_setup, 0, 3),
        LOAD(args[0]), /* entries */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, PL_LINK_BATCH_SIZE, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, action),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_filter enter[] = {
        LOAD(nr),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_io_uring_enter, 0, 5),
        LOAD(args[2]), /* min_complete */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 3),
        LOAD(args[1]), /* to_submit */
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, strcmp(call, "submit") == 0, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, action),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = { sizeof enter / sizeof *enter, enter };

    if (strcmp(call, "setup") == 0)
        program = (struct sock_fprog){ sizeof setup / sizeof *setup, setup };
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 ? -1
                                                       : prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
}

int main(int argc, char **argv)
{
    static const struct rlimit no_core = { 0 };

    if (argc > 3 && setrlimit(RLIMIT_CORE, &no_core) == 0 && install(argv[1], action_named(argv[2])) == 0)
        execvp(argv[3], argv + 3);
    perror("filtered");
    return 1;
}
