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
func (l *LogDirs) SetLeftoversAside(topics map[string]bool) error {
	for _, name := range l.table.names() {
		if !topics[name.Topic] {
			continue
		}
		for _, d := range l.table.entry(name).at {
			if err := l.setAside(d, name, storage.AsideForeign, "a restore needs its name"); err != nil {
				return err
			}
		}
	}
	return nil
}

// BuildLogs creates empty logs, passes them to fill in the order of all, and closes them. On success the logs are durable.
func (l *LogDirs) BuildLogs(all []NewLog, fill func([]*storage.Log) error) error {
	subjects := make([]*subject, len(all))
	var fresh []*subject
	for i, n := range all {
		subjects[i] = &subject{name: n.Name, id: partitionID{n.Topic, n.Name.Partition}, at: l.directoryOf(n.Name, n.Topic)}
		if subjects[i].at == nil { // otherwise an earlier attempt has begun it
			fresh = append(fresh, subjects[i])
		}
	}
	l.create(fresh)
	logs := make([]*storage.Log, len(all))
	err := forEachLog(len(all), func(i int) (err error) {
		if err = subjects[i].err; err == nil {
			logs[i], err = l.openNew(all[i], subjects[i].at, false)
		}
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
func (l *LogDirs) DiscardLogs(all []NewLog) error {
	var failures []error
	logs := make(map[*directory][]*storage.Log)
	names := make(map[*directory][]model.TopicPartition)
	for _, n := range all {
		at := l.directoryOf(n.Name, n.Topic)
		if at == nil || l.table.get(n.Name) != nil {
			continue
		}
		log, err := l.openNew(n, at, true)
		if err != nil {
			failures = append(failures, err)
			continue
		}
		logs[at] = append(logs[at], log)
		names[at] = append(names[at], n.Name)
	}
	for at := range logs {
		if err := at.Disk.Delete(logs[at]...); err != nil {
			failures = append(failures, err)
			continue
		}
		for _, name := range names[at] {
			l.table.removeLocation(name, at)
		}
	}
	return errors.Join(failures...)
}

func (l *LogDirs) openNew(n NewLog, at *directory, closed bool) (*storage.Log, error) {
	log, _, err := storage.Open(storage.Options{
		FS: l.options.FS, Disk: at.Disk, Dir: at.dir(n.Name), TopicPartition: n.Name, Config: logConfig(*n.Values), Logger: l.logger,
		CleanShutdown: closed, Start: n.Start,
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
