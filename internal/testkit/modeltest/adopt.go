package modeltest

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/adopt"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/kafkadir"
)

// What a replica of Kafka's has. Only complete ones are in the ISR.
const (
	complete = iota
	behind   // it ends within the second segment
	diverged // instead of the last segment it has a batch of an earlier leader
)

// kafkaEpoch is the last leader epoch of Kafka's partitions.
const kafkaEpoch = 4

// kafka is a stopped Kafka cluster, with one topic and __transaction_state.
type kafka struct {
	*world
	args   arguments
	topic  *topic
	epoch  model.LeaderEpoch // of the batches that are appended
	logs   map[*partition][]kafkadir.Segment
	stale  map[*partition]record.Batch // what diverged replicas have
	states map[int][]record.Batch      // by partition of __transaction_state
}

// newKafka makes Kafka's logs, and adds them to the model. Of two transactional producers, one has an open transaction.
// The other has ended its last one, whose markers are missing.
func (w *world) newKafka(a arguments) *kafka {
	number := a["topic"] % topicsMax
	t := &topic{name: topicName(number), id: model.UUID{1}, settings: []*settings{{args: a, sent: true}}}
	t.grow(a["partitions"])
	w.topics[number], w.created = t, append(w.created, t)
	k := &kafka{
		world: w, args: a, topic: t,
		logs: map[*partition][]kafkadir.Segment{}, stale: map[*partition]record.Batch{}, states: map[int][]record.Batch{},
	}
	idempotent, ongoing, unmarked := w.producers[0], w.producers[idempotentProducers+a["open"]%2], w.producers[idempotentProducers+1-a["open"]%2]
	for i, p := range []*producer{idempotent, ongoing, unmarked} {
		p.beginEpoch(int64(1000+i), 0)
		if p.transactionalID != "" {
			p.asked = true
			k.logState(p, kmsg.TransactionStateEmpty)
		}
	}
	k.roll(0)
	k.send(nil, arguments{"records": 2}) // the next segment replaces both keys
	k.send(idempotent, arguments{"key": 1, "records": 3})
	k.send(unmarked, arguments{"key": 2, "records": 2})
	k.send(ongoing, arguments{"key": 3})
	k.end(unmarked, abort, true)
	k.roll(2)
	k.send(nil, arguments{"records": 2, "tombstone": 1, "compressed": 1})
	k.end(ongoing, commit, true)
	k.send(idempotent, arguments{"key": 2, "records": 2})
	for _, p := range t.partitions {
		b := w.newBatch(p, arguments{"records": 5}, nil, nil)
		b.refused, k.stale[p] = true, k.stamp(b.bytes, p.end)
	}
	k.roll(3)
	k.send(unmarked, arguments{"key": 1, "records": 2})
	k.send(ongoing, arguments{"key": 2})
	k.send(idempotent, arguments{"key": 4})
	k.end(unmarked, a["end"], false)
	for _, p := range t.partitions {
		p.start, p.deleteBelow = int64(a["start"]), int64(a["start"])
	}
	return k
}

// roll begins a segment and a leader epoch in all partitions.
func (k *kafka) roll(epoch model.LeaderEpoch) {
	k.epoch = epoch
	for _, p := range k.topic.partitions {
		k.logs[p] = append(k.logs[p], kafkadir.Segment{Base: model.Offset(p.end)})
	}
}

// stamp returns a copy of a batch as the leader appends it.
func (k *kafka) stamp(batch []byte, offset int64) record.Batch {
	b := record.Batch(slices.Clone(batch))
	b.SetBaseOffset(model.Offset(offset))
	b.SetLeaderEpoch(k.epoch)
	return b
}

func (k *kafka) append(p *partition, batch []byte) {
	b, last := k.stamp(batch, p.end), &k.logs[p][len(k.logs[p])-1]
	last.Batches, p.end = append(last.Batches, b), int64(b.NextOffset())
}

// send writes a batch to each partition. by is nil for a producer that is not idempotent.
func (k *kafka) send(by *producer, a arguments) {
	time.Sleep(2 * timestampJitter)
	if by != nil && by.transactionalID != "" {
		by.txn = &transaction{producer: by, began: time.Now(), outcome: open, topics: []*topic{k.topic}, begun: true}
		k.logState(by, kmsg.TransactionStateOngoing)
	}
	for _, p := range k.topic.partitions {
		var b *batch
		if by == nil {
			b = k.newBatch(p, a, nil, nil)
		} else {
			b = k.newBatch(p, a, by.next(p), by.txn)
			by.sequences[p] += int32(len(b.entries))
		}
		// A topic that checks its values refuses a retry, since Kafka's records have no schema.
		b.attempts, b.acknowledged, b.adopted, b.forgotten = 1, true, true, k.validated()
		base := p.end
		k.append(p, b.bytes)
		k.locate(b, base, "Kafka")
		for _, e := range b.entries {
			e.epoch = int32(k.epoch)
		}
	}
}

