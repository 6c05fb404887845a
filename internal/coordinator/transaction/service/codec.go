package service

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/coordinator/transaction"
	"github.com/chronik/chronik/internal/kafka/codec"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/producers"
)

// The encoding of the requests between nodes. Numbers are zig-zag varints, a bool is 0 or 1, and strings and lists
// begin with their length. A reader refuses bytes after the last field, so a new field needs a new kind of request,
// or a new version of the protocol.

var errCorrupt = errors.New("a message about a transaction is corrupt")

// finish is called after the last field.
func finish(r *codec.Reader) error {
	if err := r.Finish(); err != nil {
		return fmt.Errorf("%w: %w", errCorrupt, err)
	}
	return nil
}

func numberOf(v bool) int64 {
	if v {
		return 1
	}
	return 0
}

func readBool(r *codec.Reader) bool { return r.Varint() != 0 }

func readProducer(r *codec.Reader) transaction.Producer {
	return transaction.Producer{ID: model.ProducerID(r.Varint()), Epoch: model.ProducerEpoch(r.Varint())}
}

func readTxn(r *codec.Reader) producers.TxnID {
	return producers.TxnID{CoordinatorEpoch: int32(r.Varint()), Number: r.Varint()}
}

func readPartition(r *codec.Reader) model.TopicPartition {
	return model.TopicPartition{Topic: r.VarintText(), Partition: model.Partition(r.Varint())}
}

func encodeAdd(a transaction.Add) []byte {
	w := make(codec.Writer, 0, 64).VarintText(a.ID)
	w = w.Varints(int64(a.Producer.ID), int64(a.Producer.Epoch), int64(a.Version), numberOf(a.VerifyOnly), int64(len(a.Partitions)))
	for _, p := range a.Partitions {
		w = w.VarintText(p.Topic).Varints(int64(p.Partition))
	}
	return w
}

func decodeAdd(b []byte) (transaction.Add, error) {
	r := codec.NewReader(b)
	a := transaction.Add{
		ID: r.VarintText(), Producer: readProducer(r), Version: transaction.Version(r.Varint()), VerifyOnly: readBool(r),
	}
	a.Partitions = make([]model.TopicPartition, r.VarintCount())
	for i := range a.Partitions {
		a.Partitions[i] = readPartition(r)
	}
	return a, finish(r)
}

func encodeAddResponse(a addResponse) []byte {
	return make(codec.Writer, 0, 16).Varints(int64(a.Txn.CoordinatorEpoch), a.Txn.Number, int64(a.Code))
}

func decodeAddResponse(b []byte) (addResponse, error) {
	r := codec.NewReader(b)
	return addResponse{Txn: readTxn(r), Code: int16(r.Varint())}, finish(r)
}

func encodeMarkers(m markersRequest) []byte {
	w := make(codec.Writer, 0, 32+48*len(m.Partitions))
	w = w.Varints(int64(m.Producer.ID), int64(m.Producer.Epoch), numberOf(m.Commit), numberOf(m.Raised),
		int64(m.Txn.CoordinatorEpoch), m.Txn.Number, int64(len(m.Partitions)))
	for _, p := range m.Partitions {
		w = w.VarintText(p.Name.Topic).Varints(int64(p.Name.Partition), int64(p.Epoch))
	}
	for _, p := range m.Partitions {
		w = w.UUID(p.Topic)
	}
	return w
}

func decodeMarkers(b []byte) (markersRequest, error) {
	r := codec.NewReader(b)
	m := markersRequest{Producer: readProducer(r), Commit: readBool(r), Raised: readBool(r), Txn: readTxn(r)}
	m.Partitions = make([]markerTarget, r.VarintCount())
	for i := range m.Partitions {
		m.Partitions[i] = markerTarget{Name: readPartition(r), Epoch: model.LeaderEpoch(r.Varint())}
	}
	for i := range m.Partitions {
		m.Partitions[i].Topic = r.UUID()
	}
	return m, finish(r)
}

func encodeMarkersResponse(written markersResponse) []byte {
	w := make(codec.Writer, 0, len(written)+2).Varints(int64(len(written)))
	for _, done := range written {
		w = w.Varints(numberOf(done))
	}
	return w
}

func decodeMarkersResponse(b []byte) (markersResponse, error) {
	r := codec.NewReader(b)
	written := make(markersResponse, r.VarintCount())
	for i := range written {
		written[i] = readBool(r)
	}
	return written, finish(r)
}

func encodeInquiry(q inquiryRequest) []byte {
	w := codec.Writer(nil).Varints(int64(q.Shard), int64(q.Producer.ID), int64(q.Producer.Epoch), numberOf(q.Abort))
	w = w.VarintText(q.Partition.Topic).Varints(int64(q.Partition.Partition)).UUID(q.Topic).UUID(q.StateTopic)
	if q.Recovered {
		w = w.Varints(1)
	}
	return w
}

func decodeInquiry(b []byte) (inquiryRequest, error) {
	r := codec.NewReader(b)
	q := inquiryRequest{
		Shard:    model.Partition(r.Varint()),
		Producer: readProducer(r), Abort: readBool(r), Partition: readPartition(r), Topic: r.UUID(),
		StateTopic: r.UUID(),
	}
	q.Recovered = r.More()
	if q.Recovered && !readBool(r) {
		r.Fail(errors.New("an inquiry ends with a flag that is not set"))
	}
	return q, finish(r)
}

func encodeInquiryResponse(a inquiryResponse) []byte {
	return codec.Writer(nil).Varints(int64(a.State), int64(a.Code))
}

func decodeInquiryResponse(b []byte) (inquiryResponse, error) {
	r := codec.NewReader(b)
	return inquiryResponse{State: transaction.State(r.Varint()), Code: int16(r.Varint())}, finish(r)
}
