/** Keeps the position in a list in its entry of the browser's history, so that Back returns there. */
import { useEffect, useRef } from "preact/hooks";
import { route } from "../data/route.ts";

/** The list may have become shorter, so the page stops to look for the position after this time. */
const restoringMsMax = 10_000;
const ownMoves = ["wheel", "keydown", "pointerdown", "touchstart"];

/** A list reads its next page when its end comes into sight. So this scrolls again whenever the list has grown. */
export function usePosition() {
  const list = useRef<HTMLTableElement>(null);
  useEffect(() => {
    const { hash } = location;
    const ended = new AbortController();
    const listening = { signal: ended.signal, capture: true, passive: true };
    let wanted = (history.state as { scrollY?: number } | null)?.scrollY;
    const stop = () => (wanted = undefined);
    const observer = new ResizeObserver(() => {
      if (wanted === undefined) return;
      scrollTo(0, wanted);
      if (scrollY >= wanted - 1) stop();
    });
    const save = () => wanted === undefined && location.hash === hash && history.replaceState({ scrollY }, "");
    if (list.current) observer.observe(list.current);
    for (const name of ownMoves) addEventListener(name, stop, listening);
    for (const name of ["scrollend", "click"]) addEventListener(name, save, listening);
    const timer = setTimeout(stop, restoringMsMax);
    return () => {
      ended.abort();
      observer.disconnect();
      clearTimeout(timer);
    };
  }, [route.use()]);
  return list;
}
