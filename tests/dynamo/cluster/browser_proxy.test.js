// SPDX-License-Identifier: MIT
// The console behind nginx. PL_QUICK skips these tests, because only the long tier has nginx.
import "../../console/proxy.js";
