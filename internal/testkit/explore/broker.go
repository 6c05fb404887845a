package explore

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
)

// broker is one machine: a disk and, while it is up, a process with a replica. It is immutable once interned.
type broker struct {
	node model.NodeID

	// The disk.
	log           diskLog
	normal        model.LeaderEpoch
	highWatermark model.Offset // as saved
	directory     uint8        // how often it was emptied
	unclean       bool         // power was lost since its last registration
	// lossy means that a fault may have destroyed records that it has acknowledged. Only the checks use it.
	lossy bool
	// seen is the greatest leader epoch that was applied.
	seen model.LeaderEpoch

	// The process. machine is nil while the broker is down.
	machine *replica.Replica
	epoch   model.BrokerEpoch
	// ops are the pending disk operations, in order.
	ops []operation
}

// operation is SaveNormal, Truncate or StartOver.
type operation struct {
	kind   replica.EffectKind
	epoch  model.LeaderEpoch
	offset model.Offset
}

func (b *broker) up() bool { return b.machine != nil }

func (b *broker) leads() bool {
	if !b.up() {
		return false
	}
	_, leads := b.machine.Leads()
	return leads
}

// clone returns a mutable copy.
func (b *broker) clone() *broker {
	c := *b
	if b.machine != nil {
		c.machine = b.machine.Clone(&c.log)
	}
	c.ops = slices.Clip(c.ops)
	return &c
}

// key appends an encoding that identifies the broker's state.
func (b *broker) key(to []byte) []byte {
	num := func(v int64) { to = binary.AppendVarint(to, v) }
	flag := func(v bool) {
		if v {
			num(1)
		} else {
			num(0)
		}
	}
	num(int64(b.node))
	num(int64(len(b.log.entries)))
	for _, e := range b.log.entries {
		num(int64(e.epoch))
		num(int64(e.value))
	}
	for epoch, start := range b.log.epochs.All() {
		num(int64(epoch))
		num(int64(start))
	}
	num(-1) // ends the list of epochs
	num(int64(b.log.synced))
	num(int64(b.normal))
	num(int64(b.highWatermark))
	num(int64(b.directory))
	flag(b.unclean)
	flag(b.lossy)
	num(int64(b.seen))
	flag(b.up())
	if !b.up() {
		return to
	}
	num(int64(b.epoch))
	num(int64(len(b.ops)))
	for _, o := range b.ops {
		num(int64(o.kind))
		num(int64(o.epoch))
		num(int64(o.offset))
	}
	return b.machine.AppendState(to, now())
}

// now is the time of every event. Timeouts are modelled as events of their own.
func now() time.Time { return time.Unix(1_900_000_000, 0).UTC() }

// lagMax is replica.lag.time.max.ms. It never expires by itself: a lag is an explicit event.
const lagMax = time.Hour

// retryAfter is longer than a leader waits before it repeats a proposal.
const retryAfter = time.Second

// packet is a message in flight. A Data message carries one record if hasEntry is set.
type packet struct {
	replica.Message
	hasEntry bool
	entry    entry
}

func (p *packet) key(to []byte) []byte {
	to = p.AppendState(to)
	if p.hasEntry {
		to = binary.AppendVarint(append(to, 1), int64(p.entry.epoch))
		return append(to, p.entry.value)
	}
	return append(to, 0)
}

// step is the execution of one event on a mutable broker, and collects its results.
type step struct {
	*broker
	bounds *Bounds
	packet *packet // the message that is being received

	sends     []outgoing
	proposals []replica.Change
	answer    *replica.Answer
	// before is the high watermark before the event. committed means that a leader has advanced it.
	before    model.Offset
	committed bool
	elected   bool // it has begun to lead
	violation *Violation
}

type outgoing struct {
	to     model.NodeID
	packet packet
}

// performEffects performs the replica's effects until there are none, and checks its invariants.
func (s *step) performEffects() {
	for {
		effects := slices.Clone(s.machine.Take())
		if len(effects) == 0 {
			break
		}
		for i := range effects {
			s.performEffect(&effects[i])
		}
	}
	s.highWatermark = s.machine.HighWatermark()
	if err := s.machine.Check(); err != nil && s.violation == nil {
		s.violation = violated("ReplicaInvariants", "broker %d: %v", s.node, err)
	}
}

