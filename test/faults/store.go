//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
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

func (s *store) url() string { return "file://" + s.link }

// access returns the settings with which a node reaches the store.
func (s *store) access() []string { return []string{"remote.storage.url=" + s.url()} }

// settings returns the brokers' other settings. Objects, the cache and all intervals are so small that records are copied,
// removed from the disks, downloaded again and swept well within one fault.
func (s *store) settings() []string {
	return []string{"log.remote.storage.enable=true",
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

// onStore wraps a fault that needs a store.
func (s *injector) onStore(inject func(context.Context, activeFault, *impact) error) func(context.Context, activeFault, *impact) error {
	return func(ctx context.Context, b activeFault, imp *impact) error {
		if s.store == nil {
			imp.what = "there is no store"
			return nil
		}
		return inject(ctx, b, imp)
	}
}

// failStore makes every call to the store fail, by pointing the link at itself.
func (s *injector) failStore(ctx context.Context, b activeFault, imp *impact) error {
	return s.store.divert(ctx, s.store.link, b, imp)
}

// unmountStore points the link at an empty directory, like a mount point whose file system is gone.
func (s *injector) unmountStore(ctx context.Context, b activeFault, imp *impact) error {
	empty, err := os.MkdirTemp(filepath.Dir(s.store.dir), "mount-point-")
	if err != nil {
		return err
	}
	return s.store.divert(ctx, empty, b, imp)
}

// divert points the link at target until the fault ends.
func (s *store) divert(ctx context.Context, target string, b activeFault, imp *impact) error {
	began := time.Now()
	err := s.pointAt(target)
	sleepUntil(ctx, b.end)
	imp.effective, imp.what = true, fmt.Sprintf("was away for %.1f s", time.Since(began).Seconds())
	return errors.Join(err, s.pointAt(s.dir))
}

// loseObjects deletes half of the objects that are not the only copy of a record: manifests, restore points, tails, and
// the data objects of the internal topics, which stay whole on the disks.
//
// It spares the topics that are deleted, and recreatedTopic, which is about to be. A deleted topic has no leader that could write its
// manifest again, so `cluster verify` would rightly report that until the topic is purged.
func (s *injector) loseObjects(ctx context.Context, b activeFault, imp *impact) error {
	patterns := []string{"newest", "points/*", "tails/*"}
	for _, t := range s.admin.Topics(ctx) {
		if t.Topic != recreatedTopic {
			patterns = append(patterns, fmt.Sprintf("logs/%s/*/*.root", model.TopicID(t.ID)))
		}
		if t.IsInternal {
			patterns = append(patterns, fmt.Sprintf("logs/%s/*/*.data", model.TopicID(t.ID)))
		}
	}
	lost := 0
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join(s.store.dir, "*", pattern))
		if err != nil {
			return err
		}
		for _, name := range names {
			if b.rng.IntN(2) == 0 && os.Remove(name) == nil { // the sweep may have been first
				lost++
			}
		}
	}
	imp.effective, imp.what = lost > 0, fmt.Sprintf("deleted %d objects", lost)
	return nil
}

// storeRepairMax is how long after the last client the store may still lack an object.
const storeRepairMax = time.Minute

// awaitWholeStore waits until `chronik cluster verify` has read every object, and found no problem.
func (o *operator) awaitWholeStore(ctx context.Context) error {
	for deadline := time.Now().Add(storeRepairMax); ; {
		err := o.chronik(ctx, "cluster", "verify", "--read-all")
		if err == nil || time.Now().After(deadline) || !sleepUntil(ctx, time.Now().Add(time.Second)) {
			return err
		}
	}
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
