package controller

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/chronik/chronik/internal/kafka/isr"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// The gaps are more than can have been given out in the metadata that is lost. Each allows 2,000 recoveries or more.
const (
	// recoveredEpochGap is for leader epochs and partition epochs.
	recoveredEpochGap = 1_000_000
	// recoveredIDGap is for producer ids and the bucket's generation.
	recoveredIDGap = 100_000_000
)

// RecoveredIn returns a leader epoch that separates a partition's epochs before the last recovery from those since, given its
// present one. It is 0 if there was no recovery. A millionth election looks like one too.
func RecoveredIn(present model.LeaderEpoch) model.LeaderEpoch {
	return present - present%recoveredEpochGap
}

// Recovery continues metadata whose newest changes are lost, on the nodes that are left (ADR 41). It is not a Command,
// since no quorum decides it.
type Recovery struct {
	// Survivors are the nodes that are left. All others leave the cluster.
	Survivors map[model.NodeID]Survivor
	// Index is that of the new image. It has to be above every index that is lost, since broker epochs are indexes.
	Index uint64
}

// Survivor is a node that is left.
type Survivor struct {
	Directory model.DirectoryID // its present one
	// Incomplete is set if the node is going to report its replicas as lost.
	Incomplete bool
}

// Fate is what the survivors have of a partition.
type Fate int8

// The fates, from best to worst.
const (
	// FateComplete means that enough members of the ISR are left for a clean election.
	FateComplete Fate = iota
	// FateInSync means that a member of the ISR is left. The others may have committed the newest records without it.
	FateInSync
	// FateLagging means that only replicas are left that were not in sync, or had lost data.
	FateLagging
	// FateDoubtful means that several replicas are left, and none can be trusted, and some are on an incomplete disk. The partition waits
	// for an unclean election, which compares them.
	FateDoubtful
	// FateOffline means that no replica is left. The partition waits for an unclean election.
	FateOffline
	// FateEmptied means that no replica of a coordinator's partition is left. It begins empty, so that the coordinator works.
	FateEmptied
)

// PartitionFate is the Fate of one partition.
type PartitionFate struct {
	PartitionName
	Internal bool
	Fate     Fate
	// Fewer is set if the partition is left with fewer replicas.
	Fewer bool
}

// Apply returns the image with which the survivors go on, and the fates of the live topics' partitions, in order. All brokers
// are fenced in it and no partition has a leader, so the usual elections follow.
func (c Recovery) Apply(old *meta.Image) (*meta.Image, []PartitionFate, error) {
	r := recovering{Recovery: c, old: old, nodes: slices.Sorted(maps.Keys(c.Survivors))}
	r.nodes = slices.DeleteFunc(r.nodes, func(n model.NodeID) bool { b := old.Brokers.ByID(n); return b != nil && b.ControllerOnly() })
	if len(r.nodes) == 0 && old.Topics.Len()+old.SoftDeleted.Len() > 0 {
		return nil, nil, errors.New("only dedicated controllers are left, and they have no partitions: name a broker that has survived too")
	}
	var records []meta.Record
	for record := range old.Records() {
		if record = r.rewrite(record); record != nil {
			records = append(records, record)
		}
	}
	if r.err != nil {
		return nil, nil, r.err
	}
	records = append(records, migration(old)...) // the decisions may need it
	records = append(records, &meta.ProducerIDsRecord{Next: old.NextProducerID + recoveredIDGap, Node: model.NoNode})
	image, err := new(meta.Image).After(append(records, r.decisions...), c.Index)
	if err != nil {
		return nil, nil, fmt.Errorf("recover the metadata: %w", err)
	}
	return image, r.fates, nil
}

// recovering is the state of Recovery.Apply.
type recovering struct {
	Recovery
	old   *meta.Image
	nodes []model.NodeID // the survivors, sorted

	placed    int           // partitions without a replica that were given to a survivor
	decisions []meta.Record // what follows from unclean elections
	fates     []PartitionFate
	err       error
}

