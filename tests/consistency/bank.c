/* SPDX-License-Identifier: MIT */
#include "bank.h"

#include "test.h"

#include <stdarg.h>

enum {
    DEPOSIT = BANK_WORTH / BANK_ACCOUNTS, /* what an account begins with */
    PAYEES_MAX = 6,
};

static void say(struct bank_client *client, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void say(struct bank_client *client, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    client->len +=
        (size_t)vsnprintf(client->line + client->len, sizeof client->line - client->len, format, args);
    va_end(args);
}

static unsigned below(struct bank_client *client, unsigned count)
{
    return (unsigned)(test_random(&client->random) % count);
}

static void note_wrong(struct bank_client *client, const char *what, long value)
{
    if (client->books->wrong++ == 0)
        fprintf(stderr, "%s: %ld\n", what, value);
}

/* NULL: the server is gone, or could not do it. */
static const char *take_line(struct bank_client *client)
{
    const char *line = link_take(client->link);

    return line != NULL && client->books->is_excuse != NULL && client->books->is_excuse(line) ? NULL : line;
}

static bool is_done(struct bank_client *client, const char *line)
{
    const char *reply = link_ask(client->link, line);

    return reply != NULL && strncmp(reply, "OK", 2) == 0;
}

bool bank_open_accounts(struct bank_client *client)
{
    bool done =
        is_done(client, "DESCRIBE Accounts\n") ||
        is_done(client, "CREATE Accounts {\"partition_key\":\"Id:S\",\"stream\":\"new_and_old_images\"}\n");

    for (unsigned bank = 0; bank < BANKS && done; bank++) {
        client->len = 0;
        say(client, "TRANSACT [");
        for (unsigned account = 0; account < BANK_ACCOUNTS; account++)
            say(client, "%s{\"put\":\"Accounts\",\"item\":{\"Id\":\"b%u.%u\",\"Money\":%d}}",
                account == 0 ? "" : ",", bank, account, DEPOSIT);
        say(client, "]\n");
        done = is_done(client, client->line);
    }
    return done;
}

/* ---- moving ----------------------------------------------------------------------------------------- */

static void say_pay(struct bank_client *client, unsigned bank, unsigned account, unsigned amount)
{
    say(client,
        "{\"update\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"},\"set\":\"SET Money = Money - "
        "%u\",\"if\":\"Money >= "
        "%u\"}",
        bank, account, amount, amount);
}

static void say_receive(struct bank_client *client, unsigned bank, unsigned account, unsigned amount)
{
    say(client,
        ",{\"update\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"},\"set\":\"SET Money = if_not_exists(Money, 0) "
        "+ %u\"}",
        bank, account, amount);
}

/* One account pays some others. */
static void say_move(struct bank_client *client, unsigned bank)
{
    unsigned payees = 1 + below(client, PAYEES_MAX), amount = 1 + below(client, DEPOSIT / 4);
    unsigned payer = below(client, BANK_ACCOUNTS), step = 1 + below(client, BANK_ACCOUNTS / PAYEES_MAX - 1);

    client->len = 0;
    say(client, "TRANSACT [");
    say_pay(client, bank, payer, amount * payees);
    for (unsigned i = 1; i <= payees; i++)
        say_receive(client, bank, (payer + i * step) % BANK_ACCOUNTS, amount);
    say(client, "]\n");
}

/* As a move, but the last condition can not hold: none of it must happen. */
static void say_vain_move(struct bank_client *client, unsigned bank)
{
    unsigned payer = below(client, BANK_ACCOUNTS - 2);

    client->len = 0;
    say(client, "TRANSACT [");
    say_receive(client, bank, payer + 1, 1 + below(client, DEPOSIT));
    client->line[strlen("TRANSACT [")] = ' '; /* the comma */
    say(client, ",{\"check\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"},\"if\":\"Money > %d\"}]\n", bank, payer,
        BANK_WORTH);
}

/* -1: there is no such account. */
static long money_in(const char *row)
{
    const char *at = strstr(row, "\"Money\":");

    return at != NULL ? strtol(at + strlen("\"Money\":"), NULL, 10) : -1;
}

