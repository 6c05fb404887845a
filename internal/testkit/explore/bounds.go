package explore

// brokers is the cluster's size. Each broker has a replica of the one partition.
const brokers = 3

// Bounds limit how often each kind of event may happen. Within them the search tries every order of events.
type Bounds struct {
	Records int // that clients send
	Crashes int // of processes and machines
	// Losses is how many of the crashes lose data: by an emptied disk, or a power loss with unsynced records.
	Losses    int
	Elections int // how often the controller fences a broker
	Changes   int // of the ISR
	Configs   int // changes of min.insync.replicas
	// Delays is how often an event that is due may be postponed (see the package comment).
	Delays int
	// Breaks is how often a follower's connection is replaced while both ends run.
	Breaks int
	// Rounds is how often a leader asks another broker to back it, or returns that broker's promises.
	Rounds int
	// InFlight is how many messages may be in flight from one broker to another.
	InFlight  int
	MinInsync int // min.insync.replicas at the start
	// Relaxed sets flush.messages, so that records are acknowledged before they are synced.
	Relaxed bool

	// Cold starts the search when the brokers have just learned of the partition, before the followers have caught up.
	Cold bool

	// States and Bytes (of memory) end the search before it is complete.
	States int
	Bytes  uint64
}

// Small returns the default bounds.
func Small() Bounds {
	return Bounds{
		Records: 3, Crashes: 2, Losses: 1, Elections: 2, Changes: 2, Configs: 1, Delays: 2, Breaks: 1, Rounds: 1,
		InFlight: 1, MinInsync: 2, States: 1_000_000, Bytes: 8 << 30,
	}
}
