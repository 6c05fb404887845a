package health

// State is the condition of a disk. Greater is worse. The numbers are sent between nodes.
type State uint8

// The states.
const (
	Fine State = iota
	// Slow is a disk that keeps small writes waiting for more than about 60 ms.
	Slow
	// Hung is a disk whose writes or syncs do not return for seconds.
	Hung
)

// Report is the health of a disk, or of the worst disk of a node. Heartbeats carry it.
type Report struct {
	State State `json:",omitzero"`
	// Lasting is set if the disk has been slow for several seconds.
	Lasting bool `json:",omitzero"`
	// Stalling is set if the disk keeps writes waiting at the moment. It may not be Slow yet.
	Stalling bool `json:",omitzero"`
	// Worsening is set too, unless the disk has been like that for seconds without becoming Slow.
	Worsening bool `json:",omitzero"`
	// Fresh is set if a sync has ended within the last second. An idle disk may hang without anybody knowing.
	Fresh bool `json:",omitzero"`
}

// Worst combines the reports of two disks of a node.
func (r Report) Worst(other Report) Report {
	return Report{
		State: max(r.State, other.State), Lasting: r.Lasting || other.Lasting,
		Stalling: r.Stalling || other.Stalling, Worsening: r.Worsening || other.Worsening, Fresh: r.Fresh && other.Fresh,
	}
}

// Troubled reports whether the node is or may soon be slow, so that it has to be compared with the others.
func (r Report) Troubled() bool { return r.State != Fine || r.Worsening }

// WorseThanMost reports whether a node is slow or hung now, and clearly worse than more than half of the others. Only then
// do its clients gain by other leaders. A hung node also loses against as many as half, since any leader is better.
func (r Report) WorseThanMost(others []Report) bool {
	better := 0
	for _, o := range others {
		if o.Fresh && (o.State == Fine && !o.Stalling || r.State == Hung && o.State != Hung) {
			better++
		}
	}
	switch {
	case !r.Stalling || better == 0:
		return false
	case r.State == Hung:
		return 2*better >= len(others)
	}
	return r.State == Slow && 2*better > len(others)
}
