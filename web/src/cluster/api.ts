/** `or_earlier` means that the state may be older: it already held when the node first observed it. */
export type Since = { time: number; or_earlier?: boolean };

export type Status = "healthy" | "unknown" | "degraded" | "unavailable";

export type State = "offline" | "under-min-isr" | "stalled" | "out-of-sync" | "moving" | "not-preferred" | "elected";

/** The nodes that are missing from a response. */
export type Gaps = { silent: number[] };

export type Disk = { path: string; total_bytes: number; free_bytes: number; log_bytes: number; full: boolean };

export type Journal = { bytes: number; overflows: number };

export type Node = {
  id: number;
  address: string;
  rack: string;
  state: "up" | "down" | "unreachable";
  role: "leader" | "voter" | "learner" | null;
  cordoned: boolean;
  controller_only?: boolean;
  down_since: Since | null;
  replicas: number;
  leaders: number;
  out_of_sync: number;
  /** How many replicas are being moved off the node, and to it. */
  leaving: number;
  coming: number;
  machine: { version: string; started: number; disks: Disk[]; journal?: Journal } | null;
};

export type Partition = {
  topic: string;
  partition: number;
  leader: number | null;
  replicas: number[];
  in_sync: number[];
  adding?: number[];
  removing?: number[];
  /** Stalled replicas: their node is up, but they are out of the ISR and make no progress. */
  stalled?: number[];
  /** Sorted by severity, the worst first. */
  states: { state: State; since: Since | null }[];
};

export type Partitions = { nodes: number[]; partitions: Partition[] };

/** The part of a tiered partition that is in the object store. Records below `local_start` are only there. */
export type Remote = { local_start: number; end: number; bytes: number; waiting_bytes: number };

/** `bytes` are those on the leader's disk, and `lag` is each follower's lag in records. */
export type Log = {
  topic: string;
  partition: number;
  start: number;
  end: number;
  bytes: number | null;
  remote?: Remote;
  lag?: Record<number, number>;
};

/** The times of restore points are 0 if there is none. */
export type Store = {
  url: string;
  bytes: number;
  waiting_bytes: number;
  waiting_since?: number;
  restore_points: boolean;
  newest_restore_point: number;
  oldest_restore_point: number;
  restore_lag_ms: number;
  restore_lag_records: number;
};

export type Logs = Gaps & { logs: Log[]; limited: boolean };

export type Fact = { name: string; value: string };

export type Change = { node: number; time: number; what: string; facts: Fact[]; principal: string; client: string; address: string };

export type Changes = Gaps & { changes: Change[] };

export type Finding = {
  kind: string;
  status: Status;
  node: number | null;
  state?: State;
  what?: string;
  since: Since | null;
  advice: string;
  error?: string;
  /** Lines for a shell. */
  commands: string[];
  /** The command for a node that does not come back. */
  if_gone?: string;
  /** The kind of the finding that explains this one. */
  caused_by?: string;
  effects?: { kind: string; what: string }[];
};

export type Tally = { count: number; since: Since | null; last: number | null; topics: string[]; more_topics: boolean };

export type Move = Partition & { copied: number | null; bytes: number | null };

export type Overview = {
  cluster_id: string;
  status: Status;
  findings: Finding[];
  /** What could not be checked, each with the reason. `withheld` sums up what the user's rights hide. */
  failed_checks: string[];
  withheld: string;
  lacks_only_rights: boolean;
  limited: boolean;
  hidden_topics: number;
  controller: number | null;
  nodes: Node[];
  /** `topics` leaves out the internal ones, and `partitions` includes theirs. */
  topics: number;
  partitions: number;
  internal_topics: number;
  internal_partitions: number;
  states: Record<State, Tally>;
  moves: Move[];
  /** Sums up all moves. `unknown` counts the partitions whose size is missing from it. */
  progress: { bytes: number; left_bytes: number; unknown: number };
  throttle: { bytes_per_second: number; topics: number } | null;
  events: { kind: "controller" | "dropout"; node: number; time: number }[];
  changes: Change[];
  store?: Store;
};

export type Counts = { records_in: number; bytes_in: number; bytes_out: number };

export type Sample = { time: number; total: Counts };

export type NodeTraffic = Sample & { node: number; started: number; topics: (Counts & { topic: string })[]; history?: Sample[] };

export type Traffic = Gaps & { nodes: NodeTraffic[] };

/** A histogram. The last count is of durations above all bounds. */
export type Latency = { bounds_ns: number[]; counts: number[] };

/** A node's counters since it started. A figure of the CPU or the memory is 0 if its system does not report it. */
export type Load = {
  started: number;
  cores: number;
  cpu_ms: number;
  memory_bytes: number;
  memory_limit_bytes: number;
  produce: Latency;
  fetch: Latency;
  fsync: Latency;
};

export type LoadAnswer = Gaps & { time: number; load: Load | null };

export type Planned = [before: number, after: number];

/** `moves` has only the first of all `partitions`. */
export type Plan = {
  cordons: boolean;
  partitions: number;
  bytes: number;
  nodes: { id: number; rack: string; replicas: Planned; leaders: Planned; bytes: Planned }[];
  moves: { topic: string; partition: number; from: number[]; to: number[]; bytes: number; reason: string }[];
  notes: string[];
  /** A node's stored bytes count as even within this fraction of the average, plus `slack_bytes`. */
  tolerance: number;
  slack_bytes: number;
  digest: string;
};

export const refreshMs = 2000;

export type Connection = {
  node: number;
  number: number;
  client_id: string;
  user: string;
  address: string;
  listener: string;
  software_name: string;
  software_version: string;
  since: number;
  requests: number;
  bytes_in: number;
  bytes_out: number;
};

export type Clients = Gaps & { total: number; matching: number; listed: Connection[] };
