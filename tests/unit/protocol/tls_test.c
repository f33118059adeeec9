/* SPDX-License-Identifier: MIT */
#include "protocol/net/tls.h"

#include "failing_allocation.h"
#include "failing_crypto.h"

#include <dlfcn.h>
#include <openssl/ssl.h>

static bool is_uninstalled;
void *__real_dlopen(const char *name, int flags);
void *__wrap_dlopen(const char *name, int flags);

void *__wrap_dlopen(const char *name, int flags)
{
    return __real_dlopen(is_uninstalled ? "libnone.so.3" : name, flags);
}

static const char *const one = "0123456789abcdef0123456789abcdef", *const other =
                                                                       "fedcba9876543210fedcba9876543210";

/* One end: what it has written for the other, and what it has read. */
struct end {
    struct pl_tls_keys *keys;
    struct pl_tls *tls;
    struct pl_buf out, got;
    struct pl_reason why;
    int rc;
};

/* The texts, separated by spaces, as the lines of a file. */
static struct pl_secrets secrets_of(const char *texts)
{
    struct pl_secrets secrets = { 0 };

    for (size_t at = 0; at < strlen(texts); at += 33) {
        secrets.each[secrets.count].len = 32;
        memcpy(secrets.each[secrets.count++].text, texts + at, 32);
    }
    return secrets;
}

static void open_end(struct end *end, const char *texts, bool dials)
{
    struct pl_secrets secrets = secrets_of(texts);

    *end = (struct end){ 0 };
    end->rc = pl_tls_keys_new(&secrets, &end->keys, &end->why);
    if (end->rc == 0)
        end->rc = pl_tls_new(end->keys, dials, &end->out, &end->tls);
}

static void close_end(struct end *end)
{
    pl_tls_free(end->tls);
    pl_tls_keys_free(end->keys);
    pl_buf_deinit(&end->out);
    pl_buf_deinit(&end->got);
}

static void hear(struct end *end, struct pl_bytes in)
{
    char plain[1000];
    size_t len = 1;

    while (end->rc == 0 && len > 0) {
        end->rc = pl_tls_read(end->tls, &in, plain, sizeof plain, &len, &end->why);
        if (end->rc == 0)
            pl_buf_append(&end->got, plain, len);
    }
    CHECK(end->rc != 0 || in.len == 0);
}

/* Carry bytes in pieces of any size until none are left. True: there were some. */
static bool carry(struct end *from, struct end *to, size_t piece)
{
    struct pl_buf sent = from->out;
    bool some = sent.len > 0;

    from->out = (struct pl_buf){ 0 };
    for (size_t at = 0; at < sent.len && to->rc == 0; at += piece)
        hear(to, pl_bytes(sent.data + at, sent.len - at < piece ? sent.len - at : piece));
    pl_buf_deinit(&sent);
    return some;
}

static void talk(struct end *a, struct end *b, size_t piece)
{
    while (a->rc != PL_ENOMEM && b->rc != PL_ENOMEM && (carry(a, b, piece) | carry(b, a, piece)))
        continue;
}

static void both_sides_with_the_secret_understand_each_other(void)
{
    static char text[100000];

    for (size_t piece = 1; piece < 1000000; piece = piece * 50 + 1) {
        struct end a, b;

        open_end(&a, one, true);
        open_end(&b, one, false);
        CHECK(!pl_tls_is_open(a.tls) && !pl_tls_is_open(b.tls));
        talk(&a, &b, piece);
        CHECK_MSG(pl_tls_is_open(a.tls) && pl_tls_is_open(b.tls), "%s, %s", a.why.text, b.why.text);
        memset(text, 'x', sizeof text);
        CHECK(pl_tls_write(a.tls, pl_bytes(text, sizeof text)) == 0 &&
              pl_tls_write(b.tls, pl_str("ok")) == 0);
        CHECK(memmem(a.out.data, a.out.len, "xxxx", 4) == NULL);
        talk(&a, &b, piece);
        CHECK(pl_bytes_equal(pl_buf_view(&b.got), pl_bytes(text, sizeof text)));
        CHECK(pl_bytes_equal(pl_buf_view(&a.got), pl_str("ok")) && a.rc == 0 && b.rc == 0);
        close_end(&a);
        close_end(&b);
    }
}

/* A renewal is one more record before the next. */
static void a_key_is_renewed_before_it_is_worn_out(void)
{
    size_t plain_record = 0;
    struct end a, b;
    int renewals = 0;

    open_end(&a, one, true);
    open_end(&b, one, false);
    pl_tls_keys_renew_after(a.keys, 10);
    talk(&a, &b, 1000);
    for (int i = 0; i < 100; i++) {
        CHECK(pl_tls_write(a.tls, pl_str("there")) == 0 && pl_tls_write(b.tls, pl_str("back")) == 0);
        plain_record = i == 0 ? a.out.len : plain_record;
        renewals += a.out.len > plain_record;
        talk(&a, &b, 1000);
    }
    CHECK_MSG(renewals == 9, "%d", renewals);
    CHECK(a.rc == 0 && b.rc == 0 && a.got.len == 400 && b.got.len == 500);
    close_end(&a);
    close_end(&b);
}

