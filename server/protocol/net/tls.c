/* SPDX-License-Identifier: MIT */
#include "protocol/net/tls.h"

#include "protocol/net/certificate.h"

#include <limits.h>
#include <pthread.h>
#include <stdlib.h>

enum {
    KEY_BYTES = 32, /* of SHA-256, which the one cipher suite uses */
    RECORD_BYTES_MAX = 16384,
    RECORDS_OF_KEY = 4 << 20,
};

static const char cipher_suite[] = "TLS_AES_128_GCM_SHA256";
static const unsigned char cipher_id[] = { 0x13, 0x01 };

/* What follows from a secret. The name tells the other side which of several secrets this is, and not what it is. */
struct key {
    unsigned char key[KEY_BYTES];
    unsigned char name[KEY_BYTES];
};

struct pl_tls_keys {
    pthread_mutex_t
        lock; /* of `context`, which a reload replaces. Each connection has a reference to its own */
    SSL_CTX *context;
    BIO_METHOD *method;
    struct key each[PL_SECRETS_MAX];
    uint32_t count;             /* 0: it uses certificates */
    uint32_t records_max;       /* of a connection's key */
    const char *authority_flag; /* NULL: --tls-ca */
};

struct pl_tls {
    const struct pl_tls_keys *keys;
    SSL *ssl;
    struct pl_bytes in; /* of the call that is under way */
    struct pl_buf *out;
    uint64_t records; /* written with the present key */
    bool dials, open;
    bool has_heard;    /* any byte of the other side */
    bool is_shut;      /* nothing more may be written */
    bool other_secret; /* the other side named one that is not ours */
};

/* --- the way to the socket --- */

static int take_in(BIO *bio, char *to, int room)
{
    struct pl_tls *tls = BIO_get_data(bio);
    size_t len = tls->in.len < (size_t)room ? tls->in.len : (size_t)room;

    BIO_clear_retry_flags(bio);
    if (len == 0) {
        BIO_set_retry_read(bio);
        return -1;
    }
    memcpy(to, tls->in.data, len);
    tls->in = pl_bytes(tls->in.data + len, tls->in.len - len);
    return (int)len;
}

static int put_out(BIO *bio, const char *from, int len)
{
    struct pl_tls *tls = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    pl_buf_append(tls->out, from, (size_t)len);
    return pl_buf_status(tls->out) == 0 ? len : -1;
}

static long control(BIO *bio, int command, long number, void *arg)
{
    (void)bio;
    (void)number;
    (void)arg;
    return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *new_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "perilune");

    if (method == NULL)
        return NULL;
    BIO_meth_set_read(method, take_in);
    BIO_meth_set_write(method, put_out);
    BIO_meth_set_ctrl(method, control);
    return method;
}

/* --- keys --- */

static bool derive(const struct pl_secret *secret, const char *what, unsigned char to[KEY_BYTES])
{
    return HMAC(EVP_sha256(), secret->text, (int)secret->len, (const unsigned char *)what, strlen(what), to,
                NULL) != NULL;
}

static SSL_SESSION *session_of(SSL *ssl, const struct key *key)
{
    SSL_SESSION *session = SSL_SESSION_new();
    const SSL_CIPHER *cipher = SSL_CIPHER_find(ssl, cipher_id);

    if (session != NULL && SSL_SESSION_set1_master_key(session, key->key, KEY_BYTES) == 1 &&
        SSL_SESSION_set_cipher(session, cipher) == 1 &&
        SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1)
        return session;
    SSL_SESSION_free(session);
    return NULL;
}

/* The side that dials proves itself with the first secret. */
static int use_first(SSL *ssl, const EVP_MD *digest, const unsigned char **name, size_t *name_len,
                     SSL_SESSION **out)
{
    const struct pl_tls *tls = SSL_get_app_data(ssl);

    (void)digest; /* there is only one */
    *out = session_of(ssl, &tls->keys->each[0]);
    *name = tls->keys->each[0].name;
    *name_len = KEY_BYTES;
    return *out != NULL;
}

/* Without a session the handshake goes on by certificates, and fails, for there are none. */
static int find_named(SSL *ssl, const unsigned char *name, size_t name_len, SSL_SESSION **out)
{
    struct pl_tls *tls = SSL_get_app_data(ssl);

    *out = NULL;
    for (uint32_t i = 0; i < tls->keys->count; i++)
        if (name_len == KEY_BYTES && memcmp(name, tls->keys->each[i].name, KEY_BYTES) == 0) {
            *out = session_of(ssl, &tls->keys->each[i]);
            return *out != NULL;
        }
    tls->other_secret = true;
    return 1;
}

