package inspect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The journal has offsets 7 to 10 of a segment that begins at 6.
func TestPiecesIncludeWhatOnlyTheJournalHas(t *testing.T) {
	last, value := name(6, ".log"), []byte("value")
	for when, c := range map[string]struct {
		change func(files)
		cancel bool
		want   string
	}{
		"after a kill":        {change: func(files) {}, want: "[6 7 8 9 10]"},
		"with a torn end":     {change: func(d files) { d[last] = d[last][:2*batchSize+30] }, want: "[6 7 8 9 10]"},
		"with a hole":         {change: func(d files) { clear(d[last][batchSize : 2*batchSize]) }, want: "[6 7 8 9 10]"},
		"with a later batch":  {change: func(d files) { d[last] = slices.Concat(d[last], make([]byte, 2*batchSize), batchAt(11, value)) }, want: "[6 7 8 9 10 11]"},
		"with other damage":   {change: func(d files) { d[last][batchSize-1]++ }, want: "[corrupt 7 8 9 10]"},
		"after a truncation":  {change: func(files) {}, cancel: true, want: "[6 7 8]"},
		"after a proper stop": {change: func(d files) { d[cleanFile] = nil }, want: "[6 7 8]"},
	} {
		d := intactFiles()
		c.change(d)
		dir := d.write(t)
		w := journal.NewWriter(vfs.OS(), dir)
		t.Cleanup(w.Close)
		var entries []byte
		for offset := model.Offset(7); offset <= 10; offset += 2 {
			entries = journal.AppendWrite(entries, journal.Write{
				Log: "t-0", Segment: 6, Position: int64(offset-6) * batchSize, Batches: slices.Concat(batchAt(offset, value), batchAt(offset+1, value)),
			})
		}
		if c.cancel {
			entries = journal.AppendCancel(entries, "t-0", NoLimit)
		}
		require.NoError(t, w.Commit(entries))
		link := filepath.Join(t.TempDir(), "link")
		require.NoError(t, os.Symlink(filepath.Join(dir, "t-0"), link))
		for _, path := range []string{dir, filepath.Join(dir, "t-0"), filepath.Join(dir, last), link} {
			target, err := Find(path)
			require.NoError(t, err)
			findings, segments := target.AddJournal(), target.Logs[0].Segments
			var got []any
			for p, err := range new(Scanner).Pieces(t.Context(), segments[len(segments)-1]) {
				require.NoError(t, err)
				if p.Batch == nil {
					got = append(got, "corrupt")
				} else {
					got = append(got, p.Batch.BaseOffset())
				}
			}
			if fmt.Sprint(got) != c.want || len(findings) > 0 {
				t.Errorf("%s, %q has %v, want %s; findings: %v", when, path, got, c.want, findings)
			}
		}
	}
}

func TestAPartitionWhoseJournalIsLostSaysSo(t *testing.T) {
	dir := intactFiles().write(t)
	w := journal.NewWriter(vfs.OS(), dir)
	require.NoError(t, w.Commit(journal.AppendWrite(nil, journal.Write{Log: "t-0", Segment: 6, Batches: batchAt(9, nil)})))
	w.Close()
	require.NoError(t, os.RemoveAll(filepath.Join(dir, journal.Dir)))
	target, err := Find(filepath.Join(dir, "t-0"))
	require.NoError(t, err)
	if findings := target.AddJournal(); len(findings) != 1 || findings[0].Remedy != remedyJournal {
		t.Errorf("findings: %v", findings)
	}
}
