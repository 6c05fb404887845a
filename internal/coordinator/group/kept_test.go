package group

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/undo"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// keeps checks the offsets that group "g" keeps, the newest change first. The next coordinator must agree.
func (d *driver) keeps(want string) {
	d.t.Helper()
	for _, s := range []*Groups{d.s, d.reload().s} {
		var got []string
		for _, k := range s.past("g").Kept {
			line := k.Reason
			for _, o := range k.Before {
				line += fmt.Sprintf(" %s=%d", o.Topic, o.Offset)
			}
			got = append(got, line)
		}
		if strings.Join(got, ", ") != want {
			d.t.Fatalf("kept is %q, want %q", got, want)
		}
	}
}

// setBy commits as somebody who is no member.
func (d *driver) setBy(connection int64, topic string, at int64) int16 {
	d.t.Helper()
	r := commitRequest(8, "", -1, topic, at)
	d.by.Connection, r.Topics[0].TopicID = connection, d.s.image.Topics.ByName(topic).ID
	return d.commitWith(r)
}

func (d *driver) isAt(want int64) {
	d.t.Helper()
	if got := d.fetch("t"); got != want {
		d.t.Fatalf("the offset is %d, want %d", got, want)
	}
}

func TestResetsAndDeletionsAreKeptForSevenDays(t *testing.T) {
	d := newConsumerDriver(t, 1)
	ids, generation := d.stable(1)
	code(t, d.commit(ids[0], generation, "t", 5), nil)
	d.advance(time.Minute) // the member is gone
	d.setBy(1, "t", 5)
	d.keeps("")
	d.setBy(1, "t", 9)
	d.deleteOffsets("g", "t")
	d.setBy(1, "t", 3)
	d.deleteGroup("g")
	d.advance(undo.Retention - time.Hour)
	d.keeps("group_deleted t=3, offsets_set t=-1, offsets_deleted t=9, offsets_set t=5")
	d.advance(2 * time.Hour)
	d.keeps("")
}

func TestAConsumerThatAssignsByHandIsKeptOnlyAtFirst(t *testing.T) {
	d := newConsumerDriver(t, 1)
	for i := range int64(100) {
		d.setBy(1, "t", i/2)
		d.advance(5 * time.Minute)
	}
	if len(d.log) != 100+movesKept {
		t.Errorf("100 commits have written %d records", len(d.log))
	}
	d.setBy(1, "t", 40) // back
	for i := range int64(5) {
		d.setBy(1, "t", 41+i)
	}
	d.setBy(2, "t", 70) // another connection
	d.keeps("offsets_set t=" + strings.ReplaceAll("45 41 40 49 1 0 -1", " ", ", offsets_set t="))
}

func TestAToolThatGoesTopicByTopicMakesOneChange(t *testing.T) {
	d := newConsumerDriver(t, 1)
	d.grow("u", 1)
	d.setBy(1, "t", 1)
	d.setBy(2, "u", 2)
	d.setBy(3, "t", 9)
	d.deleteOffsets("g", "u")
	d.keeps("offsets_set t=1 u=2, offsets_set u=-1, offsets_set t=-1")
}

func TestNothingChangesUnlessItIsKept(t *testing.T) {
	for failAfter := range 2 {
		d := newConsumerDriver(t, 1)
		d.setBy(1, "t", 5)
		d.fail, d.failAfter = coordinator.ErrUnavailable, failAfter
		code(t, d.setBy(2, "t", 9), kerr.CoordinatorNotAvailable)
		d.fail, d.failAfter = coordinator.ErrUnavailable, failAfter
		code(t, d.deleteOffsets("g", "t").ErrorCode, kerr.CoordinatorNotAvailable)
		d.isAt(5)
	}
}

func TestNothingIsKeptBesideOlderNodes(t *testing.T) {
	d := newDriver(t)
	d.metadata(&meta.VersionRecord{Version: meta.Version2}, &meta.ClusterRecord{ID: "c"})
	d.grow("t", 1)
	d.setBy(1, "t", 5)
	d.isAt(5)
	d.deleteGroup("g")
	d.keeps("")
}

func TestOffsetsComeBackOnlyWithTheirOwnTopic(t *testing.T) {
	d := newConsumerDriver(t, 1)
	remove := func() []*meta.Topic {
		topic := d.s.image.Topics.ByName("t")
		d.metadata(&meta.RemoveTopicRecord{ID: topic.ID})
		return []*meta.Topic{topic}
	}
	d.setBy(1, "t", 5)
	deleted := remove()
	other, one := model.TopicID{9}, []model.NodeID{1}
	d.metadata(&meta.TopicRecord{ID: other, Name: "t"}, &meta.PartitionRecord{Topic: other, Partition: meta.Partition{Replicas: one, ISR: one, Leader: 1}})
	d.isAt(-1)
	d.apply(d.s.TopicsChanged(d.now, deleted))
	d.isAt(-1)
	d.setBy(2, "t", 7)
	d.apply(d.s.TopicsChanged(d.now, remove()))
	d.advance(time.Hour) // the group has expired
	d.grow("t", 1)
	d.reload().isAt(5) // a coordinator that has missed the news
	d.apply(d.s.TopicsChanged(d.now, nil))
	d.isAt(5)
	d.apply(d.s.TopicsChanged(d.now, deleted)) // news of the deletion that comes late
	d.isAt(5)
	d.keeps("topic_deleted t=7, offsets_set t=-1, offsets_set t=-1")
}

func TestTheNextCoordinatorMakesUpForAMissedDeletion(t *testing.T) {
	d := newConsumerDriver(t, 1)
	d.setBy(1, "t", 5)
	d.metadata(&meta.KeepTopicRecord{ID: idOfTopic("t")})
	d = d.reload()
	d.isAt(-1)
	d.keeps("topic_deleted t=5, offsets_set t=-1")
}
