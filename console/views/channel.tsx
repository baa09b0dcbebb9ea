/** One channel: senders, places and receivers, and what has passed through it. */
import { ownerOf } from "../../protocol/names.ts";
import { channelPath, pageMax } from "../../protocol/http/paths.ts";
import type { ChannelOut } from "../../protocol/http/responses.ts";
import { changesByHand, type ChannelChange } from "../../runs/format/internal.ts";
import { isSlctError } from "../../sdk/client.ts";
import type { TrafficOut, ValuesOut, WaitersOut } from "../../protocol/http/inspection.ts";
import { pace, useLive, type Get } from "../data/live.ts";
import { route, searchUrl, urlWith } from "../data/route.ts";
import { mayWrite } from "../data/session.ts";
import { useFinding } from "../data/summary.ts";
import { askToClose, askToReceive, askToSend } from "../parts/actions.tsx";
import { Bars } from "../parts/bars.tsx";
import { question } from "../parts/dialog.tsx";
import { Nobody, Party, StateLink } from "../parts/names.tsx";
import { Button, Head, Link, Progress, Section } from "../parts/page.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { Age, duration, hourMs, minuteMs, moment, number } from "../parts/time.tsx";
import { describe } from "./channels.tsx";

const shownMax = 12;

async function load(get: Get, Chan: string, waitersMax: number) {
  const path = channelPath(Chan);
  const chan = await get<ChannelOut>(path).catch((error: unknown): ChannelOut => {
    if (!isSlctError(error, "not_found")) throw error;
    return { Chan, Buffer: 0, Values: 0, Senders: 0, Receivers: 0, Closed: false, OldestWaiter: null };
  });
  const [traffic, queues, buffer] = await Promise.all([
    get<TrafficOut>(`${path}/traffic`),
    chan.OldestWaiter ? get<WaitersOut>(`${path}/waiters`, { limit: waitersMax }) : { Waiters: [] },
    chan.Values ? get<ValuesOut>(`${path}/values`, { limit: shownMax }) : { Values: [] },
  ]);
  return { chan, traffic, waiters: queues.Waiters, values: buffer.Values };
}
type Loaded = Awaited<ReturnType<typeof load>>;

export function ChannelView({ name }: { name: string }) {
  const waitersMax = route.use().query["waiters"] === "all" ? pageMax : shownMax;
  const live = useLive((get) => load(get, name, waitersMax), pace.steady, waitersMax);
  const { data } = live;
  const isStuck = useFinding(({ Chan }) => Chan === name);
  const changes = changesByHand(name);
  const may = (change: ChannelChange) =>
    mayWrite(name) && changes.includes(change) && (change === "receive" || !data?.chan.Closed);
  const owner = changes.includes("close") ? undefined : ownerOf(name);
  const facts = [
    data && describe(data.chan),
    owner && [" It belongs to ", <StateLink id={owner} />, "."],
    changes.length === 0 && " It is internal, so you cannot change it here.",
  ];
  return (
    <>
      <Head title={<span class="chan">{name}</span>} text={facts}>
        {may("send") && <Button text="Send…" run={() => askToSend(name)} />}
        {may("receive") && <Button text="Receive…" run={() => askToReceive(name)} />}
        {may("close") && <Button text="Close…" run={() => askToClose(name)} />}
      </Head>
      <Progress of={live} />
      <div class={`meeting ${isStuck ? "stuck" : ""}`}>
        {data && [queue(data, "Senders"), places(data), queue(data, "Receivers")]}
      </div>
      {data && <Traffic {...data.traffic} />}
    </>
  );
}

function queue({ chan, waiters, traffic }: Loaded, side: "Senders" | "Receivers") {
  const shown = waiters.filter(({ Op }) => Op === (side === "Senders" ? "send" : "recv"));
  const more = chan[side] - shown.length;
  const rest = waiters.length > shownMax ? searchUrl("states", `<-${chan.Chan}`) : urlWith({ waiters: "all" });
  return (
    <Section title={side} more={number(chan[side])}>
      {shown.map(({ Who, Since, Priority }, n) => (
        <div class="row spread boxed">
          <Party who={Who} />
          <small>{[Priority && `priority ${Priority}, `, `number ${n + 1}, for `, <Age at={Since} />]}</small>
        </div>
      ))}
      {more > 0 && <Link text={`and ${number(more)} more`} to={rest} />}
      {chan[side] === 0 && (
        <div class="boxed">
          <Nobody text="Nobody waits on this side" />
        </div>
      )}
      {traffic[side].length > 0 && (
        <small class="row">
          So far:{" "}
          {traffic[side].map((who) => (
            <Party who={who} />
          ))}
        </small>
      )}
    </Section>
  );
}

function places({ chan: { Buffer, Values }, values }: Loaded) {
  const slots = Array.from({ length: Math.min(Math.max(Buffer, Values), shownMax) }, (_, n) => {
    const { Text, Bytes = 0 } = values[n] ?? {};
    const open = () => question.set({ title: `Value ${n + 1}, ${number(Bytes)} bytes`, text: <pre>{Text}</pre> });
    return Text ? <Button text={Text} run={open} /> : <span />;
  });
  return (
    <Section title="Places" more={Buffer ? `${number(Values)} of ${number(Buffer)} taken` : "none"}>
      {slots[0] ? <div class="slots">{slots}</div> : <p class="soft">Values go straight from sender to receiver.</p>}
      {values.map(
        ({ From, ReturnedAt }, n) =>
          ReturnedAt && (
            <small class="row">
              Value {n + 1} {From && ["of ", <Party who={From} />]} returned <Age at={ReturnedAt} /> ago.
            </small>
          ),
      )}
    </Section>
  );
}

const handOverColumns: Columns<TrafficOut["HandOvers"][number]> = {
  From: ({ From }) => From && <Party who={From} />,
  To: ({ To }) => <Party who={To} />,
  Ago: ({ At }) => <Age at={At} />,
  Waited: ({ WaitedMs }) => duration(WaitedMs),
};

const Traffic = ({ HandOvers, Minutes, KnownSince }: TrafficOut) => (
  <div class="columns">
    <Section title="Hand-overs">
      <Table columns={handOverColumns} items={HandOvers} empty={`None since ${moment(KnownSince)}.`} />
    </Section>
    <Section title="Sent per minute">
      <Bars
        points={Minutes.map(({ At, Sent }) => [At, Sent])}
        from={Date.now() - hourMs}
        stepMs={minuteMs}
        steps={60}
      />
    </Section>
  </div>
);
