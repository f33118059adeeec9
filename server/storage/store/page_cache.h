/* SPDX-License-Identifier: MIT */
#ifndef PL_STORAGE_STORE_PAGE_CACHE_H
#define PL_STORAGE_STORE_PAGE_CACHE_H

#include "base/bytes.h"

/**
 * Questions and advice to the kernel about bytes of a mapped file. They may begin anywhere: the kernel's pages have up to
 * 64 KiB, and so can be larger than LMDB's. Neither function waits for the disk.
 */

/** True if reading the bytes would wait for the disk. Only their first 8 MiB are sure to be checked. */
bool pl_page_cache_lacks(struct pl_bytes bytes);

/** Ask the kernel to read the bytes. */
void pl_page_cache_request(struct pl_bytes bytes);

#endif
