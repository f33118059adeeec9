/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_ERRAND_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_ERRAND_H

#include "model/errand.h"

#include <lua.h>

/* perilune.hash_password, perilune.check_password and perilune.check_jwt. */
int pl_errand_hash_password(lua_State *L);
int pl_errand_check_password(lua_State *L);
int pl_errand_check_jwt(lua_State *L);

/** Say who checks the tokens of an embedding program's own code. `check` fills in the answer. Both may raise. */
struct pl_errand_host {
    void (*check)(lua_State *L, struct pl_errand *errand);
};
void pl_errand_host_set(lua_State *L, const struct pl_errand_host *host);

#endif
