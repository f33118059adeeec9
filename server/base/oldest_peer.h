/* SPDX-License-Identifier: MIT */
#ifndef PL_BASE_OLDEST_PEER_H
#define PL_BASE_OLDEST_PEER_H

#include "base/feature.h"

/*
 * The oldest release that may run in one cluster with this one, and a feature that it has and all earlier releases lack. HELLO
 * shows that feature, and a database must have it before such nodes are admitted (daemon/membership/gate.c). No other code
 * compares releases, so whatever serves only nodes before this one can be deleted.
 */
#define PL_OLDEST_PEER_RELEASE "0.7.0"
#define PL_OLDEST_PEER_FEATURE PL_FEATURE_RELEASE_7

#endif
