package storage

import (
	"bytes"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func TestUnconfirmedRecordsReadLikeTheLog(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	b.appendTransactions(10)
	e := Evicted{Topic: model.NewUUID(), Partition: 7, To: b.log.EndOffset()}
	a, _, err := b.log.CopyUnconfirmedAside(e)
	b.must(err)
	if found, ok := b.log.disk.RegisterAside(filepath.Base(a.Path)); !ok || found.Kind != AsideUnconfirmed || found.Evicted != e {
		t.Fatalf("%s is taken for %+v", a.Path, found)
	}
	r := OpenAside(b.log.fs, a.Path)
	defer r.Close()
	for from := e.From; from < e.To; {
		want, err := b.log.Read(Read{From: from, To: min(from+4, e.To), MaxBytes: 1 << 20, Committed: true})
		b.must(err)
		batches, aborted, next, _ := r.Read(from, want.NextOffset, 1<<20, nil)
		if !bytes.Equal(batches, want.Batches) || !slices.Equal(aborted, want.Aborted) || next != want.NextOffset {
			t.Fatalf("from %d to %d: aborted %v, want %v", from, next, aborted, want.Aborted)
		}
		from = next
	}
}
