package sites

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness"
)

// FetchedLog is a partition as Fetch hands it out. It is read without any of chronik's code.
type FetchedLog struct {
	Start, End int64
	Formats    []byte   // the record formats that occur, in order
	Batches    []string // offset and checksum of each batch of format v2, without its leader epoch
	Records    []string // all records, including transaction markers
	Committed  []string // the records that a read_committed consumer gets
}

// The positions of fields that all formats have in common, and of the leader epoch of v2.
const lengthAt, leaderEpochAt, magicAt = 8, 12, 16

// Logs reads all partitions of a topic.
func (s *Site) Logs(ctx context.Context, topic string) ([]FetchedLog, error) {
	starts, err := offsetsByPartition(s.Admin.ListStartOffsets(ctx, topic))
	ends, other := s.EndOffsets(ctx, topic)
	details, third := s.Admin.ListTopics(ctx, topic)
	if err := errors.Join(err, other, third); err != nil {
		return nil, err
	}
	var all []FetchedLog
	for p := range min(len(starts), len(ends)) {
		log := FetchedLog{Start: starts[p], End: ends[p]}
		leader := s.Client.Broker(int(details[topic].Partitions[int32(p)].Leader))
		for _, committed := range []bool{false, true} {
			if err := log.Read(ctx, leader, topic, int32(p), committed); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", topic, p, err)
			}
		}
		all = append(all, log)
	}
	return all, nil
}

// Read fetches the offsets from Start to End. It fills Committed if committed is set, and otherwise Formats, Batches and
// Records.
func (l *FetchedLog) Read(ctx context.Context, leader *kgo.Broker, topic string, p int32, committed bool) error {
	request := kmsg.NewPtrFetchRequest()
	partition := kmsg.NewFetchRequestTopicPartition()
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: !committed, Offset: l.Start, Topic: topic, Partition: p}
	into := &l.Records
	if committed {
		request.IsolationLevel = 1
		options.IsolationLevel = kgo.ReadCommitted()
		into = &l.Committed
	}
	for options.Offset < l.End {
		partition.Partition = p
		partition.FetchOffset = options.Offset
		partition.PartitionMaxBytes = 1 << 20
		request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
		response, err := request.RequestWith(ctx, leader)
		if err != nil {
			return err
		}
		if len(response.Topics) == 0 {
			return fmt.Errorf("an empty response: %w", kerr.ErrorForCode(response.ErrorCode))
		}
		raw := &response.Topics[0].Partitions[0]
		if !committed {
			l.addBatches(raw.RecordBatches)
		}
		fetched, next := kgo.ProcessFetchPartition(options, raw, oldDecompressor{}, nil)
		stuck := next == options.Offset && !committed
		if fetched.Err != nil || stuck {
			return errors.Join(fmt.Errorf("nothing at offset %d", next), fetched.Err)
		}
		if next == options.Offset { // a transaction is open
			break
		}
		for _, r := range fetched.Records {
			// Format v0 has no time.
			*into = append(*into, fmt.Sprintf("%d %q %q %v time %d", r.Offset, r.Key, r.Value, r.Headers, max(r.Timestamp.UnixMilli(), -1)))
		}
		options.Offset = next
	}
	return nil
}

// oldDecompressor also takes the LZ4 frames of format v0, whose header has a wrong checksum (KAFKA-3160).
type oldDecompressor struct{}

func (oldDecompressor) Decompress(data []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	const header = "\x04\x22\x4d\x18\x60\x40"
	if rest, wrong := bytes.CutPrefix(data, []byte(header+"\x1a")); wrong {
		data = append([]byte(header+"\x82"), rest...)
	}
	return kgo.DefaultDecompressor().Decompress(data, codec)
}

func (l *FetchedLog) addBatches(data []byte) {
	for len(data) > magicAt {
		size := leaderEpochAt + int(binary.BigEndian.Uint32(data[lengthAt:]))
		if size > len(data) {
			return
		}
		l.Formats = slices.Compact(append(l.Formats, data[magicAt]))
		if data[magicAt] == 2 {
			l.Batches = append(l.Batches, fmt.Sprintf("%d %08x", binary.BigEndian.Uint64(data), crc32.ChecksumIEEE(data[magicAt:size])))
		}
		data = data[size:]
	}
}

// FirstDifference returns an error that describes the first difference of two lists, or nil if they are equal.
func FirstDifference(what string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s %d is %s, want %s", what, i, got[i], want[i])
		}
	}
	return harness.ErrorUnless(len(got) == len(want), "%s: %d of them, want %d", what, len(got), len(want))
}