// end ends a producer's transaction, with or without its markers.
func (k *kafka) end(by *producer, how int, marked bool) {
	time.Sleep(2 * timestampJitter)
	outcome, marker, states := aborted, record.ControlAbort, []kmsg.TransactionState{kmsg.TransactionStatePrepareAbort, kmsg.TransactionStateCompleteAbort}
	if how == commit {
		outcome, marker, states = committed, record.ControlCommit, []kmsg.TransactionState{kmsg.TransactionStatePrepareCommit, kmsg.TransactionStateCompleteCommit}
	}
	if by.kip890 {
		by.beginEpoch(by.id, by.epoch+1)
	}
	for _, state := range states {
		k.logState(by, state)
	}
	by.txn.outcome, by.txn = outcome, nil
	if !marked {
		return
	}
	for _, p := range k.topic.partitions {
		k.append(p, record.ControlBatch(record.Marker{
			Type: marker, Timestamp: model.TimestampOf(time.Now()), ProducerID: model.ProducerID(by.id), ProducerEpoch: model.ProducerEpoch(by.epoch),
		}))
	}
}

// logState appends a producer's state to __transaction_state.
func (k *kafka) logState(p *producer, state kmsg.TransactionState) {
	v := kmsg.NewTxnMetadataValue()
	v.Version, v.ClientTransactionVersion = p.version(0, 1), p.version(0, 2)
	v.ProducerID, v.ProducerEpoch, v.TimeoutMillis, v.State = p.id, p.epoch, int32(p.timeout.Milliseconds()), state
	v.LastUpdateTimestamp, v.StartTimestamp = time.Now().UnixMilli(), unknown
	if p.txn != nil {
		v.StartTimestamp = p.txn.began.UnixMilli()
	}
	if p.txn != nil && state != kmsg.TransactionStateCompleteCommit && state != kmsg.TransactionStateCompleteAbort {
		v.Topics = []kmsg.TxnMetadataValueTopic{{Topic: k.topic.name}}
		for _, to := range k.topic.partitions {
			v.Topics[0].Partitions = append(v.Topics[0].Partitions, to.number)
		}
	}
	at := int(coordinator.PartitionFor(p.transactionalID, k.args["txn-partitions"]))
	b := record.NewBuilder(record.BuildOptions{BaseOffset: model.Offset(len(k.states[at]))})
	b.Append(model.TimestampOf(time.Now()), (&kmsg.TxnMetadataKey{TransactionalID: p.transactionalID}).AppendTo(nil), v.AppendTo(nil))
	k.states[at] = append(k.states[at], b.Build())
}

// has says what the nth of so many replicas of the topic's partitions has.
func (k *kafka) has(nth, replicas int) int {
	if replicas == 1 {
		return complete
	}
	return [][3]int{{complete, complete, complete}, {complete, behind, diverged}, {diverged, complete, behind}}[k.args["uneven"]%3][nth%3]
}

// metadata returns the topic and __transaction_state.
func (k *kafka) metadata() (user, states kafkadir.Topic) {
	user = kafkadir.Topic{ID: k.topic.id, Name: k.topic.name, Settings: k.topic.values(false)}
	for i := range k.topic.partitions {
		p := kafkadir.Partition{Replicas: k.replicas(k.args["node"]+i, k.args["replicas"]), LeaderEpoch: kafkaEpoch}
		for nth, id := range p.Replicas {
			if k.has(nth, len(p.Replicas)) == complete {
				p.ISR = append(p.ISR, id)
			}
		}
		user.Partitions = append(user.Partitions, p)
	}
	states = kafkadir.Topic{ID: model.UUID{2}, Name: "__transaction_state", Settings: map[string]string{"cleanup.policy": "compact"}}
	for i := range k.args["txn-partitions"] {
		states.Partitions = append(states.Partitions, kafkadir.Partition{Replicas: k.replicas(i+1, 3), ISR: k.replicas(i+1, 3)})
	}
	return user, states
}

