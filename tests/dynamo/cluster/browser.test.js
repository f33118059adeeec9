// SPDX-License-Identifier: MIT
// The console in one headless Chromium. These tests start rings, so they run with the other tests of several nodes.
import "../../console/data.js";
import "../../console/operations.js";
import "../../console/outages.js";
import "../../console/schedule.js";
