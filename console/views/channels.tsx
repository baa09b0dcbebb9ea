/** All channels that have places, values or a queue, or are closed. */
import type { ChannelOut } from "../../protocol/http/responses.ts";
import { startAt } from "../data/live.ts";
import { route } from "../data/route.ts";
import { rights } from "../data/session.ts";
import { useSummary } from "../data/summary.ts";
import { askToMake } from "../parts/actions.tsx";
import { Flag } from "../parts/status.tsx";
import { Channel, WaitLine } from "../parts/names.tsx";
import { Button, Head } from "../parts/page.tsx";
import { Filter, List, noMatch, type Columns } from "../parts/table.tsx";
import { Age, count, number } from "../parts/time.tsx";

const stuckMax = 12;

export function describe({ Closed, Senders, Receivers, Buffer, Values }: ChannelOut): string {
  if (Closed) return "Closed.";
  const senders = Senders && count(Senders, "sender waits.", "senders wait.");
  const receivers = Receivers && count(Receivers, "receiver waits.", "receivers wait.");
  return [Buffer && Values >= Buffer && "Full.", senders, receivers].filter(Boolean).join(" ") || "Nobody waits.";
}

const columns: Columns<ChannelOut> = {
  Channel: ({ Chan }) => <Channel name={Chan} />,
  "In line": (chan) => [describe(chan), <Flag about={({ Chan }) => Chan === chan.Chan} />],
  Oldest: ({ OldestWaiter }) => (OldestWaiter ? <Age at={OldestWaiter} /> : "–"),
  Places: ({ Buffer, Values }) => (Buffer || Values ? `${number(Values)} of ${number(Buffer)}` : "–"),
};

export function Channels() {
  const { q } = route.use().query;
  const stuck = useSummary().things.flatMap(({ Chan, Links }) => Links?.map((link) => link.Chan) ?? Chan ?? []);
  const names = stuck.slice(0, stuckMax).map((name) => <Channel name={name} />);
  const source = { path: "/channel", member: "Channels", query: { internal: false }, from: startAt(q) };
  return (
    <>
      <Head
        title="Channels"
        text="By name, without the internal channels of runs. A channel without places exists while somebody waits on it."
      >
        {rights.get()?.Write.length !== 0 && <Button text="Make a channel…" run={askToMake} />}
      </Head>
      {names.length > 0 && <WaitLine parts={[<b class="bad">Stuck:</b>, names]} />}
      <Filter hint="Beginning of a name" />
      <div class="box">
        <List
          columns={columns}
          source={source}
          keyOf={({ Chan }) => Chan}
          empty={q ? noMatch : "No channel is in use."}
        />
      </div>
    </>
  );
}
