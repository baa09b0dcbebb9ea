/** The frame of the console: the side bar, the state of the connection, and the view that the address names. */
import { render, type ComponentType } from "preact";
import { useEffect, useErrorBoundary, useLayoutEffect, useState } from "preact/hooks";
import { holdText } from "../protocol/http/holds.ts";
import type { TokenOut } from "../protocol/http/inspection.ts";
import { pace, refresh, useLive, type Get } from "./data/live.ts";
import { route } from "./data/route.ts";
import { client, logIndex, needsSignIn, rights, scopes, signIn } from "./data/session.ts";
import { Summary, useNewSummary, useSummary } from "./data/summary.ts";
import { menu, onKey, showKeys } from "./keys.tsx";
import { Overlay, question } from "./parts/dialog.tsx";
import { Find } from "./parts/find.tsx";
import { Icon } from "./parts/icon.tsx";
import { Button, Head, Progress, Switch } from "./parts/page.tsx";
import { moment, now, number } from "./parts/time.tsx";
import { RunView } from "./run/page.tsx";
import { ChannelView } from "./views/channel.tsx";
import { Channels } from "./views/channels.tsx";
import { SignIn } from "./views/doors.tsx";
import { WhoWaits } from "./views/graph.tsx";
import { Limits, LimitView } from "./views/limits.tsx";
import { Overview, sentence } from "./views/overview.tsx";
import { Playground } from "./views/playground.tsx";
import { ScheduleDetail, Schedules } from "./views/schedules.tsx";
import { StateView } from "./views/state.tsx";
import { States } from "./views/states.tsx";
import { Runs } from "./views/runs.tsx";
import { Timers } from "./views/timers.tsx";
import { Workers } from "./views/workers.tsx";

const views = new Map<string, ComponentType<{ name: string }>>([
  ["runs", Runs],
  ["run", RunView],
  ["overview", Overview],
  ["workers", Workers],
  ["limits", Limits],
  ["limit", LimitView],
  ["schedules", Schedules],
  ["schedule", ScheduleDetail],
  ["states", States],
  ["state", StateView],
  ["channels", Channels],
  ["channel", ChannelView],
  ["graph", WhoWaits],
  ["timers", Timers],
  ["playground", Playground],
]);

/** Reads the rights. After that it makes a linearizable read, since a node without a leader still serves stale reads. */
async function contact(get: Get): Promise<number> {
  const [prefix] = scopes();
  if (prefix === undefined) rights.set(await get<TokenOut>("/token"));
  else await client.listChannels({ prefix, limit: 1, retry: false });
  return Date.now();
}

function Console() {
  const live = useLive(contact, pace.steady);
  const isLost = live.error !== undefined;
  useEffect(() => {
    if (isLost) return refresh;
    const timer = setInterval(() => now.set(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [isLost]);
  if (live.error && needsSignIn(live.error)) return <SignIn refusal={live.error} />;
  return live.data ? <Frame lostAt={isLost && live.data} /> : <Progress of={live} />;
}

function Frame({ lostAt }: { lostAt: number | false }) {
  const { view, name } = route.use();
  const warning = lostAt && `No news from the cluster since ${moment(lostAt)}. What you see may have changed.`;
  return (
    <Summary.Provider value={useNewSummary()}>
      <aside>
        <a class="brand row" href="#/runs">
          <img src="/console/icon.svg" alt="" width="18" /> slct
        </a>
        <Find />
        <Menu current={view} />
        <Foot isLive={!lostAt} />
      </aside>
      <main class="stack">
        {warning && (
          <p class="banner" role="alert">
            {warning}
          </p>
        )}
        {view !== "overview" && <Trouble />}
        <View key={`${view}/${name}`} view={view} name={name} />
        <Overlay />
      </main>
    </Summary.Provider>
  );
}

/** What is wrong with the nodes, and what is held, shows on every page. */
function Trouble() {
  const { problems, holds } = useSummary();
  const texts = [...problems.map(sentence), ...holds.map(holdText)];
  if (texts.length === 0) return null;
  return (
    <p class="banner" role="alert">
      {texts[0]} {texts.length > 1 && `And ${texts.length - 1} more.`} <a href="#/overview">See the overview</a>
    </p>
  );
}

function View({ view, name }: { view: string; name: string }) {
  const [error] = useErrorBoundary() as [Error?, unknown?];
  useLayoutEffect(() => {
    document.title = `${name || view} · slct`;
    question.set(undefined);
    scrollTo(0, 0);
  }, []);
  if (view !== "overview" && scopes().length === 0)
    return <Head title="You may read no runs here" text="Ask for the right read, or sign in with another token." />;
  const Content = views.get(view);
  return Content && !error ? <Content name={name} /> : <Head title="This page cannot be shown" text={error?.message} />;
}

function Menu({ current }: { current: string }) {
  const { needs } = useSummary();
  const links = menu.map(({ view, title }) => (
    <a href={`#/${view}`} aria-current={view.startsWith(current) && "page"}>
      <Icon of={view} /> {title}
      {view === "overview" && needs > 0 && <small class="bad">{needs}</small>}
    </a>
  ));
  return <nav>{links}</nav>;
}

function Foot({ isLive }: { isLive: boolean }) {
  const [scheme, setScheme] = useState(localStorage.getItem("scheme") ?? "");
  useLayoutEffect(() => {
    document.documentElement.style.colorScheme = scheme;
    localStorage.setItem("scheme", scheme);
  }, [scheme]);
  const user = rights.use()?.Name;
  const index = logIndex.use();
  return (
    <footer class="row spread">
      <small>{isLive ? `Live, log ${number(index)}` : "No connection"}</small>
      <Button text="Keys" look="quiet" run={showKeys} />
      <Switch options={{ "": "Auto", light: "Light", dark: "Dark" }} value={scheme} set={setScheme} />
      {user && <Button text={`Sign out ${user}`} run={() => signIn("")} />}
    </footer>
  );
}

addEventListener("keydown", onKey);
render(<Console />, document.body);
