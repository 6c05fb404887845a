package nodeinfo

// Remote is the part of a tiered partition that is in the object store, as its leader knows it.
type Remote struct {
	// LocalStart is where the leader's disk begins. Records below it are only in the store.
	LocalStart int64 `json:"local_start"`
	// End is the offset after the last record in the store; 0 if it has none.
	End int64 `json:"end"`
	// Bytes is what the store has. Records from LocalStart to End count here and in Log.Bytes.
	Bytes int64 `json:"bytes"`
	Backlog
	// Reason says why records wait: filling, delayed, disabled, copying or failing.
	Reason string `json:"reason,omitempty"`
}

// Backlog is what waits to be copied to the store.
type Backlog struct {
	WaitingBytes int64 `json:"waiting_bytes"`
	// WaitingSince is when the oldest of it began to wait, and DueSince when it should have been copied. The settings
	// let records wait for hours, so only the latter shows a problem. Each is 0 if there is no such record.
	WaitingSince int64 `json:"waiting_since,omitempty"`
	DueSince     int64 `json:"due_since,omitempty"`
}

// Add adds another backlog.
func (b *Backlog) Add(o Backlog) {
	b.WaitingBytes += o.WaitingBytes
	b.WaitingSince, b.DueSince = earliest(b.WaitingSince, o.WaitingSince), earliest(b.DueSince, o.DueSince)
}

func earliest(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// Store is a node's view of the object store. A node reports it if it has a store, or if its cluster has used one.
type Store struct {
	// URL is empty if the node has no store.
	URL string `json:"url"`
	// Folder is the cluster's folder below URL; empty until a node has written to the store.
	Folder string `json:"folder"`
	// Failure is set while the node cannot use the store.
	Failure *Failure `json:"failure,omitempty"`
	// Doubt is set while the store answers, but may not be the cluster's own: the folder's marker is missing, another
	// cluster uses the folder, or the nodes see different stores. Nothing is evicted or swept then.
	Doubt *Failure `json:"doubt,omitempty"`
	// EvictionFailure is set while records stay on the disks because their copy cannot be confirmed.
	EvictionFailure *Failure `json:"eviction_failure,omitempty"`
	// Damaged names missing or damaged objects that wait for their repair, and DamagedObjects counts them. Unrecoverable
	// and UnrecoverableOffsets do the same for offsets that no disk has either. All are of the partitions that the node leads.
	Damaged              *Failure `json:"damaged,omitempty"`
	DamagedObjects       int64    `json:"damaged_objects,omitempty"`
	Unrecoverable        *Failure `json:"unrecoverable,omitempty"`
	UnrecoverableOffsets int64    `json:"unrecoverable_offsets,omitempty"`
	// FileSystem and OnDataDisk describe the directory of a file:// store.
	FileSystem string `json:"file_system,omitempty"`
	OnDataDisk bool   `json:"on_data_disk,omitempty"`

	// Bytes and Backlog are those of the partitions that the node leads.
	Bytes int64 `json:"bytes"`
	Backlog

	// NewestPoint and OldestPoint are the times of the restore points that are kept; 0 if there is none.
	NewestPoint int64 `json:"newest_point,omitempty"`
	OldestPoint int64 `json:"oldest_point,omitempty"`
	// LagMax is remote.storage.lag.max.ms. It is negative if no restore points are written.
	LagMax int64 `json:"lag_max_ms"`
	// UsersLeftOut is set if the cluster has users, and the node has no secret to encrypt their keys in restore points.
	UsersLeftOut bool `json:"users_left_out,omitempty"`
	// LostMillis is the time span of writes that a restore might lose now. LostRecords counts the offsets that the
	// newest restore point lacks of the partitions that the node leads.
	LostMillis  int64 `json:"lost_ms"`
	LostRecords int64 `json:"lost_records"`
	// PointFailure is set while restore points fail. Only the active controller sets SweepFailure.
	PointFailure *Failure `json:"point_failure,omitempty"`
	SweepFailure *Failure `json:"sweep_failure,omitempty"`

	// DeletionMillis is the longest that deleted records stay in the store, while it works.
	DeletionMillis int64 `json:"deletion_ms"`
	// Borrowed are the URLs of the clusters that this one was restored from and at which it deletes nothing.
	Borrowed []string `json:"borrowed,omitempty"`
	// TakenOver is set if the cluster has taken all their folders over, so that they only remain to be moved.
	TakenOver bool `json:"taken_over,omitempty"`
	// RestoringSince is when a restore began that has not finished, or 0.
	RestoringSince int64 `json:"restoring_since,omitempty"`
}

// Failure is an operation that keeps failing, with its latest error.
type Failure struct {
	Since int64  `json:"since"`
	Error string `json:"error"`
}
