package upgrade

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
)

// The topics that are carried through an upgrade, of one partition each.
const (
	compactedTopic = "carried-compacted"
	trimmedTopic   = "carried-trimmed"
	pendingTopic   = "carried-pending" // has a transaction open while nodes change their builds
	queueTopic     = "carried-queue"
	deletedTopic   = "carried-deleted" // is soft-deleted while nodes change their builds
)

// batchRecords is how many records are written at a time.
const batchRecords = 10

// upgradeData is data that the previous release has started, and that each step of an upgrade extends and checks.
type upgradeData struct {
	*upgrade
	plain, transactor, pending *kgo.Client
	admin                      *kadm.Client
	// other is the cluster at the other end of the mirrors. It stays at the previous release.
	other   *cluster.Cluster
	atOther *kgo.Client
	// firstSchema is the id of the first round's schema.
	firstSchema int

	round int
	keys  map[string]string // what compactedTopic has
}

func (d *upgradeData) begins(c *harness.Check) {
	d.plain, d.transactor = d.client(c), d.client(c, kgo.TransactionalID("carried"))
	d.pending = d.client(c, kgo.TransactionalID("carried-pending"), kgo.TransactionTimeout(15*time.Minute))
	d.admin = kadm.NewClient(d.plain)
	d.create(c, compactedTopic,
		"cleanup.policy=compact", "segment.ms=100", "min.cleanable.dirty.ratio=0.01", "delete.retention.ms=1000")
	for _, topic := range []string{trimmedTopic, pendingTopic, queueTopic, deletedTopic} {
		d.create(c, topic)
	}
	d.writeBatch(c, d.plain, trimmedTopic, 0)
	d.writeBatch(c, d.plain, deletedTopic, 0)
	d.chronik(c, d.old, "group", "config", "set", queueTopic, "share.auto.offset.reset=earliest")
	d.beginsBucket(c)
	d.beginsMirrors(c)
	d.beginsSchemas(c)
	d.nextRound(c)
	d.nextRound(c)
	c.Eventually(func() error {
		d.changesKeys(c, kgo.TryAbort) // ends the segment: the last one is not compacted
		first := d.read(c, compactedTopic)[0]
		return harness.ErrorUnless(first.Offset > 0, "%s is not compacted", compactedTopic)
	})
}

func (d *upgradeData) close() {
	for _, client := range []*kgo.Client{d.plain, d.transactor, d.pending, d.atOther} {
		if client != nil {
			client.Close()
		}
	}
	if d.other != nil {
		d.other.Close(d.Options.Keep)
	}
}

// chronik runs the chronik command from the same directory as server.
func (d *upgradeData) chronik(c *harness.Check, server string, args ...string) {
	c.Exec(harness.ChronikLine(server, d.Bootstrap(), args...))
}

// operators returns the build whose chronik command is used in this round. Old and new take turns.
func (d *upgradeData) operators() string { return []string{d.now, d.old}[d.round%2] }

func (d *upgradeData) create(c *harness.Check, topic string, settings ...string) {
	configs := map[string]*string{}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	_, err := d.admin.CreateTopic(c.Ctx, 1, cluster.Size, configs, topic)
	c.NoError(err)
	d.AwaitFullISR(c, topic)
}

// write sends records as one batch.
func (d *upgradeData) write(c *harness.Check, by *kgo.Client, records ...*kgo.Record) {
	c.NoError(d.send(c, by, records...))
}

