import type { Hold } from "../transactions/api";

export const refreshMs = 5000;

export type Behind = { lag_records: number | null; lag_seconds: number | null };

/** The records of a share group that wait for another delivery. It is absent while there are none. */
type Waiting = { waiting_records?: number };

export type Causes = Waiting & { uncommitted_partitions: number; blocked_partitions: number; deleted_records: number };

/** Why a group is behind. The topic, partition and offset name the next record in the partition that is worst off. */
export type Diagnosis = {
  verdict: "stuck" | "too-slow" | "stopped" | "catching-up";
  alarm: boolean;
  topic: string;
  partition: number;
  offset: number;
  evidence: string;
  remedy: string;
};

export type Summary = Behind & Causes & { group: string; type: string; state: string; coordinator: number; diagnosis?: Diagnosis };

export type Listed = Summary & { members: number | null; topics: string[] };

export type Listing = { groups: Listed[]; problems: string[] };

/** Partitions by topic, or tasks by subtopology. Clients choose the keys, so read it with Object.entries only. */
export type Assignment = Record<string, number[]>;

export type Member = {
  member: string;
  instance: string | null;
  client_id: string;
  host: string;
  assigned: Assignment;
  target: Assignment | null;
  thread: { process: string; active: Assignment; standby: Assignment; warmup: Assignment } | null;
};

/** `offset` is -1 if the group has committed none. */
export type PartitionLag = Behind & Waiting & { topic: string; partition: number; offset: number; end: number | null; changelog?: boolean };

export type Group = Summary & {
  protocol: string;
  assignor: string;
  member_count: number | null;
  members: Member[];
  partitions: PartitionLag[];
  topology: { id: string; sources: string[]; sinks: string[]; changelogs: string[] }[];
  notes: string[];
  blocked_by: Hold[];
  lag_problem: string;
  /** Says which changelogs the lag leaves out. */
  changelog_note?: string;
  members_problem: string;
};

export type Sample = Behind & { time: number };

export type Rebalance = {
  time: number;
  cause: string;
  epoch: number;
  members: number;
  member?: string;
  instance?: string;
  client_id?: string;
  host?: string;
  detail?: string;
  settled: boolean;
  took_ms?: number;
  standstill_ms?: number;
};

export type Kept = { number: number; time: number; reason: string; client_id: string; partitions: number; topics: string[] };

export type Past = { kept: Kept[]; rebalances: Rebalance[] };

/** A reset, or with `undo` the number of the change to revert. */
export type ResetRequest = { to?: string; by?: string; topics?: string; undo?: string };

export type Move = {
  topic: string;
  partition: number;
  from: number | null;
  to: number | null;
  read_again: number | null;
  skipped: number | null;
  out_of_range: boolean;
};

export type Preview = { moves: Move[]; digest: string; left_out: string[]; share: boolean };

/** `undo` is 0 if the change cannot be undone. */
export type Changed = { undo: number };