// writeReplica writes a broker's replica of one of the topic's partitions. Of a compacted topic, every other broker has
// removed the first batch. It returns how far that has compacted the log.
func (k *kafka) writeReplica(b kafkadir.Broker, dir string, t kafkadir.Topic, p *partition, has int) (cleaned model.Offset) {
	segments := slices.Clone(k.logs[p])
	switch has {
	case behind:
		segments = segments[:2]
		segments[1].Batches = segments[1].Batches[:1]
	case diverged:
		segments = segments[:2]
		segments[1].Batches = append(slices.Clone(segments[1].Batches), k.stale[p])
	default:
		if p.compacted() && b.ID%2 == 1 {
			segments[0].Batches, cleaned = segments[0].Batches[1:], segments[2].Base
		}
	}
	b.WriteLog(dir, t, int(p.number), segments...)
	return cleaned
}

// adoptOn returns a node's disk after chronik-server adopt, and notes Kafka's files.
func (k *kafka) adoptOn(n *node) *vfs.Mem {
	disk, dirs := k.newDisk(), logDirs(k.cluster["log-dirs"])
	b := kafkadir.Broker{T: k.t, FS: disk, ID: n.id}
	user, states := k.metadata()
	b.WriteMetadata(dirs[0], user, states)
	for i, p := range states.Partitions {
		if slices.Contains(p.Replicas, int32(n.id)) {
			b.WriteLog(dirs[i%len(dirs)], states, i, kafkadir.Segment{Batches: k.states[i]})
		}
	}
	n.kafkas = map[string][]string{}
	for d, dir := range dirs {
		b.WriteLogDir(dir)
		var starts, cleaned string
		count := 0
		for i, p := range user.Partitions {
			if nth := slices.Index(p.Replicas, int32(n.id)); nth >= 0 && (i+n.id)%len(dirs) == d {
				cleaned += fmt.Sprintln(user.Name, i, k.writeReplica(b, dir, user, k.topic.partitions[i], k.has(nth, len(p.Replicas))))
				starts += fmt.Sprintln(user.Name, i, k.args["start"])
				count++
			}
		}
		b.Write(dir, "log-start-offset-checkpoint", fmt.Sprintf("0\n%d\n%s", count, starts))
		b.Write(dir, "cleaner-offset-checkpoint", fmt.Sprintf("0\n%d\n%s", count, cleaned))
		n.kafkas[dir] = kafkadir.Tree(k.t, disk, dir)
	}
	volume, err := disk.Volume("/")
	if err == nil {
		err = volume.Sync()
	}
	if err == nil {
		_, err = adopt.Run(adopt.Options{FS: disk, Config: n.config})
	}
	if err != nil {
		k.fail(kindNode, "node %d cannot be adopted: %v", n.id, err)
	}
	return disk.Crash()
}

// configureAdopted gives Kafka's topic the settings that Kafka does not have. Only a scenario's first operation adopts,
// which begin has done by now.
func (w *world) configureAdopted(arguments) bool {
	t := w.adopted
	if t == nil {
		return false
	}
	w.adopted, t.tiered, t.validated = nil, w.cluster["tiered"] > 0, w.validated()
	if w.store != nil && w.cluster["tiered"] != allTiered { // the default tiering has applied until now
		first := &settings{args: maps.Clone(t.settings[0].args), sent: true}
		first.args["tier"], first.args["local-ms"] = tierByDefault, 0
		t.settings = slices.Insert(t.settings, 0, first)
	}
	w.must("change the settings of "+t.name, func() error { return w.putSettings(t) })
	for _, p := range t.partitions {
		p.since = time.Now()
	}
	if t.validated {
		time.Sleep(staleMax)
	}
	for _, p := range w.producers {
		if p.id != unknown {
			w.checkProducerID(p, p.id)
		}
	}
	return true
}

// checkKafkasFiles checks that the way back to Kafka is intact on the nodes that were adopted.
func (w *world) checkKafkasFiles(nodes []*node) {
	for _, n := range nodes {
		n.process.mu.Lock()
		disk := n.process.disk
		n.process.mu.Unlock()
		for dir, want := range n.kafkas {
			if got := kafkadir.Tree(w.t, disk, filepath.Join(dir, datadir.KafkaDir)); !slices.Equal(got, want) {
				w.report(kindKafkasFiles, "node %d has %q in %s instead of %q", n.id, without(got, want), dir, without(want, got))
			}
		}
	}
}

func without[T comparable](all, some []T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(e T) bool { return slices.Contains(some, e) })
}
