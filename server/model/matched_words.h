/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_MATCHED_WORDS_H
#define PL_MODEL_MATCHED_WORDS_H

/*
 * Parts of error messages by which the commands and the cache decide, because the error's code says too little.
 * Other releases write and read them too, so they never change.
 */
#define PL_WORDS_REQUIRES_TLS "this port requires TLS"
#define PL_WORDS_LACKS_CLAUSE " does not take " /* between a verb and the quoted clause */
#define PL_WORDS_NO_RENAMING  "a table cannot be renamed"

#endif
