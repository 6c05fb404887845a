package group

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/history"
)

// historyKey is the kind of a change's record: group string │ slot int16. It is far from Kafka's
// kinds, whose tools pass over those that they do not know.
const historyKey = 1000

// historyDelay is how long changes gather before they are stored. No answer waits for them, and a
// coordinator that dies loses those of this time.
const historyDelay = time.Second

// Report is a change of a group, for the log and the metrics. A change is reported when it
// happens. The one that began a rebalance is reported again, Settled, when that is over.
type Report struct {
	Group string
	Type  Type
	history.Change
}

// TakeReports returns the reports since it was last called.
func (s *Groups) TakeReports() []Report {
	taken := s.reports
	s.reports = nil
	return taken
}

// by is a change that a member has caused.
func by(cause history.Cause, id, instance string, client Client, detail string) history.Change {
	return history.Change{Cause: cause, Member: id, Instance: instance, ClientID: client.ID, Host: client.Host, Detail: detail}
}

func (s *Groups) historyOf(id string) *history.Log {
	l := s.histories[id]
	if l == nil {
		l = new(history.Log)
		s.histories[id] = l
	}
	return l
}

// note remembers a change that has just been made to a group.
func (s *Groups) note(now time.Time, id string, c history.Change) {
	g := s.groups[id].membership().summary()
	c.At, c.Epoch, c.Members = now, g.Epoch, g.Members
	s.report(now, Report{id, g.Type, s.historyOf(id).Add(c)})
}

// settle ends a group's rebalance if it is stable or empty.
func (s *Groups) settle(now time.Time, id string) {
	l := s.histories[id]
	if l == nil || !l.Open() {
		return
	}
	if g := s.groups[id].membership().summary(); g.State == Stable.String() || g.State == Empty.String() {
		first, _ := l.Settle(now)
		s.report(now, Report{id, g.Type, first})
	}
}

func (s *Groups) report(now time.Time, r Report) {
	s.reports = append(s.reports, r)
	if !s.image.Version.HasGroupProtocols() {
		return // an older node would never delete the records
	}
	if len(s.unstored) == 0 {
		s.due.Set(deadlineKey{kind: historyIsDue}, now.Add(historyDelay))
	}
	s.unstored = append(s.unstored, r.Group)
}

// storeHistories writes what has changed. What cannot be written goes with its group's next change.
func (s *Groups) storeHistories() outcome {
	out := outcome{Divisible: true}
	slices.Sort(s.unstored)
	for _, id := range slices.Compact(s.unstored) {
		if l := s.histories[id]; l != nil {
			for slot, value := range l.Unstored {
				out.Records = append(out.Records, coordinator.Record{Key: historyKeyOf(id, slot), Value: value})
			}
		}
	}
	s.unstored = nil
	return out
}

func historyKeyOf(id string, slot int16) []byte {
	return codec.Writer(codec.Key(historyKey, id)).Int16(slot)
}

func (s *Groups) historyTombstones(id string) (list []coordinator.Record) {
	if l := s.histories[id]; l != nil && s.image.Version.HasGroupProtocols() {
		for slot := range l.Slots {
			list = append(list, coordinator.Record{Key: historyKeyOf(id, slot)})
		}
	}
	return list
}

func (s *Groups) replayHistory(r coordinator.Record) error {
	_, key := codec.ReadKey(r.Key)
	id, slot := key.KeyText(), key.Int16()
	if err := key.Err(); err != nil {
		return fmt.Errorf("key of a group's change: %w", err)
	}
	if r.Value == nil {
		s.historyOf(id).Drop(slot)
	} else if err := s.historyOf(id).Replay(r.Value); err != nil {
		return fmt.Errorf("change of group %q: %w", id, err)
	}
	return nil
}

// silentFor and lateBy are the details of the two timeouts.
func silentFor(session time.Duration) string { return "no heartbeat for " + session.String() }

func lateBy(timeout time.Duration) string {
	return "it did not follow the rebalance within " + timeout.String() + " (max.poll.interval.ms)"
}
