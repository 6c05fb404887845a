package inspect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/log/journal"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// files are a data directory.
type files map[string][]byte

func name(base model.Offset, suffix string) string { return segmentFile("t-0", base, suffix) }

func batchAt(offset model.Offset, value []byte) []byte {
	b := record.NewBuilder(record.BuildOptions{BaseOffset: offset, LeaderEpoch: 1})
	b.Append(model.Timestamp(1000+offset), nil, value)
	return b.Build()
}

func numbers(values ...any) (b []byte) {
	for _, v := range values {
		b, _ = binary.Append(b, binary.BigEndian, v)
	}
	return b
}

// batchSize is that of each batch in intactFiles, which has three segments of three batches.
const batchSize = 73

func intactFiles() files {
	d := files{"meta.properties": []byte("software=chronik\n")}
	for offset := range model.Offset(9) {
		base := offset / 3 * 3
		d[name(base, ".log")] = append(d[name(base, ".log")], batchAt(offset, []byte("value"))...)
		d[name(base, ".index")] = numbers(int32(1), int32(batchSize))
		d[name(base, ".timeindex")] = numbers(int64(1000+offset), int32(2))
	}
	return d
}

func (d files) write(t *testing.T) string {
	dir := t.TempDir()
	for path, data := range d {
		path = filepath.Join(dir, path)
		require.NoError(t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)))
	}
	return dir
}

func verify(t *testing.T, path string, progress func(int64)) *Report {
	t.Helper()
	target, err := Find(path)
	require.NoError(t, err)
	r, err := Verify(t.Context(), []*Target{target}, progress)
	require.NoError(t, err)
	return r
}

// Each kind of damage gives one finding, and the records around it are still read.
func TestFindings(t *testing.T) {
	f := func(records int64, want string, change func(files)) {
		t.Helper()
		d := intactFiles()
		change(d)
		r := verify(t, d.write(t), func(int64) {})
		got := ""
		for _, f := range r.Findings {
			got += fmt.Sprintf("%s %s: %s\n", f.Severity, f.Place(), f.Problem)
		}
		if r.Records != records || len(r.Findings) != min(len(want), 1) || !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("%d records, and\n%swant %d, and %s", r.Records, got, records, want)
		}
	}
	middle, last := name(3, ".log"), name(6, ".log")
	synced := func(d files) { d[storage.RecoveryPointFile] = []byte("0\n1\nt 0 9\n") }
	f(9, "", synced)
	f(10, "", func(d files) { d[last] = append(d[last], batchAt(9, make([]byte, 1<<20))...) })
	f(9, "", func(d files) {
		for _, suffix := range []string{".log", ".index", ".timeindex"} {
			d[name(6, suffix)] = append(d[name(6, suffix)], make([]byte, 1000)...)
		}
	})
	f(8, `damage .*3.log, byte 73: records at offset 4 .* 73 bytes .*CRC`, func(d files) { d[middle][batchSize+70]++ })
	f(8, `damage .*byte 73: .*batch of 2130706505 bytes`, func(d files) { d[middle][batchSize+8] = 0x7f })
	f(8, `damage .*6.log, byte 73`, func(d files) { clear(d[last][batchSize : 2*batchSize]) })
	f(9, `damage .*do not belong`, func(d files) { d[middle][batchSize+5]++ })
	f(9, `damage .*leader epoch 0`, func(d files) { d[middle][batchSize+15]-- })
	f(8, `warning .*torn end at offset 8`, func(d files) { d[last] = d[last][:3*batchSize-5] })
	f(8, `damage .*offset 8`, func(d files) { synced(d); d[last] = d[last][:3*batchSize-5] })
	f(8, `damage .*synced it up to 9`, func(d files) { synced(d); d[last] = d[last][:2*batchSize] })
	f(7, `damage .*cut short: offsets 4 to 5`, func(d files) { d[middle] = d[middle][:batchSize] })
	f(6, `damage .*3 to 5 is missing`, func(d files) { delete(d, middle) })
	gap := func(d files) { delete(d, middle); delete(d, name(3, ".timeindex")) }
	f(6, `note .*3 to 5 are missing`, gap)
	f(6, "", func(d files) { gap(d); d[storage.CleanerFile] = []byte("0\n1\nt 0 6\n") })
	f(9, `warning .*3.index.*byte 74`, func(d files) { d[name(3, ".index")][7]++ })
	f(9, `warning .*3.index.*beyond`, func(d files) { d[name(3, ".index")][5]++ })
	f(9, `warning .*timeindex.*1006`, func(d files) { d[name(3, ".timeindex")][7]++ })
	f(9, `warning .*snapshot`, func(d files) { d[name(3, ".snapshot")] = []byte("rubbish") })
	f(9, `warning .*leader-epoch`, func(d files) { d["t-0/leader-epoch-checkpoint"] = []byte("0\n7\n") })
	f(9, `warning .*replica-checkpoint`, func(d files) { d["replica-checkpoint"] = []byte("0\n0\n00000000\n") })
	f(9, `warning .*durable-offset`, func(d files) { d[storage.LedgerFile] = []byte("rubbish") })
	f(9, `damage .*quorum-state`, func(d files) { d[metadataDir+"/quorum-state"] = []byte("rubbish") })
	f(9, "", func(d files) { d[metadataDir+"/quorum-state"], d["meta.properties"] = []byte("{}"), nil })

	listed := func(d files) { d[name(3, ".txnindex")] = numbers(int16(0), []int64{7, 4, 5, 6}) }
	aborted := func(d files) {
		b := record.NewBuilder(record.BuildOptions{BaseOffset: 4, LeaderEpoch: 1, Transactional: true, Producer: &record.Producer{ID: 7}})
		b.Append(1004, nil, nil)
		marker := record.ControlBatch(record.Marker{BaseOffset: 5, LeaderEpoch: 1, Timestamp: 1005, ProducerID: 7})
		d[middle] = slices.Concat[[]byte](d[middle][:batchSize], b.Build(), marker)
	}
	f(9, "", func(d files) { aborted(d); listed(d) })
	f(9, `damage .*txnindex: the abort at offset 5`, aborted)
	f(9, `damage .*no such marker`, listed)
}

