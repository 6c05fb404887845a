import { useMemo } from "preact/hooks";
import { useResource } from "../app/api";
import { bytes, count, duration } from "../app/format";
import type { Logs } from "../cluster/api";
import { type Retention, refreshMs, type Topic } from "./api";

/** `bytes` are those on the leaders' disks. `remote` and `waiting` are null unless the topic is tiered. */
export type Figures = {
  records: number | null;
  bytes: number | null;
  remote: number | null;
  waiting: number | null;
  retention?: Retention;
};

export const noFigures: Figures = { records: null, bytes: null, remote: null, waiting: null };

/** Fetches the figures that take longer to load than the topics themselves, for one topic or for all. */
export function useFigures(wanted: boolean, topic?: string) {
  const pauseMs = topic ? refreshMs : 2 * refreshMs;
  const logs = useResource<Logs>(wanted ? "partitions/logs" : null, { topic }, pauseMs);
  const settings = useResource<{ topics: Retention[]; limited: boolean }>(wanted ? "topics/retention" : null, { topic }, pauseMs);
  const logsOf = useMemo(() => Map.groupBy(logs.data?.logs ?? [], (log) => log.topic), [logs.data]);
  const retentionOf = useMemo(() => new Map(settings.data?.topics.map((one) => [one.topic, one])), [settings.data]);

  function of({ name, partitions }: Topic): Figures {
    const found = logsOf.get(name) ?? [];
    // A sum that lacks a partition would be mistaken for the total.
    const whole = found.length === partitions;
    const tiered = whole && found.some((log) => log.remote);
    return {
      remote: tiered ? found.reduce((sum, log) => sum + (log.remote?.bytes ?? 0), 0) : null,
      waiting: tiered ? found.reduce((sum, log) => sum + (log.remote?.waiting_bytes ?? 0), 0) : null,
      records: whole ? found.reduce((sum, log) => sum + Math.max(0, log.end - log.start), 0) : null,
      bytes: whole && !logs.data?.limited ? found.reduce((sum, log) => sum + (log.bytes ?? 0), 0) : null,
      retention: retentionOf.get(name),
    };
  }

  /** Says why figures of some topics are missing. */
  function gaps(all: Figures[]): string {
    return [
      (logs.error ?? settings.error)?.message,
      logs.data && all.some((one) => one.records === null) && "Records and size are left out until all leaders of a topic have told them.",
      logs.data?.limited && "Sizes need the permission DESCRIBE on the cluster.",
      settings.data?.limited && all.some((one) => !one.retention) && "Retention needs the permission DESCRIBE_CONFIGS on the topic.",
    ]
      .filter(Boolean)
      .join(" ");
  }

  return { of, gaps };
}

/** Compaction leaves gaps between offsets, so their number is only an upper bound. */
export function recordsText({ records, retention }: Figures): string {
  return (records && retention?.compacts ? "≤ " : "") + count(records);
}

/** The largest number is also commonly used for "no limit". */
const isLimit = (value: number | null): value is number => value !== null && value >= 0 && value <= Number.MAX_SAFE_INTEGER;

export function retentionMs(retention?: Retention): number | null {
  if (!retention) return null;
  return retention.deletes && isLimit(retention.ms) ? retention.ms : Number.MAX_VALUE;
}

export function retentionText(retention?: Retention): string {
  if (!retention) return "–";
  const limits = [isLimit(retention.ms) && duration(retention.ms), isLimit(retention.bytes) && `${bytes(retention.bytes)} per partition`];
  const parts = [retention.compacts && "Compacted", retention.deletes && limits.filter(Boolean).join(" or ")];
  return parts.filter(Boolean).join(", ") || "Forever";
}
