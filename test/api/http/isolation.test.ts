/** A node that is not ready for longer than an election sends its clients away. */
import { once } from "node:events";
import { connect } from "node:net";
import { expect, test } from "vitest";
import { SlctError } from "../../../protocol/errors.ts";
import { askUpgrade, rawConnection, requestText, until, watchedServer } from "../connection-fixture.ts";

const outage = new SlctError("no_leader", "no leader");
const codeOf = (text: string) => (JSON.parse(text) as { code: string }).code;

test("it ends the waits on a connection with 503, and then closes it", async () => {
  const { url, node } = await watchedServer({ unreadyMsMax: 60 });
  const { socket, notices, closed, responseTo } = await rawConnection(url);
  socket.write(requestText(0, "PUT /state/a", '{"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"never"}]}]}'));
  await responseTo(0);
  socket.write(requestText(1, "GET /state/a?until=done&wait=40") + requestText(2, "GET /state/poll?wait=40"));
  socket.write(requestText(3, "POST /channel/c/recv?wait=40", "", { "request-id": "r" }));
  socket.write(requestText(4, "PUT /state/b?wait=40", '{"Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"never"}]}]}'));
  await until(() => node.parked === 4);
  node.outage = outage;
  const ends = await Promise.all([1, 2, 3, 4].map(responseTo));
  // Only `no_leader` promises that nothing has happened.
  expect(ends.map(({ status, text }) => `${status} ${codeOf(text)}`)).toEqual([
    "503 no_leader",
    "503 no_leader",
    "503 timeout",
    "503 timeout",
  ]);
  await closed;
  expect([notices, await askUpgrade(url), node.parked]).toEqual([["close"], 503, 0]);
});

test("it ends waits and streams of plain HTTP, closes idle connections, and recovers", async () => {
  const { url, port, node } = await watchedServer({ unreadyMsMax: 60 });
  const ask = async (path: string) => {
    const { status, headers } = await fetch(url + path);
    return [status, headers.get("connection")];
  };
  const idle = connect(port, "127.0.0.1");
  idle.write("GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await once(idle, "data");
  const stream = await fetch(`${url}/events`, { headers: { accept: "text/event-stream" } });
  const waiting = ask("/state/poll?wait=40");
  await until(() => node.parked === 2);
  node.outage = outage;
  await Promise.all([once(idle, "close"), expect(stream.text()).rejects.toThrow("terminated")]);
  expect([await waiting, await ask("/events?wait=40&consistency=stale"), await ask("/healthz")]).toEqual([
    [503, "close"],
    [503, "close"],
    [200, "close"],
  ]);
  node.outage = undefined;
  expect(await ask("/state/poll?wait=0.001")).toEqual([200, "keep-alive"]);
});

test("a receive without a Request-Id continues, because only this node can give it its value", async () => {
  const { url, node } = await watchedServer({ unreadyMsMax: 60 });
  const { socket, notices, responseTo } = await rawConnection(url);
  socket.write(requestText(1, "POST /channel/c/recv?wait=40"));
  await until(() => node.parked === 1);
  node.outage = outage;
  await until(() => notices.includes("close"));
  node.outage = undefined;
  socket.write(requestText(2, "POST /channel/c/send", '{"Data":7}'));
  expect(JSON.parse((await responseTo(1)).text)).toMatchObject({ Data: 7 });
});

test("short elections end nothing", async () => {
  const { url, node } = await watchedServer({ unreadyMsMax: 60 });
  const { socket, notices, responses } = await rawConnection(url);
  socket.write(requestText(1, "GET /state/poll?wait=40"));
  await until(() => node.parked === 1);
  let looks = 0;
  node.ready = () => ++looks % 6 === 0;
  await until(() => looks > 20);
  expect([notices, responses.size, node.parked]).toEqual([[], 0, 1]);
});
