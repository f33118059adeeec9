/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_PASSWORD_H
#define PL_MODEL_PASSWORD_H

#include "model/errand.h"

/**
 * Hash or check a password with argon2id, and fill in the errand's answer. That takes 19 MiB, and tens of milliseconds. A stored hash
 * that is missing or unusable is wrong for every password, and takes as long as a usual one.
 */
void pl_password_run(struct pl_errand *errand);

/** True if both are equal, in a time that depends only on their lengths. */
bool pl_secrets_are_equal(struct pl_bytes a, struct pl_bytes b);

#endif
