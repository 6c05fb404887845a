package model

// RemoteLog is the part of a partition's log that is in the object store, as the metadata records it (ADR 34). Its size
// does not depend on the number of objects. It is immutable; the zero value means that nothing was ever copied.
//
// Invariants, if there is a Manifest: Start ≤ the log start offset, and LocalStart ≤ End ≤ the last stable offset.
// Without one, only Generation is set.
type RemoteLog struct {
	// Generation grows by one with every new manifest, when the remote log is dropped, and at an unclean election.
	Generation int64
	// Manifest is the key of the object that lists the data objects, or "" if there are none.
	Manifest string
	// Start and End (exclusive) are the offsets that the manifest covers. It lacks no record between them.
	Start, End Offset
	// LocalStart is the offset below which replicas need not keep records. Those are read from the store.
	LocalStart Offset
	// Bytes is the size of the batches, and Objects the number of data objects.
	Bytes, Objects int64
	MaxTimestamp   Timestamp
	// Oldest describes the first data object, so that retention can tell without the store that nothing is due.
	Oldest RemoteObject
	// Written is when the manifest was written.
	Written Timestamp
	// Compacted is set if the log is compacted. It then stays whole on disk, and LocalStart does not move.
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

// Exists reports whether anything is in the store.
func (r *RemoteLog) Exists() bool { return r.Manifest != "" }
