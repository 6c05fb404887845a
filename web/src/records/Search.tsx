import { useState } from "preact/hooks";
import { count, duration, plural, time } from "../app/format";
import { usePasted } from "../formats";
import { Button, Meter, Notice } from "../ui";
import type { Progress } from "./api";
import { useColumns } from "./Columns";
import { addGaps, GapNotice, noGaps } from "./GapNotice";
import { RecordTable } from "./RecordTable";
import { useStream } from "./useStream";
import type { View } from "./view";

const rowsMax = 500;

/** The combined results of all requests of a search. */
type Found = Progress & { hits: number; ms: number; begun: boolean };

const nothing: Found = {
  records: [],
  next: null,
  gaps: noGaps,
  searched: 0,
  undecoded: 0,
  passed: 0,
  total: 0,
  unlikely: false,
  hits: 0,
  ms: 0,
  begun: false,
};

/** Adds a line of the response to the results. `before` is the results at the start of that line's request. */
function add(found: Found, before: Found, line: Progress, ms: number): Found {
  return {
    ...line,
    begun: true,
    records: [...found.records, ...line.records].slice(-rowsMax),
    hits: found.hits + line.records.length,
    searched: before.searched + line.searched,
    undecoded: before.undecoded + line.undecoded,
    passed: before.passed + line.passed,
    total: before.passed + line.total,
    ms: before.ms + ms,
    gaps: { ...addGaps(before.gaps, line.gaps), unavailable: [...new Set([...before.gaps.unavailable, ...line.gaps.unavailable])] },
  };
}

function scope({ uncommitted, partition, since, order }: View): string {
  const records = uncommitted === "1" ? "committed and uncommitted records" : "committed records";
  const where = partition ? `partition ${count(Number(partition))}` : "all partitions";
  const oldest = since ? time(Number(since)) : "the oldest";
  const [span, listed] =
    order === "newest" ? [`from the newest back to ${oldest}`, "newest first"] : [`from ${oldest} on`, "as they are found"];
  return `The search covers the ${records} of ${where}, ${span}. Matches are listed ${listed}.`;
}

export function Search({ topic, view }: { topic: string; view: View }) {
  const [found, setFound] = useState(nothing);
  const column = useColumns();
  const { running, stopped, error, start, stop } = useStream<Progress>("records/search", usePasted(topic), () => {
    const began = performance.now();
    return [
      { topic, ...view, column, cursor: found.next },
      (line) => setFound((last) => add(last, found, line, performance.now() - began)),
    ];
  });
  const { records, hits, searched, passed, total, ms, begun } = found;
  const done = begun && found.next === null;
  const state = done ? "Finished" : running ? "Searching" : stopped || error ? "Stopped" : "Paused";
  const status = (
    <>
      {!done && <Button onClick={running ? stop : start}>{running ? "Stop" : "Continue"}</Button>}
      <strong role="status">
        {state}: {plural(hits, "match", "matches")}
      </strong>
      {hits > records.length && <span class="muted">The last {rowsMax} are shown.</span>}
    </>
  );
  return (
    <>
      {error && <Notice tone="bad">{error}</Notice>}
      {begun && (
        <div class="record-progress">
          <Meter value={done ? 1 : passed} max={done ? 1 : total} label="Searched so far" />
          <p>
            Searched {plural(searched, "record")} in {duration(Math.ceil(ms))}, {count(Math.round((1000 * searched) / (ms || 1)))} a second.{" "}
            {!done && `Not searched yet: ${count(total - passed)} of ${plural(total, "offset")}. `}
            {!done && found.unlikely && "The likely places for this key or time are done, so more matches are unlikely."}
          </p>
          <p class="hint">{scope(view)}</p>
        </div>
      )}
      {found.undecoded > 0 && (
        <Notice tone="warn">
          {plural(found.undecoded, "record")} could not be decoded, and so not be compared with “Where”. Clear it to see them, with the
          reason.
        </Notice>
      )}
      {!running &&
        found.notes?.map((note) => (
          <Notice key={note} tone="warn">
            {note}
          </Notice>
        ))}
      <GapNotice topic={topic} gaps={found.gaps} lead="Not searched" />
      <RecordTable topic={topic} rows={records} status={status} empty={done ? "No record matches." : "No match so far."} />
      {state === "Paused" && (
        <div class="row pager">
          <Button onClick={start}>Find more</Button>
        </div>
      )}
    </>
  );
}