static SSL_CTX *new_context(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());

    if (context == NULL)
        return NULL;
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_psk_use_session_callback(context, use_first);
    SSL_CTX_set_psk_find_session_callback(context, find_named);
    if (SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) == 1 &&
        SSL_CTX_set_ciphersuites(context, cipher_suite) == 1 && SSL_CTX_set_num_tickets(context, 0) == 1)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

void pl_tls_keys_renew_after(struct pl_tls_keys *keys, uint32_t records)
{
    keys->records_max = records;
}

void pl_tls_keys_free(struct pl_tls_keys *keys)
{
    if (keys == NULL)
        return;
    SSL_CTX_free(keys->context);
    BIO_meth_free(keys->method);
    pthread_mutex_destroy(&keys->lock);
    explicit_bzero(keys, sizeof *keys);
    free(keys);
}

/* --- one end of a connection --- */

static int attach(struct pl_tls *tls)
{
    BIO *bio = BIO_new(tls->keys->method);

    if (bio == NULL)
        return PL_ENOMEM;
    BIO_set_data(bio, tls);
    BIO_set_init(bio, 1);
    SSL_set_bio(tls->ssl, bio, bio);
    return SSL_set_app_data(tls->ssl, tls) == 1 ? 0 : PL_ENOMEM;
}

static int new_end(struct pl_tls_keys *keys, bool dials, const char *host, struct pl_buf *out,
                   struct pl_tls **result)
{
    struct pl_tls *tls = calloc(1, sizeof *tls);
    struct pl_bytes nothing = { 0 };
    size_t len;
    char byte;
    int rc;

    if (tls == NULL)
        return PL_ENOMEM;
    tls->keys = keys;
    tls->dials = dials;
    tls->out = out;
    pthread_mutex_lock(&keys->lock);
    tls->ssl = SSL_new(keys->context);
    pthread_mutex_unlock(&keys->lock);
    rc = tls->ssl == NULL ? PL_ENOMEM : attach(tls);
    if (rc == 0 && host != NULL && !pl_certificate_expect_host(tls->ssl, host))
        rc = PL_ENOMEM;
    if (rc == 0 && dials) {
        /* A node trusts no certificate: nobody can answer with one in place of the secret. */
        SSL_set_verify(tls->ssl, SSL_VERIFY_PEER, NULL);
        SSL_set_connect_state(tls->ssl);
        rc = pl_tls_read(tls, &nothing, &byte, 1, &len, NULL) == 0 ? 0 : PL_ENOMEM;
    } else if (rc == 0) {
        SSL_set_accept_state(tls->ssl);
    }
    if (rc == 0)
        *result = tls;
    else
        pl_tls_free(tls);
    return rc;
}

int pl_tls_new(struct pl_tls_keys *keys, bool dials, struct pl_buf *out, struct pl_tls **tls)
{
    PL_ASSERT(!dials || keys->count > 0); /* a client must name the host */
    return new_end(keys, dials, NULL, out, tls);
}

int pl_tls_new_client(struct pl_tls_keys *keys, const char *host, struct pl_buf *out, struct pl_tls **tls)
{
    return new_end(keys, true, host, out, tls);
}

void pl_tls_free(struct pl_tls *tls)
{
    if (tls == NULL)
        return;
    SSL_free(tls->ssl);
    free(tls);
}

void pl_tls_move(struct pl_tls *tls, struct pl_buf *out)
{
    tls->out = out;
}

bool pl_tls_is_open(const struct pl_tls *tls)
{
    return tls->open;
}

/* --- what failed --- */

static bool is_another_secret(const struct pl_tls *tls, unsigned long error)
{
    return tls->other_secret || ERR_GET_REASON(error) == SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE;
}

static int explain_handshake(const struct pl_tls *tls, const char *text, struct pl_reason *why)
{
    long verdict = SSL_get_verify_result(tls->ssl);
    bool lacks_authority = verdict == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
                           verdict == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
                           verdict == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                           verdict == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT;

    if (lacks_authority)
        return pl_reason_set(
            why, PL_EAUTH,
            "its certificate is not trusted: %s (for a private authority, pass its certificate with %s)",
            X509_verify_cert_error_string(verdict),
            tls->keys->authority_flag != NULL ? tls->keys->authority_flag : "--tls-ca");
    if (verdict != X509_V_OK)
        return pl_reason_set(why, PL_EAUTH, "its certificate is not trusted: %s",
                             X509_verify_cert_error_string(verdict));
    return pl_reason_set(why, PL_EAUTH, "the TLS handshake failed: %s", text == NULL ? "no reason" : text);
}

