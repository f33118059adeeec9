/* SPDX-License-Identifier: MIT */
#ifndef PL_MODEL_TEXT_ASSIGNED_H
#define PL_MODEL_TEXT_ASSIGNED_H

#include <stdint.h>

/** Is `c` a character of Unicode 15.0, whichever version the system's utf8proc has? */
bool pl_unicode_is_assigned(int32_t c);

#endif
