package modeltest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/health"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
)

// This file checks that routine needs no operator, and that trouble stays where it is.

// finishSides is the last check. After routine events alone, the mirror has to be healthy and complete without any command, and nothing
// may block one.
func (w *world) finishSides() {
	if w.cluster["sides"] != routineOnly || !w.following() {
		return
	}
	time.Sleep(time.Until(w.sides.openUntil))
	const firstCopyMax = 3 * healthyTimeout
	var err error
	if !w.within(firstCopyMax, func() bool { err = w.incompleteCopy(); return err == nil }) {
		w.traceStatus()
		w.fail(kindRoutine, "after %s: %v", firstCopyMax, err)
	}
	w.expect(kindRoutine, w.unhealthyStandby)
	w.expect(kindRoutine, func() error {
		found, err := w.verifyMirror()
		for name, p := range found {
			if !p.Equal() && !w.noLongerCompacted(p.Topic) {
				return fmt.Errorf("verify says of %s: %+v", name, p)
			}
		}
		return err
	})
	time.Sleep(settingsLagMax) // settings that are still under way would look like the command's doing
	a := w.beginAudit(w.switchOver("a promotion"))
	if _, err := w.audited(mirrorjob.Request{Promote: &mirrorjob.Promote{Accept: w.removedRights(a)}}); err != nil {
		w.fail(kindRoutine, "a promotion without consent fails: %v", err)
	}
	w.finishAudit(a)
}

// noLongerCompacted reports whether a topic may have been compacted, and is not now. Its copies then differ for good, since each side
// has stopped at another point.
func (w *world) noLongerCompacted(topic string) bool {
	now, err := w.readRetention(w.anyNode(), topic)
	return w.sides.compacted && err == nil && !now.compacts
}

// incompleteCopy returns an error while the mirror lacks a record, an offset or a carried item of its source.
func (w *world) incompleteCopy() error {
	source, copied := w.readHoldings(w.site), w.readHoldings(w.mirror.standby)
	if err := errors.Join(source.err, copied.err); err != nil {
		return err
	}
	for name, t := range source.topics {
		c := copied.topics[name]
		if c == nil || c.id != t.id || len(c.logs) != len(t.logs) {
			return fmt.Errorf("the mirror has not all of %s: %s", name, copied)
		}
		// The sides' segments differ, so either may be the first to remove a record. A mirror compacts until it has the new policy.
		t.retention.compacts = t.retention.compacts || w.noLongerCompacted(name)
		both := comparison{&audit{before: map[*site]*holdings{w.site: source}, after: map[*site]*holdings{w.site: source}}, w.site, w.site}
		for number, l := range t.logs {
			i := slices.IndexFunc(l.records, func(r *heldRecord) bool { return !c.logs[number].has(r) && !w.wouldHaveGone(both, r) })
			if i >= 0 || c.logs[number].end != l.end {
				return fmt.Errorf("%s-%d is not complete: the source has %s, and the mirror %s", name, number, source, copied)
			}
		}
	}
	for key, offset := range source.offsets {
		if has, exists := copied.offsets[key]; source.topics[key.topic] != nil && (!exists || has != offset) {
			return fmt.Errorf("the mirror has the offset %d (%t) for %v instead of %d", has, exists, key, offset)
		}
	}
	for _, row := range loss.Inventory() {
		for name := range source.Items[row.Kind] {
			i, topic := item{row.Kind, name}, name[strings.LastIndex(name, ":")+1:]
			due := row.Listed && w.carries(&audit{change: w.switchOver("")}, row) || row.Kind == loss.KindACL && source.topics[topic] != nil
			if due && copied.state(i) != source.state(i) && !w.sides.apart[i] {
				return fmt.Errorf("the mirror has %s as %s instead of %s", i, copied.state(i), source.state(i))
			}
		}
	}
	return nil
}

// unhealthyStandby returns an error while "chronik cluster health" fails at the standby.
func (w *world) unhealthyStandby() error {
	c, err := client.New(w.operatorOptions(w.mirror.standby.nodes...))
	if err != nil {
		return err
	}
	defer c.Close()
	s, err := survey.Take(context.Background(), c, clientTimeout)
	if err != nil {
		return err
	}
	s.Inspect(context.Background(), c, clientTimeout)
	if reasons := health.Examine(s).Reasons(); len(reasons) > 0 {
		return fmt.Errorf("the standby is not healthy: %s", strings.Join(reasons, "; "))
	}
	return nil
}

// createAt creates a topic of one partition on some nodes, unless it exists, and returns it.
func (w *world) createAt(name string, replicas []int32, settings map[string]string) *partition {
	asked := kmsg.CreateTopicsRequestTopic{
		Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}},
	}
	for setting, value := range settings {
		asked.Configs = append(asked.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: setting, Value: &value})
	}
	id, err := w.createTopic(asked)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		w.fail(kindTopic, "cannot create %s: %v", name, err)
	}
	w.awaitInSync()
	return newPartition(&topic{name: name, id: id}, 0)
}

