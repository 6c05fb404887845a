package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestOnlyTheCurrentAttemptAndTheSameBrokersContinueARestore(t *testing.T) {
	c := softDeletingCluster(t)
	refused := func(why string, command Command) {
		t.Helper()
		if _, _, err := command.Decide(c.image, Env{Index: c.image.Index + 1}); err == nil {
			t.Errorf("%s is accepted %s", command.Name(), why)
		}
	}
	begin := BeginRestore{Point: meta.RestorePoint{Key: "p", Time: 1}, NextProducerID: 5000}
	refused("before a restore has begun", ContinueRestore{})
	first := must[RestoreAdvanced](c, begin).Attempt
	second := must[RestoreAdvanced](c, begin).Attempt
	refused("from an attempt that has ended", ContinueRestore{Attempt: first})
	refused("during a restore", CreateTopics{Topics: []CreateTopic{topicOf("t", 1, 1)}})
	refused("with damaged records", ContinueRestore{Attempt: second, Records: []byte{0xff}})
	refused("with records that do not fit", ContinueRestore{
		Attempt: second, Records: meta.AppendRecords(nil, []meta.Record{&meta.LogStartRecord{Start: 1}}, meta.Version4),
	})
	node := c.image.Brokers.Sorted()[0]
	refused("after a restart", ContinueRestore{Attempt: second, Brokers: map[model.NodeID]model.BrokerEpoch{node.ID: node.Epoch - 1}})

	part := ContinueRestore{
		Attempt: second, Brokers: map[model.NodeID]model.BrokerEpoch{node.ID: node.Epoch}, Sources: []meta.BucketSource{{ID: "old"}},
	}
	must[RestoreAdvanced](c, part)
	refused("for another point once a part is in", BeginRestore{Point: meta.RestorePoint{Key: "q"}})
	part.Attempt, part.Last = must[RestoreAdvanced](c, begin).Attempt, true
	must[RestoreAdvanced](c, part)
	refused("after the restore", begin)
	if r := &c.image.Bucket.Restore; c.image.Bucket.Restoring() || !r.Predates(1e9) || r.Predates(c.image.NextProducerID) || r.Predates(-1) {
		t.Errorf("the restore is %+v, and the next producer id %d", r, c.image.NextProducerID)
	}
}
