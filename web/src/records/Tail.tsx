import { useEffect, useState } from "preact/hooks";
import { count, plural } from "../app/format";
import { usePasted } from "../formats";
import { Badge, Button, Notice } from "../ui";
import type { News } from "./api";
import { useColumns } from "./Columns";
import { addGaps, GapNotice, noGaps } from "./GapNotice";
import { RecordTable } from "./RecordTable";
import { useStream } from "./useStream";
import { hasConditions, type View } from "./view";

const rowsMax = 100;
const hiddenMsMax = 5 * 60_000;
// A busy topic nearly always has an open transaction. Only one that holds the tail up for so many lines is mentioned.
const stalledLines = 8;

/** The combined lines of a tail's response. `stalled` counts the latest lines that had withheld offsets and no records. */
type Seen = News & { received: number; stalled: number; begun: boolean };

const nothing: Seen = { records: [], skipped: 0, dropped: 0, gaps: noGaps, received: 0, stalled: 0, begun: false };

function add(seen: Seen, line: News): Seen {
  return {
    begun: true,
    records: [...line.records, ...seen.records].slice(0, rowsMax),
    received: seen.received + line.records.length,
    skipped: seen.skipped + line.skipped,
    dropped: seen.dropped + line.dropped,
    stalled: line.gaps.withheld > 0 && line.records.length === 0 ? seen.stalled + 1 : 0,
    gaps: addGaps(seen.gaps, line.gaps),
  };
}

/** A node serves few tails at once, so a forgotten tab must not keep one. */
function useWhenForgotten(stop: () => void) {
  useEffect(() => {
    let timer: number | undefined;
    function look() {
      clearTimeout(timer);
      if (document.hidden) timer = window.setTimeout(stop, hiddenMsMax);
    }
    look();
    document.addEventListener("visibilitychange", look);
    return () => {
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", look);
    };
  }, []);
}

export function Tail({ topic, view }: { topic: string; view: View }) {
  const [seen, setSeen] = useState(nothing);
  const [frozen, setFrozen] = useState<Seen | null>(null);
  const column = useColumns();
  const { running, stopped, error, start, stop } = useStream<News>("records/tail", usePasted(topic), () => {
    setSeen(nothing);
    setFrozen(null);
    return [{ topic, ...view, column }, (line) => setSeen((last) => add(last, line))];
  });
  useWhenForgotten(stop);
  const { received, skipped, dropped, gaps } = seen;
  const filtered = hasConditions(view);
  const state = !running ? "Ended" : frozen ? "Paused" : seen.begun ? "Following" : "Connecting";
  const status = (
    <>
      <Button onClick={running ? () => setFrozen(frozen ? null : seen) : start}>
        {!running ? "Start again" : frozen ? "Resume" : "Pause"}
      </Button>
      <span role="status">
        <Badge tone={state === "Following" ? "good" : "neutral"}>{state}</Badge>
      </span>
      <span class="muted">
        {plural(received - (frozen?.received ?? 0), "record")} received{frozen && " since the pause"}.
        {received > rowsMax && ` The last ${rowsMax} are kept.`}
      </span>
    </>
  );
  return (
    <>
      {error && <Notice tone="bad">{error}</Notice>}
      {stopped && <Notice tone="neutral">The tail has ended, because this tab was hidden for five minutes.</Notice>}
      {skipped + dropped > 0 && (
        <Notice tone={filtered && skipped > 0 ? "warn" : "neutral"}>
          Records came faster than the tail can show them.
          {dropped > 0 && ` It left out ${count(dropped)} that match.`}
          {skipped > 0 && ` It left out ${plural(skipped, "offset")}${filtered ? " without searching them" : ""} to stay current.`} Turn
          Live off to {filtered ? "search" : "see"} them all.
        </Notice>
      )}
      <GapNotice topic={topic} gaps={seen.stalled < stalledLines ? { ...gaps, withheld: 0 } : gaps} lead="Not shown" />
      <RecordTable
        topic={topic}
        rows={(frozen ?? seen).records}
        status={status}
        empty={running ? `New records ${filtered ? "that match " : ""}appear here, newest first.` : "No records were received."}
      />
    </>
  );
}
