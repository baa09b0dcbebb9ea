/**
 * Every behaviour suite: what runs on the engine alone and what runs on three nodes is the same.
 */
import "./state.ts";
import "./commit.ts";
import "./same-entry.ts";
import "./holding.ts";
import "./leases.ts";
import "./looking.ts";
import "./channels.ts";
import "./reads.ts";
