package fetch

import (
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

func TestOnlyAGapThatRetentionExplainsIsSkipped(t *testing.T) {
	for _, c := range []struct {
		name, age, bytes string
		own              bool
		apart            time.Duration
		halts            bool
	}{
		{name: "too old", age: "60000", bytes: "-1", apart: time.Hour},
		{name: "too young", age: "7200000", bytes: "-1", apart: time.Hour, halts: true},
		{name: "too large", age: "-1", bytes: "100"},
		{name: "too small", age: "-1", bytes: "1000", halts: true},
		{name: "too old only for the source", age: "60000", bytes: "-1", own: true, apart: time.Hour, halts: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			run(t, 1, func(s *source) {
				abc(s)
				s.settings = map[string]string{"cleanup.policy": "delete", "retention.ms": c.age, "retention.bytes": c.bytes}
			}, func(n *node) {
				if c.own {
					n.alterSpec(func(s *model.MirrorSpec) { s.Settings = map[string]string{"retention.ms": "604800000"} })
				}
				n.apart(c.apart, func() { n.log.add("d", "e", "f"); n.log.start = 4 })
				if c.halts {
					n.wantHalt("from offset 3 to 4", 3)
				} else {
					n.wantCopy()
				}
				n.wantNotice("")
			})
		})
	}
}

func TestAnAbsentTopicIsLeftToTheController(t *testing.T) {
	for want, change := range map[string]func(*source){
		Absent: func(s *source) { s.id = model.TopicID{2} },
		"the partition does not exist at the source": func(s *source) { s.logs = nil },
	} {
		run(t, 1, abc, func(n *node) {
			n.source.restart(func() { change(n.source) })
			pass(time.Minute)
			if state := n.state(); state.Error != want || state.End != 3 || state.Verified || n.mirrored().Halt != "" {
				t.Errorf("%+v, %+v", state, n.mirrored())
			}
		})
	}
}

func TestTheLagOutlastsItsLeader(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.do(controller.SetMirrorCheckpoint{Mirror: mirror, Checkpoint: &model.MirrorCheckpoint{
			Time: model.TimestampOf(time.Now()) + 1, Topics: model.MirrorCheckpointTopics{topicID: {Starts: []model.Offset{0}, Ends: []model.Offset{3}}},
		}})
		n.source.restart(func() { n.source.down = true })
		pass(time.Minute)
		next := New(n.Options)
		next.updateTasks(n.metadata())
		if lag := next.Local()[0].Lag; lag < 59*time.Second || lag > time.Minute {
			t.Errorf("the lag is %s", lag)
		}
	})
}

// The copy was behind for longer than the retention, which says nothing about the age of the records that are gone.
func TestAGapThatRetentionOnlyMayExplainLeavesANotice(t *testing.T) {
	for _, remaining := range [][]string{nil, {"young"}} {
		run(t, 1, func(s *source) {
			abc(s)
			s.settings = map[string]string{"cleanup.policy": "delete", "retention.ms": "60000", "retention.bytes": "-1"}
		}, func(n *node) {
			n.pause(true)
			pass(time.Hour)
			n.change(func() { n.log.add("erased"); n.log.add(remaining...); n.log.start = 4 })
			n.pause(false)
			pass(4 * time.Second)
			n.wantCopy()
			n.wantNotice("from 3 to 4 were gone at the source")
		})
	}
}
