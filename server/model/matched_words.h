/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_MATCHED_WORDS_H
#define PL_MODEL_MATCHED_WORDS_H

/*
 * Parts of error messages by which nodes, commands and clients decide, because the error's code says too little.
 * Other releases write and read them too, so they never change.
 */

/* Connections. */
#define PL_WORDS_REQUIRES_TLS "this port requires TLS"
#define PL_WORDS_NO_AUTH      "AUTH is not needed" /* the server has no access keys */

/* Requests. */
#define PL_WORDS_DATABASE_TIME                                                                               \
    "the database's time is " /* ends the message of PL_EDEADLINE, with that time */
#define PL_WORDS_CALL_WAITS          "the procedure waits" /* see model/call_wait.h */
#define PL_WORDS_UNFINISHED_SLICE    "the items are still being migrated: try again"
#define PL_WORDS_BEING_FILLED        " is being filled: retry " /* after the name of a unique global index */
#define PL_WORDS_BACKFILLING         "Cannot read from backfilling "
#define PL_WORDS_BACKFILLING_VECTORS "Cannot search backfilling vector index: "

/* Nodes. */
#define PL_WORDS_DRAINING        "still draining " /* NODE REMOVE asks to be sent again */
#define PL_WORDS_FOREIGN_CLUSTER "are of different clusters"
#define PL_WORDS_NUMBER_IN_USE   " both are number "
#define PL_WORDS_NAME_IN_USE     "the name %s is in use: start the node with another --name"

/* Global tables. All their states have the same error code, as in "Carts in eu is detached". */
#define PL_WORDS_IS(state_name) " is " state_name
#define PL_WORDS_DETACHED       "detached"
#define PL_WORDS_IS_DETACHED    PL_WORDS_IS(PL_WORDS_DETACHED)
#define PL_WORDS_ADD_FORCE      "add FORCE" /* `perilune region` shows its flag instead */

#endif
