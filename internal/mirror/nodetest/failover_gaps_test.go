package nodetest_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"net"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

const hidden = "HIDDEN"

// dialWithGaps connects to a source through a proxy that removes the batches with the value hidden from Fetch
// responses, as Redpanda does with its own batches.
func (s *sites) dialWithGaps(ctx context.Context, address string) (net.Conn, error) {
	return s.dialFiltered(ctx, address, func(_ [16]byte, b record.Batch) bool { return !bytes.Contains(b, []byte(hidden)) })
}

// batchFilter reports whether a Fetch response keeps a batch of a topic.
type batchFilter func(topic [16]byte, b record.Batch) bool

func (s *sites) dialFiltered(ctx context.Context, address string, keep batchFilter) (net.Conn, error) {
	source, err := s.sourceNode.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	ours, theirs := net.Pipe()
	go func() {
		defer source.Close()
		defer theirs.Close()
		for {
			request, response := readFrame(theirs), []byte(nil)
			if request != nil && writeFrame(source, request) {
				response = readFrame(source)
			}
			if response != nil && binary.BigEndian.Uint16(request) == uint16(kmsg.Fetch) {
				response = filtered(response, int16(binary.BigEndian.Uint16(request[2:])), keep)
			}
			if response == nil || !writeFrame(theirs, response) {
				return
			}
		}
	}()
	return ours, nil
}

func readFrame(from net.Conn) []byte {
	var size uint32
	if binary.Read(from, binary.BigEndian, &size) != nil {
		return nil
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(from, frame); err != nil {
		return nil
	}
	return frame
}

func writeFrame(to net.Conn, frame []byte) bool {
	_, err := to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err == nil
}

func filtered(frame []byte, version int16, keep batchFilter) []byte {
	const header = 5 // the correlation id, and no tagged field
	r := kmsg.FetchResponse{Version: version}
	if r.ReadFrom(frame[header:]) != nil {
		return nil
	}
	for _, t := range r.Topics {
		for i, p := range t.Partitions {
			kept := []byte{}
			for b, rest, err := record.Split(p.RecordBatches); err == nil; b, rest, err = record.Split(rest) {
				if keep(t.TopicID, b) {
					kept = append(kept, b...)
				}
			}
			t.Partitions[i].RecordBatches = kept
		}
	}
	return r.AppendTo(slices.Clone(frame[:header]))
}

// An open transaction makes each search read the gaps.
func TestGapsInAnUncompactedTopicDoNotStopCheckpoints(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := newSites(t)
		plain := kgo.ProducerBatchCompression(kgo.NoCompression())
		s.source, s.transactor = sideOf(t, s.sourceNode.Options(), plain), sideOf(t, s.sourceNode.Options(), kgo.TransactionalID("open"))
		s.source.kafka.CreateTopic("t", 1, 1)
		s.openTransaction(t)
		s.source.kafka.Write("t", hidden, "a", hidden, "b")
		s.dialSource = s.dialWithGaps
		s.startTarget(t, slog.DiscardHandler)
		s.target.mirror(s.sourceNode.Addr)
		s.target.awaitCheckpoint(s.targetNode, "t", 5)

		// A gap at the end of an idle log is never filled.
		s.source.kafka.Write("t", "c", hidden)
		s.source.commit("g", "t", 7)
		s.source.kafka.CreateTopic("later", 1, 1)
		s.target.awaitCheckpoint(s.targetNode, "later", 0)
		s.sourceNode.Stop()
		if r := s.target.mustFailover(mirrorjob.Failover{}); r.Partitions[1].End != 6 {
			t.Errorf("%+v", r)
		}
		require.Eventually(t, func() error { return unless(s.target.committed("g", "t", 0).At == 6, "the group is beyond the log") })
		if got := valuesOf(s.target.read("t")[0]); !slices.Equal(got, []string{"a", "b", "c"}) {
			t.Errorf("t has %q", got)
		}
	})
}
