import { useEffect, useRef, useState } from "preact/hooks";
import { useResource } from "../app/api";
import { plural } from "../app/format";
import { href, navigate, useQuery } from "../app/router";
import { usePasted } from "../formats";
import { Button, Loaded } from "../ui";
import type { RecordsPage } from "./api";
import { useColumns } from "./Columns";
import { GapNotice, hasGaps } from "./GapNotice";
import { RecordTable } from "./RecordTable";
import type { View } from "./view";

const retryMs = 3000;

/** Shows records page by page. Each page has its own URL. */
export function Browse({ topic, view }: { topic: string; view: View }) {
  const [query] = useQuery();
  const cursor = query.get("cursor");
  const [incomplete, setIncomplete] = useState(false);
  const column = useColumns();
  const page = useResource<RecordsPage>("records", { topic, ...view, column, cursor }, incomplete ? retryMs : undefined, usePasted(topic));
  const top = useRef<HTMLDivElement>(null);
  // For each visited page, the cursor of the page before it.
  const { current: before } = useRef(new Map<string | null, string | null>());
  const backwards = (view.from ?? "newest") === "newest";
  const [back, on] = backwards ? ["Newer", "Older"] : ["Older", "Newer"];
  const { data, reload } = page;

  useEffect(() => setIncomplete(Boolean(data?.gaps.unavailable.length)), [data]);

  function turn(to: string | null) {
    if (to && to === data?.next) before.set(to, cursor);
    navigate(href(["topics", topic], { ...Object.fromEntries(query), cursor: to }));
    top.current?.focus();
  }

  function nothing({ next, gaps }: RecordsPage): string {
    if (next) return `This stretch has no records to show. Choose “${on}” to go on.`;
    if (cursor) return `There are no ${on.toLowerCase()} records.`;
    if (hasGaps(gaps)) return "There are no records to show.";
    if (view.at) return `There are no records from ${view.from === "time" ? "this time" : `offset ${view.at}`} on.`;
    return `This ${view.partition ? "partition" : "topic"} has no records.`;
  }

  return (
    <div class="stack record-pages" ref={top} tabIndex={-1}>
      <Loaded of={page}>
        {(shown) => (
          <>
            <GapNotice topic={topic} gaps={shown.gaps} lead="Not shown" />
            <RecordTable
              topic={topic}
              rows={shown.records}
              empty={nothing(shown)}
              status={
                <>
                  <Button onClick={reload}>Refresh</Button>
                  <span class="muted">
                    {plural(shown.records.length, "record")}, {backwards ? "newest" : "oldest"} first
                  </span>
                </>
              }
            />
          </>
        )}
      </Loaded>
      {(cursor || data?.next) && (
        <div class="row pager">
          {cursor && <Button onClick={() => turn(null)}>First page</Button>}
          {before.has(cursor) && <Button onClick={() => turn(before.get(cursor) ?? null)}>{back}</Button>}
          <Button disabled={!data?.next} onClick={() => turn(data?.next ?? null)}>
            {on}
          </Button>
        </div>
      )}
    </div>
  );
}
