/** The wait-for graph. It draws each finding, and folds all other waits into groups of similar names. */
import type { FindingOut, GroupOut } from "../../protocol/http/inspection.ts";
import { pace, readList, useLive } from "../data/live.ts";
import { searchUrl } from "../data/route.ts";
import { isAboutWait, useSummary } from "../data/summary.ts";
import { BoxLink, chainOf, channelBox, Diagram, stateBox, type Box } from "../parts/diagram.tsx";
import { Channel, Party, partyText, StateLink } from "../parts/names.tsx";
import { Head, Progress, Section } from "../parts/page.tsx";
import { brief, Coverage } from "../parts/status.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { Age, count, duration, number } from "../parts/time.tsx";

const drawnMax = 12;
const namesMax = 3;

export function WhoWaits() {
  const { things, findings, pages } = useSummary();
  const live = useLive((get) => readList<GroupOut>(get, { path: "/waits", member: "Groups" }, pages), pace.slow, pages);
  const groups = live.data && addUp(live.data.items);
  const stuck = things.filter(({ Kind }) => isAboutWait(Kind));
  const fine = groups?.filter(({ Oldest }) => !stuck.some(({ Members }) => Members.includes(Oldest))) ?? [];
  const title =
    stuck.length > 0 ? `Waiting is stuck in ${count(stuck.length, "place")}` : "No wait is known to be stuck";
  return (
    <>
      <Head title={findings.data ? title : "Who waits"} text="An arrow goes from who waits to what it waits for." />
      <div class="box">
        {stuck.slice(0, drawnMax).map(part)}
        {fine.length > 0 && (
          <div class="part">
            <h2 class="finding">{count(fine.length, "group is fine", "groups are fine")}</h2>
            <Diagram chains={fine.slice(0, drawnMax).map(chainOfGroup)} />
          </div>
        )}
      </div>
      <Coverage />
      <Section title="Groups by name" more={live.data?.rest[0] && "only the examined states"}>
        <Progress of={live} />
        <Table columns={columns} items={groups} empty="Nobody waits at a channel." />
      </Section>
    </>
  );
}

function part(finding: FindingOut) {
  const { Kind, Members, Chan = "", Links, Since } = finding;
  const waiters = Members.slice(0, Kind === "full" ? 2 : 1).map((id) => [stateBox(id), channelBox(Chan)]);
  const end: Box[] = [channelBox(Chan), { text: Kind === "full" ? "nobody takes" : "nobody known", look: "nobody" }];
  const names = Members.slice(0, Links ? undefined : namesMax).map((id, n) => [n > 0 && ", ", <StateLink id={id} />]);
  return (
    <div class="part stuck">
      <div class="finding">
        <h2>{[brief(finding), " for ", <Age at={Since} />]}</h2>
        <small>
          {[names, Members.length > names.length && " and more", Chan && [" at ", <Channel name={Chan} />]]}
        </small>
      </div>
      <Diagram chains={Links?.map(chainOf) ?? [...waiters, end]} isRing={Kind === "circle"} />
    </div>
  );
}

/** Each page of the response has its own part of a group. */
function addUp(parts: GroupOut[]): GroupOut[] {
  const oldestFirst = parts.toSorted((a, b) => a.Since - b.Since);
  return [...Map.groupBy(oldestFirst, ({ States, Op, Chans }) => JSON.stringify([States, Op, Chans])).values()]
    .map((all) => ({ ...all[0]!, Count: all.reduce((sum, { Count }) => sum + Count, 0) }))
    .sort((a, b) => b.Count - a.Count);
}

const groupBox = (view: string, text: string): Box => ({ text, url: searchUrl(view, text.replace(/\*.*/s, "")) });

function chainOfGroup({ States, Chans, Partners }: GroupOut): Box[] {
  const partner = Partners.slice(0, 1).map((who) => (who.ID ? stateBox(who.ID) : { text: partyText(who) }));
  return [
    { ...groupBox("states", States), look: "many" },
    { ...groupBox("channels", Chans), look: "chan" },
    ...partner,
  ];
}

const columns: Columns<GroupOut> = {
  Names: ({ States }) => <BoxLink {...groupBox("states", States)} />,
  At: ({ Op, Chans }) => [
    Op === "recv" && "<-",
    <BoxLink {...groupBox("channels", Chans)} look="chan" />,
    Op === "send" && "<-",
  ],
  Waiting: ({ Count }) => number(Count),
  Partner: ({ Partners: [who] }) => (who ? <Party who={who} /> : "–"),
  "Usual wait": ({ UsualMs }) => (UsualMs === undefined ? "–" : duration(UsualMs)),
  "Oldest now": ({ Since }) => <Age at={Since} />,
};
