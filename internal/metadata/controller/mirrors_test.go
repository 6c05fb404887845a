package controller

import (
	"bytes"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAMirroredTopicFromItsCreationToItsPromotion(t *testing.T) {
	c := softDeletingCluster(t)
	id := model.TopicID{1, 2, 3}
	topic := func() *meta.Topic { return c.image.Topics.ByID(id) }
	refused := func(why string, command Command) {
		t.Helper()
		_, result, err := command.Decide(c.image, Env{Index: c.image.Index + 1})
		if items, ok := result.(TopicsMirrored); err == nil && (!ok || items.Errors[0] == nil) {
			t.Errorf("%s is accepted %s", command.Name(), why)
		}
	}
	change := func(one MirroredLogChange) AlterMirroredLogs {
		p := topic().Partitions[0]
		one.Topic, one.LeaderEpoch = id, p.LeaderEpoch
		return AlterMirroredLogs{Node: p.Leader, Changes: []MirroredLogChange{one}}
	}
	event := func(e meta.MirrorEvent, ends ...model.Offset) ChangeMirrorState {
		return ChangeMirrorState{Mirror: "m", Event: e, Topics: []ChangedTopic{{ID: id, Ends: ends}}}
	}

	refused("with a bad name", CreateMirror{Mirror: "a b"})
	must[MirrorChanged](c, CreateMirror{Mirror: "m"})
	refused("twice", CreateMirror{Mirror: "m"})
	if own := c.image.Mirrors.Producers(); own.First < producerJumpMin || c.image.NextProducerID != own.First {
		t.Errorf("the producer ids are %+v, and the next is %d", own, c.image.NextProducerID)
	}
	source := MirrorTopic{Name: "t", ID: id, Partitions: 1, ReplicationFactor: 1, SourceEpoch: 7}
	must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{source}})
	source.Partitions = 2
	must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{source}})
	if !topic().ReadOnly() || topic().Partitions[1].LeaderEpoch < 7+EpochLead || CheckGrowable(topic()) == nil {
		t.Fatalf("the topic is %+v", topic())
	}

	stale := change(MirroredLogChange{Start: 90})
	must[TopicsMirrored](c, change(MirroredLogChange{Start: 10, Epochs: []model.EpochStart{{Epoch: 1}, {Epoch: 3, Start: 5}, {Epoch: 2000, Start: 50}}}))
	refused("from an epoch that has ended", stale)
	refused("below the start", change(MirroredLogChange{Cut: new(model.Offset(9))}))
	before := topic().Partitions[0]
	must[TopicsMirrored](c, change(MirroredLogChange{Cut: new(model.Offset(40))}))
	log, after := topic().MirroredOf(0), topic().Partitions[0]
	if before.LeaderEpoch < 2000+EpochLead || log.Cut != (model.LogCut{Offset: 40, Epoch: before.LeaderEpoch + 1}) ||
		after.LeaderEpoch != log.Cut.Epoch || after.Leader != before.Leader || !slices.Equal(log.Epochs, []model.EpochStart{{Epoch: 3, Start: 5}}) {
		t.Errorf("the partition went from %+v to %+v, with %+v", before, after, log)
	}

	checkpoint := SetMirrorCheckpoint{Mirror: "m", Checkpoint: &model.MirrorCheckpoint{
		Time: 1, Topics: model.MirrorCheckpointTopics{id: {Starts: []model.Offset{10}, Ends: []model.Offset{30}}},
	}}
	must[MirrorChanged](c, checkpoint)
	must[MirrorChanged](c, NoteMirror{Mirror: "m", Notes: []meta.NoteChange{{RawKey: "k", Value: "v"}}})
	snapshot := meta.EncodeSnapshot(c.image)
	read, err := meta.DecodeSnapshot(snapshot)
	require.NoError(t, err)
	if delta := meta.Diff(c.image, read); len(delta.Changed) > 0 || read.Mirrors.ByName("m").RawNotes["k"] != "v" ||
		read.Mirrors.ByName("m").Checkpoint == nil || !bytes.Equal(meta.EncodeSnapshot(read), snapshot) {
		t.Errorf("a snapshot loses something: %+v", delta)
	}

	refused("before the topic is held", event(meta.EventPromote, 40, 0))
	refused("while it has a read-only topic", DeleteMirror{Mirror: "m"})
	must[MirrorChanged](c, event(meta.EventBeginPromotion))
	refused("while the topic is held", checkpoint)
	refused("without the end of every partition", event(meta.EventPromote, 40))
	must[MirrorChanged](c, event(meta.EventPromote, 40, 0))
	refused("after the promotion", change(MirroredLogChange{Cut: new(model.Offset(20))}))
	refused("for a promoted topic", MirrorTopics{Mirror: "m", Topics: []MirrorTopic{source}})
	must[MirrorChanged](c, DeleteMirror{Mirror: "m"})
	if topic().ReadOnly() || topic().MirroredOf(0).End != 40 || c.image.Mirrors.Len() > 0 {
		t.Errorf("the topic is %+v, with %+v", topic().Mirror, topic().MirroredOf(0))
	}
}
