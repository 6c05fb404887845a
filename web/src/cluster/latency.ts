import { duration } from "../app/format";
import type { Latency } from "./api";

/** Returns what was counted after an earlier reading of the same histogram. */
export function since(now: Latency, earlier: Latency): Latency {
  return { ...now, counts: now.counts.map((n, i) => n - earlier.counts[i]) };
}

export function total({ counts }: Latency): number {
  return counts.reduce((sum, n) => sum + n, 0);
}

/** Returns the milliseconds that a share of the durations does not exceed, interpolated within its bucket. */
export function quantile(of: Latency, share: number): number | null {
  let rank = share * total(of);
  if (rank === 0) return null;
  let lower = 0;
  for (const [i, upper] of of.bounds_ns.entries()) {
    if (of.counts[i] >= rank) return (lower + ((upper - lower) * rank) / of.counts[i]) / 1e6;
    rank -= of.counts[i];
    lower = upper;
  }
  return lower / 1e6;
}

/** Like duration, with microseconds for what would be rounded away. */
export function briefly(ms: number | null): string {
  return ms !== null && ms < 0.9995 ? `${Math.round(ms * 1000)} µs` : duration(ms);
}
