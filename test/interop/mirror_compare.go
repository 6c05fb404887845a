package interop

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
)

// fetchedLog is a partition as Fetch hands it out. It is read without any of chronik's code.
type fetchedLog struct {
	start, end int64
	formats    []byte   // those that occur, in order
	batches    []string // offset and checksum of each batch of format v2, without its leader epoch
	records    []string // with the markers
	committed  []string // what read_committed leaves
}

// The positions of fields that all formats have in common, and of the leader epoch of v2.
const lengthAt, leaderEpochAt, magicAt = 8, 12, 16

// logs reads all partitions of a topic.
func (s *site) logs(ctx context.Context, topic string) ([]fetchedLog, error) {
	starts, err := inOrder(s.admin.ListStartOffsets(ctx, topic))
	ends, other := s.ends(ctx, topic)
	details, third := s.admin.ListTopics(ctx, topic)
	if err := errors.Join(err, other, third); err != nil {
		return nil, err
	}
	var all []fetchedLog
	for p := range min(len(starts), len(ends)) {
		log := fetchedLog{start: starts[p], end: ends[p]}
		leader := s.client.Broker(int(details[topic].Partitions[int32(p)].Leader))
		for _, committed := range []bool{false, true} {
			if err := log.read(ctx, leader, topic, int32(p), committed); err != nil {
				return nil, fmt.Errorf("%s-%d: %w", topic, p, err)
			}
		}
		all = append(all, log)
	}
	return all, nil
}

func (l *fetchedLog) read(ctx context.Context, leader *kgo.Broker, topic string, p int32, committed bool) error {
	request, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	options := kgo.ProcessFetchPartitionOpts{KeepControlRecords: !committed, Offset: l.start, Topic: topic, Partition: p}
	into := &l.records
	if committed {
		request.IsolationLevel, options.IsolationLevel, into = 1, kgo.ReadCommitted(), &l.committed
	}
	for options.Offset < l.end {
		partition.Partition, partition.FetchOffset, partition.PartitionMaxBytes = p, options.Offset, 1<<20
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
		if fetched.Err != nil || next == options.Offset && !committed {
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

func (l *fetchedLog) addBatches(data []byte) {
	for len(data) > magicAt {
		size := leaderEpochAt + int(binary.BigEndian.Uint32(data[lengthAt:]))
		if size > len(data) {
			return
		}
		l.formats = slices.Compact(append(l.formats, data[magicAt]))
		if data[magicAt] == 2 {
			l.batches = append(l.batches, fmt.Sprintf("%d %08x", binary.BigEndian.Uint64(data), crc32.ChecksumIEEE(data[magicAt:size])))
		}
		data = data[size:]
	}
}

func firstDifference(what string, got, want []string) error {
	for i := range min(len(got), len(want)) {
		if got[i] != want[i] {
			return fmt.Errorf("%s %d is %s, want %s", what, i, got[i], want[i])
		}
	}
	return errorUnless(len(got) == len(want), "%s: %d of them, want %d", what, len(got), len(want))
}
