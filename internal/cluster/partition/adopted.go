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
func (s *Set) ChangeLog(name model.TopicPartition, topic model.TopicID, change func(*storage.Log) error) error {
	at := s.directoryOf(name, topic)
	if at == nil {
		return fmt.Errorf("the log of %s is in none of the log directories", name)
	}
	values, err := settings.Layers{Static: s.options.Static}.TopicValues()
	if err != nil {
		return err
	}
	log, err := s.openNew(NewLog{Name: name, Topic: topic, Values: &values}, at, at.CleanShutdown)
	if err != nil {
		return err
	}
	return errors.Join(change(log), log.Close())
}

// SetAside takes a partition's log out of use by renaming its directory, and logs the reason why. It does nothing if
// this node does not have the log.
func (s *Set) SetAside(name model.TopicPartition, topic model.TopicID, why string) error {
	at := s.directoryOf(name, topic)
	if at == nil {
		return nil
	}
	if err := s.setAside(at.dir(name), why); err != nil {
		return err
	}
	s.removeLocation(name, at)
	return at.Disk.Forget(name)
}
