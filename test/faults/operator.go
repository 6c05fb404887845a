//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/plan"
)

const (
	// An operated topic starts with operatedPartitions partitions, and grows to at most operatedPartitionsMax.
	operatedPartitions, operatedPartitionsMax = 2, 4
	// shortRetention is the retention.ms that history.Trimmed has at times.
	shortRetention = 8 * time.Second
	// trimStepMax bounds a DeleteRecords on the partitions where retention and compaction are meant to delete most.
	trimStepMax = 20
	// deletedMax bounds how long a topic stays deleted, and undeleteMax how long the undelete is retried before faults may
	// resume.
	deletedMax, undeleteMax = time.Second, 30 * time.Second
)

// operatedSettings returns settings with which segments roll, and tombstones and markers expire, well within one fault.
func operatedSettings(topic string) map[string]string {
	values := map[string]string{
		"min.insync.replicas": "2", "retention.ms": "-1", "segment.ms": "2000",
		"delete.retention.ms": "1000", "min.cleanable.dirty.ratio": "0.01",
	}
	if topic == history.Keyed {
		values["cleanup.policy"] = "compact"
	}
	return values
}

// operator runs administrative operations on the operated topics, concurrently with the faults, and records them in the
// history. Reassignments and elections count as faults, and include these topics.
type operator struct {
	*injector
	seed    uint64
	cli     string // chronik
	dir     string // for backups
	hasACLs bool

	backups int
	// backupErr collects the errors of backups that succeeded but could not be read.
	backupErr error
	// policyErr is set if a topic policy was not enforced.
	policyErr error
	// aclErr is set if an ACL was not enforced.
	aclErr error
}

// start starts the operations, each kind in its own goroutine so that a slow one does not delay the others. stop waits for
// the running operations.
func (o *operator) start(ctx context.Context) (stop func() error) {
	operating, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	for i, job := range []struct {
		every time.Duration // on average
		do    func(context.Context, *rand.Rand)
	}{
		{300 * time.Millisecond, o.recordStartOffsets},
		{time.Second, o.trim},
		{time.Second, o.change},
		{10 * time.Second, o.backUpUnderLoad},
		{3 * time.Second, o.tune},
		{5 * time.Second, o.tryPolicies},
		{8 * time.Second, o.preferRacks},
		{2 * time.Second, o.tryForbidden},
	} {
		rng := rand.New(rand.NewPCG(o.seed, uint64(100+i)))
		running.Go(func() {
			for sleepUntil(operating, time.Now().Add(time.Duration(rng.Int64N(2*int64(job.every))))) {
				job.do(ctx, rng)
			}
		})
	}
	return func() error {
		cancel()
		running.Wait()
		return errors.Join(o.backupErr, o.policyErr, o.aclErr)
	}
}

