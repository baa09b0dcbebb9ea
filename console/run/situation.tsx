/** The top of a run's page: what the run does now or why it has stopped, what helps, and with whom it waits. */
import { explain } from "../../runs/views/explanation.ts";
import { channelPath, statePath } from "../../protocol/http/paths.ts";
import type { WaitersOut, WaitOut, WhyOut } from "../../protocol/http/inspection.ts";
import { ownerOf } from "../../protocol/names.ts";
import type { LimitWaitOut, RunOut } from "../../protocol/http/runs.ts";
import { pace, useLive } from "../data/live.ts";
import { channelUrl } from "../data/route.ts";
import { chainOf, Diagram } from "../parts/diagram.tsx";
import { Channel, Party, StateLink, WaitLine } from "../parts/names.tsx";
import { Link, Section } from "../parts/page.tsx";
import { Age, number } from "../parts/time.tsx";
import { Explained, useSurroundings, waitLine } from "./explanation.tsx";

const waitsMax = 4;
const waitersMax = 8;

export function Situation({ run }: { run: RunOut }) {
  const { ID, Status, Limit } = run;
  const hasWaits = Status === "waiting" || Status === "paused";
  const live = useLive((get) => get<WhyOut>(`${statePath(ID)}/why`), hasWaits ? pace.steady : pace.off, run.Version);
  // The explanation can be older than the run, so it counts only while both have the same status.
  const current = hasWaits && live.data?.Status === Status ? live.data : undefined;
  // For a paused run, it adds only that the run's offers are suspended.
  const why = Status === "waiting" || current?.Waits.some(({ Suspended }) => Suspended) ? current : undefined;
  const situation = why ? { run, why } : { run };
  const links = why?.Circle?.Links ?? why?.Links ?? [];
  const explanation = explain({ ...situation, ...useSurroundings(situation) });
  const waits = why?.Waits.filter(({ Routine, Chan }) => !Limit && !Routine && Chan && ownerOf(Chan) === undefined);
  const inLine = waits?.filter(({ Suspended }) => !Suspended);
  return (
    <>
      <section aria-label="Situation" class={`box why ${explanation.isStuck ? "stuck" : ""}`}>
        <Explained id={ID} run={run} explanation={explanation} />
        {Limit && <Holders limit={Limit} />}
        {why && inLine?.slice(0, waitsMax).map((wait) => [waitLine(why, wait), <Line id={ID} wait={wait} />])}
        {run.Codec && (
          <p class="soft">
            The codec {run.Codec} hides the values and steps of this run from the nodes. The command slct run show with
            --codec shows them.
          </p>
        )}
      </section>
      {links.some((link) => link.ID !== ID) && (
        <Section title="Who waits for whom">
          <Diagram chains={links.map(chainOf)} isRing={!!why?.Circle} />
        </Section>
      )}
    </>
  );
}

function Holders({ limit: { Holders: runs = [], InUse } }: { limit: LimitWaitOut }) {
  if (!runs[0]) return null;
  return (
    <WaitLine
      parts={[InUse === runs.length ? "held by" : "holders include", runs.map(({ ID }) => <StateLink id={ID} />)]}
    />
  );
}

/** The queue at a channel that the run shares with others. */
function Line({ id, wait: { Chan, Op, Place, Of = 1 } }: { id: string; wait: WaitOut }) {
  const chan = Chan ?? "";
  const path = `${channelPath(chan)}/waiters`;
  const { data } = useLive((get) => get<WaitersOut>(path, { limit: waitersMax }), pace.steady, path, Place, Of);
  const waiters = data?.Waiters.filter((one) => one.Op === Op) ?? [];
  if (Of === 1) return <p class="soft">Nobody else waits at {chan}.</p>;
  return (
    <div class="line">
      <p>
        {Place ? `This run is number ${number(Place)} of ${number(Of)}` : `This run is one of ${number(Of)}`} in line at{" "}
        <Channel name={chan} />:
      </p>
      <ol class="row boxed">
        {waiters.map(({ Who, Since, Priority }, n) => (
          <li aria-current={Who.ID === id}>
            <Party who={Who} />
            <small>{[`${n + 1}. for `, <Age at={Since} />, Priority && `, priority ${Priority}`]}</small>
          </li>
        ))}
        {Of > waiters.length && waiters[0] && (
          <li>
            <Link text={`and ${number(Of - waiters.length)} more`} to={channelUrl(chan)} />
          </li>
        )}
      </ol>
    </div>
  );
}
