package repair

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/printable"
)

// Alarms returns one alarm for each replica that has damaged segments or lost offsets, in a fixed order.
func (s *Service) Alarms() (all []nodeinfo.Alarm) {
	for _, d := range s.disks {
		for _, log := range d.DamagedLogs() {
			if replica, ok := s.replicaOf(log); ok {
				all = append(all, s.alarmOf(replica, log)...)
			}
		}
	}
	slices.SortFunc(all, func(a, b nodeinfo.Alarm) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

// alarmOf returns at most one alarm. Its remedy is that of the first damaged segment, if there is one.
func (s *Service) alarmOf(replica partition.Repairable, log *storage.Log) []nodeinfo.Alarm {
	name := replica.Name()
	alarm := nodeinfo.Alarm{Kind: nodeinfo.DamagedReplica, Topic: name.Topic, Partition: int32(name.Partition), Path: replica.Path()}
	var reasons []string
	if lost := log.Lost(); len(lost) > 0 {
		reasons = append(reasons, fmt.Sprintf("The records at %s are lost: no replica has them, and consumers pass over them.", describe(lost...)))
		alarm.Remedy = "If you have the segment's files, stop one node and put them back. To accept the loss, " + trim(replica, lost[len(lost)-1])
	}
	if damage := log.Damage(); len(damage) > 0 {
		s.mu.Lock()
		last := s.outcomes[jobKey{log: log, from: damage[0].From}]
		s.mu.Unlock()
		if last.blocked.action == replace {
			return nil // the partition raises the alarm
		}
		var state string
		state, alarm.Remedy = explain(replica, damage[0], last)
		reasons = append(reasons, fmt.Sprintf("The replica is damaged: %v.", damage[0].Cause), state)
		if len(damage) > 1 {
			reasons = append(reasons, fmt.Sprintf("%d segments are damaged in all.", len(damage)))
		}
	}
	alarm.Reason = strings.Join(reasons, " ")
	if len(reasons) == 0 {
		return nil
	}
	return []nodeinfo.Alarm{alarm}
}

// explain says how far the repair of a segment has come, and what an operator can do.
func explain(replica partition.Repairable, damage storage.Damage, last outcome) (state, remedy string) {
	byHand := "stop this node, put the files back if you have them, or else bring back the other records with: " +
		printable.Command("chronik log repair %s", replica.Path())
	lacked := cmp.Or(last.blocked.lacked, damage.Range)
	orTrim := ""
	if replica.Values().Delete {
		orTrim = " Or, without a stop, " + trim(replica, lacked)
	}
	switch alone := len(replica.State().Replicas) == 1; {
	case alone && len(last.blocked.silent) == 0:
		return fmt.Sprintf("The records at %s cannot be read.", describe(lacked)), "There is no other replica: " + byHand + orTrim
	case last.err != nil:
		return fmt.Sprintf("Its repair has failed: %v.", last.err), "Check the disk and its free space. The repair is tried again."
	case len(last.blocked.silent) > 0:
		silent := make([]string, len(last.blocked.silent))
		for i, from := range last.blocked.silent {
			silent[i] = from.String()
		}
		return fmt.Sprintf("The repair waits for %s, which may have %s.", strings.Join(silent, " and "), describe(lacked)),
			"Start the nodes of the other replicas, from which it is then repaired. If they are gone for good, " + byHand + orTrim
	case last.blocked.action == keep:
		return fmt.Sprintf("The records at %s are lost: no replica can read them.", describe(lacked)),
			"One replica is enough to repair the others: " + byHand + orTrim
	}
	return "It is being repaired from the other replicas.", "Check the disk. Stop no other node meanwhile."
}

// trim completes a sentence with the command that deletes a range, and all before it.
func trim(replica partition.Repairable, r storage.Range) string {
	name := replica.Name()
	return fmt.Sprintf("delete all records below offset %d, or let retention do that: ", r.To) +
		printable.Command("chronik topic trim %s -p %d --before %d", name.Topic, name.Partition, r.To)
}

// rangesShown bounds the length of an alarm.
const rangesShown = 8

// describe names ascending ranges by their first and last offsets.
func describe(ranges ...storage.Range) string {
	var parts []string
	for i := 0; i < len(ranges); i++ {
		from := ranges[i].From
		for i+1 < len(ranges) && ranges[i+1].From == ranges[i].To {
			i++
		}
		parts = append(parts, fmt.Sprintf("%d to %d", from, ranges[i].To-1))
	}
	if n := len(parts); n > rangesShown {
		parts = append(parts[:rangesShown-1], "…", parts[n-1])
	}
	return "offsets " + strings.Join(parts, ", ")
}
