/** A name can be reused by a new topic, so requests for changes carry the id too. */
export type Target = { name: string; id: string };

export type Topic = Target & {
  internal: boolean;
  tiered?: boolean;
  mirror?: { name: string; phase: string; read_only: boolean };
  partitions: number;
  replicas: number;
  /** Counts of partitions. They are unknown while there is no controller. */
  health: { offline: number; under_min_isr: number; out_of_sync: number } | null;
};

/** A negative limit means unlimited. */
export type Retention = { topic: string; deletes: boolean; compacts: boolean; ms: number | null; bytes: number | null };

export type DeletionPreview = { disabled: boolean; grace_ms: number | null; reason: string; erasure?: string };

/** The offsets from `from` up to, but not including, `to` are deleted. `unread_by` names a few groups, and `more_groups` counts the rest. */
export type TrimmedPartition = { partition: number; from: number; to: number; end: number; unread_by?: string[]; more_groups?: number };

export type TrimPreview = {
  offsets: number;
  withheld: number;
  partitions: TrimmedPartition[];
  groups: { group: string; unread: number }[];
  groups_problem: string;
  compacted: boolean;
  denied: boolean;
  erasure: string;
};

export type DeletedTopic = Target & { partitions: number; deleted: number; kept_until: number; obstacle: string };

export const refreshMs = 5000;

/** The largest values that Kafka's protocol can carry. The cluster has lower limits, which its errors name. */
export const partitionsMax = 2 ** 31 - 1;
export const replicasMax = 2 ** 15 - 1;
