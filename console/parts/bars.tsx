/** Counts over time as bars. */
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { moment, number } from "./time.tsx";

type Props = { points: (readonly [at: number, count: number])[]; from: number; stepMs: number; steps: number };
const height = 147;

export function Bars({ points, from, stepMs, steps }: Props) {
  const ref = useRef<HTMLDivElement>(null);
  const times = Array.from({ length: steps + 1 }, (_, n) => (Math.floor(from / stepMs) + n) * stepMs);
  const sums = times.map((time) => points.reduce((sum, [at, n]) => sum + (at - (at % stepMs) === time ? n : 0), 0));
  const most = Math.max(...sums);
  useEffect(() => {
    const box = ref.current!;
    const style = getComputedStyle(box);
    const axis = { stroke: () => style.color, font: style.font, grid: { show: false }, ticks: { show: false } };
    const options: uPlot.Options = {
      width: box.clientWidth,
      height,
      ms: 1,
      legend: { show: false },
      cursor: { show: false },
      scales: { x: { range: [times[0]! - stepMs, times[steps]! + stepMs] }, y: { range: [0, most || 1] } },
      axes: [
        { ...axis, size: 28, space: 70, values: "{HH}:{mm}" },
        { ...axis, splits: [0, most || 1], grid: { stroke: () => style.stroke, width: 1 } },
      ],
      series: [{}, { fill: () => style.fill, paths: uPlot.paths.bars!({ size: [0.85] }), points: { show: false } }],
    };
    const plot = new uPlot(options, [times, sums], box);
    const observer = new ResizeObserver(() => plot.setSize({ width: box.clientWidth, height }));
    observer.observe(box);
    // A canvas does not follow the colour scheme. The box has a transition, whose end tells of a change.
    box.ontransitionend = () => plot.redraw();
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [times[0], sums.join()]);
  const label = most ? `Most, ${number(most)}, at ${moment(times[sums.indexOf(most)] ?? from)}` : "None";
  return <div class="bars" ref={ref} role="img" aria-label={label} title={label} />;
}
