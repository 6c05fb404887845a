package reverse

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// taken is what a reversal takes from one of the old side's logs.
type taken struct {
	// lostFrom is where the batches begin that leave the log, and may not come back. stable is the last stable offset at the common
	// point, or lostFrom if that is lower. cutFrom is lostFrom, but leaves out what a new copy replaces.
	lostFrom, stable, cutFrom int64
	// tailRecords counts the committed records from cutFrom on that do not come back. tailHasData is false if there are only markers.
	tailRecords int64
	tailHasData bool
	// open has the transactions that are open at the common point. The maps say whether each side's next marker commits them.
	open                        record.OpenTransactions
	oldCommits, promotedCommits map[model.ProducerID]bool
}

// readTaken sets the partitions' taken.
func (r *Reversal) readTaken(ctx context.Context, c *comparison, unsettled map[string]model.Offset) error {
	if err := r.settle(ctx, c, unsettled); err != nil {
		return err
	}
	tails := map[*commonPointSearch]record.OpenTransactions{}
	err := readEach(ctx, r.old.reader, c.logs, func(s *commonPointSearch) (from, to int64) {
		from = s.tailStart()
		s.taken = taken{from, from, from, 0, false, record.OpenTransactions{}, map[model.ProducerID]bool{}, map[model.ProducerID]bool{}}
		tails[s] = record.OpenTransactions{}
		_, recopied := c.recopied[s.String()]
		switch stable, open := unsettled[s.String()]; {
		case s.nextStart >= s.common:
		case s.anew:
			s.lostFrom, s.stable = s.nextStart, s.nextStart
		case open:
			s.stable = max(int64(stable), s.oldStart)
			if s.promotedStart > s.common || recopied && s.promotedStart > max(s.stable, s.nextStart) {
				s.lostFrom, s.cutFrom = s.stable, s.stable
			}
		}
		return s.stable, s.oldEnd
	}, func(s *commonPointSearch, b record.Batch) {
		a, next := b.Attributes(), int64(b.NextOffset())
		if next > s.common {
			s.noteOutcome(s.oldCommits, b)
		} else if gone := s.cutFrom < next && next <= s.promotedStart; a.Control() || !gone {
			s.open.Add(b)
			if !a.Control() {
				return
			}
		}
		s.tailHasData = s.tailHasData || !a.Control()
		if ended := tails[s].Add(b); !a.Transactional() {
			s.tailRecords += int64(b.Count())
		} else if a.Control() && !b.Aborts() {
			s.tailRecords += ended.Records
		}
	})
	if err != nil {
		return err
	}
	// A failover writes its markers first. They may be for more producers than the old side still knows.
	const spareMarkers = 1000
	return readEach(ctx, r.promoted.reader, c.logs, func(s *commonPointSearch) (from, to int64) {
		if len(s.open) == 0 || s.promotedStart > s.common {
			return 0, 0
		}
		end, _ := s.promoted.Partitions[s.Partition].End.Value()
		return s.common, min(end, int64(s.atPromotion.End)+int64(len(s.open))+spareMarkers)
	}, func(s *commonPointSearch, b record.Batch) { s.noteOutcome(s.promotedCommits, b) })
}

// settle lowers the unsettled offsets of the logs that go on after a gap, until no transaction is open there. Their fetchers
// truncate that far, since the gap has the markers.
func (r *Reversal) settle(ctx context.Context, c *comparison, unsettled map[string]model.Offset) (err error) {
	checked, points := mirrorjob.ReverseResult{Unsettled: unsettled, Recopied: c.recopied}, map[string][]model.Offset{}
	for err == nil {
		for _, u := range checked.Uncuttable { // the leader cannot tell, so all records count
			unsettled[model.TopicPartition{Topic: u.Topic, Partition: u.Partition}.String()] = 0
		}
		lowered := false
		for _, s := range c.logs {
			stable, open := checked.Unsettled[s.String()]
			if !open || s.promotedStart <= s.common {
				continue
			}
			unsettled[s.String()] = stable
			if _, recopied := checked.Recopied[s.String()]; !recopied {
				if points[s.Topic] == nil {
					points[s.Topic] = slices.Clone(c.points[s.Topic])
				}
				points[s.Topic][s.Partition], lowered = stable, true
			}
		}
		if !lowered {
			break
		}
		checked, err = r.old.ask(ctx, mirrorjob.Reverse{Step: mirrorjob.StepCheck, Points: points, Restarts: c.restarts})
	}
	return err
}

