package modeltest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/record"
)

// holdings is what clients can read of a cluster at one time. Amid faults that may be a part, so each map has only what was
// read completely.
type holdings struct {
	at      time.Time
	topics  map[string]*heldTopic // nil: the cluster has not listed them
	offsets map[groupPartition]int64
	queues  map[groupPartition]int64 // the start offsets of share groups
	// Holdings has the items of the other rows, and says which rows were not read completely.
	loss.Holdings
	err error // the first failure of a request
}

func (h *holdings) knows(kind string) bool {
	_, unknown := h.Unknown[kind]
	return h.topics != nil && !unknown
}

// state returns an item's value for a comparison or a message.
func (h *holdings) state(i item) string {
	if !h.Has(i.kind, i.name) {
		return "absent"
	}
	return strconv.Quote(h.Items[i.kind][i.name])
}

type heldTopic struct {
	id         [16]byte
	retention  retention
	partitions []kmsg.MetadataResponseTopicPartition
	logs       []*heldLog // by partition; nil: it cannot be read
}

// retention is the settings in effect that decide which records a topic keeps. A limit of -1 is none.
type retention struct {
	millis, bytes     int64
	deletes, compacts bool
	durability        durability
}

// heldLog has the records that consumers get under read_committed, and those behind an open transaction that belong to none.
type heldLog struct {
	start, end int64
	open       int64 // where the first open transaction begins; -1: there is none
	records    []*heldRecord
	behindOpen []*kgo.Record // the transactions' records and markers from open on
	identities map[string]bool
	batchBytes map[int64]int // by last offset
}

type heldRecord struct {
	*kgo.Record
	// erased is set if a DeleteRecords has covered it, in either cluster. doomed is set if clients have asked for something that may
	// remove it from this one.
	erased, doomed bool
}

// identity tells a record from all others, whatever its offset is.
func (r *heldRecord) identity() string {
	return fmt.Sprintf("%s %.40q %q %d", r.Key, r.Value, r.Headers, r.Timestamp.UnixMilli())
}

type groupPartition struct {
	group, topic string
	partition    int32
}

// log returns a partition's log, or nil if there is none or it cannot be read. t may be nil.
func (t *heldTopic) log(partition int) *heldLog {
	if t == nil || partition >= len(t.logs) {
		return nil
	}
	return t.logs[partition]
}

// has reports whether a log has a record, at any offset. l may be nil.
func (l *heldLog) has(r *heldRecord) bool { return l != nil && l.identities[r.identity()] }

// hasKey reports whether consumers get a record with a key, or will get it when the open transactions have ended.
func (l *heldLog) hasKey(key string) bool {
	if i := slices.IndexFunc(l.behindOpen, func(r *kgo.Record) bool { return string(r.Key) == key }); i >= 0 {
		for _, r := range l.behindOpen[i:] {
			if r.Attrs.IsControl() && r.ProducerID == l.behindOpen[i].ProducerID {
				var marker kmsg.ControlRecordKey
				return marker.ReadFrom(r.Key) == nil && marker.Type == kmsg.ControlRecordKeyTypeCommit
			}
		}
	}
	return slices.ContainsFunc(l.records, func(r *heldRecord) bool { return string(r.Key) == key })
}

// readHoldings reads all of a cluster, with one attempt for each request. Without faults that takes no time.
func (w *world) readHoldings(s *site) *holdings {
	h := &holdings{at: time.Now()}
	w.at(s, func() {
		serving := slices.DeleteFunc(slices.Concat(without(w.nodes, w.faulty), without(w.faulty, w.controllers)),
			func(n *node) bool { return !n.process.Serving() })
		if len(serving) == 0 {
			h.err = errNotSent
			return
		}
		h.err = w.readListed(h)
		for _, row := range loss.Inventory() {
			if row.Listed {
				continue
			}
			if err := subjectFor(row).read(w, h, serving[0]); err != nil {
				h.Doubt(row.Kind, err.Error())
				h.err = cmp.Or(h.err, err)
			}
		}
	})
	return h
}

// mustReadHoldings reads a cluster without faults.
func (w *world) mustReadHoldings(s *site) (h *holdings) {
	w.must("read all of a cluster", func() error {
		h = w.readHoldings(s)
		return h.err
	})
	return h
}

func (w *world) readTopics(h *holdings, n *node) error {
	resp, err := w.metadata(n)
	if err != nil {
		return err
	}
	topics := map[string]*heldTopic{}
	for _, t := range resp.Topics {
		if strings.HasPrefix(*t.Topic, "__") {
			continue
		}
		held := &heldTopic{id: t.TopicID, partitions: t.Partitions, logs: make([]*heldLog, len(t.Partitions))}
		if held.retention, err = w.readRetention(n, *t.Topic); err != nil {
			return err
		}
		topics[*t.Topic] = held
	}
	h.topics = topics
	return nil
}

