package repair

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/tools/cli/logfile/inspect"
)

// A node must never see a log that is half repaired. So the work is done in <log directory>/.repair/<partition>/:
//
//  1. new/ gets the new segments, and the file "steps" says what is to be done. Crash: the log is as it was.
//  2. The partition's directory is moved here. From now on a node misses it, and its alarm names this command, which goes on here.
//  3. The originals go to old/, and the new segments take their place. Indexes and snapshots are rebuilt.
//  4. old/ becomes <partition>.<id>-damaged in the log directory, with a copy of the report.
//  5. The partition's directory is moved back. Crash: the log is repaired; the next run prints the report and clears up.
//
// Each step is durable before the next begins, and can be repeated.
const (
	newDir     = "new"
	oldDir     = "old"
	stepsFile  = "steps"
	reportFile = "repair.json"

	stepsBytesMax = 256 << 20
)

// steps is the content of stepsFile.
type steps struct {
	Report Report `json:"report"`
	// Replaced names the files that go to oldDir.
	Replaced []string `json:"replaced"`
}

func (r *repair) work(names ...string) string {
	return filepath.Join(append([]string{r.logDir, inspect.RepairDir, r.tp.String()}, names...)...)
}

func (r *repair) readSteps() (*steps, error) {
	data, err := vfs.ReadFile(r.FS, r.work(stepsFile), stepsBytesMax)
	if err != nil {
		return nil, err
	}
	s := new(steps)
	if err := json.Unmarshal(data, s); err != nil {
		return nil, fmt.Errorf("%s: %w", r.work(stepsFile), err)
	}
	s.Report.Originals = filepath.Join(r.logDir, filepath.Base(s.Report.Originals)) // the disk may be mounted elsewhere now
	return s, nil
}

// resume finishes a repair that was interrupted after step 2. It returns nil if there is none.
func (r *repair) resume() (*Report, error) {
	if !r.exists(r.work(r.tp.String())) {
		return nil, nil
	}
	if r.exists(r.Dir) { // the node has copied the partition from another replica meanwhile
		if r.DryRun {
			return nil, nil
		}
		return nil, r.rename(r.work(), filepath.Join(r.logDir, storage.DamagedName(r.tp)))
	}
	s, err := r.readSteps()
	if err != nil {
		return nil, err
	}
	if r.DryRun {
		s.Report.DryRun, s.Report.Originals = true, ""
		return &s.Report, nil
	}
	return r.install(s)
}

// lastReport clears up after a run that found nothing to change. If an earlier one was interrupted after step 5, nobody has seen its
// report yet, which is returned instead.
func (r *repair) lastReport(now *Report) (*Report, error) {
	if s, err := r.readSteps(); err == nil && !r.exists(r.work(oldDir)) && r.exists(s.Report.Originals) && s.Report.End == now.End {
		now = &s.Report
	}
	return now, r.clearUp()
}

func (r *repair) clearUp() error {
	if !r.exists(r.work()) {
		return nil
	}
	if err := r.FS.RemoveAll(r.work()); err != nil {
		return err
	}
	_ = r.FS.Remove(filepath.Dir(r.work())) // it stays if another partition's repair is unfinished
	return r.FS.SyncDir(r.logDir)
}

// replace carries out a plan.
func (r *repair) replace(ctx context.Context, p *plan) (*Report, error) {
	s, err := r.prepare(ctx, p)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write the new segments; the log is as it was: %w", err), r.clearUp())
	}
	if r.exists(r.Dir) {
		err = r.rename(r.Dir, r.work(r.tp.String()))
	} else {
		err = vfs.MkdirAllSynced(r.FS, r.work(r.tp.String()))
	}
	if err != nil {
		return nil, err
	}
	return r.install(s)
}

// prepare is step 1.
func (r *repair) prepare(ctx context.Context, p *plan) (*steps, error) {
	if err := r.clearUp(); err != nil {
		return nil, err
	}
	if err := errors.Join(vfs.MkdirAllSynced(r.FS, r.work(newDir)), vfs.MkdirAllSynced(r.FS, r.work(oldDir))); err != nil {
		return nil, err
	}
	if err := r.rewrite(ctx, p, r.work(newDir)); err != nil {
		return nil, err
	}
	if err := r.noteHoles(p); err != nil {
		return nil, err
	}
	files, err := r.FS.ReadDir(r.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &steps{Report: p.report}
	s.Report.Originals = filepath.Join(r.logDir, storage.DamagedName(r.tp))
	for _, f := range files {
		base, suffix, ok := storage.ParseSegmentName(f.Name)
		replaced := slices.Contains(p.report.Segments, segmentName(base, ".log")) || slices.Contains(p.superseded, base)
		if ok && replaced && suffix != ".snapshot" || f.Name == storage.ManifestFile {
			s.Replaced = append(s.Replaced, f.Name)
		}
	}
	if err := errors.Join(r.FS.SyncDir(r.work(newDir)), newDisk(r.FS, r.work()).RecordStart(r.tp, p.report.Start)); err != nil {
		return nil, err
	}
	return s, errors.Join(r.writeJSON(r.work(oldDir, reportFile), s.Report), r.writeJSON(r.work(stepsFile), s))
}

// noteHoles adds the note that makes the node look for the lost records in its object store.
func (r *repair) noteHoles(p *plan) error {
	holes, err := storage.ReadHoles(r.FS, r.Dir) // from an earlier repair
	if err != nil || len(p.holes) == 0 {
		return err
	}
	if holes == nil {
		holes = &storage.Holes{From: p.holes[0].from}
	}
	holes.From = min(holes.From, p.holes[0].from)
	return holes.Write(r.FS, r.work(newDir))
}

func (r *repair) writeJSON(path string, value any) error {
	data, err := json.MarshalIndent(value, "", "  ")
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomically(r.FS, path, append(data, '\n'))
}

// install takes steps 3 to 5.
func (r *repair) install(s *steps) (_ *Report, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("the repair is unfinished; mend the cause and run it again, and leave %s in place: %w", r.work(), err)
		}
	}()
	if r.exists(r.work(oldDir)) {
		if err := r.swap(s.Replaced); err != nil {
			return nil, err
		}
		if _, _, err := newDisk(r.FS, r.work()).AcceptSegments(r.tp); err != nil {
			return nil, err
		}
		if err := r.rename(r.work(oldDir), s.Report.Originals); err != nil {
			return nil, err
		}
	}
	if err := r.rename(r.work(r.tp.String()), r.Dir); err != nil {
		return nil, err
	}
	return &s.Report, r.clearUp()
}

// swap moves the originals out, and then the new segments in.
func (r *repair) swap(replaced []string) error {
	log := r.work(r.tp.String())
	for _, name := range replaced {
		if !r.exists(r.work(oldDir, name)) {
			if err := r.FS.Rename(filepath.Join(log, name), r.work(oldDir, name)); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(r.FS.SyncDir(r.work(oldDir)), r.FS.SyncDir(log)); err != nil {
		return err
	}
	files, err := r.FS.ReadDir(r.work(newDir))
	if err != nil {
		return err
	}
	for _, f := range files {
		if err := r.FS.Rename(r.work(newDir, f.Name), filepath.Join(log, f.Name)); err != nil {
			return err
		}
	}
	return errors.Join(r.FS.SyncDir(log), r.FS.SyncDir(r.work(newDir)))
}

// rename durably moves a directory into another one.
func (r *repair) rename(from, to string) error {
	if err := r.FS.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(r.FS.SyncDir(filepath.Dir(to)), r.FS.SyncDir(filepath.Dir(from)))
}
