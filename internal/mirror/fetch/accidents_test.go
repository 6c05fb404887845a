package fetch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

// These tests change the source in ways that a copy must not follow blindly.

const deleteRetention = time.Minute

func compacted(s *source) {
	s.settings = map[string]string{"cleanup.policy": "compact", "delete.retention.ms": "60000"}
}

// put writes a batch for each "key=value", or a tombstone for a key alone. producer makes them transactional unless it is 0.
func (l *sourceLog) put(producer model.ProducerID, pairs ...string) {
	for _, pair := range pairs {
		o := record.BuildOptions{BaseOffset: l.end, LeaderEpoch: l.epoch}
		if producer != 0 {
			o.Producer, o.Transactional = &record.Producer{ID: producer}, true
		}
		b := record.NewBuilder(o)
		if key, value, ok := strings.Cut(pair, "="); ok {
			b.Append(1000, []byte(key), []byte(value))
		} else {
			b.Append(1000, []byte(key), nil)
		}
		l.push(b.Build())
	}
}

func (l *sourceLog) mark(producer model.ProducerID, kind record.ControlType) {
	l.push(record.ControlBatch(record.Marker{Type: kind, Timestamp: 1000, ProducerID: producer}))
}

func (l *sourceLog) push(b record.Batch) {
	b.SetBaseOffset(l.end)
	b.SetLeaderEpoch(l.epoch)
	l.entries = append(l.entries, entry{l.end, l.end + 1, l.epoch, b})
	l.end++
}

// clean removes the batches at some offsets.
func (l *sourceLog) clean(offsets ...model.Offset) {
	l.entries = slices.DeleteFunc(l.entries, func(e entry) bool { return slices.Contains(offsets, e.base) })
}

func TestALostLogIsKeptUntilTheOperatorDecides(t *testing.T) {
	for name, c := range map[string]struct {
		epoch  model.LeaderEpoch
		values []string
	}{
		"emptied":                        {1, nil},
		"emptied, and written again":     {1, []string{"v", "w", "x", "y"}},
		"restored, and shorter":          {0, []string{"v"}},
		"restored, and written again":    {0, []string{"v", "w", "x", "y"}},
		"restored, and of the same size": {0, []string{"v", "w", "x"}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, abc, func(n *node) {
				n.do(controller.SetMirrorCheckpoint{Mirror: mirror, Checkpoint: &model.MirrorCheckpoint{
					Topics: model.MirrorCheckpointTopics{topicID: {Starts: []model.Offset{0}, Ends: []model.Offset{3}}},
				}})
				n.apart(0, func() { *n.log = sourceLog{epoch: c.epoch}; n.log.add(c.values...) })
				n.wantHalt("--truncate", 3)
				n.resume("--truncate")
				n.wantCopy()
				n.wantNotice("from offset 0 to 3 were truncated")
				if _, _, ok := n.metadata().Mirrors.ByName(mirror).Checkpoint.Bounds(topicID, 0); ok {
					t.Error("the checkpoint still has the lost records")
				}
			})
		})
	}
}

// The probe is then not out of range, and gets no batch.
func TestASourceThatIsOneRecordShortAndTellsNoEpochHalts(t *testing.T) {
	run(t, 1, func(s *source) { s.old = true; abc(s) }, func(n *node) {
		n.apart(0, func() { n.log.clean(2); n.log.end-- })
		n.wantHalt("--truncate", 3)
	})
}

func TestAPermissionThatIsNotNeededCoversNoLaterLoss(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		whole := *n.log
		n.apart(0, func() { *n.log = sourceLog{epoch: 1} })
		n.change(func() { *n.log = whole })
		n.resume("--truncate")
		n.wantCopy()
		n.apart(0, func() { *n.log = sourceLog{epoch: 1} })
		n.wantHalt("--truncate", 3)
	})
}

