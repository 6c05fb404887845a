import { useEffect, useRef, useState } from "preact/hooks";
import { time } from "../app/format";
import type { Lines, Plot } from "./plot";
import { Text, visible } from "./Text";

/** Says in words what the lines show. */
function describe(label: string, { times, series, format }: Lines): string {
  const lines = series.map((line) => {
    const known = line.values.filter((value) => value !== null);
    if (known.length === 0) return `${line.label}: no data.`;
    const [latest, lowest, highest] = [known[known.length - 1], Math.min(...known), Math.max(...known)].map((value) => format(value));
    return `${line.label}: latest ${latest}, lowest ${lowest}, highest ${highest}.`;
  });
  return visible([times.length > 0 ? `${label} since ${time(times[0])}.` : `${label}.`, ...lines].join(" "));
}

/** Lines over time. The label is for screen readers: a Card's title names the chart on screen. */
export function Chart({ label, ...lines }: Lines & { label: string }) {
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<Plot | null>(null);
  const [failed, setFailed] = useState(false);
  const [pointed, setPointed] = useState<number | null>(null);
  const { times, series, format } = lines;

  useEffect(() => {
    let created: Plot | undefined;
    // The library is loaded on demand, so that it does not delay the first view.
    import("./plot").then(
      ({ Plot }) => {
        if (!box.current) return;
        created = new Plot(box.current, setPointed);
        setPlot(created);
      },
      () => setFailed(true),
    );
    return () => created?.destroy();
  }, []);
  useEffect(() => plot?.show({ times, series, format }), [plot, times, series, format]);

  return (
    <div class="chart">
      <div class="chart-legend">
        {series.map((line, i) => {
          const value = line.values.at(pointed ?? -1);
          return (
            <span key={line.label} class={`series-${i % 4}`}>
              <Text value={line.label} /> <strong>{value == null ? "–" : format(value)}</strong>
            </span>
          );
        })}
        {pointed !== null && <time>{time(times[pointed]).slice(-8)}</time>}
      </div>
      <div ref={box} class="chart-plot" role="img" aria-label={describe(label, lines)} />
      {(failed || times.length === 0) && <p>{failed ? "The chart did not load. Reload the page." : "Collecting data…"}</p>}
    </div>
  );
}
