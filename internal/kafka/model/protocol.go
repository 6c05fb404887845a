package model

// Protocol is a version of the protocol between nodes (package peer). Two nodes use the highest version that both
// know, and send each other nothing that a later version introduced.
type Protocol uint16

// The protocol versions. Release 0.1 uses version 1.
const (
	Protocol1 Protocol = 1
	// Protocol2 adds the supported metadata versions to a broker's registration, and the command UpdateFeatures.
	Protocol2 Protocol = 2
	// Protocol3 adds the requests between transaction coordinators and partition leaders.
	Protocol3 Protocol = 3
	// Protocol4 lets followers learn the leader's epochs and producers, and acknowledge a log start offset.
	Protocol4 Protocol = 4
	// Protocol5 lets a node report lost replicas, a slow disk, and that it has lost metadata.
	Protocol5 Protocol = 5
	// Protocol6 tells DeleteRecords from retention when a log start is committed.
	Protocol6 Protocol = 6
)

// OldestProtocol is the first version that this build still speaks, and NewestProtocol
// the last.
const (
	OldestProtocol = Protocol6
	NewestProtocol = Protocol6
)
