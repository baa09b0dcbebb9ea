/**
 * Generates the last section of docs/guarantees.md from the constants. test/api/pages.test.ts compares it.
 */
import { unreadMax } from "../../select/handover/values.ts";
import { openMax } from "../../protocol/http/connection.ts";
import { defaultHttpOptions } from "../../api/http/http-server.ts";
import { defaultLimits as api } from "../../api/rules.ts";
import { bufferMax } from "../../api/wire/parts.ts";
import { extrasMax } from "../../api/wire/parts.ts";
import { ranges } from "../../api/wire/query.ts";
import { chanBytesMax } from "../../api/wire/values.ts";
import { labelBytesMax, labelsMax } from "../../protocol/labels.ts";
import { valueBytesMax } from "../../protocol/large-values.ts";
import { idBytesMax } from "../../protocol/names.ts";
import { unreadSignalsMax } from "../../runs/format/run.ts";
import { opLengthMax } from "../../sdk/interpreter/scope.ts";
import { selectsMax } from "../../sdk/interpreter/commit/selects.ts";
import { depthMax } from "../../sdk/values/stored/walk.ts";
import { concurrencyMax, itemsMax } from "../../sdk/workflow/operations/map.ts";
import { pollBytesMax } from "../../select/leases/demand.ts";
import { journalMax } from "../../select/states/journal.ts";
import { table } from "./markdown.ts";

const heading = "## Maximum sizes";

const count = (n: number) => n.toLocaleString("en-US");
const mebibytes = (bytes: number) => `${bytes / 1024 / 1024} MiB`;
const seconds = (ms: number) => `${count(ms / 1000)} s`;

const ofRuns = [
  [
    "the ID of a run",
    `${idBytesMax} bytes. The name of its workflow has letters, digits, \`_\`, \`-\` and \`.\``,
    "The start is refused.",
  ],
  ["one value, with a [store](sdk/values.md#large-values)", mebibytes(valueBytesMax), "The run is paused."],
  [
    "one commit: the input, new results, the carry of a loop, variables and sent values",
    `${mebibytes(api.bodyBytesMax)}, without large values`,
    "The run is paused, and its problem names the largest part.",
  ],
  [
    "the result of a run, without a store",
    `${mebibytes(api.bodyBytesMax / 2)}, because its commit has it twice`,
    "The run is paused.",
  ],
  ["the depth of a value", `${depthMax} levels, and 56 in Python`, "The value is refused."],
  ["an integer in a request over HTTP", "±(2^53−1)", "The request is refused."],
  ["the open waits and timers of a run, besides its calls", count(selectsMax - 1), "The run is paused."],
  ["the items of a map", `${count(itemsMax)}, and ${count(concurrencyMax)} at a time`, "The run is paused."],
  ["the nesting of branches and loops", `${opLengthMax} characters in the name of an operation`, "The run is paused."],
  ["the unread signals of a run, for each name", count(unreadSignalsMax), "400 `too_many`"],
  ["the listed values of a run, with those of earlier runs with its ID", count(unreadMax), "The run is paused."],
];

const ofRequests = [
  ["the body of a request", mebibytes(api.bodyBytesMax), "413 `too_large`"],
  [
    "the JSON values in a body",
    `${count(api.jsonValuesMax)}. Your own data may have that many for each 256 KiB, and in one object`,
    "400 `too_many`",
  ],
  ["the depth of a body", `${api.jsonDepthMax} levels`, "400 `too_deep`"],
  ["the ID of a state, the name of a channel", `${api.idBytesMax} bytes, ${chanBytesMax} bytes`, "400"],
  [
    "the selects of a state, the cases of a select",
    `${count(api.selectsMax)}, ${count(api.casesMax)}`,
    "400 `too_many`",
  ],
  ["each other list in a commit, such as `Spawn`", count(extrasMax), "400 `too_many`"],
  [
    "labels",
    `${labelsMax}. A name has ${labelBytesMax.name} bytes and no \`=\`, and a value ${labelBytesMax.value} bytes`,
    "400",
  ],
  ["the buffer of a channel", `${count(bufferMax)} values`, "400"],
  ["a journal", `${count(journalMax)} entries`, "400 `too_many`"],
  [
    "`wait`, `lease` and `max`",
    `${seconds(api.waitMaxMs)}, ${count(ranges.lease.max)} s and ${ranges.max.max}`,
    "The node uses the maximum.",
  ],
  ["a page of states, or a poll", `${mebibytes(pollBytesMax)}, plus one state`, "The next one has the rest."],
  ["the time to send a request", seconds(api.receiveTimeoutMs), "408"],
  [
    "the connections of a node",
    count(defaultHttpOptions.connectionsMax),
    "503 `overloaded`, except for probes and metrics",
  ],
  [
    "the open requests of an upgraded connection",
    `${count(openMax.requests)}, with ${openMax.bytes / 2 ** 20} MiB`,
    "503 `overloaded`. The SDK opens a further connection before that.",
  ],
];

/** The page, with this section in place of its last one. */
export function withMaximumSizes(page: string): string {
  const start = page.indexOf(`\n${heading}\n`);
  if (start < 0) throw new Error(`the page has no heading "${heading}"`);
  const note =
    "This table is generated from the source. Some of these maximums are [options of the nodes](configuration.md).";
  const rows = table(["what", "maximum", "beyond it"], [...ofRuns, ...ofRequests]);
  return `${page.slice(0, start)}\n${heading}\n\n${note}\n\n${rows}\n`;
}
