/** Draws who waits for whom. An arrow goes from the one that waits to what it waits for. */
import { Graph, layout, type EdgeLabel, type GraphLabel, type NodeLabel } from "@dagrejs/dagre";
import { useId, useMemo } from "preact/hooks";
import type { LinkOut } from "../../protocol/http/inspection.ts";
import { cell } from "../data/cell.ts";
import { channelUrl, runOrStateUrl } from "../data/route.ts";

export type Box = { readonly text: string; readonly look?: "chan" | "nobody" | "many"; readonly url?: string };
export const stateBox = (id: string): Box => ({ text: id, url: runOrStateUrl(id) });
export const channelBox = (chan: string): Box => ({ text: chan, look: "chan", url: channelUrl(chan) });
export const chainOf = ({ ID, Chan, For }: LinkOut) => [stateBox(ID), channelBox(Chan), stateBox(For)];

export const BoxLink = ({ text, look = "", url }: Omit<Box, "look"> & { look?: string }) => (
  <a class={`name ${look}`} {...(url && { href: url })} title={text}>
    {text}
  </a>
);

const chainsMax = 40;
const phone = matchMedia("(width <= 760px)");
const isNarrow = cell(phone.matches);
phone.onchange = () => isNarrow.set(phone.matches);

function arrange(chains: Box[][], isRing: boolean, isTall: boolean) {
  const graph = new Graph<GraphLabel, NodeLabel & Box, EdgeLabel>();
  graph.setGraph({ rankdir: isTall ? "TB" : "LR", nodesep: 22, ranksep: isTall ? 28 : 44, marginx: 4, marginy: 4 });
  const keyOf = (box?: Box) => JSON.stringify(box);
  for (const box of chains.flat())
    graph.setNode(keyOf(box), {
      ...box,
      width: Math.min(isTall ? 140 : 230, Math.max(130, 7.5 * box.text.length + 24)),
      height: 30,
    });
  const arrows = chains.flatMap((chain) => chain.slice(1).map((to, n) => [keyOf(chain[n]), keyOf(to)] as const));
  for (const [n, [from, to]] of arrows.entries()) {
    // The second half of a ring is laid out backwards, so that it returns next to the first half.
    if (isRing && n >= arrows.length / 2) graph.setEdge(to, from, { isBack: true });
    else graph.setEdge(from, to, {});
  }
  layout(graph);
  const curves = graph.edges().map((edge) => {
    const { points = [], isBack } = graph.edge(edge);
    const [start, ...rest] = (isBack ? points.toReversed() : points).map(({ x, y }) => `${x} ${y}`);
    return `M${start}${rest.length === 2 ? "Q" : "L"}${rest.join(" ")}`;
  });
  return { ...graph.graph(), curves, boxes: graph.nodes().map((key) => graph.node(key)) };
}

export function Diagram({ chains, isRing = false }: { chains: Box[][]; isRing?: boolean }) {
  const tip = useId();
  const isTall = isNarrow.use();
  const drawn = useMemo(() => arrange(chains.slice(0, chainsMax), isRing, isTall), [JSON.stringify(chains), isTall]);
  return (
    <div class={`diagram boxed ${isRing ? "stuck" : ""}`}>
      <svg width={drawn.width} height={drawn.height}>
        <marker id={tip} viewBox="0 0 8 8" refX="8" refY="4" markerWidth="5" markerHeight="5" orient="auto">
          <path d="M0 0 8 4 0 8Z" fill="currentColor" />
        </marker>
        {drawn.curves.map((curve) => (
          <path d={curve} fill="none" stroke="currentColor" stroke-width="1.5" marker-end={`url(#${tip})`} />
        ))}
        {drawn.boxes.map(({ x = 0, y = 0, width, height, ...box }) => (
          <foreignObject x={x - width / 2} y={y - height / 2} width={width} height={height} overflow="visible">
            <BoxLink {...box} />
          </foreignObject>
        ))}
      </svg>
      {chains.length > chainsMax && <small>{chains.length - chainsMax} more waits are not drawn.</small>}
    </div>
  );
}
