package modeltest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
)

// shareGroup is the model of a share group, which reads each partition from its start.
type shareGroup struct {
	*group
	configured bool
	partitions map[*partition]*sharePartition
	// backoff and delay are the latest values of these settings. changes counts them, and makes each unique. So a leader that
	// shows them has seen all changes, as has each later leader. unsure is set once a change may still come to pass later.
	backoff, delay time.Duration
	changes        int
	unsure         bool
}

// sharePartition records which of a partition's records the share group has received and accepted.
type sharePartition struct {
	delivered, accepted map[*entry]bool
	// due is the time before which a released record must not come again.
	due map[*entry]time.Time
	// unanswered counts the fetches that timed out. Each may have used up one delivery attempt of some records.
	unanswered int
}

// deliveriesMax is the default of group.share.delivery.count.limit.
const deliveriesMax = 5

// backoffMax lets the final check wait for every retry.
const backoffMax = 5 * time.Second

// Types of acknowledgements.
const (
	accept  = 1
	release = 2
)

func newShareGroup() *shareGroup {
	return &shareGroup{group: newGroup("share", shareHeartbeat), partitions: map[*partition]*sharePartition{}}
}

// topicDeleted records that the group loses its state of a topic.
func (g *shareGroup) topicDeleted(t *topic) {
	for _, p := range t.partitions {
		if s := g.partitions[p]; s != nil {
			clear(s.accepted)
			clear(s.due)
		}
	}
}

func (w *world) consumeShared(a arguments) bool {
	p := w.partition(a)
	var got int
	return p != nil && w.try(func() (err error) {
		got, err = w.shareFetch(p, int32(a["records"]), int8(a["acknowledge"]))
		return err
	}) && got > 0
}

// retryShared gives the share group another back-off and delay. Then it releases records, and fetches again at once.
func (w *world) retryShared(a arguments) bool {
	g := w.share
	g.changes++
	unique := func(ms int) time.Duration { return time.Duration(ms+min(ms, g.changes)) * time.Millisecond }
	g.backoff, g.delay = unique(a["backoff-ms"]), unique(a["delay-ms"])
	for _, s := range g.partitions {
		clear(s.due)
	}
	err := w.configureShareGroup(append(g.waits(), kmsg.IncrementalAlterConfigsRequestResourceConfig{
		Name: "share.retry.backoff.max.ms", Value: new(fmt.Sprint(backoffMax.Milliseconds())),
	})...)
	g.unsure = g.unsure || err != nil
	consume := func(how int) bool {
		step := maps.Clone(a)
		step["records"], step["acknowledge"] = 3, how
		return w.consumeShared(step)
	}
	released := consume(release)
	return consume(accept) || released
}

// waits returns the back-off and the delay as settings.
func (g *shareGroup) waits() []kmsg.IncrementalAlterConfigsRequestResourceConfig {
	return []kmsg.IncrementalAlterConfigsRequestResourceConfig{
		{Name: "share.retry.backoff.ms", Value: new(fmt.Sprint(g.backoff.Milliseconds()))},
		{Name: "share.delivery.delay.ms", Value: new(fmt.Sprint(g.delay.Milliseconds()))},
	}
}

// waitsAt returns the back-off and the delay that a leader has to keep to: none unless it shows the latest.
func (w *world) waitsAt(l leader) (backoff, delay time.Duration) {
	g := w.share
	if g.unsure || g.backoff+g.delay == 0 {
		return 0, 0
	}
	resp, err := ask[*kmsg.DescribeConfigsResponse](w, l.node, 1, &kmsg.DescribeConfigsRequest{
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: g.name}},
	})
	for _, want := range g.waits() {
		if err != nil || !slices.ContainsFunc(resp.Resources[0].Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
			return c.Name == want.Name && *c.Value == *want.Value
		}) {
			return 0, 0
		}
	}
	return g.backoff, g.delay
}

func (w *world) configureShareGroup(settings ...kmsg.IncrementalAlterConfigsRequestResourceConfig) error {
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](w, w.anyNode(), 1, &kmsg.IncrementalAlterConfigsRequest{
		Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: w.share.name, Configs: settings,
		}},
	})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

func (w *world) joinShareGroup() error {
	g := w.share
	if !g.configured {
		err := w.configureShareGroup(kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "share.auto.offset.reset", Value: new("earliest")})
		if err != nil {
			return err
		}
		g.configured = true
		time.Sleep(staleMax)
	}
	return w.heartbeat(g.group)
}

