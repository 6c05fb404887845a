package controller

import (
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestACopyAnewDropsOnlyARemoteLogThatIsAlsoOnDisk(t *testing.T) {
	for _, evicted := range []model.Offset{0, 60} {
		c := newTiered(t, false)
		c.evict(evicted)
		must[MirrorChanged](c.cluster, CreateMirror{Mirror: "m"})
		must[MirrorChanged](c.cluster, ChangeMirrorState{Mirror: "m", Event: meta.EventReceive, Topics: []ChangedTopic{{ID: c.id, SourceID: c.id}}})
		accepted := func(change MirroredLogChange) bool {
			change.Topic = c.id
			change.Cut = new(model.Offset(0))
			return must[TopicsMirrored](c.cluster, AlterMirroredLogs{Node: model.NoNode, Changes: []MirroredLogChange{change}}).Errors[0] == nil
		}
		if accepted(MirroredLogChange{}) || accepted(MirroredLogChange{Anew: true, Halt: new("")}) {
			t.Error("a plain cut reaches into the store, or a held partition is cut for an earlier decision")
		}
		if ok := accepted(MirroredLogChange{Anew: true}); ok != (evicted == 0) || c.topic().RemoteOf(0).Exists() == ok {
			t.Errorf("with the local start %d: %v, %+v", evicted, ok, c.topic().RemoteOf(0))
		}
	}
}

func TestAPermissionForAHaltThatIsOverIsVoid(t *testing.T) {
	c, id := softDeletingCluster(t), model.TopicID{1}
	must[MirrorChanged](c, CreateMirror{Mirror: "m"})
	must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{{Name: "t", ID: id, Partitions: 1, ReplicationFactor: 1}}})
	for _, halt := range []string{"", "halted"} {
		for _, change := range []MirroredLogChange{{Topic: id, Halt: &halt}, {Topic: id, SkipGap: new(true), IfHalted: true}} {
			must[TopicsMirrored](c, AlterMirroredLogs{Node: model.NoNode, Changes: []MirroredLogChange{change}})
		}
		if log := c.image.Topics.ByID(id).MirroredOf(0); log.SkipGap != (halt != "") {
			t.Errorf("%+v", log)
		}
	}
}

func TestEachCopyOfATopicHasAHigherIncarnation(t *testing.T) {
	c := softDeletingCluster(t)
	must[MirrorChanged](c, CreateMirror{Mirror: "m"})
	var last uint64
	for _, id := range []model.TopicID{{1}, {1}, {2}} {
		must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{{Name: "t", ID: id, Partitions: 1, ReplicationFactor: 1}}})
		copyIndex, notes := c.image.CopyIndexOf(c.image.Topics.ByID(id)), c.image.Mirrors.ByName("m").RawNotes
		if copyIndex <= last || len(notes) > 0 {
			t.Errorf("incarnation %d after %d, with the notes %v", copyIndex, last, notes)
		}
		last = copyIndex
		var err error
		c.image, _, err = c.image.Apply([]meta.Record{&meta.RemoveTopicRecord{ID: id}}, c.image.Index+1)
		require.NoError(t, err)
	}
}
