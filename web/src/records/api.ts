import type { Reading } from "../formats/api";

export type Base64 = string | null;

export type Place = { partition: number; offset: number };

/** A part has a reading if it names a schema, or the user has given one. */
export type Readings = { key_decoded?: Reading; value_decoded?: Reading };

/** The key and the value may be truncated, and so shorter than their reported sizes. */
export type Row = Place &
  Readings & {
    timestamp: number;
    key: Base64;
    value: Base64;
    key_size: number;
    value_size: number;
    transactional: boolean;
    cells?: (Cell | null)[];
  };

/** The value of a field: the characters of a string, or else JSON. It is never parsed, which would round large numbers. */
export type Cell = { text: string; string?: boolean; cut?: boolean };

/** The fields of some records. With `full` they may have more. */
export type FieldList = { fields: { path: string; example: Cell }[]; full: boolean };

/** What a response leaves out: partitions, and counts of offsets. */
export type Gaps = { unavailable: number[]; withheld: number; deleted: number; oversized: number };

export type RecordsPage = { records: Row[]; next: string | null; gaps: Gaps };

/** A line of a search's response. Its counts are totals since the start of the request. */
export type Progress = RecordsPage & {
  searched: number;
  undecoded: number;
  passed: number;
  total: number;
  unlikely: boolean;
  notes?: string[];
};

/** A line of a tail's response. Its counts are increments since the previous line. */
export type News = { records: Row[]; skipped: number; dropped: number; gaps: Gaps };

/** A line of an export. `head` begins a record, and has the sizes of its key, value, and headers' keys and values; -1 is null. */
export type Piece = { head?: Place & Readings & { timestamp: number; sizes: number[] }; data: Base64 };

export type Detail = Row & {
  headers: { key: Base64; value: Base64 }[];
  header_count: number;
  headers_size: number;
  /** It lies at or above the last stable offset. */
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