/* While a cluster changes its secret, some nodes have the new line already, and some have put it first. */
static void the_first_secret_is_used_and_all_are_accepted(void)
{
    static const struct {
        const char *dials, *accepts;
        bool good;
    } cases[] = {
        { "0123456789abcdef0123456789abcdef",
          "fedcba9876543210fedcba9876543210 0123456789abcdef0123456789abcdef", true },
        { "fedcba9876543210fedcba9876543210 0123456789abcdef0123456789abcdef",
          "0123456789abcdef0123456789abcdef fedcba9876543210fedcba9876543210", true },
        { "fedcba9876543210fedcba9876543210 0123456789abcdef0123456789abcdef",
          "0123456789abcdef0123456789abcdef", false },
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct end a, b;

        open_end(&a, cases[i].dials, true);
        open_end(&b, cases[i].accepts, false);
        talk(&a, &b, 1000);
        CHECK(pl_tls_is_open(a.tls) == cases[i].good && pl_tls_is_open(b.tls) == cases[i].good);
        close_end(&a);
        close_end(&b);
    }
}

static void another_secret_is_named_as_the_reason_on_both_sides(void)
{
    struct end a, b;

    open_end(&a, one, true);
    open_end(&b, other, false);
    talk(&a, &b, 1000);
    CHECK(a.rc == PL_EAUTH && b.rc == PL_EAUTH && a.got.len == 0 && b.got.len == 0);
    CHECK_MSG(strstr(a.why.text, "another cluster secret") != NULL, "%s", a.why.text);
    CHECK_MSG(strstr(b.why.text, "another cluster secret") != NULL, "%s", b.why.text);
    close_end(&a);
    close_end(&b);
}

static void who_speaks_no_tls_is_refused(void)
{
    static const char *const texts[] = { "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
                                         "PING\nPING\nPING\nPING\n" };

    for (int dials = 0; dials < 2; dials++)
        for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
            const char *expected = dials && i == 1 ? "the address of their --peer" : "does not prove";
            struct end end;

            open_end(&end, one, dials);
            hear(&end, pl_str(texts[i]));
            CHECK(end.rc == PL_EAUTH);
            CHECK_MSG(strstr(end.why.text, expected) != NULL, "%s", end.why.text);
            close_end(&end);
        }
}

/* A server that has a certificate, and not the secret. */
static SSL *new_impostor(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *certificate = X509_new();
    SSL *impostor;

    X509_gmtime_adj(X509_getm_notBefore(certificate), 0);
    X509_gmtime_adj(X509_getm_notAfter(certificate), 3600);
    CHECK(X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, EVP_sha256()) > 0);
    CHECK(SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1);
    impostor = SSL_new(context);
    SSL_set_bio(impostor, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
    SSL_set_accept_state(impostor);
    SSL_CTX_free(context);
    EVP_PKEY_free(key);
    X509_free(certificate);
    return impostor;
}

static void a_certificate_takes_no_secrets_place(void)
{
    SSL *impostor = new_impostor();
    struct end end;
    char *answer;
    long len;

    open_end(&end, one, true);
    CHECK(BIO_write(SSL_get_rbio(impostor), end.out.data, (int)end.out.len) == (int)end.out.len);
    SSL_do_handshake(impostor);
    len = BIO_get_mem_data(SSL_get_wbio(impostor), &answer);
    CHECK(len > 300); /* its certificate is there */
    hear(&end, pl_bytes(answer, (size_t)len));
    CHECK(end.rc == PL_EAUTH && !pl_tls_is_open(end.tls));
    CHECK_MSG(strstr(end.why.text, "does not prove") != NULL, "%s", end.why.text);
    SSL_free(impostor);
    close_end(&end);
}

static void altered_bytes_are_noticed(void)
{
    struct end a, b;

    open_end(&a, one, true);
    open_end(&b, one, false);
    talk(&a, &b, 1000);
    CHECK(pl_tls_write(a.tls, pl_str("a thousand")) == 0);
    a.out.data[a.out.len - 3] ^= 1;
    carry(&a, &b, 1000);
    CHECK_MSG(b.rc == PL_ESYNTAX && strstr(b.why.text, "altered on its way") != NULL, "%s", b.why.text);
    CHECK(b.got.len == 0);
    close_end(&a);
    close_end(&b);
}

