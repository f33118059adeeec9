/* SPDX-License-Identifier: MIT */
#ifndef PL_ENGINE_SCRIPT_LIBRARY_BIND_UNICODE_H
#define PL_ENGINE_SCRIPT_LIBRARY_BIND_UNICODE_H

#include <lua.h>

/** perilune.lower(text): the text in lower case and in Unicode's composed form (NFC). Raises unless it is UTF-8. */
int pl_unicode_lower(lua_State *L);

/** perilune.fold(text): Unicode's full case folding, in the composed form. Raises unless the text is UTF-8. */
int pl_unicode_fold(lua_State *L);

/** perilune.words(text): the list of the words of perilune.lower(text). */
int pl_unicode_words(lua_State *L);

/** perilune.terms(text): its distinct words without case and accents. Stored indexes depend on the results, so they must not change. */
int pl_unicode_terms(lua_State *L);

#endif