func (s *step) performEffect(e *replica.Effect) {
	switch e.Kind {
	case replica.StartEpoch:
		s.log.epochs.Begin(e.Epoch, s.log.EndOffset())
	case replica.SaveNormal, replica.Truncate, replica.StartOver:
		s.ops = append(slices.Clip(s.ops), operation{e.Kind, e.Epoch, e.Offset})
	case replica.Append:
		s.log.append(s.packet.entry)
		s.appended()
	case replica.Send:
		s.sends = append(s.sends, outgoing{e.Node, packet{Message: e.Message}})
	case replica.Committed:
		_, leads := s.machine.Leads()
		s.committed = s.committed || leads
	case replica.Propose:
		s.proposals = append(s.proposals, *e.Change)
	case replica.Reply:
		answer := e.Answer
		s.answer = &answer
	case replica.ReportLoss: // disks here keep what they have synced, so Replica.Check fails
	case replica.AdvanceStart:
		s.violation = violated("LogMatching", "broker %d moves its log's start, and nothing was deleted", s.node)
	}
}

func (s *step) appended() {
	s.machine.Appended(now())
	if s.bounds.Relaxed {
		s.machine.Synced(s.log.EndOffset(), now())
	}
}

// clientAppends handles a produce request with one record.
func (s *step) clientAppends(value uint8) {
	epoch, _ := s.machine.Leads()
	s.log.append(entry{epoch, value})
	s.appended()
}

// sync makes the log durable.
func (s *step) sync() {
	s.log.synced = s.log.EndOffset()
	s.machine.Synced(s.log.synced, now())
}

// completeOperation completes the oldest pending disk operation.
func (s *step) completeOperation() {
	o := s.ops[0]
	s.ops = slices.Clone(s.ops[1:])
	switch o.kind {
	case replica.SaveNormal:
		s.normal = o.epoch
		s.machine.NormalSaved(o.epoch, now())
	case replica.Truncate:
		s.log.truncate(o.offset)
		s.machine.Truncated(now())
	case replica.StartOver:
		s.log.truncate(0)
		s.machine.Truncated(now())
	default:
		panic("explore: not a durable step")
	}
}

// receive handles a message from another broker.
func (s *step) receive(from model.NodeID, p *packet) {
	s.packet = p
	m := p.Message
	if p.hasEntry {
		m.NewestEpoch = p.entry.epoch
	}
	s.machine.Receive(from, m, now())
}

// push sends a follower the next record, or the high watermark alone.
func (s *step) push(to model.NodeID) {
	m, _ := s.machine.Next(to)
	p, end := packet{Message: m}, m.End
	if m.End < s.log.EndOffset() {
		p.hasEntry, p.entry, end = true, s.log.entries[m.End], m.End+1
	}
	s.machine.Sent(to, m, end)
	s.sends = append(s.sends, outgoing{to, p})
}

// apply applies a version of the metadata.
func (s *step) apply(v replica.View) {
	if v.LeaderEpoch < s.seen {
		s.violation = violated("EpochsNeverGoBack", "broker %d takes leader epoch %d after %d", s.node, v.LeaderEpoch, s.seen)
	}
	s.seen = v.LeaderEpoch
	before, led := s.machine.Leads()
	s.machine.Apply(v, now())
	after, leads := s.machine.Leads()
	s.elected = leads && (!led || before != after)
}

// start runs a process, whose registration is applied with its first view.
func (s *step) start(epoch model.BrokerEpoch, v replica.View) {
	s.epoch, s.unclean = epoch, false
	s.machine = replica.New(replica.Options{
		Node: s.node, BrokerEpoch: epoch, Log: &s.log, DurableEnd: s.log.synced, NormalEpoch: s.normal,
		HighWatermark: s.highWatermark, LagMax: lagMax,
	})
	s.before = s.machine.HighWatermark()
	s.apply(v)
}

// crash kills the process. The page cache stays, but an epoch's start is durable only with its first record.
func (s *step) crash() {
	s.machine, s.ops, s.epoch = nil, nil, 0
	s.log.epochs.TruncateEnd(s.log.EndOffset())
}

// losePower ends the process and truncates the unsynced records from kept on.
func (s *step) losePower(kept model.Offset) {
	s.crash()
	s.unclean = true
	s.lossy = s.lossy || s.bounds.Relaxed && kept < s.log.EndOffset()
	s.log.truncate(kept)
	s.log.synced = s.log.EndOffset() // what is left was read from the disk
}

// empty replaces the disk.
func (s *step) empty() {
	s.log, s.normal, s.highWatermark, s.seen = diskLog{}, model.NoLeaderEpoch, 0, model.NoLeaderEpoch
	s.directory++
	s.lossy, s.unclean = true, false
}
