/** The limits of workflows, steps, activities and takes, and who waits at each. */
import { rulePrefix } from "../../protocol/frozen/limits.ts";
import { namespaceOf, splitId } from "../../protocol/frozen/names.ts";
import type { KeyUseOut, UseOut } from "../../protocol/http/inspection.ts";
import type { LimitsOut } from "../../protocol/limits.ts";
import { statePath } from "../../protocol/http/paths.ts";
import { boundOutText, limitNameOf, limitRows, limitTexts, type LimitRow } from "../../runs/views/limits.ts";
import { pace, useLive, type Get } from "../data/live.ts";
import { moreText, readSpaces } from "../data/namespaces.ts";
import { limitUrl, route } from "../data/route.ts";
import { LimitButtons } from "../parts/limit-actions.tsx";
import { Party } from "../parts/names.tsx";
import { Facts, Head, Link, Progress, Section } from "../parts/page.tsx";
import { Table, type Columns } from "../parts/table.tsx";
import { count, Countdown, number } from "../parts/time.tsx";

const waitersMax = 100;

/** The request of `slct limit ls`. Without a namespace it also has the limits for takes of all namespaces. */
async function readLimits(get: Get, space: string) {
  const query = { namespace: space.slice(0, -1) || undefined, takes: true, use: true };
  const { Limits } = await get<LimitsOut>("/limit", query);
  if (Limits.some(({ Use }) => Use === undefined))
    throw new Error("This node does not count the use of limits. Open the console at another node.");
  return Limits.map((limit) => ({ id: limit.Use?.ID ?? "", limit })).filter(({ id }) => namespaceOf(id) === space);
}

async function readAll(get: Get) {
  const { spaces, areAll } = await readSpaces(get, rulePrefix);
  const all = (await Promise.all(spaces.map((space) => readLimits(get, space)))).flat();
  const rows = all
    .sort((a, b) => limitNameOf(a.id).localeCompare(limitNameOf(b.id), "en"))
    .flatMap(({ id, limit }) => limitRows([limit]).map((row) => ({ id, limit, row })));
  return { rows, areAll, mayRead: spaces.length > 0, total: all.length };
}

const Value = ({ text }: { text: string }) => (parseInt(text) === 0 ? <span class="bad">{text} (stopped)</span> : text);

const columns: Columns<{ id: string; limit: LimitRow; row: LimitRow }> = {
  Limit: ({ id, row }) => <Link text={limitNameOf(id)} to={limitUrl(id, row.Key)} look="name" />,
  Kind: ({ row }) => row.Kind,
  For: ({ row }) => limitTexts.for(row),
  Value: ({ row }) => <Value text={row.Value} />,
  Declared: ({ row }) => limitTexts.declared(row) || "–",
  "In use": ({ row }) => limitTexts.inUse(row) || "–",
  Waiting: ({ id, row }) => <Link text={limitTexts.waiting(row) || "show"} to={limitUrl(id, row.Key)} />,
  Actions: ({ id, limit, row }) => <LimitButtons id={id} limit={limit} ofKey={row.Key} />,
};

export function Limits() {
  const live = useLive(readAll, pace.steady);
  const { rows, areAll = true, mayRead, total = 0 } = live.data ?? {};
  const empty = mayRead
    ? "No worker has declared a limit, and no step uses one now."
    : "You may not read limits. That needs the right read slct.limit/.";
  return (
    <>
      <Head
        title={mayRead ? count(total, "limit") : "Limits"}
        text="How many runs or steps may work at once, or start in a period."
      />
      <Progress of={live} />
      <div class="cards">
        <Section title="Limits" more="the numbers are the sums of all keys">
          <Table columns={columns} items={rows} empty={empty} />
        </Section>
      </div>
      {!areAll && <p class="soft">{moreText}</p>}
    </>
  );
}

const heldUntil = (use: KeyUseOut | undefined) => ((use?.RestsUntil ?? 0) > Date.now() ? use?.RestsUntil : undefined);

