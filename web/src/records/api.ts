export type Base64 = string | null;

export type Place = { partition: number; offset: number };

/** The key and the value may be shorter than their sizes. */
export type Row = Place & { timestamp: number; key: Base64; value: Base64; key_size: number; value_size: number; transactional: boolean };

/** What an answer does not cover: partitions, and counts of offsets. */
export type Gaps = { unavailable: number[]; withheld: number; deleted: number; oversized: number };

export type RecordsPage = { records: Row[]; next: string | null; gaps: Gaps };

/** A line of a search. Its counts run from the start of its request. */
export type Progress = RecordsPage & { searched: number; passed: number; total: number; unlikely: boolean };

/** A line of a tail. Its counts run from the line before. */
export type News = { records: Row[]; skipped: number; dropped: number; gaps: Gaps };

export type Detail = Row & {
  headers: { key: Base64; value: Base64 }[];
  header_count: number;
  headers_size: number;
  /** It lies in or behind an open transaction. */
  withheld: boolean;
  log_append_time: boolean;
  compression: string;
  leader_epoch: number;
  batch_records: number;
  batch_size: number;
  producer: { id: string; epoch: number; sequence: number | null } | null;
};

export type Transaction = { outcome: "committed" | "aborted" | "open" | "unknown"; id: string | null };

export type Finding = { start: number; end: number; transaction: Transaction | null } & (
  | { record: Detail; missing: "" }
  | { record: null; missing: "deleted" | "unwritten" | "compacted" | "oversized" | "marker" }
);
