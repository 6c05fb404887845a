//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
	"github.com/chronik/chronik/test/faults/history"
	"github.com/chronik/chronik/test/faults/load"
)

// commandMax is how long one run of the command line, such as a backup, may take.
const commandMax = time.Minute

// errUnreadable means that a backup exited with code 0, but cannot be read.
var errUnreadable = errors.New("a finished backup cannot be read")

// backUpUnderLoad makes a backup. It may fail because of a fault, but if it succeeds it must be readable.
func (o *operator) backUpUnderLoad(ctx context.Context, _ *rand.Rand) {
	o.backups++
	if err := o.backUp(ctx, fmt.Sprint(o.backups)); errors.Is(err, errUnreadable) {
		o.backupErr = errors.Join(o.backupErr, err)
	}
}

// backUp backs up the transactional topics, and records the backup's content in the history.
func (o *operator) backUp(ctx context.Context, name string) (err error) {
	name = "backup-" + name
	dir := filepath.Join(o.dir, name)
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	began := history.Now()
	err = o.record(history.Op{Kind: history.Operate, Value: "backup"}, func() error {
		return o.chronik(ctx, "backup", dir, history.Source, history.Target)
	})
	if err != nil {
		return err
	}
	if err := o.recordSaved(name, archive.Dir(dir), began); err != nil {
		return fmt.Errorf("%w: %w", errUnreadable, err)
	}
	return nil
}

// chronik runs the command line against the cluster.
func (o *operator) chronik(ctx context.Context, args ...string) error {
	return o.chronikAt(ctx, o.cluster.Bootstrap(), args...)
}

// chronikAt runs the command line against any cluster.
func (o *operator) chronikAt(ctx context.Context, brokers []string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, commandMax)
	defer cancel()
	command := exec.CommandContext(ctx, o.cli, append(args, "--brokers", strings.Join(brokers, ","))...)
	command.Env = []string{"HOME=" + o.dir} // keeps the user's own profiles out
	if out, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (o *operator) recordSaved(name string, dir archive.Dir, began time.Duration) error {
	manifest, err := dir.Manifest()
	if err != nil {
		return err
	}
	now := history.Now()
	for t, topic := range manifest.Topics {
		for p, partition := range topic.Partitions {
			op := history.Op{
				Began: began, Ended: now, Client: name, Kind: history.Saved, Topic: topic.Name, Partition: int32(p),
				Offset: history.NoOffset,
			}
			for _, commit := range partition.Commits {
				if commit.Group == load.CopyGroup {
					op.Offset = commit.Offset
				}
			}
			err := dir.Read(t, p, partition.Content, func(r record.Record) error {
				op.Records = append(op.Records, history.Record{Offset: int64(r.Offset), Value: load.Parse(r.Value)})
				return nil
			})
			if err != nil {
				return err
			}
			o.history.Add(op)
		}
	}
	return nil
}
