package loss

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
)

// topicGone returns why a topic of s.Before is lost as a whole, or "".
func (s *Side) topicGone(name string) string {
	was := s.Before.Topics[name].ID
	switch is, exists := s.After.Topics[name]; {
	case !exists:
		return "it is left out"
	case is.ID != was && !is.ID.IsZero() && !was.IsZero():
		return "its name will belong to another topic, which has none of its records"
	}
	return ""
}

// offsets counts the offsets of all partitions. It is unknown if the partitions are.
func (t Topic) offsets() Number {
	sum := Number{exact: len(t.Partitions) > 0}
	for _, p := range t.Partitions {
		sum = sum.Plus(distance(p.Start, p.End))
	}
	return sum
}

// records returns the offsets that a topic's partitions lose at once.
func (s *Side) records(topic string) (entries []Entry) {
	for n, was := range s.Before.Topics[topic].Partitions {
		name := model.TopicPartition{Topic: topic, Partition: model.Partition(n)}
		entry := func(from, end Number, reason string) Entry {
			return Entry{
				Kind: KindPartition, Name: name.String(), Reason: reason, Offsets: new(distance(from, end)),
				Records: &Records{Topic: topic, Partition: name.Partition, From: from, End: end},
			}
		}
		is, exists := s.After.partition(name)
		if !exists {
			entries = append(entries, s.judge(entry(was.Start, was.End, "it is left out"), Anything, was.Cause))
			continue
		}
		// add adds the part of [from, end) that the log has before the command.
		add := func(from, end Number, reason string, change Change, c Cause) {
			if from.atMost(was.Start) {
				from = was.Start
			}
			if was.End.atMost(end) {
				end = was.End
			}
			if !end.atMost(from) {
				entries = append(entries, s.judge(entry(from, end, reason), change, c))
			}
		}
		if is.Start != was.Start {
			add(was.Start, is.Start, "the log will start after these records", Starts, Cause{})
		}
		if is.End != was.End {
			add(is.End, was.End, "the log will end before these records", Ends, was.Cause)
		}
	}
	return entries
}