func TestAHaltedCopyOutlivesTheRetentionOfItsSource(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.source.restart(func() { n.source.down = true })
		pass(time.Minute)
		n.change(func() { n.source.down = false; *n.log = sourceLog{epoch: 1} })
		n.wantHalt("--truncate", 3)
		pass(8 * 24 * time.Hour)
		if state := n.state(); state.Start != 0 || state.End != 3 {
			t.Errorf("%+v", state)
		}
	})
}

func TestAGapInAnEmptyCopyLeavesANotice(t *testing.T) {
	run(t, 1, func(*source) {}, func(n *node) {
		n.apart(0, func() { n.log.add("a", "b", "c"); n.log.start = 2 })
		n.wantCopy()
		n.wantNotice("from offset 0 to 2")
	})
}

func TestAnOwnRetentionKeepsWhatTheSourceDeletes(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		want := func(end model.Offset) {
			t.Helper()
			if state := n.state(); state.Start != 0 || state.LastStable != end || !state.Verified {
				t.Fatalf("want 0 to %d: %+v, %+v", end, state, n.mirrored())
			}
		}
		n.alterSpec(func(s *model.MirrorSpec) { s.Settings = map[string]string{"retention.ms": "-1"} })
		n.change(func() { n.log.start = 3 })
		want(3)
		n.apart(0, func() { n.log.add("d"); n.log.write(record.BuildOptions{}, "e", "f"); n.log.start = 5 })
		n.wantHalt("--skip-gaps", 3)
		n.resume("--skip-gaps")
		want(6)
		// The abort marker falls into the gap, and the source is empty afterwards.
		n.change(func() { n.log.put(7, "k=aborted") })
		n.apart(0, func() { n.log.mark(7, record.ControlAbort); n.log.start = n.log.end })
		n.resume("--skip-gaps")
		want(8)
		n.wantNotice("from offset 6 to 7 were truncated")
		n.alterSpec(func(*model.MirrorSpec) {})
		pass(2 * time.Second)
		n.wantCopy()
	})
}

func TestAMissedTombstoneHalts(t *testing.T) {
	// A short time apart proves nothing: delete.retention.ms may have been lower meanwhile.
	for _, d := range []time.Duration{time.Second, 2 * deleteRetention} {
		run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "a=1", "k=1") }, func(n *node) {
			n.apart(d, func() { n.log.put(0, "k", "b=1"); n.log.clean(1, 2) })
			n.wantHalt("the deletion of the key at offset 1", 4)
			n.resume("")
			n.wantHalt("--recopy", 4)
			n.resume("--recopy")
			n.wantCopy()
			n.wantNotice("from offset 0 to 4 were truncated")
		})
	}
}

func TestAMissedTombstoneHaltsAlthoughNeitherSideCompactsAnyMore(t *testing.T) {
	for name, c := range map[string]struct{ before, retentionAfter string }{
		"the policy is changed":        {"compact", "60000"},
		"the retention is changed too": {"compact", "86400000"},
		"it compacts only while apart": {"delete", "60000"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(s *source) { compacted(s); s.settings["cleanup.policy"] = c.before }, func(n *node) {
				follow := func() {
					for name, value := range n.source.settings {
						n.apply(&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: topic}, Name: name, Value: value})
					}
				}
				follow()
				n.change(func() { n.log.put(0, "a=1", "k=1") })
				n.pause(true)
				n.change(func() {
					n.log.put(0, "k", "b=1")
					n.log.clean(1, 2)
					n.source.settings = map[string]string{"cleanup.policy": "delete", "delete.retention.ms": c.retentionAfter}
				})
				follow()
				n.apart(2*deleteRetention, func() {})
				n.pause(false)
				pass(4 * time.Second)
				n.wantHalt("the deletion of the key at offset 1", 4)
			})
		})
	}
}

