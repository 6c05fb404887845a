package quorum

// eraShift divides an index into its era and the entries since that began. An era has room for 34 years of a thousand entries a second.
const eraShift = 40

// Era tells the history of a recovered cluster from that of the nodes that were left out (ADR 41). It is 0 until the first
// recovery, and is the upper part of every index, so it needs no record and lasts through any release.
type Era uint32

// EraOf returns the era that an index belongs to.
func EraOf(index uint64) Era { return Era(index >> eraShift) }

// First returns the era's first index.
func (e Era) First() uint64 { return uint64(e) << eraShift }
