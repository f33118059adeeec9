// SPDX-License-Identifier: MIT
// The views of data, and access to them. These files share one browser. With PL_SPARE=1, all of it runs at a node of a ring.
import "./tables.js";
import "./items.js";
import "./grid.js";
import "./searches.js";
import "./text_search.js";
import "./conflicts.js";
import "./forms.js";
import "./deletion.js";
import "./workbench.js";
import "./statements.js";
import "./procedures.js";
import "./access.js";
