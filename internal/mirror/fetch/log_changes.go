package fetch

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// changesPerCommand is the maximum number of changes in one controller command.
	changesPerCommand = 2000
	// SavedDir is the folder in the data directory where truncated records are saved, by topic id, partition and leader
	// epoch.
	SavedDir = storage.MirroredAsideDir
)

// logChange is a change to the metadata of a task's partition, such as a new source epoch, a truncation or a halt.
type logChange struct {
	task *task
	controller.MirroredLogChange
	loss string // the part of Notice that this change adds
	err  error  // set by submitChanges; nil if the change is committed
}

// haltChange returns a change that stops copying the task's partition until an operator resumes the mirror.
func haltChange(t *task, reason string) logChange {
	change := logChange{task: t, MirroredLogChange: t.newChange()}
	change.Halt = &reason
	return change
}

// noteLoss adds a truncation or a skipped gap to the partition's notice.
func (c *logChange) noteLoss(text string) {
	c.loss = text
	c.Notice = new(rules.AddNotice(c.task.partition.State().Mirrored, text))
}

// submitChanges submits changes to the controller, and stores each result in the change's err field. It logs halts and
// lost records.
func (s *Service) submitChanges(ctx context.Context, changes []logChange) {
	for chunk := range slices.Chunk(changes, changesPerCommand) {
		command := controller.AlterMirroredLogs{Node: s.Relay.Node}
		for i := range chunk {
			command.Changes = append(command.Changes, chunk[i].MirroredLogChange)
		}
		result, err := s.submit(ctx, command)
		altered, _ := result.(controller.TopicsMirrored)
		for i := range chunk {
			switch change := &chunk[i]; {
			case err != nil:
				change.err = err
			case i < len(altered.Errors) && altered.Errors[i] != nil:
				change.err = altered.Errors[i]
			case change.Halt != nil && *change.Halt != "":
				s.Logger.Error("A mirrored partition has halted",
					"mirror", change.task.mirror, "partition", change.task.partition.Name(), "reason", *change.Halt)
			case change.loss != "":
				s.Logger.Warn("A mirrored partition has lost records",
					"mirror", change.task.mirror, "partition", change.task.partition.Name(), "notice", change.loss)
			}
		}
	}
}

// submit runs a command on the controller, with a timeout.
func (s *Service) submit(ctx context.Context, command controller.Command) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	result, err := s.Submit(ctx, command)
	if err != nil {
		return nil, fmt.Errorf("change the metadata: %w", err)
	}
	return result, nil
}

// prepareTruncation saves the records in [t.common, end) to a file, and returns the change that truncates the log to
// t.common. If the range is empty, no file is written and file is "". cause begins the notice for the operator.
func (s *Service) prepareTruncation(t *task, end model.Offset, cause string) (_ logChange, file string, _ error) {
	change := logChange{task: t, MirroredLogChange: t.newChange()}
	change.Cut = new(t.common)
	if end <= t.common {
		return change, "", nil
	}
	// The path includes the leader epoch, so that a later truncation at the same offset does not overwrite the file.
	dir := filepath.Join(s.Dir, SavedDir, t.partition.TopicID().String(),
		fmt.Sprintf("%d.%d", t.partition.Name().Partition, t.epoch))
	file = filepath.Join(dir, fmt.Sprintf("%020d.log", t.common))
	if err := s.saveBatches(t.partition, t.common, end, file); err != nil {
		return logChange{}, "", fmt.Errorf("%s; save the records from offset %d in %s: %w", cause, t.common, file, err)
	}
	change.noteLoss(fmt.Sprintf("%s; the records from offset %d to %d were truncated, and node %d has saved them in %s",
		cause, t.common, end, s.Relay.Node, file))
	return change, file, nil
}

// saveBatches durably writes the batches in [from, to) to a file in segment format. It replaces a file that an earlier
// attempt has left at the path.
func (s *Service) saveBatches(p *partition.Partition, from, to model.Offset, path string) error {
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
		if batches, _, from, err = p.Source().ReadLocal(from, to, 1<<20, batches); err != nil || len(batches) == 0 {
			break
		}
		_, err = f.WriteAt(batches, at)
	}
	return errors.Join(err, f.Sync(), f.Close(), s.FS.SyncDir(filepath.Dir(path)))
}