// Values of the parameter offline.
const (
	plainlyOffline       = iota + 1
	offlineInTransaction // a transaction that touches the partition has only just committed
)

// takePartitionOffline stops the node with the only replica of a new topic, and writes to another topic. It then waits for as long
// as those records may take to be safe. The node stays down.
func (w *world) takePartitionOffline(how int, lag time.Duration) {
	if len(w.nodes) == 1 {
		return
	}
	name := fmt.Sprint("alone-", w.nextNumber())
	w.createAt(name, w.replicas(3, 1), map[string]string{"retention.ms": "-1", "retention.bytes": "-1"})
	w.produceTo(name, arguments{"records": 1})
	time.Sleep(lag)
	if how == offlineInTransaction {
		w.transactOnSide(true, name, steadyTopic)
		w.crash(arguments{"node": 3})
	} else {
		w.stop(arguments{"node": 3})
	}
	w.produceTo(steadyTopic, arguments{"records": 2})
	time.Sleep(2 * lag)
	w.count(partitionOffline)
}

// onlyInStore returns the settings of a topic whose records leave the disks at once, and stay in the store.
func onlyInStore() map[string]string {
	return map[string]string{
		"remote.storage.enable": "true", "local.retention.ms": "0", "segment.ms": "100",
		"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1",
	}
}

// writeAndEvict writes records, and requires that they leave the leader's disk.
func (w *world) writeAndEvict(p *partition, a arguments, despite string) {
	w.produceTo(p.topic.name, a)
	end := w.askOffset(p, latest)
	if !w.within(2*healthyTimeout, func() bool { return w.localStart(p) >= end-1 }) {
		w.fail(kindSpread, "%s keeps %d to %d on its disk %s", p, w.localStart(p), end, despite)
	}
}

// denyStore takes the store from one node. That node has to start without it, and a partition of the others to be evicted.
func (w *world) denyStore(a arguments) bool {
	if w.store == nil || len(w.nodes) == 1 {
		return false
	}
	p := w.createAt(fmt.Sprint("others-", w.nextNumber()), w.replicas(a["node"]+1, 2), onlyInStore())
	w.writeAndEvict(p, arguments{"records": 2}, "without a fault")
	w.failStore(arguments{"calls": allCalls, "how": a["how"], "node": a["node"]})
	if a["restart"] == 1 {
		w.restartSide(arguments{"node": a["node"], "stop": kill})
	}
	time.Sleep(doubtMax)
	w.writeAndEvict(p, arguments{"records": 3}, fmt.Sprintf("while node %s has no store", w.node(a["node"])))
	w.repairStore(nil)
	time.Sleep(time.Until(w.store.recoveredAt()))
	return true
}

// fillBucket lets the store refuse all writes while it has more than half of a large topic. Deleting that topic has to free it, and
// copying has to go on.
func (w *world) fillBucket(arguments) bool {
	if w.store == nil {
		return false
	}
	const records, bytes = 4, 64 << 10
	all := w.replicas(1, 3)
	large := w.createAt(fmt.Sprint("large-", w.nextNumber()), all, onlyInStore())
	small := w.createAt(fmt.Sprint("small-", w.nextNumber()), all, onlyInStore())
	time.Sleep(doubtMax)
	quota := w.store.used() + records*bytes/2
	w.writeAndEvict(large, arguments{"records": records, "bytes": bytes}, "without a fault")
	w.store.quota.Store(quota)
	w.produceTo(small.topic.name, arguments{"records": 2})
	time.Sleep(doubtMax)
	w.asAdmin(w.site, "delete the large topic", func(ctx context.Context, c *kadm.Client) error {
		_, err := c.DeleteTopic(ctx, large.topic.name)
		return err
	})
	if !w.within(2*healthyTimeout, func() bool { return w.store.used() < quota }) {
		w.fail(kindSpread, "the bucket stays full: it has %d of %d bytes after the deletion of %d", w.store.used(), quota, records*bytes)
	}
	w.writeAndEvict(small, arguments{"records": 2}, "after the bucket was freed")
	w.store.quota.Store(0)
	time.Sleep(storeRecoveryMax)
	return true
}

// used returns the size of all objects.
func (s *store) used() (bytes int64) {
	for entry, err := range s.List(context.Background(), "") { // it has no hook
		if err == nil {
			bytes += entry.Size
		}
	}
	return bytes
}

// refuses reports whether a call fails because the store is full.
func (s *store) refuses(call memstore.Call) bool {
	quota := s.quota.Load()
	return quota > 0 && call.Op == objstore.OpPut && s.used() >= quota
}