func (w *world) readLogs(h *holdings, _ *node) (failure error) {
	for _, name := range slices.Sorted(maps.Keys(h.topics)) {
		t := h.topics[name]
		for _, p := range t.partitions {
			if p.Leader < 0 {
				failure = cmp.Or(failure, fmt.Errorf("%s-%d has no leader", name, p.Partition))
				continue
			}
			var err error
			t.logs[p.Partition], err = w.readHeldLog(&view{
				node: w.node(int(p.Leader)), epoch: p.LeaderEpoch,
				partition: newPartition(&topic{name: name, id: t.id}, p.Partition),
			})
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}

// describeTopic returns the settings in effect for a topic.
func (w *world) describeTopic(n *node, name string) (map[string]string, error) {
	resp, err := ask[*kmsg.DescribeConfigsResponse](w, n, 4, &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}},
	})
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, c := range resp.Resources[0].Configs {
		if c.Value != nil {
			values[c.Name] = *c.Value
		}
	}
	return values, kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func (w *world) readRetention(n *node, name string) (r retention, _ error) {
	values, err := w.describeTopic(n, name)
	if err != nil {
		return r, err
	}
	r.durability = durabilityOf(values)
	r.deletes, r.compacts = strings.Contains(values["cleanup.policy"], "delete"), strings.Contains(values["cleanup.policy"], "compact")
	if r.millis, err = strconv.ParseInt(values["retention.ms"], 10, 64); err == nil {
		r.bytes, err = strconv.ParseInt(values["retention.bytes"], 10, 64)
	}
	if !r.deletes {
		r.millis, r.bytes = -1, -1
	}
	return r, err
}

func (w *world) readHeldLog(v *view) (*heldLog, error) {
	if err := w.listBounds(v); err != nil {
		return nil, err
	}
	l := &heldLog{start: v.start, end: v.end, open: -1, identities: map[string]bool{}, batchBytes: map[int64]int{}}
	if v.stable < v.end {
		l.open = v.stable
	}
	for from := v.start; from < v.end; {
		isolation := int8(readUncommitted)
		options := kgo.ProcessFetchPartitionOpts{Topic: v.partition.topic.name, Partition: v.partition.number, Offset: from}
		if from < v.stable {
			isolation, options.IsolationLevel = readCommitted, kgo.ReadCommitted()
		}
		options.KeepControlRecords = isolation == readUncommitted
		answer, err := w.fetchUpTo(v, from, isolation, 1<<20)
		if err != nil {
			return nil, err
		}
		for b, rest, err := record.Split(answer.RecordBatches); err == nil; b, rest, err = record.Split(rest) {
			l.batchBytes[int64(b.LastOffset())] = len(b)
		}
		fetched, next := kgo.ProcessFetchPartition(options, answer, kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next <= from {
			return nil, cmp.Or(fetched.Err, fmt.Errorf("%s: a fetch from %d gets nothing", v, from))
		}
		for _, r := range fetched.Records {
			if isolation == readCommitted || !r.Attrs.IsTransactional() {
				held := &heldRecord{Record: r}
				l.records, l.identities[held.identity()] = append(l.records, held), true
			} else {
				l.behindOpen = append(l.behindOpen, r)
			}
		}
		from, l.end = next, max(l.end, next)
	}
	return l, nil
}

func (w *world) readOffsets(h *holdings, _ *node) error {
	h.offsets = map[groupPartition]int64{}
	return w.readGroups(h, false, w.readGroup)
}

func (w *world) readQueues(h *holdings, _ *node) error {
	h.queues = map[groupPartition]int64{}
	return w.readGroups(h, true, w.readQueue)
}

// readGroups reads the share groups that the nodes list, or the others.
func (w *world) readGroups(h *holdings, share bool, read func(*holdings, *node, string) error) (failure error) {
	for _, n := range w.nodes {
		listed, err := ask[*kmsg.ListGroupsResponse](w, n, 4, &kmsg.ListGroupsRequest{})
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		for _, g := range listed.Groups {
			if (g.ProtocolType == "share") == share {
				failure = cmp.Or(failure, read(h, n, g.Group))
			}
		}
	}
	return failure
}

func (w *world) readGroup(h *holdings, n *node, group string) error {
	resp, err := ask[*kmsg.OffsetFetchResponse](w, n, 7, &kmsg.OffsetFetchRequest{Group: group})
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
			if p.Offset >= 0 {
				h.offsets[groupPartition{group, t.Topic, p.Partition}] = p.Offset
			}
		}
	}
	return nil
}

func (w *world) readQueue(h *holdings, n *node, group string) error {
	resp, err := ask[*kmsg.DescribeShareGroupOffsetsResponse](w, n, 0, &kmsg.DescribeShareGroupOffsetsRequest{
		Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}},
	})
	if err != nil {
		return err
	}
	for _, t := range resp.Groups[0].Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
			if p.StartOffset >= 0 {
				h.queues[groupPartition{group, t.Topic, p.Partition}] = p.StartOffset
			}
		}
	}
	return kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// String summarizes the holdings for the trace.
func (h *holdings) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(h.topics)) {
		t := h.topics[name]
		fmt.Fprintf(&text, "%s (%x) %+v", name, t.id[:2], t.retention)
		for _, l := range t.logs {
			if l != nil {
				fmt.Fprintf(&text, " [%d, %d) with %d", l.start, l.end, len(l.records))
			}
		}
		text.WriteString("; ")
	}
	return fmt.Sprintf("%soffsets %v; queues %v; %q; %v", &text, h.offsets, h.queues, h.Items, h.err)
}
