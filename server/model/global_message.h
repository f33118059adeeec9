/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_GLOBAL_MESSAGE_H
#define PL_MODEL_GLOBAL_MESSAGE_H

/**
 * How an error message names the state of a global table, as in "Carts in eu is detached". All states have the same error
 * code, so `perilune region` looks for these words. Older releases write and read them too, so they must not change.
 */
#define PL_GLOBAL_IS(state_name) " is " state_name
#define PL_GLOBAL_DETACHED_NAME  "detached"
#define PL_GLOBAL_IS_DETACHED    PL_GLOBAL_IS(PL_GLOBAL_DETACHED_NAME)

#endif
