package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/history"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// historyKey is the record type of a history entry, whose key is: group string │ slot int16. It is far from Kafka's
// types; Kafka's tools skip types that they do not know.
const historyKey = 1000

// historyDelay is how long changes are collected before they are written. No response waits for them, so a
// coordinator that crashes loses the changes of this period.
const historyDelay = time.Second

// Report is a change of a group, for the log and the metrics. Each change is reported when it happens. The one that
// started a rebalance is reported again, with Settled set, when the rebalance ends.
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

// memberChange returns a change that a member has caused.
func memberChange(cause history.Cause, id, instance string, client Client, detail string) history.Change {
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

// recordChange adds a change that has just been made to a group to its history.
func (s *Groups) recordChange(now time.Time, id string, c history.Change) {
	g := s.groups[id].membership().summary()
	c.At, c.Epoch, c.Members = now, g.Epoch, g.Members
	s.report(now, Report{id, g.Type, s.historyOf(id).Add(c)})
}

// maybeEndRebalance ends the rebalance in a group's history if the group is now stable or empty.
func (s *Groups) maybeEndRebalance(now time.Time, id string) {
	l := s.histories[id]
	if l == nil || !l.Rebalancing() {
		return
	}
	if g := s.groups[id].membership().summary(); g.State == Stable.String() || g.State == Empty.String() {
		first, _ := l.EndRebalance(now)
		s.report(now, Report{id, g.Type, first})
		if g.Members > 0 {
			s.groups[id].noteSubscribed(s.image)
		}
	}
}

// report queues a report for the log, and schedules the write of the group's history.
func (s *Groups) report(now time.Time, r Report) {
	s.reports = append(s.reports, r)
	if len(s.unstored) == 0 {
		s.deadlines.Set(deadlineKey{kind: historyDeadline}, now.Add(historyDelay))
	}
	s.unstored = append(s.unstored, r.Group)
}

// storeHistories writes the changed history entries. If that fails, they are written with their group's next change.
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
	if bytes, bytesMax := s.countHistories(), s.historyAllowance.BytesMax(); bytes > bytesMax {
		out.Records = append(out.Records, s.trimHistories(bytes-bytesMax/8*7)...) // an eighth more, so that it seldom has to sort
	}
	return out
}

// countHistories brings the allowance up to date, and returns the bytes of all histories.
func (s *Groups) countHistories() (bytes int) {
	for _, l := range s.histories {
		bytes += l.OlderBytes()
	}
	s.historyAllowance.Set(bytes)
	return bytes
}

// trimHistories returns tombstones that free excess bytes. The tenant that has the most gives way: its groups that have been
// quiet for longest keep only their last change.
func (s *Groups) trimHistories(excess int) (list []coordinator.Record) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(s.histories)), func(id string) bool { return s.histories[id].OlderBytes() == 0 })
	slices.SortStableFunc(ids, func(a, b string) int { return s.histories[a].Last().At.Compare(s.histories[b].Last().At) })
	tenantOf := s.image.ACLs.Tenants(acl.Group, acl.Read)
	for _, id := range quota.Evict(ids, excess, func(id string) (string, int) { return tenantOf(id), s.histories[id].OlderBytes() }) {
		all := s.historyTombstones(id)
		list = append(list, all[:max(len(all)-1, 0)]...)
	}
	return list
}

func historyKeyOf(id string, slot int16) []byte {
	return codec.Writer(codec.Key(historyKey, id)).Int16(slot)
}

func (s *Groups) historyTombstones(id string) (list []coordinator.Record) {
	if l := s.histories[id]; l != nil {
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

// sessionTimeoutDetail and rebalanceTimeoutDetail word the details of a session timeout and of a rebalance timeout.
func sessionTimeoutDetail(session time.Duration) string {
	return "no heartbeat for " + session.String()
}

func rebalanceTimeoutDetail(timeout time.Duration) string {
	return "it did not follow the rebalance within " + timeout.String() + " (max.poll.interval.ms)"
}