const keyColumns: Columns<KeyUseOut> = {
  Key: ({ ID, Key = "" }) => <Link text={Key || "no key"} to={limitUrl(ID, Key || undefined)} look="name" />,
  Value: (use) => [<Value text={boundOutText(use)} />, heldUntil(use) && " (held)"],
  "In use": ({ InUse, Period }) => (Period === undefined ? number(InUse) : "–"),
  Waiting: ({ Waiting }) => number(Waiting),
};

const waiterColumns: Columns<UseOut["Waiters"][number] & { place: number }> = {
  Run: ({ Who }) => <Party who={Who} />,
  Priority: ({ Priority = 0 }) => Priority,
  Place: ({ place }) => place,
};

/** @param name the ID of the limit's state */
export function LimitView({ name: id }: { name: string }) {
  const key = route.use().query["key"] || undefined;
  const live = useLive((get) => get<UseOut>(statePath(id, "/use"), { key, limit: waitersMax }), pace.quick, key);
  // A token may have the right to a limit for takes, and not to the list.
  const known = useLive((get) => readLimits(get, namespaceOf(id)), pace.steady);
  const limit = known.data?.find((one) => one.id === id)?.limit;
  const use = live.data;
  if (known.data && !limit && use?.Keys.length === 0)
    return (
      <Head title={`There is no limit ${limitNameOf(id)}`} text="The limit of a step exists only while it is in use." />
    );
  const row = limit && { ...limit, ...(use && { Use: { ID: id, ...use } }) };
  const facts = row && {
    Kind: row.Kind,
    For: limitTexts.for(row),
    Value: <Value text={row.Value} />,
    Declared: limitTexts.declared(row),
    "In use": limitTexts.inUse(row),
    Waiting: limitTexts.waiting(row),
    Namespace: splitId(id).namespace,
  };
  const isHeld = heldUntil(use?.Keys.find(({ Key }) => Key === undefined)) !== undefined;
  return (
    <>
      <Head title={`Limit ${limitNameOf(id)}`} text={<Link text="All limits" to="#/limits" />}>
        {limit && <LimitButtons id={id} limit={limit} isHeld={isHeld} />}
      </Head>
      <Progress of={live} />
      {facts && (
        <Section title="Now">
          <Facts of={facts} />
        </Section>
      )}
      {use && <Queue id={id} use={use} limit={limit} />}
      {use?.Keys.some(({ Key }) => Key !== undefined) && (
        <div class="cards">
          <Section title="Keys" more="up to 100 that are in use, the longest queue first">
            <Table columns={keyColumns} items={use.Keys} />
          </Section>
        </div>
      )}
    </>
  );
}

function Queue({ id, use, limit }: { id: string; use: UseOut; limit: LimitRow | undefined }) {
  const { Key, Keys, Holders, Waiters } = use;
  const own = Keys.find((one) => one.Key === Key);
  const until = heldUntil(own);
  const ofKey = Key === undefined ? "" : ` for the key ${Key}`;
  const isCut = (own?.Waiting ?? 0) > Waiters.length && Waiters.length === waitersMax;
  return (
    <>
      {Key !== undefined && limit && (
        <div class="row spread">
          <h2>
            Key {Key}
            {own && [": ", <Value text={boundOutText(own)} />]}
          </h2>
          <LimitButtons id={id} limit={limit} ofKey={Key} isHeld={until !== undefined} />
        </div>
      )}
      {until && (
        <p class="banner">
          A step holds this queue for another <Countdown at={until} />.
        </p>
      )}
      {Holders.length > 0 && (
        <Section
          title="Who has a permit"
          more={own && own.InUse > Holders.length && `some of ${number(own.InUse)} permits`}
        >
          <p class="row names">
            {Holders.map((who) => (
              <Party who={who} />
            ))}
          </p>
        </Section>
      )}
      <Section title="Who waits" more={isCut && `the first ${waitersMax} of ${number(own?.Waiting ?? 0)}`}>
        <Table
          columns={waiterColumns}
          items={Waiters.map((one, at) => ({ ...one, place: at + 1 }))}
          empty={`Nobody waits${ofKey}.`}
        />
      </Section>
    </>
  );
}
