/** Finds runs by a part of their IDs or by a label, and states and channels by their beginning. Enter opens the first. */
import { useState } from "preact/hooks";
import type { ChannelOut, StateOut } from "../../protocol/http/responses.ts";
import type { RunSummaryOut } from "../../protocol/http/runs.ts";
import { pace, readList, startAt, useLive, type Get } from "../data/live.ts";
import { channelUrl, runOrStateUrl, searchUrl } from "../data/route.ts";
import { queryFor } from "../data/runs.ts";
import { Channel, StateLink } from "./names.tsx";

async function lookUp(get: Get, text: string) {
  const range = { from: startAt(text), limit: 5 };
  const states = await readList<StateOut>(get, { path: "/state", member: "States", ...range }, 1);
  const channels = await readList<ChannelOut>(get, { path: "/channel", member: "Channels", ...range }, 1);
  const beginning = states.items.map(({ ID }) => ID);
  // The index has no parts of IDs, so only a text that begins no name is worth a scan.
  const ids = beginning.length > 0 ? beginning : await runsWith(get, text);
  return { text, ids, chans: channels.items.map(({ Chan }) => Chan) };
}

async function runsWith(get: Get, text: string): Promise<string[]> {
  const query = { where: queryFor(text), order: "newest" };
  const runs = await readList<RunSummaryOut>(get, { path: "/run/query", member: "Runs", query, limit: 5 }, 1);
  return runs.items.map(({ ID }) => ID);
}

export function Find() {
  const [typed, setText] = useState("");
  const text = typed.trim();
  const { data } = useLive((get) => lookUp(get, text), text ? pace.slow : pace.off, text);
  const { ids = [], chans = [] } = data?.text === text ? data : {};
  function open(event: Event) {
    event.preventDefault();
    location.assign(ids.map(runOrStateUrl)[0] ?? chans.map(channelUrl)[0] ?? searchUrl("runs", text));
    setText("");
  }
  return (
    <form role="search" autocomplete="off" onSubmit={open}>
      <input
        id="find"
        aria-label="Find"
        placeholder="Find"
        value={typed}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <div class="found box" onClick={() => setText("")}>
        {[ids.map((id) => <StateLink id={id} />), chans.map((name) => <Channel name={name} />)]}
      </div>
    </form>
  );
}
