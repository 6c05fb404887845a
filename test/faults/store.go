//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/test/faults/history"
)

// store is the directory that the nodes of a tiered run share. They reach it through a symbolic link.
type store struct{ link, dir string }

func newStore(work string) (*store, error) {
	s := &store{link: filepath.Join(work, "store"), dir: filepath.Join(work, "objects")}
	return s, errors.Join(os.Mkdir(s.dir, 0o755), s.pointAt(s.dir))
}

func (s *store) pointAt(target string) error {
	next := s.link + ".next"
	return errors.Join(os.Symlink(target, next), os.Rename(next, s.link))
}

// settings returns the nodes' settings. Objects, the cache and all intervals are so small that records are copied, removed
// from the disks, downloaded again and swept well within one fault.
func (s *store) settings() []string {
	return []string{"remote.storage.url=file://" + s.link, "log.remote.storage.enable=true",
		"remote.storage.object.bytes=32768", "remote.log.cache.bytes=4194304", "remote.log.copy.interval.ms=3000",
		"remote.storage.lag.max.ms=4000", "remote.restore.retention.ms=4000", "remote.sweep.interval.ms=3000"}
}

// addTieredSettings has a topic's records leave the disks soon. history.Keyed keeps them, since it could not be compacted
// again otherwise.
func addTieredSettings(topic string, settings map[string]string) {
	if topic != history.Keyed {
		settings["segment.ms"], settings["local.retention.ms"] = "2000", "1000"
	}
}

// failStore makes every call to the store fail, by pointing the link at itself.
func (s *injector) failStore(ctx context.Context, b activeFault, imp *impact) error {
	if s.store == nil {
		imp.what = "there is no store"
		return nil
	}
	began := time.Now()
	err := s.store.pointAt(s.store.link)
	sleepUntil(ctx, b.end)
	imp.effective, imp.what = true, fmt.Sprintf("failed for %.1f s", time.Since(began).Seconds())
	return errors.Join(err, s.store.pointAt(s.store.dir))
}

// countRemoteOnly counts the offsets that the final read can get only from the store, since it begins at 0.
func (s *injector) countRemoteOnly(ctx context.Context, res *result) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	for res.remoteOnly == 0 {
		for _, name := range []string{topic, history.Source, history.Target} {
			for _, start := range s.admin.LocalStarts(ctx, name) {
				res.remoteOnly += start
			}
		}
		if res.remoteOnly == 0 && !sleepUntil(ctx, time.Now().Add(watchEvery)) {
			res.problem("nothing is read from the store: all records are still on the disks")
			return
		}
	}
}
