package storage

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/producers"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// sentAt returns a batch of producer 1 with one record for each value.
func sentAt(sequence model.Sequence, time model.Timestamp, values ...string) []byte {
	b := record.NewBuilder(record.BuildOptions{Producer: &record.Producer{ID: 1, BaseSequence: sequence}})
	for _, value := range values {
		b.Append(time, []byte("k"), []byte(value))
	}
	return b.Build()
}

// expectRetry expects that a batch gets the offset of its original, or is out of order if that is NoOffset. Nothing is appended.
func (b *fixture) expectRetry(what string, batch []byte, original model.Offset) {
	end := b.log.EndOffset()
	got, err := b.log.Append(batch, Append{})
	if refused := original == model.NoOffset; refused != errors.Is(err, producers.ErrOutOfOrderSequence) || b.log.EndOffset() != end ||
		!refused && (!got.Duplicate || got.BaseOffset != original) {
		b.t.Fatalf("%s: got %+v, %v; want offset %d", what, got, err, original)
	}
}

func TestNoBatchIsAcknowledgedForItsSequenceNumbersAlone(t *testing.T) {
	c := smallSegments()
	c.ProducerIDExpiration = never
	b := newFixture(t, vfs.NewMem(), c)
	for i := range model.Sequence(10) {
		b.mustAppend(sentAt(2*i, 1, "a", "b"), Append{})
	}
	for range 2 {
		b.expectRetry("a recent retry", sentAt(18, 1, "a", "b"), 18)
		b.expectRetry("a recent retry with new timestamps", sentAt(18, 2, "a", "b"), 18)
		b.expectRetry("a part of a recent batch", sentAt(18, 1, "a"), model.NoOffset)
		b.expectRetry("an old retry", sentAt(2, 1, "a", "b"), 2)
		b.expectRetry("equal records that were sent later with old numbers", sentAt(2, 2, "a", "b"), model.NoOffset)
		b.expectRetry("new records with old numbers", sentAt(0, 1, "new", "b"), model.NoOffset)
		b.expectRetry("parts of two old batches", sentAt(1, 1, "b", "a"), model.NoOffset)
		b.sync()
		b = b.reopen(true)
	}
}

// Kafka acknowledges such a batch and drops it. Here it is stored, and the producer goes on as it would there.
func TestNewRecordsWithRecentSequenceNumbersAreStored(t *testing.T) {
	c := smallSegments()
	c.ProducerIDExpiration = never
	b := newFixture(t, vfs.NewMem(), c)
	b.mustAppend(sentAt(0, 1, "a"), Append{})
	b.mustAppend(sentAt(1, 1, "b"), Append{})
	if got := b.mustAppend(sentAt(0, 2, "new"), Append{}); got.Duplicate || got.BaseOffset != 2 {
		t.Errorf("got %+v", got)
	}
	b.sync()
	b = b.reopen(false)
	b.expectRetry("the first batch", sentAt(0, 1, "a"), 0)
	b.mustAppend(sentAt(2, 1, "c"), Append{})
	if got := b.all(); len(got) != 4 || !strings.Contains(got[2], "new") {
		t.Errorf("the log has %q", got)
	}
}

func TestAnOldRetryIsFoundAmongOtherProducersBatches(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := smallSegments()
		c.ProducerIDExpiration = never
		b := newFixture(t, vfs.NewMem(), c)
		var batches [][]byte
		var offsets []model.Offset
		next := model.Sequence(0)
		for _, others := range rapid.SliceOfN(rapid.IntRange(0, 6), 1, 20).Draw(t, "batches in between") {
			for range others {
				b.append(others)
			}
			values := strings.Split(fmt.Sprint(next)+strings.Repeat(" x", others), " ")
			batches = append(batches, sentAt(next, 1, values...))
			offsets = append(offsets, b.mustAppend(sentAt(next, 1, values...), Append{}).BaseOffset)
			next += model.Sequence(len(values))
		}
		for i, batch := range batches {
			b.expectRetry(fmt.Sprint("batch ", i), batch, offsets[i])
		}
	})
}