// noteOutcome records the batch in commits if it is the first marker of an open transaction's producer.
func (t *taken) noteOutcome(commits map[model.ProducerID]bool, b record.Batch) {
	if _, known := commits[b.ProducerID()]; !known && b.Attributes().Control() && t.open.Has(b) {
		m, readable, _ := b.Marker() // compaction empties a marker once its records are gone
		commits[b.ProducerID()] = readable && m.Type == record.ControlCommit
	}
}

// save has the old side's leaders save what the reversal takes, and writes a copy to Options.Save. The copy must succeed if the
// operator has asked for it, or if it is the only one. It stands in for the leaders' files only in the first case.
func (r *Reversal) save(ctx context.Context, c *comparison) (saves []mirrorjob.Save, _ error) {
	var failed error
	if r.options.Save == "" {
		failed = errors.New("no directory is named")
	}
	truncations := c.truncations
	for i, s := range c.logs {
		save := mirrorjob.Save{Topic: s.Topic, Partition: s.Partition, From: model.Offset(s.lostFrom)}
		for id, commits := range s.promotedCommits {
			if commits {
				save.Commit = append(save.Commit, id)
				delete(s.open, id)
			}
		}
		if s.lostFrom >= s.oldEnd {
			continue
		}
		r.options.Progress("Partitions saved", int64(i), int64(len(c.logs)))
		if failed == nil {
			save.Copy, failed = r.saveCopy(ctx, s)
		}
		if s.cutFrom < s.oldEnd {
			truncations[0].File, truncations = save.Copy, truncations[1:]
		}
		if s.tailHasData || len(s.open) > 0 || s.lostFrom < s.common {
			saves = append(saves, save)
		}
	}
	asked := r.options.Save != "" && !r.options.SaveByDefault
	if failed != nil && asked {
		return nil, fmt.Errorf("save the records in %s: %w", r.options.Save, failed)
	}
	if len(saves) == 0 {
		return nil, nil
	}
	request := mirrorjob.Request{Mirror: r.options.Mirror, Reverse: &mirrorjob.Reverse{Step: mirrorjob.StepSave, Saves: saves}}
	result, err := mirrors.Result[mirrorjob.ReverseResult](ctx, r.old.jobs, request)
	if err == nil {
		return result.Saves, nil
	}
	if asked {
		return saves, nil
	}
	return nil, fmt.Errorf("the old side cannot save the records: %w; run the command again, or name a directory with --save", err)
}

// saveCopy writes the same batches as the leader to the log segment SAVE/TOPIC-PARTITION/OFFSET.log, and fsyncs it. If that file has
// other records, it goes to SAVE/2, SAVE/3 and so on.
func (r *Reversal) saveCopy(ctx context.Context, s *commonPointSearch) (path string, _ error) {
	root, name := r.options.Save, s.String()
	if !filepath.IsLocal(name) || filepath.Base(name) != name {
		return "", errors.New("the topic's name is not valid")
	}
	if err := os.MkdirAll(root, 0o700); err != nil {
		return "", err
	}
	file, err := os.CreateTemp(root, ".saving-*")
	if err != nil {
		return "", err
	}
	defer os.Remove(file.Name()) //nolint:errcheck // it has been renamed, unless an error is returned
	sum, first := sha256.New(), s.lostFrom
	out := bufio.NewWriter(io.MultiWriter(file, sum))
	err = r.old.reader.Read(ctx, []scan.Range{{Topic: s.Topic, Partition: int32(s.Partition), From: s.stable, To: s.oldEnd}},
		scan.Visitor{Batch: func(_ scan.Range, b record.Batch) (err error) {
			if int64(b.NextOffset()) > s.lostFrom || s.open.Has(b) {
				first = min(first, int64(b.BaseOffset()))
				_, err = out.Write(b)
			}
			return err
		}})
	if err := errors.Join(err, out.Flush(), file.Sync(), file.Close()); err != nil {
		return "", err
	}
	for n := 2; ; n++ {
		path = filepath.Join(root, name, fmt.Sprintf("%020d.log", first))
		earlier, err := digest(path)
		if errors.Is(err, os.ErrNotExist) || earlier == string(sum.Sum(nil)) {
			break
		}
		if err != nil {
			return "", err
		}
		root = filepath.Join(r.options.Save, fmt.Sprint(n))
	}
	disk, dir := vfs.OS(), filepath.Dir(path)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Rename(file.Name(), path)); err != nil {
		return "", err
	}
	return path, errors.Join(disk.SyncDir(dir), disk.SyncDir(root), disk.SyncDir(filepath.Dir(filepath.Clean(root))))
}

// digest returns the SHA-256 of a file.
func digest(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return string(sum.Sum(nil)), errors.Join(err, file.Close())
}