// groups returns an entry for each group and each way in which its positions change. Offsets in topics that are lost as a
// whole are left out.
func (s *Side) groups() (entries []Entry) {
	keys := slices.SortedFunc(maps.Keys(s.Before.Offsets), func(a, b GroupPartition) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	indexes := map[[2]string]int{}
	for _, key := range keys {
		if _, described := s.Before.Topics[key.Topic]; described && s.topicGone(key.Topic) != "" {
			continue
		}
		was, _ := s.Before.position(key)
		is, exists := s.After.position(key)
		read := s.Before.Offsets[key] // below the log's start, a position that goes back only gains records
		how, change, from, to := "it will skip records", Anything, was, is
		if is < read {
			how, change, from, to = "it will read records again", Commits, is, read
		}
		example, offsets := fmt.Sprintf(", as in %s from offset %d to %d", key.TopicPartition, from, to), Exactly(to-from)
		if !exists {
			how, change = "it will have no offset, and begin where auto.offset.reset says", Commits
			example, offsets = fmt.Sprintf(" (in %s it was at offset %d)", key.TopicPartition, was), Number{}
		} else if to <= from {
			continue
		}
		if i, ok := indexes[[2]string{key.Group, how}]; ok {
			*entries[i].Offsets = entries[i].Offsets.Plus(offsets)
			continue
		}
		indexes[[2]string{key.Group, how}] = len(entries)
		e := Entry{Kind: KindGroup, Name: key.Group, Reason: how + example, Offsets: &offsets}
		if cause := s.GroupCauses[key.Group]; cause != "" {
			e.Reason += ", since " + cause
		}
		entries = append(entries, s.judge(e, change, Cause{}))
	}
	return entries
}

// position returns the next offset that a group reads: its committed offset, or the log's start if that is higher.
func (s *State) position(key GroupPartition) (_ model.Offset, exists bool) {
	offset, exists := s.Offsets[key]
	p, _ := s.partition(key.TopicPartition)
	return max(offset, model.Offset(p.Start.least)), exists
}

// limit is a topic setting that lets a cleanup policy remove records: the lower its value, the earlier.
type limit struct {
	setting, policy string
	// ofSize is set if the limit is in bytes, and not in milliseconds.
	ofSize bool
	// optional is set if some brokers lack the setting, and then have no such limit.
	optional bool
}

func limits() []limit {
	return []limit{
		{setting: "retention.ms", policy: "delete"},
		{setting: "retention.bytes", policy: "delete", ofSize: true},
		{setting: "min.compaction.lag.ms", policy: "compact"},
		{setting: maxLagSetting, policy: "compact", optional: true},
		{setting: "delete.retention.ms", policy: "compact"},
	}
}

const (
	policySetting = "cleanup.policy"
	maxLagSetting = "max.compaction.lag.ms"
	// foreverMillis is the longest time that Redpanda takes, and its default for maxLagSetting: 292 years.
	foreverMillis = math.MaxInt64 / int64(time.Millisecond)
)

// IsOptionalDefault reports whether a setting that some brokers lack or bound has a value that limits nothing.
func IsOptionalDefault(name, value string) bool {
	return name == maxLagSetting && LimitOf(value) >= foreverMillis
}

// Settings returns the names of the topic settings that an account depends on.
func Settings() []string {
	names := []string{policySetting}
	for _, l := range limits() {
		names = append(names, l.setting)
	}
	return names
}

// in returns the limit that is in effect for a topic, or math.MaxInt64 if it removes nothing. It returns ifUnknown if a setting
// that would decide that is unknown.
func (l limit) in(s *State, topic string, ifUnknown int64) int64 {
	policy := s.setting(topic, policySetting)
	n, err := strconv.ParseInt(strings.TrimSpace(s.setting(topic, l.setting)), 10, 64)
	switch {
	case policy != "" && !strings.Contains(policy, l.policy), err == nil && n < 0, l.optional && (err != nil || n >= foreverMillis):
		return math.MaxInt64
	case policy == "" || err != nil:
		return ifUnknown
	}
	return n
}

// reached reports whether the limit n may already apply to a partition's records.
func (l limit) reached(p Partition, n int64, now time.Time) bool {
	if l.ofSize {
		return !p.Bytes.atMost(Exactly(n))
	}
	return p.Oldest.IsZero() || now.Sub(p.Oldest).Milliseconds() >= n
}

// retention returns an entry for each cleanup policy that will remove a topic's records earlier than it would have. How many
// it removes depends on the segments, and is unknown.
func (s *Side) retention(topic string, now time.Time) (entries []Entry) {
	filled := slices.DeleteFunc(slices.Clone(s.After.Topics[topic].Partitions), func(p Partition) bool { return p.End.atMost(p.Start) })
	if len(filled) == 0 {
		return nil
	}
	reported := map[string]bool{}
	for _, l := range limits() {
		change := s.change(topic, policySetting)
		sameSettings := change == "" && s.change(topic, l.setting) == ""
		before, after := l.in(&s.Before, topic, math.MaxInt64), l.in(&s.After, topic, 0)
		reached := after < math.MaxInt64 && slices.ContainsFunc(filled, func(p Partition) bool { return l.reached(p, after, now) })
		expired := s.Stored && reached && l.policy == "delete"
		if (sameSettings || after >= before) && !expired || reported[l.policy] {
			continue
		}
		reason := cmp.Or(s.change(topic, l.setting), change, fmt.Sprintf("%s is %.40s", l.setting, cmp.Or(s.After.setting(topic, l.setting), "unknown")))
		e := Entry{Kind: KindRetention, Name: topic, Reason: reason, When: AtNextCheck, Offsets: new(Number)}
		if reached {
			reported[l.policy] = true
		} else {
			e.When, e.Expected = Later, true
		}
		cause := s.Before.Topics[topic].Cause
		cause.Why = strings.TrimPrefix(cause.Why+": "+reason, ": ")
		entries = append(entries, s.judge(e, Anything, cause))
	}
	return slices.CompactFunc(entries, func(a, b Entry) bool { return a.Reason == b.Reason && a.When == b.When })
}

// change describes how a topic's setting differs between the states, or is "".
func (s *Side) change(topic, setting string) string {
	before, after := s.Before.setting(topic, setting), s.After.setting(topic, setting)
	if before == after {
		return ""
	}
	return fmt.Sprintf("%s will be %.40s instead of %.40s", setting, cmp.Or(after, "unknown"), cmp.Or(before, "unknown"))
}
