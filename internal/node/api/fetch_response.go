package api

import (
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/node/server"
)

// Versions of Fetch in which its response has changed.
const (
	fetchSinceSessions     = 7  // and the top-level error code
	fetchSinceRack         = 11 // PreferredReadReplica
	fetchSinceTopicIDs     = 13
	fetchSinceLogStart     = 5
	fetchSinceStorageError = 6
	fetchSinceLeaderHints  = 16
	fetchBrokersTag        = 0
	fetchDivergingTag      = 0
	fetchLeaderTag         = 1
	fetchDivergingSize     = 4 + 8 + 1
	fetchLeaderSize        = 4 + 4 + 1
)

// copiedRecordBytesMax is how many bytes of records a response copies. For so few, that is cheaper than a vectored write.
const copiedRecordBytesMax = 8 << 10

// appendFetchResponse encodes like kmsg, but copies few records, since that costs as much as reading them. The others
// are sent from where they are (server.Request.Insert). It handles versions 4 to 18, and no field that only replicas
// use.
func appendFetchResponse(dst []byte, req *server.Request, resp *kmsg.FetchResponse, lent fileRecords) []byte {
	resp.SetVersion(req.Version)
	e := fetchEncoder{flexible: resp.IsFlexible(), version: req.Version, req: req, lent: lent}
	e.dst = wire.AppendResponseHeader(dst, req.Key, req.Version, req.CorrelationID)
	e.dst = kbin.AppendInt32(e.dst, resp.ThrottleMillis)
	if e.version >= fetchSinceSessions {
		e.dst = kbin.AppendInt16(e.dst, resp.ErrorCode)
		e.dst = kbin.AppendInt32(e.dst, resp.SessionID)
	}
	e.arrayLen(len(resp.Topics))
	for i := range resp.Topics {
		e.topic(&resp.Topics[i])
	}
	if e.flexible {
		e.brokers(resp.Brokers)
	}
	return e.dst
}

// fileRecords has, for each partition of a response in order, the range of a segment file that is sent with sendfile.
// An entry is nil if the partition's records are in the response itself.
type fileRecords []*storage.FileRecords

// next removes and returns the entry of the next partition.
func (l *fileRecords) next() *storage.FileRecords {
	if len(*l) == 0 {
		return nil
	}
	first := (*l)[0]
	*l = (*l)[1:]
	return first
}

type fetchEncoder struct {
	encoder
	lent    fileRecords // of the partitions that are not encoded yet
	copied  int         // bytes of records
	version int16
	req     *server.Request
}

func (e *fetchEncoder) topic(t *kmsg.FetchResponseTopic) {
	e.topicNameOrID(e.version >= fetchSinceTopicIDs, t.Topic, t.TopicID)
	e.arrayLen(len(t.Partitions))
	for i := range t.Partitions {
		e.partition(&t.Partitions[i])
	}
	e.noTags()
}

func (e *fetchEncoder) partition(p *kmsg.FetchResponseTopicPartition) {
	e.dst = kbin.AppendInt32(e.dst, p.Partition)
	e.dst = kbin.AppendInt16(e.dst, p.ErrorCode)
	e.dst = kbin.AppendInt64(e.dst, p.HighWatermark)
	e.dst = kbin.AppendInt64(e.dst, p.LastStableOffset)
	if e.version >= fetchSinceLogStart {
		e.dst = kbin.AppendInt64(e.dst, p.LogStartOffset)
	}
	if e.flexible {
		e.dst = kbin.AppendCompactNullableArrayLen(e.dst, len(p.AbortedTransactions), p.AbortedTransactions == nil)
	} else {
		e.dst = kbin.AppendNullableArrayLen(e.dst, len(p.AbortedTransactions), p.AbortedTransactions == nil)
	}
	for i := range p.AbortedTransactions {
		e.dst = kbin.AppendInt64(e.dst, p.AbortedTransactions[i].ProducerID)
		e.dst = kbin.AppendInt64(e.dst, p.AbortedTransactions[i].FirstOffset)
		e.noTags()
	}
	if e.version >= fetchSinceRack {
		e.dst = kbin.AppendInt32(e.dst, p.PreferredReadReplica)
	}
	e.records(p.RecordBatches)
	if e.flexible {
		e.partitionTags(p)
	}
}

func (e *fetchEncoder) records(batches []byte) {
	n, lent := len(batches), e.lent.next()
	if lent != nil {
		n = int(lent.Length)
	}
	if e.flexible {
		e.dst = kbin.AppendUvarint(e.dst, uint32(n)+1)
	} else {
		e.dst = kbin.AppendInt32(e.dst, int32(n))
	}
	switch {
	case lent != nil:
		e.req.InsertFile(e.dst, lent.File, lent.Position, lent.Length)
	case e.copied+n <= copiedRecordBytesMax:
		e.dst, e.copied = append(e.dst, batches...), e.copied+n
	default:
		e.req.Insert(e.dst, batches)
	}
}

func (e *fetchEncoder) partitionTags(p *kmsg.FetchResponseTopicPartition) {
	diverging := p.DivergingEpoch.Epoch >= 0 || p.DivergingEpoch.EndOffset >= 0
	leader := p.CurrentLeader.LeaderID >= 0 || p.CurrentLeader.LeaderEpoch >= 0
	tags := uint32(0)
	for _, there := range []bool{diverging, leader} {
		if there {
			tags++
		}
	}
	e.dst = kbin.AppendUvarint(e.dst, tags)
	if diverging {
		e.tag(fetchDivergingTag, fetchDivergingSize)
		e.dst = kbin.AppendInt32(e.dst, p.DivergingEpoch.Epoch)
		e.dst = kbin.AppendInt64(e.dst, p.DivergingEpoch.EndOffset)
		e.noTags()
	}
	if leader {
		e.tag(fetchLeaderTag, fetchLeaderSize)
		e.dst = kbin.AppendInt32(e.dst, p.CurrentLeader.LeaderID)
		e.dst = kbin.AppendInt32(e.dst, p.CurrentLeader.LeaderEpoch)
		e.noTags()
	}
}

func (e *fetchEncoder) brokers(all []kmsg.FetchResponseBroker) {
	if len(all) == 0 {
		e.noTags()
		return
	}
	e.dst = kbin.AppendUvarint(e.dst, 1)
	inner := fetchEncoder{flexible: true}
	inner.arrayLen(len(all))
	for i := range all {
		inner.endpoint(all[i].NodeID, all[i].Host, all[i].Port, all[i].Rack)
	}
	e.tag(fetchBrokersTag, len(inner.dst))
	e.dst = append(e.dst, inner.dst...)
}

func (e *fetchEncoder) endpoint(node int32, host string, port int32, rack *string) {
	e.dst = kbin.AppendInt32(e.dst, node)
	e.dst = kbin.AppendCompactString(e.dst, host)
	e.dst = kbin.AppendInt32(e.dst, port)
	e.dst = kbin.AppendCompactNullableString(e.dst, rack)
	e.noTags()
}
