package storage

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/vfs"
)

// removalsMax is how many removals may wait. With more, all are due: file.delete.delay.ms may be for ever, and each holds memory and
// inodes.
const removalsMax = 20_000

// DeletionsWithin is the time over which the deletions are spread that fall due together: those of retention, and the removal of files.
const DeletionsWithin = 4 * time.Second

// removalCostShare is the part of its size that the removal of a file costs: the file system frees its blocks, and may discard them.
const removalCostShare = 64

// remover removes files and directories some time after they were renamed (file.delete.delay.ms). The delay protects
// reads that are about to open them, and operators who have deleted the wrong topic. After a restart they are found
// by their suffix: in a partition's directory by Open, in the data directory by the next Run.
type remover struct {
	wake chan struct{}
	mu   sync.Mutex
	due  []removal

	removing jobLock // held while files are removed; taken before mu
}

type removal struct {
	path string
	at   time.Time
}

// schedule schedules the removal of a path.
func (r *remover) schedule(path string, delay time.Duration) {
	r.mu.Lock()
	r.due = append(r.due, removal{path, time.Now().Add(delay)})
	many := len(r.due)%removalsMax == 0
	r.mu.Unlock()
	if many {
		r.expedite()
	}
	signal(r.wake)
}

// take returns what is due, and when the next removal is.
func (r *remover) take(now time.Time) (due []string, next time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	keep := r.due[:0]
	for _, e := range r.due {
		switch {
		case !e.at.After(now):
			due = append(due, e.path)
			continue
		case next.IsZero() || e.at.Before(next):
			next = e.at
		}
		keep = append(keep, e)
	}
	clear(r.due[len(keep):])
	r.due = keep
	return due, next
}

// serve removes what is due until ctx ends. It has a goroutine of its own: removing a large file
// can take a second, which no sync should wait for.
func (r *remover) serve(ctx context.Context, d *Disk) {
	r.findDeleted(d)
	for {
		var due <-chan time.Time
		if next := r.removeDue(d, d.scheduler.spread(ctx.Done(), DeletionsWithin)); !next.IsZero() {
			due = time.After(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return
		case <-r.wake:
		case <-due:
		}
	}
}

// removeDue removes what is due, and returns when the next removal is.
func (r *remover) removeDue(d *Disk, job spreadJob) time.Time {
	r.removing.Lock()
	defer r.removing.Unlock()
	due, next := r.take(time.Now())
	steps, all := removalSteps(d.fs, due)
	job.lock = &r.removing
	done := 0
	for _, step := range steps {
		job.await(done, all, step.cost)
		if d.Err() != nil {
			break
		}
		if err := d.fs.RemoveAll(step.path); err != nil && step.last {
			d.logger.Warn("could not remove a deleted file; the next start tries again", "path", step.path, "err", err)
		}
		done += step.cost
	}
	return next
}

// removalStep removes one file or directory.
type removalStep struct {
	path string
	cost int
	last bool // it ends a removal, with whatever earlier steps have failed to remove
}

// removalSteps splits removals into steps, and returns the sum of their costs. A directory goes file by file, unless it is a symbolic
// link: what that leads to is not ours to remove.
func removalSteps(fs vfs.FS, paths []string) (steps []removalStep, all int) {
	add := func(path string, bytes int64, last bool) {
		cost := accessCost + int(bytes/removalCostShare)
		steps, all = append(steps, removalStep{path, cost, last}), all+cost
	}
	listings := make(map[string][]vfs.Info) // only they tell links from directories
	for _, path := range paths {
		info, _ := fs.Stat(path) // the removal reports errors
		if parent := filepath.Dir(path); info.IsDir {
			if listings[parent] == nil {
				listings[parent], _ = fs.ReadDir(parent)
			}
			i, found := slices.BinarySearchFunc(listings[parent], filepath.Base(path), func(e vfs.Info, name string) int {
				return strings.Compare(e.Name, name)
			})
			if found && !listings[parent][i].Symlink {
				files, _ := fs.ReadDir(path)
				for _, f := range files {
					add(filepath.Join(path, f.Name), f.Size, false)
				}
			}
		}
		add(path, info.Size, true)
	}
	return steps, all
}

// findDeleted queues the directories of deleted partitions that an earlier process has left.
func (r *remover) findDeleted(d *Disk) {
	entries, err := d.fs.ReadDir(d.dir)
	if err != nil {
		d.logger.Warn("could not look for directories of deleted partitions", "dir", d.dir, "err", err)
		return
	}
	for _, e := range entries {
		if e.IsDir && strings.HasSuffix(e.Name, deletedDirSuffix) && strings.Contains(e.Name, ".") {
			r.schedule(filepath.Join(d.dir, e.Name), 0)
		}
	}
}
