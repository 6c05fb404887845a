package storage

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/vfs"
)

func TestEveryDirectoryThatIsSetAsideIsKnownByItsName(t *testing.T) {
	b := newFixture(t, vfs.NewMem(), smallSegments())
	for _, kind := range []AsideKind{AsideDamaged, AsideDiverged, AsideTruncated, AsideUnreplayed, AsideStray, AsideForeign} {
		for _, topic := range []string{"orders.v1-2", strings.Repeat("n", 249)} {
			a := b.log.disk.NewAside(model.TopicPartition{Topic: topic, Partition: 3}, kind)
			name := filepath.Base(a.Path)
			if a.Kind != kind || len(name) > directoryNameMax || !IsAsideName(name) || len(topic) < 100 && a.Of.Topic != topic {
				t.Errorf("%s of kind %d is taken for %+v", name, kind, a)
			}
			if a.Expired(time.Now().AddDate(0, 0, 6)) || a.Expired(time.Now().AddDate(0, 0, 8)) != kind.rule().expires {
				t.Errorf("%s expires at %v", name, a.Expires)
			}
		}
	}
}

func TestBatchesBehindATornOneAreRegisteredAtEachStart(t *testing.T) {
	m := vfs.NewMem()
	b := trickled(t, m)
	torn, whole := values(1, "torn"), values(1, "whole")
	assignOffsets(torn, b.log.EndOffset(), 0, -1)
	assignOffsets(whole, b.log.EndOffset()+1, 0, -1)
	clear(torn)
	m = m.Clone()
	f, err := m.OpenReadWrite(b.log.active().logPath)
	b.must(err)
	_, err = f.WriteAt(slices.Concat(torn, make([]byte, 1024), whole), b.log.active().size.Load())
	b.must(err)
	for range 2 {
		found := newFixture(t, m, *b.log.config()).log.disk.Asides()
		if len(found) != 1 || found[0].Kind != AsideTorn || found[0].Expired(time.Now()) || !found[0].Expired(time.Now().AddDate(0, 0, 8)) {
			t.Fatalf("set aside: %+v", found)
		}
		m = m.Clone()
	}
}
