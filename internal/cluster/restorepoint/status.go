package restorepoint

import (
	"time"

	"github.com/chronik/chronik/internal/metadata/meta"
)

// Status is what a node knows about restore points and the sweep.
type Status struct {
	// Enabled is false if remote.storage.lag.max.ms is -1. Nothing counts as lost then.
	Enabled bool
	// Active is set on the active controller, which writes the points and sweeps.
	Active bool
	// Newest and Oldest are the ends of the kept points. Newest grows old in an idle cluster.
	Newest, Oldest meta.RestorePoint

	// LostRecords is the number of offsets that a restore would lack now, in the covered partitions that this node
	// leads. The cluster's figure is the sum over its nodes.
	LostRecords int64
	// Lost is for how long the newest point may have lacked something; 0 if it is known to lack nothing. The cluster's
	// figure is the largest of its nodes.
	Lost time.Duration

	// Failure is why the last attempt to write a point has failed, or "". FailingSince is when the first attempt after the
	// last success began. The controller tells all nodes.
	Failure      string
	FailingSince time.Time

	// The rest counts what this node has done since it started, mostly as the active controller.
	Written, Failed int64 // attempts to write a point
	PointBytes      int64 // the size of the last point
	Sweep           SweepStatus
}

// SweepStatus has a node's figures of the sweep.
type SweepStatus struct {
	// Finished is when the last complete sweep ended; zero if there was none.
	Finished                     time.Time
	Completed, Failed            int64
	DeletedObjects, DeletedBytes int64
	// Failure is why the last sweep was not complete, or "". FailingSince is when the first such sweep in a row began.
	Failure      string
	FailingSince time.Time
}
