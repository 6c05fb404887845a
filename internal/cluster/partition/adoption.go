package partition

import (
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/storage"
)

// The methods in this file let a node carry out the adoption plan at its first start on Kafka's directories (ADR 38).
// They must be called after Load and before the first Apply, and may run concurrently for different partitions.

// ChangeLog opens an existing log, calls change with it, and closes the log. If the result is nil, the change is
// durable.
func (l *LogDirs) ChangeLog(name model.TopicPartition, topic model.TopicID, change func(*storage.Log) error) error {
	at := l.directoryOf(name, topic)
	if at == nil {
		return fmt.Errorf("the log of %s is in none of the log directories", name)
	}
	values, err := settings.Layers{Static: l.options.Static}.TopicValues()
	if err != nil {
		return err
	}
	log, err := l.openNew(NewLog{Name: name, Topic: topic, Values: &values}, at, at.CleanShutdown)
	if err != nil {
		return err
	}
	return errors.Join(change(log), log.Close())
}

// SetAside takes a partition's log out of use by renaming its directory, and logs the reason why. It does nothing if
// this node does not have the log.
func (l *LogDirs) SetAside(name model.TopicPartition, topic model.TopicID, why string) error {
	at := l.directoryOf(name, topic)
	if at == nil {
		return nil
	}
	if err := l.setAside(at, name, storage.AsideForeign, why); err != nil {
		return err
	}
	return at.Disk.Forget(name)
}
