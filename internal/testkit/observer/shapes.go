package observer

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/record"
)

// checkMetadata checks brokers and leaders, as KRaftMetadataCache gives them.
func (e exchange) checkMetadata(resp *kmsg.MetadataResponse, planned bool, stopped int32) {
	if len(resp.Brokers) == 0 && resp.ErrorCode == 0 {
		e.report(NoBrokers, "with %d topics", len(resp.Topics))
	}
	listed := func(node int32) bool {
		return slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == node })
	}
	couldLead := func(node int32) bool { return node != stopped && listed(node) }
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			var rule Rule
			switch unavailable := p.ErrorCode == kerr.LeaderNotAvailable.Code || p.ErrorCode == kerr.ListenerNotFound.Code; {
			case unavailable != (p.Leader == NoNode):
				rule = LeaderAndCode
			case !unavailable && !listed(p.Leader):
				rule = UnlistedLeader
			case unavailable && planned && slices.ContainsFunc(p.ISR, couldLead):
				rule = NoLeader
			default:
				continue
			}
			name := partitionName{id: t.TopicID, partition: p.Partition}
			if t.Topic != nil {
				name.topic = *t.Topic
			}
			e.report(rule, "%s has leader %d of epoch %d, error %d, replicas %v, in sync %v; of %d brokers, node %d is named as the controller",
				name, p.Leader, p.LeaderEpoch, p.ErrorCode, p.Replicas, p.ISR, len(resp.Brokers), resp.ControllerID)
		}
	}
}

// The versions from which KafkaApis names the new leader (KIP-951). The field is older.
const (
	produceHintsSince = 10
	fetchHintsSince   = 16
)

func (e exchange) checkProduce(resp *kmsg.ProduceResponse) {
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			name := partitionName{t.Topic, t.TopicID, p.Partition}
			if p.ErrorCode == 0 && p.BaseOffset < 0 {
				e.report(NoOffset, "%s has offset %d", name, p.BaseOffset)
			}
			if p.CurrentLeader.LeaderID != NoNode && (resp.Version < produceHintsSince || p.ErrorCode != kerr.NotLeaderForPartition.Code) {
				e.report(ForeignHint, "%s has error %d and leader %d", name, p.ErrorCode, p.CurrentLeader.LeaderID)
			}
		}
	}
}

// partitionName is a partition, whose topic has a name or an id.
type partitionName struct {
	topic     string
	id        [16]byte
	partition int32
}

func (k partitionName) String() string {
	if k.topic == "" {
		return fmt.Sprintf("%x-%d", k.id, k.partition)
	}
	return fmt.Sprintf("%s-%d", k.topic, k.partition)
}

// positions has what a connection has last asked of each partition. A request in a fetch session leaves out what has not changed.
type positions map[partitionName]kmsg.FetchRequestTopicPartition

func (e exchange) checkFetch(req *kmsg.FetchRequest, resp *kmsg.FetchResponse, fetched positions) {
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			fetched[partitionName{t.Topic, t.TopicID, p.Partition}] = p
		}
	}
	// A quota, or other partitions' records, may leave no room for a partition's own.
	limited := resp.ThrottleMillis > 0 || slices.ContainsFunc(resp.Topics, func(t kmsg.FetchResponseTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(p kmsg.FetchResponseTopicPartition) bool { return len(p.RecordBatches) > 0 })
	})
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			name := partitionName{t.Topic, t.TopicID, p.Partition}
			moved := p.ErrorCode == kerr.NotLeaderForPartition.Code || p.ErrorCode == kerr.FencedLeaderEpoch.Code
			if p.CurrentLeader.LeaderID != NoNode && (resp.Version < fetchHintsSince || !moved) {
				e.report(ForeignHint, "%s has error %d and leader %d", name, p.ErrorCode, p.CurrentLeader.LeaderID)
			}
			e.checkBatches(req, name, p.RecordBatches)
			asked, known := fetched[name]
			if !known || p.ErrorCode != 0 {
				continue
			}
			if rule := outOfRange(req, &asked, p, limited); rule != "" {
				e.report(rule, "%s from offset %d, after epoch %d, in epoch %d: start %d, high watermark %d, redirect to %d, "+
					"epoch %d diverges at %d", name, asked.FetchOffset, asked.LastFetchedEpoch, asked.CurrentLeaderEpoch,
					p.LogStartOffset, p.HighWatermark, p.PreferredReadReplica, p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset)
			}
		}
	}
}

// outOfRange returns the rule by which Kafka would have answered OFFSET_OUT_OF_RANGE in place of no error, or "". The sources
// are ReplicaManager.findPreferredReadReplica and Partition.readRecords.
//
// A response does not show the log's end, so the high watermark stands in for it. Nor does it show that a last epoch is unknown,
// unless that is above the current one, or there are records and the consumer gets none.
func outOfRange(req *kmsg.FetchRequest, asked *kmsg.FetchRequestTopicPartition, p *kmsg.FetchResponseTopicPartition, limited bool) Rule {
	readable := p.HighWatermark
	if req.IsolationLevel == 1 {
		readable = p.LastStableOffset
	}
	redirects, diverges := p.PreferredReadReplica != NoNode, p.DivergingEpoch.Epoch >= 0
	switch below := asked.FetchOffset < p.LogStartOffset; {
	case redirects && (below || asked.FetchOffset > p.HighWatermark):
		return RedirectOutside
	case below:
		return BelowStart
	case redirects || asked.LastFetchedEpoch < 0:
		return ""
	case diverges != (p.DivergingEpoch.EndOffset >= 0),
		asked.CurrentLeaderEpoch >= 0 && asked.LastFetchedEpoch > asked.CurrentLeaderEpoch,
		!diverges && !limited && asked.FetchOffset < readable:
		return UnknownLastEpoch
	}
	return ""
}

// likeKafkaGo reports whether a fetch may be kafka-go's, which uses v10 and no sessions.
func likeKafkaGo(req *kmsg.FetchRequest) bool {
	const version, noSession = 10, -1
	return req.Version == version && req.SessionEpoch == noSession
}

// checkBatches checks for batches without records. kafka-go may get none, since it panics or rewinds on them. Others may get markers
// that compaction has emptied, and one other such batch at the end, which moves them on. This is stricter than Kafka, which keeps
// each producer's last batch, but chronik's logs have many more.
func (e exchange) checkBatches(req *kmsg.FetchRequest, name partitionName, batches []byte) {
	if slices.Contains(ownReaders, e.client) {
		return
	}
	var empty record.Batch // the previous batch, if it is one of data without records
	for len(batches) > 0 {
		b, rest, err := record.Split(batches)
		switch {
		case err != nil: // a response may end within a batch
			return
		case empty != nil:
			e.report(EmptyBatch, "%s has one at offset %d, before another batch", name, empty.BaseOffset())
			return
		case b.Count() == 0 && likeKafkaGo(req):
			e.report(EmptyBatch, "%s has one at offset %d", name, b.BaseOffset())
			return
		case b.Count() == 0 && !b.Attributes().Control():
			empty = b
		}
		batches = rest
	}
}
