package deadletter

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// testPacker is a packer whose source has one compressed batch with offsets 10 to 14; 12 is compacted away, and 14 is
// large. The dead-letter topic has two partitions.
type testPacker struct {
	packer
	reads, batches int
	sent           []string // partition, value and the headers' values
}

func newTestPacker(t *testing.T) *testPacker {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: 10, Codec: record.CodecGzip})
	b.AppendAt(10, 0, []byte("k"), []byte("a"), record.Header{Key: "__dlq.errors.group", Value: []byte("old")},
		record.Header{Key: "h", Value: []byte("own")})
	b.AppendAt(11, 0, nil, []byte("b"))
	b.AppendAt(13, 0, []byte("k"), []byte("d"))
	b.AppendAt(14, 0, nil, make([]byte, 900))
	source, p := b.Build(), &testPacker{}
	p.topic, p.values = &meta.Topic{Partitions: make([]meta.Partition, 2)},
		settings.TopicValues{MaxMessageBytes: 1000, SegmentBytes: 1 << 20}
	p.originals = &originals{read: func(_ model.TopicPartition, at model.Offset) ([]byte, error) {
		switch p.reads++; {
		case at < 10:
			return nil, &partition.OffsetOutOfRangeError{}
		case at > 14:
			return nil, partition.ErrNotLeader
		}
		return source, nil
	}}
	p.send = func(to model.Partition, batch record.Batch) error {
		reader, err := batch.Records(record.Limits{})
		p.batches++
		if err != nil || len(batch) > p.values.MaxMessageBytes {
			t.Fatalf("%d bytes, %v", len(batch), err)
		}
		defer reader.Close()
		for r, ok, _ := reader.Next(); ok; r, ok, _ = reader.Next() {
			text := fmt.Sprintf("%d %s=%s", to, r.Key, r.Value)
			for _, h := range r.Headers[:len(r.Headers)-1] {
				text += " " + string(h.Value)
			}
			p.sent = append(p.sent, text)
		}
		return nil
	}
	return p
}

func letter(p model.Partition, first, last model.Offset) Letter {
	return Letter{Group: "g", Source: model.TopicPartition{Topic: "t", Partition: p}, First: first, Last: last, Deliveries: 5}
}

func TestLettersHaveACopyWhereThereIsOneThatFits(t *testing.T) {
	p := newTestPacker(t)
	err := p.pack([]Letter{letter(3, 9, 11), letter(3, 12, 14), letter(3, 11, 11), letter(2, 13, 13)})
	want := []string{
		"1 = t 3 9 g 5", "1 k=a own t 3 10 g 5", "1 =b t 3 11 g 5", "1 = t 3 12 g 5", "1 k=d t 3 13 g 5", "1 = t 3 14 g 5",
		"1 =b t 3 11 g 5", "0 k=d t 2 13 g 5",
	}
	if err != nil || !slices.Equal(p.sent, want) || p.reads != 4 || p.batches != 3 {
		t.Errorf("%q, %v, by %d reads in %d batches", p.sent, err, p.reads, p.batches)
	}
}

func TestACompactedTopicGetsAKeyForEveryLetter(t *testing.T) {
	p := newTestPacker(t)
	p.values.Compact = true
	err := p.pack([]Letter{letter(0, 11, 14)})
	want := []string{"0 t-0@11=b t 0 11 g 5", "0 t-0@12= t 0 12 g 5", "0 k=d t 0 13 g 5", "0 t-0@14= t 0 14 g 5"}
	if err != nil || !slices.Equal(p.sent, want) {
		t.Errorf("%q, %v", p.sent, err)
	}
	if r, _ := p.recordFor(new(letter(0, 12, 12)), 12); r.Value == nil {
		t.Error("a letter is a tombstone")
	}
}

func TestHeadersFitTheSizeThatIsRequired(t *testing.T) {
	name := strings.Repeat("n", 100)
	l := Letter{Group: name, Source: model.TopicPartition{Topic: name, Partition: 999}, Deliveries: 25}
	b := record.NewBuilder(record.BuildOptions{})
	b.Append(0, nil, nil, l.headers(1<<40, nil)...)
	if size := len(b.Build()); size > headersBytes {
		t.Errorf("%d bytes", size)
	}
}

func TestAnOriginalThatCannotBeReadNowIsRetried(t *testing.T) {
	p := newTestPacker(t)
	if err := p.pack([]Letter{letter(0, 15, 15)}); !errors.Is(err, partition.ErrNotLeader) || len(p.sent) > 0 {
		t.Errorf("%q, %v", p.sent, err)
	}
}
