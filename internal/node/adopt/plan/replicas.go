package plan

import (
	"cmp"
	"slices"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/node/adopt/inventory"
)

// replica is one assigned replica of a partition, with the log that its broker has reported.
type replica struct {
	node model.NodeID
	// absent is set if the broker has submitted no inventory.
	absent bool
	// log is nil if the broker is absent, or does not have the log.
	log *inventory.Replica
}

// selection is the log from which a partition continues, and the resulting ISR.
type selection struct {
	// log is the most complete log. It is nil if the partition is offline, or no broker has a log for it.
	log *inventory.Replica
	// isr lists the replicas whose logs match log. For an offline partition it lists the absent replicas to wait for.
	isr []model.NodeID
	// offline is set if only absent brokers can be expected to have all committed records.
	offline bool
	// unclean is set if log is not known to have all committed records.
	unclean bool
}

// selectLog selects the log from which a partition continues. The candidates are the replicas that Kafka knew to have
// all committed records: the ISR, or else the eligible leader replicas. If no candidate has a log, the partition waits
// offline for its absent candidates. If there are none, the best remaining log is an unclean choice.
//
// For example, Kafka's ISR is {1, 2, 3}, and the logs end at offsets 120, 120 and 118 in the same leader epoch. The
// partition continues at 120 with the ISR {1, 2}, and replica 3 catches up as a follower.
func selectLog(p *kraft.Partition, replicas []replica) selection {
	complete := p.ISR
	if len(complete) == 0 {
		complete = p.ELR
	}
	if len(complete) == 0 {
		complete = p.LastKnownELR
	}
	// A log with a newer epoch than the metadata shows that the metadata is out of date.
	isCandidate := func(r replica) bool {
		newerThanMetadata := r.log != nil && r.log.LastEpoch > p.LeaderEpoch
		return slices.Contains(complete, r.node) || newerThanMetadata
	}
	c := selection{log: mostComplete(replicas, isCandidate)}
	if c.log == nil {
		c.isr = nodesOf(replicas, func(r replica) bool {
			mayBeComplete := isCandidate(r) || len(complete) == 0
			return r.absent && mayBeComplete
		})
		if len(c.isr) > 0 {
			c.offline = true
			return c
		}
		c.log = mostComplete(replicas, func(replica) bool { return true })
		c.unclean = c.log != nil && c.log.End > 0
	}
	c.isr = nodesOf(replicas, func(r replica) bool { return !r.absent && matches(r.log, c.log) })
	return c
}

// mostComplete returns the best log among the candidates, or nil if they have none. It prefers the highest last epoch,
// then the highest end offset, then the lowest start offset.
//
// An empty log has no last epoch, and wins only by a higher end offset. The empty log [200, 200) beats [0, 150),
// because all records below 200 were committed before they were deleted.
func mostComplete(replicas []replica, isCandidate func(replica) bool) *inventory.Replica {
	var best, emptied *inventory.Replica
	for _, r := range replicas {
		switch l := r.log; {
		case l == nil || !isCandidate(r):
		case l.Start == l.End:
			if emptied == nil || l.End > emptied.End {
				emptied = l
			}
		case best == nil || cmp.Or(cmp.Compare(l.LastEpoch, best.LastEpoch), cmp.Compare(l.End, best.End), cmp.Compare(best.Start, l.Start)) > 0:
			best = l
		}
	}
	if best == nil {
		return emptied
	}
	if emptied != nil && emptied.End > best.End {
		return emptied
	}
	return best
}

// matches reports whether log has all records of best, and none beyond. By the log matching property, two logs whose
// last records have the same offset and leader epoch agree up to there. nil stands for a log that never had a record.
func matches(log, best *inventory.Replica) bool {
	if best == nil || log == nil {
		return neverWritten(best) && neverWritten(log)
	}
	sameEpochOrEmpty := log.LastEpoch == best.LastEpoch || log.Start == log.End
	return log.End == best.End && log.Start <= best.Start && sameEpochOrEmpty
}

func neverWritten(log *inventory.Replica) bool { return log == nil || log.End == 0 }

func nodesOf(replicas []replica, keep func(replica) bool) []model.NodeID {
	var nodes []model.NodeID
	for _, r := range replicas {
		if keep(r) {
			nodes = append(nodes, r.node)
		}
	}
	return nodes
}

// assignment returns a partition's replica lists in the order that meta.Partition requires: the replicas that a
// reassignment removes come last.
func assignment(p *kraft.Partition) (replicas, adding, removing []model.NodeID) {
	for _, node := range p.Replicas {
		if slices.Contains(p.Removing, node) {
			removing = append(removing, node)
		} else {
			replicas = append(replicas, node)
		}
	}
	replicas = append(replicas, removing...)
	for _, node := range replicas {
		if slices.Contains(p.Adding, node) {
			adding = append(adding, node)
		}
	}
	return replicas, adding, removing
}
