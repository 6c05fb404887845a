package model

// Protocol is a version of the protocol between nodes (package peer). Two nodes use the highest version that both
// know, and send each other nothing that a later version introduced.
type Protocol uint16

// OldestProtocol is the first version that this build speaks, and NewestProtocol the last. Releases 0.6 and 0.7 speak version 6,
// and release 0.8 adds version 7.
const (
	OldestProtocol Protocol = 6
	NewestProtocol Protocol = 7
)
