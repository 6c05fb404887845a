package modeltest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
)

// holdings is what clients can read of a cluster at one time. Amid faults that may be a part, so each map has only what was
// read completely.
type holdings struct {
	at      time.Time
	topics  map[string]*heldTopic // nil: the cluster has not listed them
	offsets map[groupPartition]int64
	rights  map[string]bool // see right
	// allOffsets is set if offsets lacks none, and err is the first failure of a request.
	allOffsets bool
	err        error
}

type heldTopic struct {
	id        [16]byte
	retention retention
	logs      []*heldLog // by partition; nil: it cannot be read
}

// retention is the settings in effect that decide which records a topic keeps. A limit of -1 is none.
type retention struct {
	millis, bytes     int64
	deletes, compacts bool
	durability        durability
}

// heldLog has the records that consumers get under read_committed, or will get when the open transactions have ended.
type heldLog struct {
	start, end int64
	records    []*heldRecord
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

// readHoldings reads all of a cluster, with one attempt for each request. Without faults that takes no time.
func (w *world) readHoldings(s *site) *holdings {
	h := &holdings{at: time.Now()}
	w.at(s, func() {
		serving := slices.DeleteFunc(slices.Concat(w.well(w.nodes), w.faulty), func(n *node) bool { return !n.process.Serving() })
		if len(serving) == 0 {
			h.err = errNotSent
			return
		}
		topicsErr, offsetsErr := w.readTopics(h, serving[0]), w.readOffsets(h)
		h.allOffsets, h.err = offsetsErr == nil, cmp.Or(topicsErr, offsetsErr, w.readRights(h, serving[0]))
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

func (w *world) readTopics(h *holdings, n *node) (failure error) {
	resp, err := w.metadata(n)
	if err != nil {
		return err
	}
	topics := map[string]*heldTopic{}
	for _, t := range resp.Topics {
		if strings.HasPrefix(*t.Topic, "__") {
			continue
		}
		held := &heldTopic{id: t.TopicID, logs: make([]*heldLog, len(t.Partitions))}
		if held.retention, err = w.readRetention(n, *t.Topic); err != nil {
			return err
		}
		topics[*t.Topic] = held
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				failure = cmp.Or(failure, fmt.Errorf("%s-%d has no leader", *t.Topic, p.Partition))
				continue
			}
			v := &view{
				leader:    leader{node: w.node(int(p.Leader)), epoch: p.LeaderEpoch},
				partition: newPartition(&topic{name: *t.Topic, id: t.TopicID}, p.Partition),
			}
			held.logs[p.Partition], err = w.readHeldLog(v)
			failure = cmp.Or(failure, err)
		}
	}
	h.topics = topics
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
	l := &heldLog{start: v.start, end: v.end, identities: map[string]bool{}, batchBytes: map[int64]int{}}
	for from := v.start; from < v.end; {
		isolation := int8(readUncommitted)
		options := kgo.ProcessFetchPartitionOpts{Topic: v.partition.topic.name, Partition: v.partition.number, Offset: from}
		if from < v.stable {
			isolation, options.IsolationLevel = readCommitted, kgo.ReadCommitted()
		}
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
			}
		}
		from, l.end = next, max(l.end, next)
	}
	return l, nil
}

// readOffsets reads the offsets of all groups that a node lists.
func (w *world) readOffsets(h *holdings) (failure error) {
	h.offsets = map[groupPartition]int64{}
	for _, n := range w.nodes {
		listed, err := ask[*kmsg.ListGroupsResponse](w, n, 4, &kmsg.ListGroupsRequest{})
		if err != nil {
			failure = cmp.Or(failure, err)
			continue
		}
		for _, g := range listed.Groups {
			if g.ProtocolType != "share" {
				failure = cmp.Or(failure, w.readGroup(h, n, g.Group))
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

// userPrefix begins the principals of the scenario's ACLs. Those of a write fence are the mirror's own.
const userPrefix = "User:user-"

// right names an ACL of the scenario, all of which allow reading a topic.
func right(principal, topic string) string { return principal + " " + topic }

func (w *world) readRights(h *holdings, n *node) error {
	resp, err := ask[*kmsg.DescribeACLsResponse](w, n, 3, &kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	})
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	} else if err != nil {
		return err
	}
	h.rights = map[string]bool{}
	for _, resource := range resp.Resources {
		for _, a := range resource.ACLs {
			if strings.HasPrefix(a.Principal, userPrefix) {
				h.rights[right(a.Principal, resource.ResourceName)] = true
			}
		}
	}
	return nil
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
	return fmt.Sprintf("%soffsets %v; rights %q; %v", &text, h.offsets, slices.Sorted(maps.Keys(h.rights)), h.err)
}