// record runs an operation and records its outcome. A failed operation may still take effect.
func (o *operator) record(op history.Op, do func() error) error {
	op.Client, op.Began, op.Outcome = "operator", history.Now(), history.Acked
	err := do()
	if err != nil {
		op.Outcome, op.Note = history.Unknown, err.Error()
	}
	op.Ended = history.Now()
	o.history.Add(op)
	return err
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

// recordStartOffsets records the log start offsets of all partitions that have a leader.
func (o *operator) recordStartOffsets(ctx context.Context, _ *rand.Rand) {
	for _, name := range history.Operated() {
		began := history.Now()
		starts := o.admin.Starts(ctx, name)
		ended := history.Now()
		for partition, start := range starts {
			o.history.Add(history.Op{
				Began: began, Ended: ended, Client: "observer", Kind: history.Start, Topic: name, Partition: partition, Offset: start,
			})
		}
	}
}

// trim deletes records up to a random offset, usually inside a batch. The first partition of history.Trimmed may be trimmed
// up to its end, so that its start overtakes replicas that are down.
func (o *operator) trim(ctx context.Context, rng *rand.Rand) {
	name, partition, share := oneOf(rng, history.Trimmed, history.Trimmed, history.Keyed), oneOf[int32](rng, 0, 0, 1, 2), rng.Float64()
	start, known := o.admin.Starts(ctx, name)[partition]
	end := o.admin.Ends(ctx, name)[partition]
	if !known || end <= start {
		return
	}
	if name != history.Trimmed || partition != 0 {
		end = min(end, start+trimStepMax)
	}
	to := start + 1 + int64(share*float64(end-start))
	_ = o.record(history.Op{Kind: history.Trim, Topic: name, Partition: partition, Offset: to}, func() error {
		return o.admin.DeleteRecords(ctx, name, partition, to)
	})
}

// change changes a setting or the partitions of a topic, or deletes it for a moment.
func (o *operator) change(ctx context.Context, rng *rand.Rand) {
	name, which := oneOf(rng, history.Operated()...), rng.IntN(12)
	// Skip it if the topic is unreachable: a change of unknown outcome would excuse retention for the rest of the run.
	partitions := len(o.admin.Starts(ctx, name))
	if partitions == 0 {
		return
	}
	set := func(what, setting, value string) {
		_ = o.record(history.Op{Kind: history.Operate, Topic: name, Value: what},
			func() error { return o.admin.Set(ctx, name, setting, value) })
	}
	switch {
	case which < 3:
		_ = o.retain(ctx, oneOf(rng, 0, shortRetention))
	case which < 6 && name == history.Keyed:
		set("policy", "cleanup.policy", oneOf(rng, "compact", "compact,delete", "compact,delete", "delete"))
	case which < 6:
		set("policy", "cleanup.policy", oneOf(rng, "delete", "delete", "compact,delete"))
	case which < 8:
		set("setting", oneOf(rng, "segment.ms", "delete.retention.ms"), oneOf(rng, "1000", "2000", "3000"))
	case which < 9:
		set("setting", "compression.type", oneOf(rng, "producer", "lz4", "uncompressed"))
	case which < 10 && partitions < operatedPartitionsMax:
		_ = o.record(history.Op{Kind: history.Operate, Topic: name, Value: "added partition"}, func() error {
			return o.admin.Grow(ctx, name, partitions+1)
		})
	case which >= 10 && o.target.CanUndelete():
		o.deleteAndUndelete(ctx, name, time.Duration(rng.Int64N(int64(deletedMax))))
	}
}

// tune changes a setting of the cleaner or a limit of connections, for one node or all. No client reaches the limits.
func (o *operator) tune(ctx context.Context, rng *rand.Rand) {
	node := oneOf(rng, "", strconv.Itoa(1+rng.IntN(plan.Nodes)))
	setting := oneOf(rng,
		[2]string{"log.cleaner.backoff.ms", oneOf(rng, "500", "1000")},
		[2]string{"log.cleaner.dedupe.buffer.size", oneOf(rng, "16777216", "134217728")},
		[2]string{oneOf(rng, "max.connections", "max.connections.per.ip", "max.connection.creation.rate"), oneOf(rng, "10000", "20000")})
	_ = o.record(history.Op{Kind: history.Operate, Value: "node setting"}, func() error {
		return o.admin.SetForBroker(ctx, node, setting[0], setting[1])
	})
}

// preferRacks moves the leaders of a topic to one or two racks, or ends that.
func (o *operator) preferRacks(ctx context.Context, rng *rand.Rand) {
	if !o.target.PrefersRacks() {
		return
	}
	name, racks := oneOf(rng, history.Operated()...), oneOf(rng, "rack-1", "rack-2", "rack-3", "rack-2,rack-3", "")
	_ = o.record(history.Op{Kind: history.Operate, Topic: name, Value: "preferred racks"}, func() error {
		return o.admin.Set(ctx, name, settings.PreferredLeaderRacks, racks)
	})
}

// retain sets retention.ms of history.Trimmed; 0 keeps everything.
func (o *operator) retain(ctx context.Context, retention time.Duration) error {
	value := "-1"
	if retention > 0 {
		value = strconv.FormatInt(retention.Milliseconds(), 10)
	}
	return o.record(history.Op{Kind: history.Retain, Topic: history.Trimmed, Retention: retention}, func() error {
		return o.admin.Set(ctx, history.Trimmed, "retention.ms", value)
	})
}

func (o *operator) deleteAndUndelete(ctx context.Context, name string, away time.Duration) {
	release, ok := o.tryLockForDeletion()
	if !ok {
		return
	}
	defer release()
	_ = o.record(history.Op{Kind: history.Operate, Topic: name, Value: "delete"}, func() error { return o.admin.DeleteTopic(ctx, name) })
	sleepUntil(ctx, time.Now().Add(away))
	ctx, cancel := context.WithTimeout(ctx, undeleteMax)
	defer cancel()
	_ = o.record(history.Op{Kind: history.Operate, Topic: name, Value: "undelete"}, func() error { return o.admin.Undelete(ctx, name) })
}

// restoreTopics undeletes the operated topics, and ends their retention and their preference for racks, after the operations have stopped.
func (o *operator) restoreTopics(ctx context.Context) error {
	if o.target.CanUndelete() {
		for _, name := range history.Operated() {
			if err := o.admin.Undelete(ctx, name); err != nil {
				return fmt.Errorf("undelete %s: %w", name, err)
			}
		}
	}
	for {
		err := o.retain(ctx, 0)
		for _, name := range history.Operated() {
			if o.target.PrefersRacks() {
				err = errors.Join(err, o.admin.Set(ctx, name, settings.PreferredLeaderRacks, ""))
			}
		}
		if err == nil || !sleepUntil(ctx, time.Now().Add(watchEvery)) {
			return err
		}
	}
}
