package sim

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
)

// Tiered reports whether a seed's run, if it has no group, has an object store.
func Tiered(seed uint64) bool { return seed%5 == 0 }

// tierPlan is the part of a plan that describes tiered storage.
type tierPlan struct {
	node settings.RemoteValues
	// The topics' retention, in milliseconds and bytes; -1: none.
	totalAge, totalBytes, localAge, localBytes int
	// segmentOffsets is the mean number of offsets in a segment.
	segmentOffsets int
	// compacts means that the first topic's cleanup.policy is compact. Nothing is cleaned.
	compacts bool

	storeDelayMax time.Duration
	// storeFails is the probability that a call goes wrong during the fault phase.
	storeFails float64
}

// addTiering adds an object store to the plan. It has its own random source, so that it does not change the rest.
func (p *plan) addTiering(rng *rand.Rand) {
	t := &tierPlan{
		node: settings.RemoteValues{
			ObjectBytes: pick(rng, 500, 2000, 1<<20), CopyInterval: millis(rng, 300, 1500),
			LagMax: millis(rng, 200, 1000, -1), RestoreRetention: millis(rng, 0, 2000), SweepInterval: millis(rng, 200, 1000),
		},
		totalAge: pick(rng, -1, -1, 3000, 8000), totalBytes: pick(rng, -1, -1, 5000, 20_000),
		localAge: pick(rng, 0, 300, 2000), localBytes: pick(rng, -2, -2, 1000),
		segmentOffsets: pick(rng, 8, 50, 1000), compacts: rng.IntN(8) == 0,
		storeDelayMax: millis(rng, 5, 50, 500),
	}
	p.tiered = t
	if p.calm {
		return
	}
	t.storeFails = pick(rng, 0, 0.02, 0.2)
	if p.transactional == nil && rng.IntN(4) == 0 {
		p.faults = nil
		p.onlyUnclean()
	}
	if rng.IntN(2) == 0 {
		p.ambushes, p.ambushChance = p.ambushes|1<<onUploaded|1<<onCut, max(p.ambushChance, 0.02)
	}
	for _, f := range tierFaults() {
		if rng.IntN(2) == 0 {
			p.faults = append(p.faults, f, f)
		}
	}
}

// tierFaults is the list that a plan with an object store also chooses from.
func tierFaults() []fault {
	return []fault{
		{"store-down", (*cluster).takeStoreDown},
		{"switch-tiering", (*cluster).switchTiering},
		{"evict", (*cluster).evict},
		{"delete-records", (*cluster).deleteRecords},
	}
}

// topicSettings returns the settings of a topic whose records are copied.
func (t *tierPlan) topicSettings(partition int) map[string]string {
	values := map[string]string{
		"remote.storage.enable": "true", "remote.log.copy.disable": "false",
		"retention.ms": strconv.Itoa(t.totalAge), "retention.bytes": strconv.Itoa(t.totalBytes),
		"local.retention.ms": strconv.Itoa(t.localAge), "local.retention.bytes": strconv.Itoa(t.localBytes),
	}
	if t.compacts && partition == 0 {
		values["cleanup.policy"] = "compact"
	}
	return values
}

func (t *tierPlan) String() string {
	if t == nil {
		return ""
	}
	return fmt.Sprintf("objects of %d bytes every %s, retention %d ms and %d bytes, local %d and %d, compacts %t, lag %s, "+
		"points kept %s, store fails %g; ", t.node.ObjectBytes, t.node.CopyInterval, t.totalAge, t.totalBytes, t.localAge, t.localBytes,
		t.compacts, t.node.LagMax, t.node.RestoreRetention, t.storeFails)
}
