package model

// RemoteLog is the part of a partition's log that is in the object store, as the metadata records it (ADR 34). Its size
// does not depend on the number of objects. It is immutable; the zero value means that nothing was ever copied.
//
// Invariants, if there is a Manifest: Start ≤ the log start offset, and LocalStart ≤ End ≤ the last stable offset.
// Without a Manifest, only Generation is set.
//
// For example, a partition has the offsets [120, 650), and Start is 100, LocalStart 300 and End 500. Then [100, 120) is
// deleted but still in an object, [120, 300) is read from the store, [300, 500) is in both tiers, and [500, 650) is
// only on disk.
type RemoteLog struct {
	// Generation is the remote log's version. It grows by one with every commit by the leader, and when the remote log is
	// dropped. The controller accepts only the next generation, so a commit is a compare-and-swap.
	Generation int64
	// Manifest is the key of the object that lists the data objects, or "" if there are none.
	Manifest string
	// [Start, End) is the offset range that the manifest covers. Every record of the log in that range is in the store.
	Start, End Offset
	// LocalStart is the offset below which replicas may delete records from disk. Reads below it are served from the store.
	LocalStart Offset
	// Bytes is the size of the batches, and Objects the number of data objects.
	Bytes, Objects int64
	MaxTimestamp   Timestamp
	// Oldest describes the first data object, so that retention can see that nothing has expired without reading the
	// manifest.
	Oldest RemoteObject
	// Written is when the manifest was written.
	Written Timestamp
	// Compacted is set if the log is compacted. The whole log then stays on disk, and LocalStart does not advance.
	Compacted bool
	// Epochs has the leader epochs of the records, in ascending order.
	Epochs []EpochStart
}

// RemoteObject summarizes one data object of a remote log.
type RemoteObject struct {
	End          Offset
	Bytes        int64
	MaxTimestamp Timestamp
}

// EpochStart is the first offset of a leader epoch.
type EpochStart struct {
	Epoch LeaderEpoch
	Start Offset
}

// Exists reports whether the remote log has a manifest.
func (r *RemoteLog) Exists() bool { return r.Manifest != "" }