// Redpanda leaves gaps in any topic, and may have no delete.retention.ms.
func TestGapsWithoutCompactionHaltNothing(t *testing.T) {
	run(t, 1, func(s *source) { s.settings = map[string]string{"cleanup.policy": "delete"}; abc(s) }, func(n *node) {
		for _, d := range []time.Duration{time.Minute, defaultDeleteRetention + time.Minute} {
			n.apart(d, func() { n.log.add("d", "e"); n.log.clean(n.log.end - 2) })
			n.wantCopy()
			n.change(func() {
				if audited := n.source.rereads > 0; audited != (d > defaultDeleteRetention) {
					t.Errorf("after %s: %d fetches", d, n.source.rereads)
				}
			})
		}
	})
}

func TestCompactionAloneHaltsNothing(t *testing.T) {
	run(t, 1, func(s *source) {
		compacted(s)
		s.logs[0].put(0, "replaced=1", "deleted=1", "kept=1", "back=1")
		s.logs[0].put(7, "aborted=1")
		s.logs[0].mark(7, record.ControlAbort)
	}, func(n *node) {
		n.apart(2*deleteRetention, func() {
			n.log.put(0, "replaced=2", "back", "replaced=3", "deleted", "back=2")
			n.log.clean(0, 1, 3, 4, 5, 6, 7)
		})
		n.wantCopy()
		n.wantNotice("")
	})
}

func TestAnAbortedRecordReplacesNoDeletedKey(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "k=1") }, func(n *node) {
		n.apart(2*deleteRetention, func() {
			n.log.put(0, "k")
			n.log.put(7, "k=aborted")
			n.log.mark(7, record.ControlAbort)
			n.log.clean(0, 1)
		})
		n.wantHalt("the deletion of the key at offset 0", 4)
	})
}

func TestADueAuditSurvivesItsLeader(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "k=1") }, func(n *node) {
		n.pause(true)
		n.source.change(func() { n.log.put(0, "k", "b=1"); n.log.clean(0, 1); n.source.delay = time.Second })
		n.pause(false)
		for n.state().End < 3 {
			pass(time.Second / 2)
		}
		if n.state().Verified {
			t.Error("verified before the audit")
		}
		for _, e := range []meta.MirrorEvent{meta.EventBeginPromotion, meta.EventAbortPromotion} { // replaces the task
			n.do(controller.ChangeMirrorState{Mirror: mirror, Event: e, Topics: []controller.ChangedTopic{{ID: topicID}}})
			pass(time.Millisecond)
		}
		pass(time.Minute)
		n.wantHalt("the deletion of the key at offset 0", 3)
	})
}

func TestASlowFirstCopyIsAudited(t *testing.T) {
	large := "=" + strings.Repeat("x", responseBytesMin)
	for _, deletes := range []bool{false, true} {
		run(t, 1, compacted, func(n *node) {
			n.alterSpec(func(s *model.MirrorSpec) { s.Rate = responseBytesMin / 100 })
			n.change(func() { n.log.put(0, "k"+large, "a"+large, "a"+large, "k", "b=1"); n.log.clean(1) })
			if deletes {
				n.change(func() { n.log.clean(0, 3) })
			}
			pass(20 * time.Minute)
			if deletes {
				n.wantHalt("the deletion of the key at offset 0", 5)
			} else {
				n.wantCopy()
			}
		})
	}
}

func TestAMirrorThatKeepsUpReadsNothingTwice(t *testing.T) {
	for _, policy := range []string{"compact", "delete"} {
		run(t, 1, func(s *source) { compacted(s); s.settings["cleanup.policy"] = policy; abc(s) }, func(n *node) {
			gap := func() { n.log.add("d", "e"); n.log.clean(n.log.end - 2) }
			n.change(gap)
			if policy == "delete" {
				n.apart(deleteRetention/2, gap)
			}
			n.wantCopy()
			n.change(func() {
				if n.source.rereads > 0 {
					t.Errorf("%s: %d fetches", policy, n.source.rereads)
				}
			})
		})
	}
}

