/* SPDX-License-Identifier: MIT */

/*
 * A preloaded library that cuts the connections which a server dials. A proxy would take more CPU time than all the nodes, and
 * would stall every link at once on a busy machine. The file that PL_CUTS names has a byte of flags for each port.
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))

enum { RESETS = 1, LOSES_SENT = 2, LOSES_RECEIVED = 4 }; /* also in world.mjs */
enum { PORTS = 65536, DESCRIPTORS = 4096 };

/* The byte of port 0 is set while any other is. */
static const _Atomic unsigned char *cuts;
/* The inode of a socket that has lost bytes. It is reset when its link is back. */
static _Atomic ino_t spoiled[DESCRIPTORS];

__attribute__((constructor)) static void map_cuts(void)
{
    const char *path = getenv("PL_CUTS");
    int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    void *mapped = fd < 0 ? MAP_FAILED : mmap(NULL, PORTS, PROT_READ, MAP_SHARED, fd, 0);

    if (mapped == MAP_FAILED)
        abort();
    close(fd);
    cuts = mapped;
}

static int cut_to(const struct sockaddr_in *to)
{
    return cuts != NULL && to->sin_family == AF_INET ? cuts[ntohs(to->sin_port)] : 0;
}

static ino_t inode_of(int fd)
{
    struct stat file;

    return fstat(fd, &file) == 0 ? file.st_ino : 0;
}

/* What happens to the bytes of one direction: 0, RESETS, or `loss`. */
static int fate_of(int fd, int loss)
{
    struct sockaddr_in to = { 0 };
    socklen_t len = sizeof to;
    int cut = 0;

    if (cuts == NULL || fd < 0 || fd >= DESCRIPTORS)
        return 0;
    if (cuts[0] != 0 && syscall(SYS_getpeername, fd, &to, &len) == 0)
        cut = cut_to(&to);
    if (cut & loss)
        spoiled[fd] = inode_of(fd);
    else if (cut == 0 && spoiled[fd] != 0 && atomic_exchange(&spoiled[fd], 0) == inode_of(fd))
        cut = RESETS;
    if (cut & RESETS)
        shutdown(fd, SHUT_RDWR);
    return cut & (RESETS | loss);
}

static int fail(int code)
{
    errno = code;
    return -1;
}

EXPORTED int connect(int fd, const struct sockaddr *address, socklen_t len)
{
    if (len == sizeof(struct sockaddr_in) && cut_to((const struct sockaddr_in *)address) == RESETS)
        return fail(ECONNREFUSED);
    return (int)syscall(SYS_connect, fd, address, len);
}

EXPORTED ssize_t read(int fd, void *bytes, size_t len)
{
    ssize_t count = syscall(SYS_read, fd, bytes, len);
    int fate = count > 0 ? fate_of(fd, LOSES_RECEIVED) : 0;

    return fate == 0 ? count : fail(fate == RESETS ? ECONNRESET : EAGAIN);
}

EXPORTED ssize_t writev(int fd, const struct iovec *parts, int count)
{
    int fate = fate_of(fd, LOSES_SENT);
    size_t lost = 0;

    if (fate == 0)
        return syscall(SYS_writev, fd, parts, count);
    for (int i = 0; i < count; i++)
        lost += parts[i].iov_len;
    return fate == RESETS ? fail(ECONNRESET) : (ssize_t)lost;
}

EXPORTED ssize_t write(int fd, const void *bytes, size_t len)
{
    int fate = fate_of(fd, LOSES_SENT);

    if (fate == 0)
        return syscall(SYS_write, fd, bytes, len);
    return fate == RESETS ? fail(ECONNRESET) : (ssize_t)len;
}
