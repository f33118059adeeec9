/* SPDX-License-Identifier: MIT */
#include "protocol/net/address.h"

#include "test.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

/* A host of our own: what getaddrinfo() finds for it is linked in below. */
static struct sockaddr_in first = { .sin_family = AF_INET }, second = { .sin_family = AF_INET };
static struct addrinfo hosts[4];

int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out);
void __wrap_freeaddrinfo(struct addrinfo *found);

static void add(int number, struct sockaddr_in *address, int port)
{
    address->sin_port = htons((uint16_t)port);
    hosts[number] = (struct addrinfo){ .ai_family = AF_INET,
                                       .ai_socktype = SOCK_STREAM,
                                       .ai_addr = (struct sockaddr *)address,
                                       .ai_addrlen = sizeof *address };
    if (number > 0)
        hosts[number - 1].ai_next = &hosts[number];
}

/* Two addresses, as `localhost` has them; the first is named twice, as a hosts file may. */
int __wrap_getaddrinfo(const char *host, const char *port, const struct addrinfo *hints,
                       struct addrinfo **out)
{
    static struct sockaddr_in again;

    (void)host;
    (void)hints;
    again = first;
    add(0, &first, atoi(port));
    add(1, &again, atoi(port));
    add(2, &second, atoi(port));
    *out = hosts;
    return 0;
}

void __wrap_freeaddrinfo(struct addrinfo *found)
{
    (void)found;
}

static void use(uint32_t one, uint32_t other)
{
    first.sin_addr.s_addr = htonl(one);
    second.sin_addr.s_addr = htonl(other);
}

enum { LOOPBACK_2 = INADDR_LOOPBACK + 1, NOT_OURS = 0xCB00714D /* 203.0.113.77, which nobody has */ };

static void close_all(const int *fds, uint32_t count)
{
    while (count > 0)
        close(fds[--count]);
}

static int connect_to(uint32_t host, uint16_t port)
{
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons(port),
                              .sin_addr.s_addr = htonl(host) };
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (connect(fd, (struct sockaddr *)&to, sizeof to) == 0)
        return fd;
    close(fd);
    return -1;
}

static void a_host_with_two_addresses_is_listened_for_at_both(void)
{
    struct pl_address address = { .host = "both" };
    int fds[PL_ADDRESS_SOCKETS_MAX], clients[2];
    uint32_t count;

    use(INADDR_LOOPBACK, LOOPBACK_2);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0 && count == 2 && address.port != 0);
    clients[0] = connect_to(INADDR_LOOPBACK, address.port);
    clients[1] = connect_to(LOOPBACK_2, address.port);
    CHECK(clients[0] >= 0 && clients[1] >= 0);
    close_all(clients, 2);
    close_all(fds, count);
}

static void an_address_that_this_machine_lacks_is_passed_over(void)
{
    struct pl_address address = { .host = "half" };
    int fds[PL_ADDRESS_SOCKETS_MAX];
    uint32_t count;

    use(NOT_OURS, INADDR_LOOPBACK);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0 && count == 1);
    close_all(fds, count);
}

static void a_host_without_any_address_here_is_refused(void)
{
    struct pl_address address = { .host = "elsewhere" };
    struct pl_reason why = { 0 };
    int fds[PL_ADDRESS_SOCKETS_MAX];
    uint32_t count = 7;

    use(NOT_OURS, NOT_OURS + 1);
    CHECK(pl_address_listen(&address, fds, &count, &why) == PL_EIO && count == 7);
    CHECK(strstr(why.text, "cannot listen on elsewhere:0: ") != NULL);
}

/* Else a client of that host would reach whoever has the port there. */
static void a_port_that_is_taken_at_one_address_is_taken(void)
{
    struct pl_address one = { .host = "one" }, both = { .host = "both" };
    int fds[PL_ADDRESS_SOCKETS_MAX], more[PL_ADDRESS_SOCKETS_MAX];
    struct pl_reason why = { 0 };
    uint32_t count, more_count;

    use(LOOPBACK_2, LOOPBACK_2);
    CHECK(pl_address_listen(&one, fds, &count, NULL) == 0 && count == 1);
    use(INADDR_LOOPBACK, LOOPBACK_2);
    both.port = one.port;
    CHECK(pl_address_listen(&both, more, &more_count, &why) == PL_EINUSE);
    CHECK(connect_to(INADDR_LOOPBACK, one.port) < 0); /* and nothing is left open */
    close_all(fds, count);
}

static void a_connection_finds_out_that_its_peer_is_dead(void)
{
    struct pl_address address = { .host = "both" };
    int fds[PL_ADDRESS_SOCKETS_MAX], client, accepted, value = 0;
    struct pollfd ready = { .events = POLLIN };
    socklen_t len = sizeof value;
    uint32_t count;

    use(INADDR_LOOPBACK, LOOPBACK_2);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0);
    client = connect_to(INADDR_LOOPBACK, address.port);
    ready.fd = fds[0];
    CHECK(client >= 0 && poll(&ready, 1, 10000) == 1);
    accepted = accept(fds[0], NULL, NULL);
    CHECK(getsockopt(accepted, SOL_SOCKET, SO_KEEPALIVE, &value, &len) == 0 && value == 1);
    CHECK(getsockopt(accepted, IPPROTO_TCP, TCP_KEEPIDLE, &value, &len) == 0 && value == 60);
    CHECK(getsockopt(accepted, IPPROTO_TCP, TCP_KEEPCNT, &value, &len) == 0 && value == 4);
    close(accepted);
    close(client);
    close_all(fds, count);
}

static void a_client_goes_to_the_address_that_answers(void)
{
    struct pl_address address = { .host = "one" };
    int fds[PL_ADDRESS_SOCKETS_MAX], client;
    uint32_t count;

    use(LOOPBACK_2, LOOPBACK_2);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0);
    use(INADDR_LOOPBACK, LOOPBACK_2);
    CHECK(pl_address_connect(&address, &client, NULL) == 0);
    close(client);
    close_all(fds, count);
    CHECK(pl_address_connect(&address, &client, NULL) == PL_EIO);
}

/* One that takes no more connections is as silent as a machine that is gone. */
static void an_address_that_says_nothing_is_given_up(void)
{
    struct pl_address address = { .host = "one" };
    int fds[PL_ADDRESS_SOCKETS_MAX], clients[8], made = 0, rc = 0;
    struct pl_reason why = { { 0 } };
    uint32_t count;

    use(INADDR_LOOPBACK, INADDR_LOOPBACK);
    CHECK(pl_address_listen(&address, fds, &count, NULL) == 0 && listen(fds[0], 0) == 0);
    while (made < 8 && (rc = pl_address_connect(&address, &clients[made], &why)) == 0)
        made++;
    CHECK_MSG(rc == PL_EIO && strstr(why.text, "timed out") != NULL, "%d made, %s", made, why.text);
    close_all(clients, (uint32_t)made);
    close_all(fds, count);
}

int main(void)
{
    RUN(a_host_with_two_addresses_is_listened_for_at_both);
    RUN(an_address_that_this_machine_lacks_is_passed_over);
    RUN(a_host_without_any_address_here_is_refused);
    RUN(a_port_that_is_taken_at_one_address_is_taken);
    RUN(a_connection_finds_out_that_its_peer_is_dead);
    RUN(a_client_goes_to_the_address_that_answers);
    RUN(an_address_that_says_nothing_is_given_up);
    return test_summary();
}