// rewrite returns what takes the place of one of the old image's records, or nil.
func (r *recovering) rewrite(record meta.Record) meta.Record {
	switch record := record.(type) {
	case *meta.RegisterBrokerRecord:
		if !r.survives(record.ID) {
			return nil
		}
		record.Directory, record.Fenced, record.Leaving = r.Survivors[record.ID].Directory, true, false
	case *meta.BrokerSettingsRecord:
		if !r.survives(record.ID) {
			return nil
		}
	case *meta.ConfigRecord:
		node, err := strconv.ParseInt(record.Resource.Name, 10, 32)
		gone := record.Resource.Type == meta.BrokerResource && err == nil && !r.survives(model.NodeID(node))
		if gone && (record.Name == settings.CordonedLogDirs || settings.IsPerBroker(record.Name)) { // as in UnregisterBroker
			return nil
		}
	case *meta.BucketRecord:
		// The lost nodes' sweep deletes nothing of a later generation, and they write no restore point once they see one.
		record.Generation += recoveredIDGap
	case *meta.PartitionRecord:
		r.rewritePartition(record)
	}
	return record
}

func (r *recovering) survives(node model.NodeID) bool {
	_, ok := r.Survivors[node]
	return ok
}

func (r *recovering) rewritePartition(record *meta.PartitionRecord) {
	t, live := r.old.Topics.ByID(record.Topic), true
	if t == nil {
		t, live = &r.old.SoftDeleted.ByID(record.Topic).Topic, false
	}
	p := &record.Partition
	if max(int32(p.LeaderEpoch), int32(p.PartitionEpoch)) > math.MaxInt32-2*recoveredEpochGap {
		r.err = fmt.Errorf("partition %d of topic %q has used up its epochs", record.Index, t.Name)
		return
	}
	p.Leader, p.PreferFirst = model.NoNode, false
	p.LeaderEpoch += recoveredEpochGap
	p.PartitionEpoch += recoveredEpochGap
	before := len(p.Target())
	fate := r.reassign(p, live)
	// Schemas' ids would be given out again, and records be read with the wrong schema.
	if fate == FateOffline && live && t.Internal && !t.HoldsSchemas() {
		fate, p.Lost = FateEmptied, nil
	}
	if fate != FateComplete && fate != FateDoubtful && fate != FateOffline {
		// So that the other survivors set aside what the next leader lacks.
		r.decisions = append(r.decisions, &meta.UncleanElectionRecord{Topic: t.ID, Index: record.Index, Epoch: p.LeaderEpoch})
	}
	if live {
		r.fates = append(r.fates, PartitionFate{PartitionName{t.Name, record.Index}, t.Internal, fate, len(p.Target()) < before})
	}
}

// reassign leaves a partition to its surviving replicas.
//
// Only an election can tell which of several has the most, and it asks as many members as the size of the ISR calls for. So
// nodes that are gone stay in the ISR where that makes it wait for the survivors. They are being removed, which the new leader
// completes. A soft-deleted topic cannot have such replicas, since it could not be undeleted then.
func (r *recovering) reassign(p *meta.Partition, live bool) Fate {
	staying := filter(p.Replicas, r.survives)
	gone := without(p.Replicas, staying)
	p.Lost = filter(p.ISR, func(n model.NodeID) bool {
		registered := r.old.Brokers.ByID(n)
		survivor, survives := r.Survivors[n]
		return survives && (slices.Contains(p.Lost, n) || survivor.Incomplete || registered == nil || registered.Directory != survivor.Directory)
	})
	able := without(filter(p.ISR, r.survives), p.Lost)
	fate := FateInSync
	switch {
	case len(able) >= isr.ElectionAnswers(len(p.ISR)) && len(gone) == 0:
		return FateComplete
	case len(able) >= isr.ElectionAnswers(len(p.ISR)):
		fate, able, gone = FateComplete, filter(p.ISR, r.survives), without(p.ISR, staying)
	case len(staying) == 0:
		staying = []model.NodeID{r.nodes[r.placed%len(r.nodes)]}
		r.placed++
		p.Replicas, p.ISR, p.Lost, p.Adding, p.Removing = staying, staying, staying, nil, nil
		return FateOffline
	case len(able) == 0 && len(staying) > 1 && slices.ContainsFunc(staying, func(n model.NodeID) bool { return r.Survivors[n].Incomplete }):
		p.Replicas, p.ISR, p.Lost, p.Adding, p.Removing = staying, staying, staying, nil, nil
		return FateDoubtful
	case len(able) == 0:
		fate, able = FateLagging, staying
		fallthrough
	default:
		p.Lost, gone = nil, gone[:min(len(gone), len(able)-1)]
	}
	if !live {
		gone = nil
	}
	p.Replicas, p.ISR, p.Adding, p.Removing = slices.Concat(staying, gone), slices.Concat(able, gone), nil, gone
	return fate
}
