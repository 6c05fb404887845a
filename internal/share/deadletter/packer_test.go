package deadletter

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
	"github.com/chronik/chronik/internal/partition"
	"github.com/chronik/chronik/internal/record"
	"github.com/chronik/chronik/internal/settings"
)

// post has a source with one compressed batch: offsets 10 to 14, of which 12 is compacted away
// and 14 is large. Its topic for letters has two partitions.
type post struct {
	packer
	reads, batches int
	sent           []string // partition, value and the headers' values
}

func newPost(t *testing.T) *post {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: 10, Codec: record.CodecGzip})
	b.AppendAt(10, 0, []byte("k"), []byte("a"), record.Header{Key: "__dlq.errors.group", Value: []byte("old")}, record.Header{Key: "h", Value: []byte("own")})
	b.AppendAt(11, 0, nil, []byte("b"))
	b.AppendAt(13, 0, []byte("k"), []byte("d"))
	b.AppendAt(14, 0, nil, make([]byte, 900))
	source, p := b.Build(), &post{}
	p.topic, p.values = &meta.Topic{Partitions: make([]meta.Partition, 2)}, settings.TopicValues{MaxMessageBytes: 1000, SegmentBytes: 1 << 20}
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
		if p.batches++; err != nil || len(batch) > p.values.MaxMessageBytes {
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
	p := newPost(t)
	err := p.pack([]Letter{letter(3, 9, 11), letter(3, 12, 14), letter(3, 11, 11), letter(2, 13, 13)})
	want := []string{
		"1 = t 3 9 g 5", "1 k=a own t 3 10 g 5", "1 =b t 3 11 g 5", "1 = t 3 12 g 5", "1 k=d t 3 13 g 5", "1 = t 3 14 g 5",
		"1 =b t 3 11 g 5", "0 k=d t 2 13 g 5",
	}
	if err != nil || !slices.Equal(p.sent, want) || p.reads != 4 || p.batches != 3 {
		t.Errorf("%q, %v, by %d reads in %d batches", p.sent, err, p.reads, p.batches)
	}
}

func TestACompactedTopicGetsTheLettersWithAKey(t *testing.T) {
	p := newPost(t)
	p.values.Compact = true
	if err := p.pack([]Letter{letter(0, 10, 13)}); !errors.Is(err, ErrRefused) || len(p.sent) != 2 {
		t.Errorf("%q, %v", p.sent, err)
	}
}

func TestACopyThatCannotBeReadNowIsNotGivenUp(t *testing.T) {
	p := newPost(t)
	if err := p.pack([]Letter{letter(0, 15, 15)}); !errors.Is(err, partition.ErrNotLeader) || len(p.sent) > 0 {
		t.Errorf("%q, %v", p.sent, err)
	}
}