func TestAnEpochThatIsCompactedAwayIsNoLoss(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "a=1"); s.logs[0].elect(1); s.logs[0].put(0, "k=1") }, func(n *node) {
		n.apart(0, func() { n.log.elect(2); n.log.put(0, "k=2"); n.log.clean(1) })
		n.wantCopy()
		n.wantNotice("")
	})
}

// The source loses a tombstone, writes other records at its offset, and compacts them away.
func TestALossIsNotTakenForCompaction(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "k=1", "k") }, func(n *node) {
		n.apart(0, func() { n.log.elect(1); n.log.began = 1; n.log.put(0, "a=1", "a=2"); n.log.clean(1) })
		n.wantHalt("--truncate", 2)
		n.resume("--truncate")
		n.wantCopy()
		n.wantNotice("from offset 1 to 2 were truncated")
	})
}

func TestKeysThatOnlyTheCopyKeepsAreInDoubtAfterALongTimeApart(t *testing.T) {
	for apart, notice := range map[time.Duration]string{time.Second: "", 2 * deleteRetention: rules.UncheckableNotice} {
		run(t, 1, func(s *source) { compacted(s); s.logs[0].put(0, "k=1", "a=1") }, func(n *node) {
			n.do(controller.AlterConfigs{Resources: []controller.AlterResource{{
				Resource: meta.Resource{Type: meta.TopicResource, Name: topic},
				Ops:      []controller.ConfigOp{{Name: "cleanup.policy", Op: controller.SetConfig, Value: new("compact,delete")}},
			}}})
			n.alterSpec(func(s *model.MirrorSpec) { s.Settings = map[string]string{"retention.ms": "-1"} })
			n.apart(apart, func() { n.log.put(0, "k", "b=1"); n.log.clean(2); n.log.start = 1 })
			n.wantNotice(notice)
		})
	}
}

func TestAHaltReplacesTheLastError(t *testing.T) {
	run(t, 1, abc, func(n *node) {
		n.source.restart(func() { n.source.down = true })
		pass(4 * time.Second)
		n.do(controller.AlterMirroredLogs{Node: model.NoNode, Changes: []controller.MirroredLogChange{{Topic: topicID, Halt: new("deleted")}}})
		pass(4 * time.Second)
		n.wantHalt("deleted", 3)
	})
}

// A topic in a drill keeps its part of the checkpoint, whose time advances with the other topics.
func TestAMarkerThatIsMissedWhileATopicIsHeldCommitsNothing(t *testing.T) {
	run(t, 1, func(s *source) { compacted(s); s.logs[0].put(7, "k=aborted") }, func(n *node) {
		enter := func(e meta.MirrorEvent) {
			n.do(controller.ChangeMirrorState{Mirror: mirror, Event: e, Topics: []controller.ChangedTopic{{ID: topicID}}})
			pass(4 * time.Second)
		}
		n.do(controller.SetMirrorCheckpoint{Mirror: mirror, Checkpoint: &model.MirrorCheckpoint{
			Topics: model.MirrorCheckpointTopics{topicID: {Starts: []model.Offset{0}, Ends: []model.Offset{1}}},
		}})
		enter(meta.EventBeginPromotion)
		n.change(func() {
			n.log.mark(7, record.ControlAbort)
			n.log.put(7, "other=1")
			n.log.mark(7, record.ControlCommit)
			n.log.clean(0, 1)
		})
		pass(2 * deleteRetention)
		n.do(controller.SetMirrorCheckpoint{
			Mirror: mirror, Held: []model.TopicID{topicID}, Checkpoint: &model.MirrorCheckpoint{Time: model.TimestampOf(time.Now())},
		})
		enter(meta.EventAbortPromotion)
		if got := n.committed(); !slices.Equal(got, []model.Offset{2}) {
			t.Errorf("%v are committed", got)
		}
	})
}