/* Two accounts as of one moment. False: the server is gone. */
static bool look_at_two(struct bank_client *client, unsigned bank, const unsigned *accounts, long *money)
{
    const char *row;

    client->len = 0;
    say(client,
        "TRANSACT [{\"get\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"}},{\"get\":\"Accounts\",\"key\":{\"Id\":"
        "\"b%u.%u\"}}]\n",
        bank, accounts[0], bank, accounts[1]);
    if (!link_send(client->link, client->line))
        return false;
    for (int i = 0; i < 2; i++) {
        row = take_line(client);
        if (row == NULL)
            return false;
        money[i] = money_in(row);
    }
    return take_line(client) != NULL;
}

static void say_unchanged(struct bank_client *client, long money)
{
    if (money < 0)
        say(client, ",\"if\":\"attribute_not_exists(Id)\"}");
    else
        say(client, ",\"if\":\"Money = %ld\"}", money);
}

/* One account is closed, and another has what was in it, if both are still as they were. False: the server is gone. */
static bool say_closing(struct bank_client *client, unsigned bank)
{
    unsigned first = below(client, BANK_ACCOUNTS);
    unsigned accounts[2] = { first, (first + 1 + below(client, BANK_ACCOUNTS - 1)) % BANK_ACCOUNTS };
    long money[2];

    if (!look_at_two(client, bank, accounts, money))
        return false;
    client->len = 0;
    say(client, "TRANSACT [{\"delete\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"}", bank, accounts[0]);
    say_unchanged(client, money[0]);
    say(client, ",{\"put\":\"Accounts\",\"item\":{\"Id\":\"b%u.%u\",\"Money\":%ld}", bank, accounts[1],
        (money[0] > 0 ? money[0] : 0) + (money[1] > 0 ? money[1] : 0));
    say_unchanged(client, money[1]);
    say(client, "]\n");
    return true;
}

/* False: the server is gone. */
static bool say_some_move(struct bank_client *client, bool *in_vain)
{
    unsigned bank = below(client, BANKS), kind = below(client, 8);

    *in_vain = kind == 0;
    if (kind == 0)
        say_vain_move(client, bank);
    else if (kind == 1)
        return say_closing(client, bank);
    else
        say_move(client, bank);
    return true;
}

/* False: the server is gone. */
static bool take_answer(struct bank_client *client, bool in_vain)
{
    const char *reply = take_line(client);
    bool done;

    while (reply != NULL && strncmp(reply, "ROW ", 4) == 0)
        reply = take_line(client);
    if (reply == NULL)
        return false;
    done = strcmp(reply, "OK") == 0;
    if (!done && strncmp(reply, "ERR TransactionCanceledException ", 33) != 0)
        note_wrong(client, reply, 0);
    if (done && in_vain)
        note_wrong(client, "done, though a condition did not hold", 0);
    client->books->moves += done;
    client->books->cancelled += !done;
    return true;
}

bool bank_move(struct bank_client *client)
{
    bool in_vain;

    return say_some_move(client, &in_vain) && link_send(client->link, client->line) &&
           take_answer(client, in_vain);
}

bool bank_share(struct bank_client *client)
{
    unsigned bank = below(client, BANKS), one = below(client, BANK_ACCOUNTS);

    client->len = 0;
    say(client, "CALL share {\"one\":\"b%u.%u\",\"other\":\"b%u.%u\"}\n", bank, one, bank,
        (one + 1 + below(client, BANK_ACCOUNTS - 1)) % BANK_ACCOUNTS);
    return link_send(client->link, client->line) && take_answer(client, false);
}

/* ---- reading ---------------------------------------------------------------------------------------- */

static void say_read(struct bank_client *client, unsigned bank)
{
    client->len = 0;
    say(client, "TRANSACT [");
    for (unsigned account = 0; account < BANK_ACCOUNTS; account++)
        say(client, "%s{\"get\":\"Accounts\",\"key\":{\"Id\":\"b%u.%u\"},\"project\":\"Money\"}",
            account == 0 ? "" : ",", bank, account);
    say(client, "]\n");
}

bool bank_read(struct bank_client *client, unsigned bank)
{
    long sum = 0;
    unsigned rows = 0;
    const char *line;

    say_read(client, bank);
    if (!link_send(client->link, client->line))
        return false;
    while ((line = take_line(client)) != NULL && strncmp(line, "ROW ", 4) == 0) {
        long money = money_in(line);

        rows++;
        sum += money > 0 ? money : 0;
    }
    if (line == NULL)
        return false;
    if (strncmp(line, "END ", 4) != 0 || rows != BANK_ACCOUNTS)
        note_wrong(client, line, rows);
    if (sum != BANK_WORTH)
        note_wrong(client, "a bank has", sum);
    client->books->reads++;
    return true;
}