// shareFetch acquires records in a new session, acknowledges them, and ends the session. It returns
// how many it has got.
func (w *world) shareFetch(p *partition, records int32, how int8) (got int, _ error) {
	if err := w.joinShareGroup(); err != nil {
		return 0, err
	}
	g := w.share
	if g.partitions[p] == nil {
		g.partitions[p] = &sharePartition{delivered: map[*entry]bool{}, accepted: map[*entry]bool{}, due: map[*entry]time.Time{}}
	}
	s := g.partitions[p]
	err := w.atLeader(p, func(l leader) error {
		backoff, delay := w.waitsAt(l)
		answer, err := w.acquire(l, p, records)
		if err != nil {
			if errors.Is(err, errNoAnswer) {
				s.unanswered++
			}
			return err
		}
		entries := w.acquired(l, p, answer)
		got = len(entries)
		now := time.Now()
		err = w.acknowledge(l, p, answer.AcquiredRecords, how)
		w.tracef("    %s at node %d: share group gets %v, acknowledges with %d: %v", p, l.id, answer.AcquiredRecords, how, err)
		for _, e := range entries {
			if s.accepted[e] {
				w.report(kindShare, "%s at node %d delivers %s again, which was accepted", p, l.id, e)
			}
			if now.Before(s.due[e]) || delay > 0 && now.Before(time.UnixMilli(e.timestamp).Add(delay)) {
				w.report(kindShare, "%s at node %d delivers %s too early, with a back-off of %v and a delay of %v", p, l.id, e, g.backoff, delay)
			}
			if err == nil && how == release {
				s.due[e] = now.Add(backoff)
			}
			s.delivered[e], s.accepted[e] = true, err == nil && how == accept
		}
		return err
	})
	return got, err
}

func (w *world) acquire(l leader, p *partition, records int32) (none kmsg.ShareFetchResponseTopicPartition, _ error) {
	resp, err := ask[*kmsg.ShareFetchResponse](w, l.node, 1, &kmsg.ShareFetchRequest{
		GroupID: &w.share.name, MemberID: &w.share.member.id,
		MaxWaitMillis: 50, MinBytes: 1, MaxBytes: 1 << 16, MaxRecords: records, BatchSize: records,
		Topics: []kmsg.ShareFetchRequestTopic{{
			TopicID: p.topic.id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: p.number}},
		}},
	})
	if err != nil || len(resp.Topics) == 0 {
		return none, err
	}
	answer := resp.Topics[0].Partitions[0]
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

// acquired returns the records of an answer that are in its acquired ranges.
func (w *world) acquired(l leader, p *partition, answer kmsg.ShareFetchResponseTopicPartition) (entries []*entry) {
	source := fmt.Sprintf("the share partition %s at node %d", p, l.id)
	for rest := answer.Records; len(rest) > 0; {
		b, after, err := record.Split(rest)
		if err != nil {
			break // a response may end within a batch
		}
		rest = after
		w.eachRecord(source, b, func(r record.Record) {
			for _, a := range answer.AcquiredRecords {
				if !b.Attributes().Control() && a.FirstOffset <= int64(r.Offset) && int64(r.Offset) <= a.LastOffset {
					entries = append(entries, w.identify(source, p, r))
				}
			}
		})
	}
	return entries
}

// acknowledge acknowledges ranges of records, and ends the session.
func (w *world) acknowledge(l leader, p *partition, ranges []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord, how int8) error {
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &w.share.name, MemberID: &w.share.member.id, ShareSessionEpoch: -1}
	asked := kmsg.ShareAcknowledgeRequestTopicPartition{Partition: p.number}
	for _, r := range ranges {
		asked.AcknowledgementBatches = append(asked.AcknowledgementBatches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: r.FirstOffset, LastOffset: r.LastOffset, AcknowledgeTypes: []int8{how},
		})
	}
	if len(ranges) > 0 {
		req.Topics = []kmsg.ShareAcknowledgeRequestTopic{{
			TopicID: p.topic.id, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{asked},
		}}
	}
	if how == release && len(ranges) > 0 { // what the last request of a session releases does not back off
		req.ShareSessionEpoch = 1
		defer func() { _ = w.acknowledge(l, p, nil, how) }() // otherwise the next fetch resets the session
	}
	resp, err := ask[*kmsg.ShareAcknowledgeResponse](w, l.node, 1, req)
	if err != nil || len(ranges) == 0 {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// checkShared has the share group accept the rest of a partition that it reads. By then it must have received every
// record in the log.
func (w *world) checkShared(p *partition) {
	s := w.share.partitions[p]
	if s == nil {
		return
	}
	var err error
	done := w.within(healthyTimeout, func() bool {
		for got := 1; got > 0; {
			if got, err = w.shareFetch(p, 500, accept); err != nil {
				return false
			}
		}
		for _, r := range w.examine(p).records {
			if e := r.entry; e != nil && !s.delivered[e] && s.unanswered < deliveriesMax && !p.cleanable(e) {
				err = fmt.Errorf("it has never got %s", r.entry)
			}
		}
		return err == nil
	})
	if !done {
		w.fail(kindShare, "the share group cannot read %s to its end: %v", p, err)
	}
}