/* The first error is the cause; those behind it follow from it. */
static int explain(const struct pl_tls *tls, struct pl_reason *why)
{
    unsigned long error = ERR_get_error();
    const char *text = ERR_reason_error_string(error);
    /* One read may end the handshake and then fail on the next record. */
    bool was_open = tls->open || SSL_get_state(tls->ssl) == TLS_ST_OK;

    ERR_clear_error();
    if (pl_buf_status(tls->out) != 0 || ERR_GET_REASON(error) == ERR_R_MALLOC_FAILURE)
        return PL_ENOMEM;
    if (!was_open && tls->keys->count == 0)
        return explain_handshake(tls, text, why);
    if (!was_open && is_another_secret(tls, error))
        return pl_reason_set(why, PL_EAUTH,
                             "it has another cluster secret than this node: both need the same file");
    if (was_open)
        return pl_reason_set(why, PL_ESYNTAX, "what it sends was altered on its way (%s)",
                             text == NULL ? "no reason" : text);
    if (tls->dials && ERR_GET_REASON(error) == SSL_R_WRONG_VERSION_NUMBER)
        return pl_reason_set(why, PL_EAUTH,
                             "no node answers there (the reply is not TLS): nodes are reached at the address "
                             "of their --peer");
    return pl_reason_set(
        why, PL_EAUTH,
        "it does not prove that it has the cluster's secret (%s): is it a node, and started with the "
        "secret?",
        text == NULL ? "no reason" : text);
}

/* --- bytes --- */

/* An old error would be taken for the cause of the next failure. To clear the queue costs a tenth of a short record. */
static void forget_errors(void)
{
    if (ERR_peek_error() != 0)
        ERR_clear_error();
}

/* OpenSSL would wait for the five bytes of a header. */
static bool begins_without_tls(struct pl_tls *tls, struct pl_bytes in)
{
    if (tls->has_heard || in.len == 0)
        return false;
    tls->has_heard = true;
    return tls->keys->count == 0 && in.data[0] != SSL3_RT_HANDSHAKE && in.data[0] != SSL3_RT_ALERT;
}

int pl_tls_read(struct pl_tls *tls, struct pl_bytes *in, char *to, size_t room, size_t *len,
                struct pl_reason *why)
{
    size_t got = 0;
    int rc;

    if (begins_without_tls(tls, *in))
        return pl_reason_set(why, PL_EINVALID, "it does not use TLS");
    forget_errors();
    tls->in = *in;
    rc = SSL_read_ex(tls->ssl, to, room, &got);
    *in = tls->in;
    tls->in = (struct pl_bytes){ 0 };
    tls->open = tls->open || SSL_is_init_finished(tls->ssl) == 1;
    if (rc == 1) {
        *len = got;
        return 0;
    }
    switch (SSL_get_error(tls->ssl, rc)) {
    case SSL_ERROR_WANT_READ:
        *len = 0;
        return 0;
    case SSL_ERROR_ZERO_RETURN:
        return PL_ECLOSED;
    default:
        tls->is_shut = true;
        return explain(tls, why);
    }
}

