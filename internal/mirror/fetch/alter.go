package fetch

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// changesAtOnce is how many changes one command has at most.
	changesAtOnce = 2000
	// SavedDir is the folder of the data directory that has the records that were cut, by topic id, partition and leader epoch.
	SavedDir = "mirror.truncated"
)

// alteration is a change of a task's partition in the metadata.
type alteration struct {
	t *task
	controller.MirroredLogChange
	err error // the result
}

func halting(t *task, reason string) alteration {
	a := alteration{t: t, MirroredLogChange: t.change()}
	a.Halt = &reason
	return a
}

// alter submits changes, sets their results, and logs what an operator has to know.
func (s *Service) alter(ctx context.Context, all []alteration) {
	for some := range slices.Chunk(all, changesAtOnce) {
		command := controller.AlterMirroredLogs{Node: s.Relay.Node}
		for i := range some {
			command.Changes = append(command.Changes, some[i].MirroredLogChange)
		}
		result, err := s.submit(ctx, command)
		altered, _ := result.(controller.TopicsMirrored)
		for i := range some {
			switch a := &some[i]; {
			case err != nil:
				a.err = err
			case i < len(altered.Errors) && altered.Errors[i] != nil:
				a.err = altered.Errors[i]
			case a.Halt != nil:
				s.Logger.Error("A mirrored partition has halted", "mirror", a.t.mirror, "partition", a.t.p.Name(), "reason", *a.Halt)
			case a.Notice != nil:
				s.Logger.Warn("A mirrored partition has lost records", "mirror", a.t.mirror, "partition", a.t.p.Name(),
					"notice", *a.Notice)
			}
		}
	}
}

func (s *Service) submit(ctx context.Context, command controller.Command) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	result, err := s.Submit(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("change the metadata: %w", err)
	}
	return result, nil
}

// cutting saves a task's records from its common offset to end, and returns the change that cuts them, and the file if there are any.
func (s *Service) cutting(t *task, end model.Offset, cause string) (_ alteration, file string, _ error) {
	a := alteration{t: t, MirroredLogChange: t.change()}
	a.Cut = new(t.common)
	if end <= t.common {
		return a, "", nil
	}
	// The leader epoch keeps a later cut at the same offset from replacing the file.
	dir := filepath.Join(s.Dir, SavedDir, t.p.TopicID().String(), fmt.Sprintf("%d.%d", t.p.Name().Partition, t.epoch))
	file = filepath.Join(dir, fmt.Sprintf("%020d.log", t.common))
	if err := s.save(t.p, t.common, end, file); err != nil {
		return alteration{}, "", fmt.Errorf("%s; save the records from offset %d in %s: %w", cause, t.common, file, err)
	}
	a.Notice = new(fmt.Sprintf("%s; the records from offset %d to %d were cut, and node %d has them in %s",
		cause, t.common, end, s.Relay.Node, file))
	return a, file, nil
}

// save durably writes the batches of a range as a segment file. It replaces what an earlier attempt has left.
func (s *Service) save(p *partition.Partition, from, to model.Offset, path string) error {
	if err := vfs.MkdirAllSynced(s.FS, filepath.Dir(path)); err != nil {
		return err
	}
	if _, err := s.FS.Stat(path); err == nil {
		if err := s.FS.Remove(path); err != nil {
			return err
		}
	}
	f, err := s.FS.Create(path)
	if err != nil {
		return err
	}
	var batches []byte
	for at := int64(0); from < to && err == nil; at += int64(len(batches)) {
		if batches, _, from, err = p.ReadLocal(from, to, 1<<20, batches); err != nil || len(batches) == 0 {
			break
		}
		_, err = f.WriteAt(batches, at)
	}
	return errors.Join(err, f.Sync(), f.Close(), s.FS.SyncDir(filepath.Dir(path)))
}
