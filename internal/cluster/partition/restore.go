package partition

import (
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// A restore builds logs before their topics are in the metadata. Set.Apply later finds the logs on disk, as after a
// restart. The methods in this file may run concurrently with Apply, as long as no image has a topic with the name of
// such a log.

// NewLog is a log that a restore builds.
type NewLog struct {
	Name   model.TopicPartition
	Topic  model.TopicID
	Start  model.Offset
	Values *settings.TopicValues
}

// SetLeftoversAside moves existing partition directories of the named topics out of the way. The topics must not be in
// the metadata. Such directories may be left by a crashed restore, but are not deleted, since an operator may have put
// them there.
func (s *Set) SetLeftoversAside(topics map[string]bool) error {
	var names []model.TopicPartition
	s.mu.RLock()
	for name := range s.locations {
		if topics[name.Topic] {
			names = append(names, name)
		}
	}
	s.mu.RUnlock()
	for _, name := range names {
		for _, d := range s.locationsOf(name) {
			if err := s.setAside(d.dir(name), "a restore needs its name"); err != nil {
				return err
			}
			s.removeLocation(name, d)
		}
	}
	return nil
}

// BuildLogs creates empty logs, passes them to fill in the order of all, and closes them. On success the logs are durable.
func (s *Set) BuildLogs(all []NewLog, fill func([]*storage.Log) error) error {
	placements := make([]placement, len(all))
	for i, l := range all {
		placements[i] = placement{name: l.Name, topic: l.Topic}
	}
	s.makeDirs(placements)
	logs := make([]*storage.Log, len(all))
	err := forEachLog(len(all), func(i int) (err error) {
		at := placements[i].made
		if at == nil {
			if at, err = s.locate(&placements[i]); err != nil {
				return err
			}
		}
		logs[i], err = s.openNew(all[i], at, false)
		return err
	})
	if err == nil {
		err = fill(logs)
	}
	return errors.Join(err, forEachLog(len(all), func(i int) error {
		if logs[i] == nil {
			return nil
		}
		return logs[i].Close()
	}))
}

// DiscardLogs deletes logs that BuildLogs has created. It skips logs that a partition has opened.
func (s *Set) DiscardLogs(all []NewLog) error {
	var failures []error
	logs := make(map[*directory][]*storage.Log)
	names := make(map[*directory][]model.TopicPartition)
	for _, l := range all {
		at := s.directoryOf(l.Name, l.Topic)
		if at == nil || s.Get(l.Name) != nil {
			continue
		}
		log, err := s.openNew(l, at, true)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		logs[at] = append(logs[at], log)
		names[at] = append(names[at], l.Name)
	}
	for at := range logs {
		if err := at.Disk.Delete(logs[at]...); err != nil {
			failures = append(failures, err)
			continue
		}
		for _, name := range names[at] {
			s.removeLocation(name, at)
		}
	}
	return errors.Join(failures...)
}

func (s *Set) openNew(l NewLog, at *directory, closed bool) (*storage.Log, error) {
	log, _, err := storage.Open(storage.Options{
		FS: s.options.FS, Disk: at.Disk, Dir: at.dir(l.Name), TopicPartition: l.Name, Config: logConfig(*l.Values), Logger: s.logger,
		CleanShutdown: closed, Start: l.Start,
	})
	return log, err
}

// forEachLog calls do concurrently for each index in [0, count), and returns the first error.
func forEachLog(count int, do func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(openParallelism)
	for i := range count {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}
