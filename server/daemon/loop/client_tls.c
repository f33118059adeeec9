/* SPDX-License-Identifier: MIT */
#include "daemon/loop/client_tls.h"

/* An expired certificate does not stop the server: its clock may be wrong, and clients decide for themselves. */
static void log_loaded(const struct pl_client_tls *tls, const struct pl_logger *logger)
{
    time_t expiry = pl_tls_keys_expiry(tls->keys);
    struct tm parts = { 0 };
    char date[32] = "";

    if (gmtime_r(&expiry, &parts) != NULL)
        strftime(date, sizeof date, "%Y-%m-%dT%H:%M:%SZ", &parts);
    pl_log(logger, PL_LOG_INFO, "loaded the TLS certificate", "%s, valid until %s", tls->chain_path, date);
    if (expiry <= time(NULL))
        pl_log(logger, PL_LOG_WARN, "the TLS certificate has expired", "%s was valid until %s",
               tls->chain_path, date);
}

/* Zeroes if the file is missing, which loading it then reports. */
static struct stat stat_chain(const struct pl_client_tls *tls)
{
    struct stat status;

    return tls->chain_path != NULL && stat(tls->chain_path, &status) == 0 ? status : (struct stat){ 0 };
}

int pl_client_tls_open(struct pl_client_tls *tls, const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    int rc;

    if (tls->keys != NULL || (tls->chain_path == NULL && tls->key_path == NULL))
        return 0;
    tls->loaded = stat_chain(tls);
    if (tls->chain_path == NULL || tls->key_path == NULL)
        rc = pl_reason_set(&why, PL_ECONFIG, "TLS needs both --tls-cert and --tls-key");
    else
        rc = pl_tls_keys_new_server(tls->chain_path, tls->key_path, &tls->keys, &why);
    if (rc == 0)
        log_loaded(tls, logger);
    else
        pl_log(logger, PL_LOG_ERROR, "cannot start", "%s", pl_reason_text(&why, rc));
    return rc;
}

void pl_client_tls_reload(struct pl_client_tls *tls, const struct pl_logger *logger)
{
    struct pl_reason why = { { 0 } };
    struct stat status = stat_chain(tls);
    int rc;

    if (tls->keys == NULL)
        return;
    rc = pl_tls_keys_reload(tls->keys, tls->chain_path, tls->key_path, &why);
    if (rc != 0) {
        pl_log(logger, PL_LOG_ERROR, "kept the old TLS certificate", "%s", pl_reason_text(&why, rc));
        return;
    }
    tls->loaded = status;
    log_loaded(tls, logger);
}

void pl_client_tls_reload_if_changed(struct pl_client_tls *tls, const struct pl_logger *logger)
{
    struct stat status = stat_chain(tls);

    if (status.st_ino != tls->loaded.st_ino || status.st_ctim.tv_sec != tls->loaded.st_ctim.tv_sec ||
        status.st_ctim.tv_nsec != tls->loaded.st_ctim.tv_nsec)
        pl_client_tls_reload(tls, logger);
}
