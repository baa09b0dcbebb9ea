/**
 * docs/reference/client.md: `createClient`, the client, the handle of a run, and the other exports of `slct/client`.
 */
import type { Declarations, Described } from "./declarations.ts";
import { CallLists, code, exportsList, optionsList } from "./markdown.ts";
import { page, sectionsOf, without } from "./markdown.ts";

const module = "sdk/client.ts";

const sections = {
  "Start and read runs": "start startAndTell run getTimeline getValue listRuns countRuns subscribe",
  Promises: "resolve reject heartbeat",
  "Fork and change runs": "previewRetry previewResume fork previewFork changeRuns",
  Limits: "listLimits setLimit listDefinitions removeDefinition putLimit free",
  Channels: "select send recv makeChannel closeChannel getChannel listChannels channels deleteChannel deleteChannels",
  Inspection:
    "why listFindings listWorkers listQueues getHistory listTimers listWaits listWaiters listValues getTraffic " +
    "listEvents events getToken",
  States:
    "getState hasState getJournal listStates states countStates putState patchState deleteState pauseState " +
    "resumeState resumeStates poll takeLock extendLock unlockState pulse listLeases",
  Cluster: "cluster health ready metrics openapi backup addMember moveMember removeMember transferLeadership",
  Holds: "hold release listHolds",
  Fields: "namespace clusterVersion index",
};

export function clientPage(declarations: Declarations): string {
  const members = (type: string) => declarations.members(module, type);
  const [client, handle] = [members("Client"), members("StartedRun")];
  const [every, changes, reads] = [members("CallOptions"), members("MutationOptions"), members("ReadOptions")];
  const common = [...every, ...without(changes, every), ...without(reads, every)];
  const lists = new CallLists(common);
  return page(
    "Client reference",
    "the docstrings of `slct/client`",
    'A `Duration` is a number of milliseconds, or a string such as `"500ms"`, `"1h30m"` or `"3 days"`. Methods that send a request return a promise of the given type. A list has pages: pass its `Cursor` as `cursor` to get the next one. ' +
      "Types that end in `Out` are the responses of the [HTTP API](../states.md). [Error codes](errors.md) explains what the calls throw.",
    "## Options of `createClient`",
    optionsList(requiredFirst(members("ClientOptions"))),
    "The option `retry` has these fields:",
    optionsList(members("RetryOptions")),
    "## Options of most calls",
    optionsList(common),
    `These calls take only the options that are listed below them: ${namesWithout(client, "timeoutMs")}.`,
    "## The handle of a run",
    "`client.start` and `client.run` return the handle. Its methods have the types of the workflow.",
    lists.of("run.", handle),
    ...sectionsOf(client, sections).flatMap(([heading, calls]) => [`## ${heading}`, lists.of("client.", calls)]),
    "## Exports",
    exportsList(declarations.values(module)),
  );
}

function requiredFirst(options: readonly Described[]): Described[] {
  return [...options].sort((a, b) => Number(a.isOptional) - Number(b.isOptional));
}

/** The calls that have options, but not this one. */
function namesWithout(calls: readonly Described[], option: string): string {
  const lacks = (options: readonly Described[]) => options.length > 0 && options.every(({ name }) => name !== option);
  return [...new Set(calls.filter((call) => lacks(call.options())).map(({ name }) => code(name)))].join(", ");
}
