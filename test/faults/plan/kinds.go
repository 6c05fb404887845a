package plan

import "time"

// Kind is a fault.
type Kind string

// The faults.
const (
	// KillOne, KillTwo and KillAll end processes with SIGKILL; the page cache stays.
	KillOne Kind = "kill-one"
	KillTwo Kind = "kill-two"
	KillAll Kind = "kill-all"
	// Pause stops a process with SIGSTOP, and resumes it.
	Pause Kind = "pause"
	// Isolate cuts a node off from the others; clients reach it.
	Isolate Kind = "isolate"
	// Unplug cuts a node off from everybody.
	Unplug Kind = "unplug"
	// OneWay drops a node's packets to or from the other nodes, in one direction.
	OneWay Kind = "one-way"
	// FromController cuts a node off from the controller only.
	FromController Kind = "from-controller"
	// DiskFull leaves hardly any space.
	DiskFull Kind = "disk-full"
	// SyncErrors makes fsyncs fail, followed by a power loss.
	SyncErrors Kind = "sync-errors"
	// PowerOne and PowerAll kill processes and discard what was not fsynced.
	PowerOne Kind = "power-loss"
	PowerAll Kind = "power-loss-of-all"
	// BitFlips and Truncations damage files of a node that is down and out of sync.
	BitFlips    Kind = "bit-flips"
	Truncations Kind = "truncations"
	// RollingRestart cleanly restarts one node after the other.
	RollingRestart Kind = "rolling-restart"
	// Move reassigns partitions at random, and finally to all nodes.
	Move Kind = "move"
	// ElectPreferred triggers preferred leader elections.
	ElectPreferred Kind = "elect-first"
	// Votes removes a voter from the metadata quorum, and adds it again.
	Votes Kind = "votes"
	// LostDisk empties the disk of a node that is down and out of sync, and has it join again
	// under its id.
	LostDisk Kind = "lost-disk"
	// StoreDown makes the object store fail for all nodes. It comes on top of the other faults, in tiered runs.
	StoreDown Kind = "store-down"
)

// Kinds lists the faults.
func Kinds() []Kind {
	return []Kind{KillOne, KillTwo, KillAll, Pause, Isolate, Unplug, OneWay, FromController, DiskFull, SyncErrors,
		PowerOne, PowerAll, BitFlips, Truncations, RollingRestart, Move, ElectPreferred, Votes, LostDisk, StoreDown}
}

// ChangesMembers reports whether the fault needs a quorum with dynamic membership.
func (k Kind) ChangesMembers() bool { return k == Votes || k == LostDisk }

// damagesFiles reports whether the fault damages fsynced data.
func (k Kind) damagesFiles() bool { return k == BitFlips || k == Truncations }

// HasVictim reports whether the fault hits a node. Administrative requests and the store's failure do not.
func (k Kind) HasVictim() bool { return k != Move && k != ElectPreferred && k != StoreDown }

// durationRange returns the minimum and maximum duration of the fault. Kafka needs nine seconds to notice a silent broker.
func (k Kind) durationRange() (least, most time.Duration) {
	switch k {
	case Pause, Isolate, Unplug, OneWay, FromController:
		return 4 * time.Second, 15 * time.Second
	case BitFlips, Truncations, SyncErrors, DiskFull, ElectPreferred, Votes, StoreDown:
		return 5 * time.Second, 12 * time.Second
	case Move:
		return 8 * time.Second, 20 * time.Second
	case RollingRestart, LostDisk:
		return 15 * time.Second, 25 * time.Second
	default:
		return 1 * time.Second, 12 * time.Second
	}
}