func TestALostJournalIsDamageAndARetiredOneIsNot(t *testing.T) {
	for _, retired := range []bool{false, true} {
		dir := intactFiles().write(t)
		w := journal.NewWriter(vfs.OS(), dir)
		t.Cleanup(w.Close)
		require.NoError(t, w.Commit(journal.AppendWrite(nil, journal.Write{Log: "t-0", Segment: 6, Batches: batchAt(9, nil)})))
		if found := readJournal(dir, func(*journal.Contents) error { return nil }); len(found) > 0 {
			t.Fatalf("of a whole journal: %+v", found)
		}
		if retired {
			require.NoError(t, w.Rotate().Remove())
		}
		require.NoError(t, os.RemoveAll(filepath.Join(dir, journal.Dir)))
		r := verify(t, dir, func(int64) {})
		if lost := slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Remedy == remedyJournal }); lost == retired {
			t.Errorf("retired %t: %+v", retired, r.Findings)
		}
	}
}

func TestEveryByteOfABatchIsChecked(t *testing.T) {
	d := intactFiles()
	path := filepath.Join(d.write(t), name(3, ".log"))
	for at := batchSize; at < 2*batchSize; at++ {
		data := slices.Clone(d[name(3, ".log")])
		data[at] ^= 0x81
		os.WriteFile(path, data, 0o600)
		if r := verify(t, path, func(int64) {}); r.Sound() || r.Records < 2 {
			t.Errorf("byte %d: %+v", at, r)
		}
	}
}

func TestCompactionMeanwhileIsNoDamage(t *testing.T) {
	d := intactFiles()
	dir := d.write(t)
	merge := sync.OnceFunc(func() {
		os.WriteFile(filepath.Join(dir, name(3, ".log")), slices.Concat(d[name(3, ".log")], d[name(6, ".log")]), 0o600)
		os.WriteFile(filepath.Join(dir, name(3, ".index")), numbers(int32(4), int32(4*batchSize)), 0o600)
		os.Remove(filepath.Join(dir, name(6, ".log")))
	})
	if r := verify(t, dir, func(int64) { merge() }); len(r.Findings) > 0 || r.Records != 9 {
		t.Errorf("got %+v", r)
	}
}

func TestAWriteInProgressIsNotDamage(t *testing.T) {
	whole := intactFiles()[name(0, ".log")]
	path := filepath.Join(files{"a.log": whole[:len(whole)-9]}.write(t), "a.log")
	batches := 0
	for p, err := range new(Scanner).Pieces(t.Context(), Segment{Path: path, Limit: NoLimit}) {
		if err == nil && p.Batch != nil {
			batches++
		}
		os.WriteFile(path, whole, 0o600)
	}
	if batches != 3 {
		t.Errorf("%d batches", batches)
	}
}
