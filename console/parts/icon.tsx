/** Glyphs, 16 by 16. Each status has its own shape, so colour is never the only sign. */
const ring = (x: number, y: number, r: number) => `M${x} ${y - r}a${r} ${r} 0 1 0 .01 0Z`;
const tick = "m3.2 8.6 3.1 3.1 6.5-7";

const paths = {
  waiting: "M12.8 5.3a5.5 5.5 0 1 0 0 5.4",
  pending: ring(8, 8, 5.5) + ring(8, 8, 1.5) + ring(8, 8, 0.5),
  running: ring(8, 8, 6) + "M7 6v4l3-2Z",
  done: tick,
  paused: "M5 4v8h1V4ZM10 4v8h1V4Z",
  failed: "M8 1.2 14.8 8 8 14.8 1.2 8ZM8 5v3.3M8 10.8v.1",
  completed: tick,
  cancelled: ring(8, 8, 6) + "m-4.2 10.2 8.4-8.4",
  terminated: "M2.5 2.5h11v11h-11zM6 6l4 4M10 6l-4 4",
  retrying: "M13.2 9.8A5.5 5.5 0 1 1 12.6 5M13 1.8v3.5H9.5",
  owed: "M13 12V7.5A2.5 2.5 0 0 0 10.5 5H3M6 2 3 5l3 3M8.5 8.5v2.6M8.5 13.6v.1",
  refused: ring(8, 8, 6) + "M5 8h6",
  unread: "M2 3.8h12v8.4H2zM2.4 4.4 8 9l5.6-4.6",
  returned: "M13 12V7.5A2.5 2.5 0 0 0 10.5 5H3M6 2 3 5l3 3",
  problem: "M8 2 14.6 13.5H1.4ZM8 6.5v3M8 11.6v.1",
  runs: "M2 3.5h5M5.5 8H11M9.5 12.5H14",
  workers: "M2.5 2.5h11v4.3h-11zM2.5 9.2h11v4.3h-11zM5 4.7h.1M5 11.4h.1",
  limits: "M2 3h12L9.6 8.4V13l-3.2-1.4V8.4Z",
  schedules: "M2.5 3.8h11v9.7h-11zM2.5 7h11M5.5 2v3M10.5 2v3",
  closed: "m6 4 4 4-4 4",
  open: "m4 6 4 4 4-4",
  circle: "M13.3 6.6A5.5 5.5 0 0 0 3.2 5.3M2.7 9.4a5.5 5.5 0 0 0 10.1 1.3M3 2.4v3h3M13 13.6v-3h-3",
  orphan: ring(4, 8, 2.2) + "M6.4 8h2M10.4 8h.6M13 8h.6",
  full: "M2.5 3.5h11v9h-11zM6 3.5v9M9.7 3.5v9",
  overview: "M1.8 8h2.7l2-5 3 10 2-5h2.7",
  states: "M5.5 4h8.2M5.5 8h8.2M5.5 12h8.2M2.3 4h.1M2.3 8h.1M2.3 12h.1",
  channels: "M1.8 8h3.4M10.8 8h3.4M3.6 6.2 5.4 8 3.6 9.8M12.4 6.2 10.6 8l1.8 1.8M8 3.2v9.6",
  graph: ring(3.6, 4, 1.9) + ring(12.4, 4, 1.9) + ring(8, 12.3, 1.9) + "M5.5 4h5M4.6 5.7l2.4 4.8M11.4 5.7 9 10.5",
  timers: ring(8, 8, 6) + "M8 4.6V8l2.3 1.5",
  playground: "m2.5 4.5 3.5 3.5-3.5 3.5M8 12h5.5",
  plus: "M8 3.5v9M3.5 8h9",
  left: "M13 8H3.5M7 4.5 3.5 8 7 11.5",
  right: "M3 8h9.5M9 4.5 12.5 8 9 11.5",
  out: "M3 12V7.5A2.5 2.5 0 0 1 5.5 5H13M10 2l3 3-3 3",
  back: "M13 12V7.5A2.5 2.5 0 0 0 10.5 5H3M6 2 3 5l3 3",
};
export type Glyph = keyof typeof paths;

/** A status has its colour in the variable of the same name. */
export const Icon = ({ of, spoken }: { of: Glyph; spoken?: boolean }) => (
  <svg class="icon" viewBox="0 0 16 16" role="img" aria-label={of} aria-hidden={!spoken}>
    <path d={paths[of]} style={{ stroke: `var(--${of}, currentColor)` }} />
  </svg>
);
