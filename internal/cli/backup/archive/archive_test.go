package archive

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/record"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func show(r record.Record) string {
	return fmt.Sprintf("%d %d %#v %#v %#v", r.Offset, r.Timestamp, r.Key, r.Value, slices.Concat(r.Headers))
}

func readAll(d Dir) (got []string, err error) {
	m, err := d.Manifest()
	if err != nil {
		return nil, err
	}
	err = d.Read(0, 0, m.Topics[0].Partitions[0].Content, func(r record.Record) error { got = append(got, show(r)); return nil })
	return got, err
}

// A small backup is read back, and then each byte of each file is changed, and cut off.
func TestEveryDamageIsTold(t *testing.T) {
	d := Dir(t.TempDir())
	must(t, d.Begin())
	w, err := d.Create(0, 0)
	must(t, err)
	var want []string
	for _, r := range []record.Record{
		{Offset: 3, Timestamp: -1, Key: []byte{}},
		{Offset: 9, Timestamp: 1 << 60, Value: []byte{}, Headers: []record.Header{{Key: "\xff"}, {Value: []byte{}}}},
		{Offset: 1 << 40, Timestamp: 7, Value: []byte{0, 255}},
	} {
		must(t, w.Append(r))
		want = append(want, show(r))
	}
	content, err := w.Close()
	must(t, err)
	if _, err := readAll(d); !errors.Is(err, ErrUnfinished) {
		t.Fatalf("before Finish: %v", err)
	}
	must(t, d.Finish(Manifest{Topics: []Topic{{Partitions: []Partition{{Content: content}}}}}))
	if got, err := readAll(d); err != nil || !slices.Equal(got, want) || content.OldestTimestamp != 7 {
		t.Fatalf("%q, %+v, %v; want %q", got, content, err, want)
	}
	for _, path := range []string{d.records(0, 0), d.path(manifestName), d.path(sealName)} {
		whole, err := os.ReadFile(path)
		must(t, err)
		for i := range whole {
			changed := slices.Clone(whole)
			changed[i] ^= 0x40
			for _, bad := range [][]byte{changed, whole[:i]} {
				must(t, os.Remove(path)) // ext4 syncs a file that is overwritten
				must(t, os.WriteFile(path, bad, 0o600))
				if _, err := readAll(d); !errors.Is(err, ErrDamaged) {
					t.Fatalf("%s, byte %d of %d: %v", path, i, len(bad), err)
				}
			}
		}
		must(t, os.WriteFile(path, whole, 0o600))
	}
}

func TestANewerFormatIsTold(t *testing.T) {
	d, text := Dir(t.TempDir()), []byte(`{"topics": 1, "version": 2}`)
	must(t, os.WriteFile(d.path(manifestName), text, 0o600))
	must(t, os.WriteFile(d.path(sealName), []byte(sealOf(text)), 0o600))
	if _, err := d.Manifest(); err == nil || !strings.Contains(err.Error(), "use a newer one") {
		t.Fatal(err)
	}
}