/* Each side renews its own, and the other learns it with the next record. Only a lack of memory prevents it: the next write tries again. */
static void renew_key(struct pl_tls *tls)
{
    /* TLS 1.2 cannot renew a key. */
    if (SSL_version(tls->ssl) < TLS1_3_VERSION || SSL_key_update(tls->ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1)
        tls->records = 0;
}

int pl_tls_write(struct pl_tls *tls, struct pl_bytes plain)
{
    size_t len;

    if (plain.len == 0)
        return 0;
    if (tls->records >= tls->keys->records_max)
        renew_key(tls);
    tls->records += plain.len / RECORD_BYTES_MAX + 1;
    if (SSL_write_ex(tls->ssl, plain.data, plain.len, &len) == 1 && len == plain.len)
        return 0;
    ERR_clear_error();
    tls->is_shut = true;
    return PL_ENOMEM;
}

void pl_tls_shut(struct pl_tls *tls)
{
    if (!tls->open || tls->is_shut)
        return;
    tls->is_shut = true;
    (void)SSL_shutdown(tls->ssl); /* the end of the socket follows in any case */
    ERR_clear_error();
}

/* --- what connections have in common --- */

/* Carry what one end has written to the other. False: that does not understand it. */
static bool carry(struct pl_buf *from, struct pl_tls *to)
{
    struct pl_bytes in = pl_buf_view(from);
    size_t len;
    char byte;
    int rc = pl_tls_read(to, &in, &byte, 1, &len, NULL);

    pl_buf_clear(from);
    return rc == 0;
}

/*
 * OpenSSL makes a context even when it had no memory for some of its algorithms, and then no handshake ever succeeds. So
 * one is tried.
 */
static bool can_talk(struct pl_tls_keys *keys)
{
    struct pl_buf from_a = { 0 }, from_b = { 0 };
    struct pl_tls *a = NULL, *b = NULL;
    bool good = pl_tls_new(keys, true, &from_a, &a) == 0 && pl_tls_new(keys, false, &from_b, &b) == 0 &&
                carry(&from_a, b) && carry(&from_b, a) && carry(&from_a, b) && pl_tls_is_open(a) &&
                pl_tls_is_open(b);

    pl_tls_free(a);
    pl_tls_free(b);
    pl_buf_deinit(&from_a);
    pl_buf_deinit(&from_b);
    return good;
}

/* It has no context yet. */
static int new_keys(struct pl_tls_keys **out, struct pl_reason *why)
{
    struct pl_tls_keys *keys;
    int rc = pl_openssl_load(why);

    if (rc != 0)
        return rc;
    keys = calloc(1, sizeof *keys);
    if (keys == NULL)
        return PL_ENOMEM;
    pthread_mutex_init(&keys->lock, NULL);
    keys->records_max = RECORDS_OF_KEY;
    keys->method = new_method();
    if (keys->method == NULL) {
        pl_tls_keys_free(keys);
        return PL_ENOMEM;
    }
    *out = keys;
    return 0;
}

int pl_tls_keys_new(const struct pl_secrets *secrets, struct pl_tls_keys **out, struct pl_reason *why)
{
    struct pl_tls_keys *keys;
    int rc = new_keys(&keys, why);
    bool good;

    if (rc != 0)
        return rc;
    PL_ASSERT(secrets->count > 0);
    keys->context = new_context();
    good = keys->context != NULL;
    for (; good && keys->count < secrets->count; keys->count++)
        good = derive(&secrets->each[keys->count], "perilune peers: key", keys->each[keys->count].key) &&
               derive(&secrets->each[keys->count], "perilune peers: name", keys->each[keys->count].name);
    ERR_clear_error();
    if (!good || !can_talk(keys)) {
        pl_tls_keys_free(keys);
        return pl_reason_set(why, PL_ENOMEM,
                             "OpenSSL makes no connection with the cluster's secret: it has no memory, or "
                             "openssl.cnf forbids TLS 1.3 or its %s",
                             cipher_suite);
    }
    *out = keys;
    return 0;
}

int pl_tls_keys_new_server(const char *chain_path, const char *key_path, struct pl_tls_keys **out,
                           struct pl_reason *why)
{
    struct pl_tls_keys *keys = NULL;
    int rc = new_keys(&keys, why);

    if (rc == 0)
        rc = pl_certificate_load(chain_path, key_path, &keys->context, why);
    if (rc == 0)
        *out = keys;
    else
        pl_tls_keys_free(keys);
    return rc;
}

int pl_tls_keys_new_client(const char *authorities_path, struct pl_tls_keys **out, struct pl_reason *why)
{
    struct pl_tls_keys *keys = NULL;
    int rc = new_keys(&keys, why);

    if (rc == 0)
        rc = pl_certificate_load_authorities(authorities_path, &keys->context, why);
    if (rc == 0)
        *out = keys;
    else
        pl_tls_keys_free(keys);
    return rc;
}

void pl_tls_keys_set_authority_flag(struct pl_tls_keys *keys, const char *flag)
{
    keys->authority_flag = flag;
}

int pl_tls_keys_reload(struct pl_tls_keys *keys, const char *chain_path, const char *key_path,
                       struct pl_reason *why)
{
    SSL_CTX *old = keys->context, *context;
    int rc = pl_certificate_load(chain_path, key_path, &context, why);
    time_t now = time(NULL);
    const char *flaw;

    if (rc != 0)
        return rc;
    /* If the old one is not valid either, nothing is lost, and this machine's clock may be wrong. */
    flaw = pl_certificate_check_dates(context, now);
    if (flaw != NULL && pl_certificate_check_dates(old, now) == NULL) {
        SSL_CTX_free(context);
        return pl_reason_set(why, PL_ECONFIG, "the certificate in %s %s", chain_path, flaw);
    }
    pthread_mutex_lock(&keys->lock);
    keys->context = context;
    pthread_mutex_unlock(&keys->lock);
    SSL_CTX_free(old);
    return 0;
}

time_t pl_tls_keys_expiry(const struct pl_tls_keys *keys)
{
    return pl_certificate_expiry(keys->context);
}
