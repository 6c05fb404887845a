package plan

import (
	"slices"
	"time"
)

// Kind is a fault.
type Kind string

// The faults.
const (
	// KillOne, KillTwo and KillAll end processes with SIGKILL; the page cache stays. "All" includes the dedicated controllers.
	KillOne Kind = "kill-one"
	KillTwo Kind = "kill-two"
	KillAll Kind = "kill-all"
	// Pause stops a process with SIGSTOP, and resumes it.
	Pause Kind = "pause"
	// Isolate cuts a node off from the others; clients reach it.
	Isolate Kind = "isolate"
	// Unplug cuts a node off from everybody.
	Unplug Kind = "unplug"
	// OneWay drops a node's packets to the other nodes, those from them, or those to its cluster port.
	OneWay Kind = "one-way"
	// OneWayNoVote does the same to a node that is no voter meanwhile.
	OneWayNoVote Kind = "one-way-no-vote"
	// FromController cuts a node off from the controller only.
	FromController Kind = "from-controller"
	// ControllersDown stops or kills all dedicated controllers, and ControllersCut cuts them off from the brokers.
	ControllersDown Kind = "controllers-down"
	ControllersCut  Kind = "controllers-cut"
	// DiskFull leaves hardly any space.
	DiskFull Kind = "disk-full"
	// SyncErrors makes fsyncs fail, followed by a power loss. In half of the cases the node starts once more before that.
	SyncErrors Kind = "sync-errors"
	// PowerOne and PowerAll kill processes and discard what was not fsynced.
	PowerOne Kind = "power-loss"
	PowerAll Kind = "power-loss-of-all"
	// SlowDisk serves five fsyncs a second, or stalls now and then like a throttled volume. HungDisk serves none.
	SlowDisk Kind = "slow-disk"
	HungDisk Kind = "hung-disk"
	// BitFlips, Truncations, MissingFiles and MissingDirs damage partitions of a node that is in every ISR.
	BitFlips     Kind = "bit-flips"
	Truncations  Kind = "truncations"
	MissingFiles Kind = "missing-files"
	MissingDirs  Kind = "missing-dirs"
	// BadSegment makes the reads of a segment fail with EIO on such a node while it runs, and BadDisk all reads.
	BadSegment Kind = "bad-segment"
	BadDisk    Kind = "bad-disk"
	// OldDisk starts such a node on an earlier copy of its disk.
	OldDisk Kind = "old-disk"
	// RollingRestart cleanly restarts one node after the other.
	RollingRestart Kind = "rolling-restart"
	// Move reassigns partitions at random, and finally to all nodes.
	Move Kind = "move"
	// ElectPreferred triggers preferred leader elections.
	ElectPreferred Kind = "elect-first"
	// Votes removes a voter from the metadata quorum, and adds it again.
	Votes Kind = "votes"
	// LostDisk empties the disk of a node that is in every ISR, and has it join again under its id.
	LostDisk Kind = "lost-disk"
	// StoreDown makes the object store fail for all nodes.
	StoreDown Kind = "store-down"
	// StoreUnmounted shows all nodes an empty directory in place of the store. What they write there is lost afterwards.
	StoreUnmounted Kind = "store-unmounted"
	// LostObjects deletes objects that the cluster can write again.
	LostObjects Kind = "lost-objects"
)

// Kinds lists the faults.
func Kinds() []Kind {
	return []Kind{KillOne, KillTwo, KillAll, Pause, Isolate, Unplug, OneWay, FromController, DiskFull, SyncErrors,
		PowerOne, PowerAll, SlowDisk, HungDisk, BitFlips, Truncations, MissingFiles, MissingDirs, OldDisk,
		RollingRestart, Move, ElectPreferred, Votes, LostDisk, StoreDown, StoreUnmounted, LostObjects, OneWayNoVote, BadSegment, BadDisk,
		ControllersDown, ControllersCut}
}

// HitsControllers reports whether the fault takes all dedicated controllers away. Only runs with such controllers have it.
func (k Kind) HitsControllers() bool { return k == ControllersDown || k == ControllersCut }

// HitsStore reports whether the fault is one of the object store. Those come on top of the others, in tiered runs.
func (k Kind) HitsStore() bool { return k == StoreDown || k == StoreUnmounted || k == LostObjects }

// ChangesMembers reports whether the fault needs a quorum with dynamic membership.
func (k Kind) ChangesMembers() bool { return k == Votes || k == LostDisk || k == OneWayNoVote }

// DestroysData reports whether the fault destroys fsynced data, or makes it unreadable.
func (k Kind) DestroysData() bool {
	return slices.Contains([]Kind{BitFlips, Truncations, MissingFiles, MissingDirs, OldDisk, LostDisk, BadSegment, BadDisk}, k)
}

// harmlessKinds lists the ordinary work of an operator.
func harmlessKinds() []Kind { return []Kind{RollingRestart, Move, ElectPreferred, Votes} }

func (k Kind) harms() bool { return !slices.Contains(harmlessKinds(), k) }

// HasVictim reports whether the fault hits a chosen node. Administrative requests, and the faults of the store and of all
// controllers do not.
func (k Kind) HasVictim() bool {
	return k != Move && k != ElectPreferred && !k.HitsStore() && !k.HitsControllers()
}

// durationRange returns the minimum and maximum duration of the fault. Kafka needs nine seconds to notice a silent broker.
func (k Kind) durationRange() (least, most time.Duration) {
	switch k {
	case Pause, Isolate, Unplug, OneWay, OneWayNoVote, FromController, ControllersDown, ControllersCut:
		return 4 * time.Second, 15 * time.Second
	case BitFlips, Truncations, MissingFiles, MissingDirs: // the node is started again at once
		return 3 * time.Second, 6 * time.Second
	case SyncErrors, DiskFull, SlowDisk, HungDisk, OldDisk, LostDisk, ElectPreferred, Votes, StoreDown, StoreUnmounted, BadSegment, BadDisk:
		return 5 * time.Second, 12 * time.Second
	case Move:
		return 8 * time.Second, 20 * time.Second
	case RollingRestart:
		return 15 * time.Second, 25 * time.Second
	default:
		return 1 * time.Second, 12 * time.Second
	}
}