// send is write for a batch that may be refused.
func (d *upgradeData) send(c *harness.Check, by *kgo.Client, records ...*kgo.Record) error {
	ctx, cancel := context.WithTimeout(c.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	var first kgo.FirstErrPromise
	for _, r := range records {
		by.Produce(ctx, r, first.Promise())
	}
	c.NoError(by.Flush(ctx))
	return first.Err()
}

// writeBatch writes a topic's nth batch, from 0, whose values count the topic's records from 0.
func (d *upgradeData) writeBatch(c *harness.Check, by *kgo.Client, topic string, n int) {
	var records []*kgo.Record
	for _, value := range checks.Numbers(n*batchRecords, (n+1)*batchRecords-1) {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	d.write(c, by, records...)
}

func (d *upgradeData) trim(c *harness.Check, topic string, start int) {
	var to kadm.Offsets
	to.AddOffset(topic, 0, int64(start), -1)
	// franz-go looks for the leader only three times, and after a rolling restart it may have that many dead connections.
	var deleted kadm.DeleteRecordsResponses
	c.Eventually(func() (err error) {
		deleted, err = d.admin.DeleteRecords(c.Ctx, to)
		return err
	})
	c.NoError(deleted.Error())
}

// read returns all committed records of a topic, with a new client.
func (d *upgradeData) read(c *harness.Check, topic string) (records []*kgo.Record) {
	client := d.client(c, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer client.Close()
	var end int64
	c.Eventually(func() error {
		ends, err := kadm.NewClient(client).ListEndOffsets(c.Ctx, topic)
		if err != nil {
			return err
		}
		end = ends[topic][0].Offset
		return ends.Error()
	})
	ctx, cancel := context.WithTimeout(c.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		c.NoError(fetches.Err())
		for _, r := range fetches.Records() {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records
}

// counts checks that a topic has exactly the values from first to end-1.
func (d *upgradeData) counts(c *harness.Check, topic string, first, end int) {
	var values []string
	for _, r := range d.read(c, topic) {
		values = append(values, string(r.Value))
	}
	c.Equal(topic, values, checks.Numbers(first, end-1))
}

func (d *upgradeData) hasKeys(c *harness.Check, topic string, want map[string]string) {
	got := map[string]string{}
	for _, r := range d.read(c, topic) {
		got[string(r.Key)] = string(r.Value)
		if r.Value == nil {
			delete(got, string(r.Key))
		}
	}
	c.Equal(topic, got, want)
}

// trimmedTo is where a round puts the start of trimmedTopic: inside the batch of the round before.
func trimmedTo(round int) int { return round*batchRecords - batchRecords/2 }

// nextRound writes to all topics, and checks that each node serves the same data when it is the leader.
func (d *upgradeData) nextRound(c *harness.Check) {
	d.round++
	for _, topic := range []string{compactedTopic, trimmedTopic, pendingTopic, queueTopic} {
		d.AwaitFullISR(c, topic)
	}
	d.trim(c, trimmedTopic, trimmedTo(d.round))
	d.writeBatch(c, d.plain, trimmedTopic, d.round)
	d.changesKeys(c, kgo.TryCommit)
	d.changesKeys(c, kgo.TryAbort)
	for node := 1; node <= cluster.Size; node++ {
		d.leads(c, node, compactedTopic, trimmedTopic)
		d.hasKeys(c, compactedTopic, d.keys)
		d.counts(c, trimmedTopic, trimmedTo(d.round), (d.round+1)*batchRecords)
	}
	if d.round > 1 {
		c.NoError(d.pending.EndTransaction(c.Ctx, kgo.TryCommit))
		d.counts(c, pendingTopic, 0, (d.round-1)*batchRecords)
		d.chronik(c, d.operators(), "topic", "undelete", deletedTopic)
		d.counts(c, deletedTopic, 0, batchRecords)
	}
	d.chronik(c, d.operators(), "topic", "delete", deletedTopic, "--yes")
	c.NoError(d.pending.BeginTransaction())
	d.writeBatch(c, d.pending, pendingTopic, d.round-1)
	d.shares(c)
	d.extendsBucket(c)
	d.extendsSchemas(c)
	d.extendsMirrors(c)
	d.extendsSecurity(c)
}

// changesKeys overwrites a common key, writes a key for this round, and deletes an earlier round's key. An aborted
// transaction deletes a key that must stay.
func (d *upgradeData) changesKeys(c *harness.Check, end kgo.TransactionEndTry) {
	value, own, gone := fmt.Sprint(d.round, end), strconv.Itoa(d.round), strconv.Itoa(d.round-2)
	if end == kgo.TryCommit {
		d.keys["all"], d.keys[own] = value, value
		delete(d.keys, gone)
	} else {
		gone = strconv.Itoa(d.round - 1)
	}
	c.NoError(d.transactor.BeginTransaction())
	d.write(c, d.transactor,
		&kgo.Record{Topic: compactedTopic, Key: []byte("all"), Value: []byte(value)},
		&kgo.Record{Topic: compactedTopic, Key: []byte(own), Value: []byte(value)},
		&kgo.Record{Topic: compactedTopic, Key: []byte(gone)})
	c.NoError(d.transactor.EndTransaction(c.Ctx, end))
}

// shares has a new member of a share group get just the records that earlier ones have not accepted.
func (d *upgradeData) shares(c *harness.Check) {
	d.writeBatch(c, d.plain, queueTopic, d.round-1)
	member := d.client(c, kgo.ShareGroup(queueTopic), kgo.ConsumeTopics(queueTopic), kgo.FetchMaxWait(200*time.Millisecond))
	defer member.Close()
	ctx, cancel := context.WithTimeout(c.Ctx, clientproc.AnswerTimeout)
	defer cancel()
	var values []string
	for len(values) < batchRecords {
		fetches := member.PollFetches(ctx)
		c.NoError(fetches.Err())
		for _, r := range fetches.Records() {
			values = append(values, string(r.Value))
			r.Ack(kgo.AckAccept)
		}
	}
	c.NoError(member.FlushAcks(ctx))
	c.Equal(queueTopic, values, checks.Numbers((d.round-1)*batchRecords, d.round*batchRecords-1))
}

// move asks for a replica of a topic on each node, with one of them first.
func (d *upgradeData) move(c *harness.Check, topic string, first int) {
	rest := harness.OtherNodes(first)
	var to kadm.AlterPartitionAssignmentsReq
	to.Assign(topic, 0, []int32{int32(first), int32(rest[0]), int32(rest[1])})
	moved, err := d.admin.AlterPartitionAssignments(c.Ctx, to)
	c.NoError(err)
	c.NoError(moved[topic][0].Err)
}

// leads has a node lead topics.
func (d *upgradeData) leads(c *harness.Check, node int, topics ...string) {
	for _, topic := range topics {
		d.move(c, topic, node)
		c.Eventually(func() error {
			if _, err := d.admin.ElectLeaders(c.Ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}}); err != nil {
				return err
			}
			p := d.AwaitFullISR(c, topic)
			return harness.ErrorUnless(p.Leader == node, "%s: %+v, want node %d to lead", topic, p, node)
		})
	}
}
