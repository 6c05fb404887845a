package rawkafka

import (
	"encoding/binary"
	"hash/crc32"
	"net"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// firstTimestamp is the default timestamp of records, in 2026.
const firstTimestamp = 1_790_000_000_000

// EmptyBatch returns the header of a batch of format v2 that has no records and no producer id.
func EmptyBatch() kmsg.RecordBatch {
	return kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, FirstTimestamp: firstTimestamp, MaxTimestamp: firstTimestamp,
		ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
}

// EncodeBatch encodes a batch with NumRecords records and its length. It computes the checksum unless the batch has
// one.
func EncodeBatch(b kmsg.RecordBatch, value []byte) []byte {
	for i := range min(b.NumRecords, 100) {
		record := []byte{0, 0} // attributes, timestamp delta
		record = kbin.AppendVarint(record, i)
		record = kbin.AppendVarintBytes(record, []byte("key"))
		record = kbin.AppendVarintBytes(record, value)
		record = append(record, 0) // no headers
		b.Records = append(kbin.AppendVarint(b.Records, int32(len(record))), record...)
	}
	const lengthAt, crcAt, crcFrom = 8, 17, 21
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[lengthAt:], uint32(len(raw)-lengthAt-4))
	if b.CRC == 0 {
		binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[crcFrom:], crc32.MakeTable(crc32.Castagnoli)))
	}
	return raw
}

// ProduceBatch sends one batch to partition 0 with acks=all, and returns the partition's response.
func ProduceBatch(conn net.Conn, request kmsg.ProduceRequest, topic string, batch []byte) (kmsg.ProduceResponseTopicPartition, error) {
	request.Version = 9
	request.Acks = -1
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	response, err := Exchange(conn, &request)
	if err != nil {
		return kmsg.ProduceResponseTopicPartition{}, err
	}
	return response.(*kmsg.ProduceResponse).Topics[0].Partitions[0], nil
}