static void altered_bytes_that_come_with_the_end_of_the_handshake_are_noticed(void)
{
    struct end a, b;

    open_end(&a, one, true);
    open_end(&b, one, false);
    while (!pl_tls_is_open(a.tls))
        CHECK(carry(&a, &b, 1000) && carry(&b, &a, 1000));
    CHECK(!pl_tls_is_open(b.tls) && pl_tls_write(a.tls, pl_str("a thousand")) == 0);
    a.out.data[a.out.len - 3] ^= 1;
    carry(&a, &b, 1000);
    CHECK_MSG(b.rc == PL_ESYNTAX && strstr(b.why.text, "altered on its way") != NULL, "%s", b.why.text);
    close_end(&a);
    close_end(&b);
}

/* PL_ROUNDS=1: each of the 2,000 allocations fails, which takes minutes; without it, some that chance chooses. */
static long next_allocation(uint64_t *seed)
{
    return getenv("PL_ROUNDS") != NULL ? 1 : 1 + (long)(test_random(seed) % 60);
}

static void keys_need_memory(void)
{
    uint64_t seed = test_seed();
    struct pl_secrets secrets = secrets_of(one);
    long n;

    for (n = 0; allocation_failing(n, false); n += next_allocation(&seed)) {
        struct pl_tls_keys *keys = NULL;
        int rc = pl_tls_keys_new(&secrets, &keys, NULL);

        /* OpenSSL does without some of it. */
        CHECK((rc == 0) == (keys != NULL) && (rc == 0 || (rc == PL_ENOMEM && allocation_failed())));
        pl_tls_keys_free(keys);
    }
    CHECK_MSG(n > 20, "only %ld allocations", n);
}

/* Nobody is let in without memory, and nothing leaks. */
static void try_to_talk(struct pl_tls_keys *keys)
{
    struct end a = { 0 }, b = { 0 };

    a.rc = pl_tls_new(keys, true, &a.out, &a.tls);
    b.rc = pl_tls_new(keys, false, &b.out, &b.tls);
    if (a.rc == 0 && b.rc == 0)
        talk(&a, &b, 1000);
    if (a.rc == 0 && b.rc == 0 && pl_tls_is_open(a.tls) && pl_tls_write(a.tls, pl_str("hello")) == 0)
        talk(&a, &b, 1000);
    if (!allocation_failed())
        CHECK(a.rc == 0 && b.rc == 0 && b.got.len > 0);
    CHECK(b.got.len == 0 || pl_bytes_equal(pl_buf_view(&b.got), pl_str("hello")));
    pl_tls_free(a.tls);
    pl_tls_free(b.tls);
    pl_buf_deinit(&a.out);
    pl_buf_deinit(&b.out);
    pl_buf_deinit(&b.got);
}

static void without_memory_a_connection_fails(void)
{
    struct pl_secrets secrets = secrets_of(one);
    uint64_t seed = test_seed();
    struct pl_tls_keys *keys;
    long n;

    CHECK(pl_tls_keys_new(&secrets, &keys, NULL) == 0);
    for (int for_good = 0; for_good < 2; for_good++) {
        for (n = 0; allocation_failing(n, for_good); n += next_allocation(&seed))
            try_to_talk(keys);
        CHECK_MSG(n > 100, "only %ld allocations", n);
    }
    pl_tls_keys_free(keys);
}

static void where_openssl_is_missing_a_node_says_so(void)
{
    struct pl_secrets secrets = secrets_of(one);
    struct pl_tls_keys *keys = NULL;
    struct pl_reason why = { { 0 } };

    is_uninstalled = true;
    CHECK(pl_tls_keys_new(&secrets, &keys, &why) == PL_ECONFIG && keys == NULL);
    CHECK_MSG(strstr(pl_reason_text(&why, PL_ECONFIG), "need OpenSSL: libnone.so.3: ") != NULL, "%s",
              pl_reason_text(&why, PL_ECONFIG));
    is_uninstalled = false;
}

int main(void)
{
    if (!failing_crypto())
        return 1;
    RUN(where_openssl_is_missing_a_node_says_so); /* before anything loads it */
    RUN(both_sides_with_the_secret_understand_each_other);
    RUN(a_key_is_renewed_before_it_is_worn_out);
    RUN(the_first_secret_is_used_and_all_are_accepted);
    RUN(another_secret_is_named_as_the_reason_on_both_sides);
    RUN(who_speaks_no_tls_is_refused);
    RUN(a_certificate_takes_no_secrets_place);
    RUN(altered_bytes_are_noticed);
    RUN(altered_bytes_that_come_with_the_end_of_the_handshake_are_noticed);
    RUN(keys_need_memory);
    RUN(without_memory_a_connection_fails);
    return test_summary();
}
