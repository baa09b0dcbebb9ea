/**
 * Runs pass a limit in their order, and none begins while an operator has stopped its workflow.
 */
import { between, type Facts, type Rule } from "../facts.ts";
import type { EventOf } from "../history.ts";

export const queueRules = {
  "limit-order": limitOrder,
  "priority-ignored": priorityIgnored,
  "stop-ignored": stopIgnored,
} satisfies Record<string, Rule>;

interface Queued extends EventOf<"started"> {
  readonly begin: EventOf<"begin">;
}

/** The runs that customers have started, with their first beginning. A verb can give a run another turn, or another life. */
function begunRuns(facts: Facts): Queued[] {
  return facts.all("started").flatMap((started) => {
    const begin = facts.all("begin").find(({ run }) => run === started.id);
    return begin && facts.verbsAt(begin.path, started, begin).length === 0 ? { ...started, begin } : [];
  });
}

/** Each pair of runs at one limit of 1, in which `first` began while `second` waited. A changed limit has another queue. */
function* rivals(facts: Facts): Iterable<readonly [first: Queued, second: Queued]> {
  const { main, changedLimit } = facts.program;
  if (main.concurrency !== 1) return;
  const change = changedLimit && facts.all("hired").find(({ worker }) => worker.version > 1);
  const runs = begunRuns(facts);
  for (const first of runs.filter(({ begin }) => begin.index < (change?.index ?? Infinity)))
    for (const second of runs) {
      const isRival = !main.isKeyed || first.begin.tenant === second.begin.tenant;
      if (isRival && second.atMs < first.begin.atMs && first.begin.index < second.begin.index) yield [first, second];
    }
}

/** Only code can compute a key, so a run from outside joins such a queue when a worker first sees it. */
function queuesLate({ program }: Facts, { way }: Queued): boolean {
  return way !== undefined && (program.main.isKeyed === true || program.changedLimit === "other key");
}

function* limitOrder(facts: Facts): Iterable<string> {
  for (const [first, second] of rivals(facts))
    if (first.priority === second.priority && second.index < first.index && !queuesLate(facts, second))
      yield `${first.id} has passed a limit of 1 before ${second.id}, which was started earlier`;
}

/** A worker that has died may have had the other run already. Nobody can know whether it had begun that. */
function* priorityIgnored(facts: Facts): Iterable<string> {
  for (const [first, second] of rivals(facts)) {
    const wasLost = between(facts.all("died"), first, second).length > 0;
    if (first.priority < second.priority && !wasLost && !queuesLate(facts, second))
      yield `${first.id} has passed a limit of 1 before ${second.id}, which waited with a higher priority`;
  }
}

/** A worker that has died before the stop may have had the run already. Nobody can know whether it had begun that. */
function* stopIgnored(facts: Facts): Iterable<string> {
  for (const started of begunRuns(facts)) {
    const { id, begin } = started;
    const stop = facts.all("stop").findLast(({ index }) => index < begin.index);
    if (!stop?.isStopped || stop.atMs === begin.atMs) continue;
    if (between(facts.all("died"), started, stop).length === 0) yield `${id} has begun while its workflow was stopped`;
  }
}
