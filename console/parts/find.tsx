/** Finds runs, states and channels by the beginning of their names. Enter opens the first. */
import { useState } from "preact/hooks";
import type { ChannelOut, StateOut } from "../../protocol/responses.js";
import { pace, readList, startAt, useLive, type Get } from "../data/live.js";
import { channelUrl, runOrStateUrl, searchUrl } from "../data/route.js";
import { Channel, StateLink } from "./names.js";

async function lookUp(get: Get, text: string) {
  const range = { from: startAt(text), limit: 5 };
  const states = await readList<StateOut>(get, { path: "/state", member: "States", ...range }, 1);
  const channels = await readList<ChannelOut>(get, { path: "/channel", member: "Channels", ...range }, 1);
  return { text, ids: states.items.map(({ ID }) => ID), chans: channels.items.map(({ Chan }) => Chan) };
}

export function Find() {
  const [text, setText] = useState("");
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
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <div class="found box" onClick={() => setText("")}>
        {[ids.map((id) => <StateLink id={id} />), chans.map((name) => <Channel name={name} />)]}
      </div>
    </form>
  );
}
