/**
 * The text of `slct chan show`: the values of a channel, and its senders and receivers in the order of service.
 */
import type { ValuesOut, WaitersOut } from "../../../protocol/http/inspection.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { readableJson } from "../../../runs/views/value-text.ts";
import type { ChannelOut } from "../../../sdk/client.ts";
import { since } from "./describe.ts";
import type { Columns } from "./output.ts";
import type { Shell } from "../shell.ts";
import { cut } from "./text.ts";
import { partyText } from "../why/text.ts";

type Waiter = WaitersOut["Waiters"][number];
type Value = ValuesOut["Values"][number];
type Placed<T> = T & { readonly place: number };

export interface ChannelFacts {
  readonly channel: ChannelOut;
  /** The first waiters and the first values. */
  readonly waiters: readonly Waiter[];
  readonly values: readonly Value[];
}

const valueColumnsMax = 60;

const valueColumns: Columns<Placed<Value>> = {
  "#": ({ place }) => `${place}`,
  FROM: ({ From }) => (From ? partyText(From) : ""),
  RETURNED: ({ ReturnedAt }) => (ReturnedAt === undefined ? "" : `${since(ReturnedAt)} ago`),
  VALUE: ({ Text, Bytes }) => cut(readableJson(Text, Bytes), valueColumnsMax),
};

function waiterColumns(title: string): Columns<Placed<Waiter>> {
  return {
    "#": ({ place }) => `${place}`,
    [title]: ({ Who }) => partyText(Who),
    PRIORITY: ({ Priority = 0 }) => `${Priority}`,
    FOR: ({ Since }) => since(Since),
  };
}

export function channelText({ channel, waiters, values }: ChannelFacts, out: Shell["out"]): string {
  const { Chan, Buffer, Values, Senders, Receivers, Closed } = channel;
  const table = <T>(items: readonly T[], total: number, columns: Columns<Placed<T>>) => {
    const rows = items.map((item, at) => ({ ...item, place: at + 1 }));
    const more = total > rows.length ? `and ${(total - rows.length).toLocaleString("en")} more\n` : "";
    return out.list(rows, columns, () => Chan) + more;
  };
  const side = (op: Waiter["Op"]) => waiters.filter(({ Op }) => Op === op);
  const facts = [
    Closed && "closed",
    Buffer > 0 && `buffer of ${Buffer}`,
    countText(Values, "value"),
    countText(Senders, "sender"),
    countText(Receivers, "receiver"),
  ];
  const parts = [
    `${out.plain(Chan)}: ${facts.filter(Boolean).join(", ")}\n`,
    table(values, Values, valueColumns),
    table(side("send"), Senders, waiterColumns("SENDER")),
    table(side("recv"), Receivers, waiterColumns("RECEIVER")),
  ];
  return parts.filter(Boolean).join("\n");
}
