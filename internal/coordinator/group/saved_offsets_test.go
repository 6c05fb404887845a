package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// wantSaved checks the offsets that group "g" has saved for undo, newest change first, before and after a reload.
func (d *driver) wantSaved(want string) {
	d.T.Helper()
	for _, s := range []*Groups{d.M, d.reload().M} {
		var got []string
		for _, k := range s.Past("g").OffsetChanges {
			line := k.Reason
			for _, o := range k.Before {
				line += fmt.Sprintf(" %s=%d", o.Topic, o.Offset)
			}
			got = append(got, line)
		}
		if strings.Join(got, ", ") != want {
			d.T.Fatalf("saved offsets are %q, want %q", got, want)
		}
	}
}

// commitWithoutMember commits on a connection as an admin tool or a manually assigned consumer does.
func (d *driver) commitWithoutMember(connection int64, topic string, at int64) int16 {
	d.T.Helper()
	r := commitRequest(8, "", -1, topic, at)
	d.by.Connection, r.Topics[0].TopicID = connection, d.M.image.Topics.ByName(topic).ID
	return d.commitWith(r)
}

func TestResetsAndDeletionsAreSavedForSevenDays(t *testing.T) {
	d := newConsumerDriver(t, 1)
	ids, generation := d.stable(1)
	wantCode(t, d.commit(ids[0], generation, "t", 5), nil)
	d.Advance(time.Minute) // the member is gone
	d.commitWithoutMember(1, "t", 5)
	d.wantSaved("")
	d.commitWithoutMember(1, "t", 9)
	d.deleteOffsets("g", "t")
	d.commitWithoutMember(1, "t", 3)
	d.deleteGroup("g")
	d.Advance(undo.Retention - time.Hour)
	d.wantSaved("group_deleted t=3, offsets_set t=-1, offsets_deleted t=9, offsets_set t=5")
	d.Advance(2 * time.Hour)
	d.wantSaved("")
}

func TestOnlyTheFirstCommitsOfAManualConsumerAreSaved(t *testing.T) {
	d := newConsumerDriver(t, 1)
	for i := range int64(100) {
		d.commitWithoutMember(1, "t", i/2)
		d.Advance(5 * time.Minute)
	}
	if len(d.Log) != 100+changesSavedMax {
		t.Errorf("100 commits have written %d records", len(d.Log))
	}
	d.commitWithoutMember(1, "t", 40) // back
	for i := range int64(5) {
		d.commitWithoutMember(1, "t", 41+i)
	}
	d.commitWithoutMember(2, "t", 70) // another connection
	d.wantSaved("offsets_set t=" + strings.ReplaceAll("45 41 40 49 1 0 -1", " ", ", offsets_set t="))
}

func TestAToolThatGoesTopicByTopicMakesOneChange(t *testing.T) {
	d := newConsumerDriver(t, 1)
	d.grow("u", 1)
	d.commitWithoutMember(1, "t", 1)
	d.commitWithoutMember(2, "u", 2)
	d.commitWithoutMember(3, "t", 9)
	d.deleteOffsets("g", "u")
	d.wantSaved("offsets_set t=1 u=2, offsets_set u=-1, offsets_set t=-1")
}

func TestNothingChangesUnlessItIsSaved(t *testing.T) {
	for failAfter := range 2 {
		d := newConsumerDriver(t, 1)
		d.commitWithoutMember(1, "t", 5)
		d.Fail, d.FailAfter = coordinator.ErrUnavailable, failAfter
		wantCode(t, d.commitWithoutMember(2, "t", 9), kerr.CoordinatorNotAvailable)
		d.Fail, d.FailAfter = coordinator.ErrUnavailable, failAfter
		wantCode(t, d.deleteOffsets("g", "t").ErrorCode, kerr.CoordinatorNotAvailable)
		d.wantOffset("t", 5)
	}
}

func TestOffsetsComeBackOnlyWithTheirOwnTopic(t *testing.T) {
	d := newConsumerDriver(t, 1)
	remove := func() []*meta.Topic {
		topic := d.M.image.Topics.ByName("t")
		d.metadata(&meta.RemoveTopicRecord{ID: topic.ID})
		return []*meta.Topic{topic}
	}
	d.commitWithoutMember(1, "t", 5)
	deleted := remove()
	other, one := model.TopicID{9}, []model.NodeID{1}
	d.metadata(&meta.TopicRecord{ID: other, Name: "t"},
		&meta.PartitionRecord{Topic: other, Replicas: one, ISR: one, Leader: 1})
	d.wantOffset("t", -1)
	d.Apply(d.M.TopicsChanged(d.Now, deleted))
	d.wantOffset("t", -1)
	d.commitWithoutMember(2, "t", 7)
	d.Apply(d.M.TopicsChanged(d.Now, remove()))
	d.Advance(time.Hour) // the group has expired
	d.grow("t", 1)
	d.reload().wantOffset("t", 5) // a coordinator that missed the undelete
	d.Apply(d.M.TopicsChanged(d.Now, nil))
	d.wantOffset("t", 5)
	d.Apply(d.M.TopicsChanged(d.Now, deleted)) // a late notification of the deletion
	d.wantOffset("t", 5)
	d.wantSaved("topic_deleted t=7, offsets_set t=-1, offsets_set t=-1")
}

func TestTheNextCoordinatorMakesUpForAMissedDeletion(t *testing.T) {
	d := newConsumerDriver(t, 1)
	d.commitWithoutMember(1, "t", 5)
	d.metadata(&meta.SoftDeleteTopicRecord{ID: idOfTopic("t")})
	d = d.reload()
	d.wantOffset("t", -1)
	d.wantSaved("topic_deleted t=5, offsets_set t=-1")
}
