package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/coordinator/group"
	"github.com/chronik/chronik/internal/model"
)

// member is a client in the group, from its start to its end. A Streams task counts as the
// partition that it reads.
type member struct {
	c        *cluster
	seat     *seat
	name     string
	protocol protocol
	// work is what it does with its partitions, again and again.
	work func()

	id    string
	epoch int32 // or generation
	// assigned is what it was last told to have. holds is what it works on: that, and what it has
	// not given up yet.
	assigned []model.TopicPartition
	holds    map[model.TopicPartition]stamp
	// busyUntil is when it can next give partitions up. Its heartbeats go on meanwhile.
	busyUntil time.Duration
	// committed is when a commit of its was last taken.
	committed time.Duration

	coordinator, commits contact
	// sent numbers its requests, and arrived is the highest number that a coordinator has seen.
	sent, arrived int
	// reached is the leader epoch of the newest coordinator that has seen one.
	reached model.LeaderEpoch
	// unsure: it may have missed an answer, so its next heartbeat says everything.
	unsure bool

	hangs         int // how often it has: what it planned before does not happen
	leaving, gone bool
}

// protocol is how a member talks to its coordinator.
type protocol interface {
	// talk sends the request that is due. The answer leads to the member's next step.
	talk()
	// leave says that the member goes, and ends it.
	leave()
}

func newMember(s *seat, name string) *member {
	c := s.c
	m := &member{c: c, seat: s, name: name, id: name, holds: map[model.TopicPartition]stamp{}}
	m.coordinator = contact{c: c, gone: &m.gone, partition: c.offsets}
	m.commits, m.work = m.coordinator, m.commit
	switch kind := c.plan.group.kind; {
	case kind == shareGroup:
		m.protocol, m.work = newShareMember(m), newShareConsumer(m).poll
	case kind == streamsGroup:
		m.protocol = newStreamsMember(m)
	case s.classic:
		m.protocol = newClassicMember(m)
	default:
		m.protocol = newConsumerMember(m)
	}
	c.checkers.Owners.members = append(c.checkers.Owners.members, m)
	return m
}

// run starts the member, or has it go on after it hung. It does not know how long that was.
func (m *member) run() {
	m.keepWorking()
	m.step()
}

func (m *member) keepWorking() {
	if m.c.w.now > m.c.plan.faultsEnd+recoveryMax-time.Second {
		return // replicas are compared in the end, and have to come to rest
	}
	m.work()
	pace := m.c.plan.group.pace
	if m.c.healing {
		pace = max(pace, 400*time.Millisecond) // most of a run's time, and little happens
	}
	m.after(m.c.w.between(pace/2, pace*3/2), m.keepWorking)
}

func (m *member) step() {
	switch {
	case m.c.healing && m.seat.member != m:
		m.end("is stopped") // two of one instance would fence each other for ever
	case m.leaving:
		m.dropAll()
		m.protocol.leave()
	default:
		if !m.busy() && m.revoking() {
			maps.DeleteFunc(m.holds, func(p model.TopicPartition, _ stamp) bool { return !slices.Contains(m.assigned, p) })
			m.note("keeps only %v", m.assigned)
		}
		m.protocol.talk()
	}
}

// after does something later, unless the member has ended or hung by then.
func (m *member) after(d time.Duration, do func()) {
	hangs := m.hangs
	m.c.w.after(d, func() {
		if !m.gone && m.hangs == hangs {
			do()
		}
	})
}

func (m *member) hang(during time.Duration) {
	m.note("hangs for %s", during.Round(time.Millisecond))
	m.hangs++
	m.coordinator.abandon()
	m.commits.abandon()
	m.after(during, m.run)
}

func (m *member) end(how string) {
	m.note("%s", how)
	m.gone = true
	m.dropAll()
	if m.seat.member == m {
		m.seat.vacated()
	}
}

func (m *member) busy() bool     { return m.c.w.now < m.busyUntil }
func (m *member) revoking() bool { return len(m.holds) > len(m.assigned) }

func (m *member) held() []model.TopicPartition {
	return slices.SortedFunc(maps.Keys(m.holds), comparePartitions)
}

// take begins to work on new partitions at once. Giving up the others takes a while.
func (m *member) take(assigned []model.TopicPartition, at stamp) {
	c := m.c
	m.note("is given %v in epoch %d", assigned, m.epoch)
	c.stats.Assignments++
	m.assigned = assigned
	for _, p := range assigned {
		m.holds[p] = at
	}
	if m.revoking() && !m.busy() {
		m.busyUntil = c.w.now + c.w.skewed(0, c.plan.group.rebalance/3)
	}
	c.checkers.Owners.given(c.checkers, m, at)
}

func (m *member) dropAll() {
	m.assigned = nil
	clear(m.holds)
}

// refused does what clients of all protocols do about an error that asking again does not mend.
func (m *member) refused(code *kerr.Error) {
	switch code {
	case kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.IllegalGeneration:
		m.note("is fenced: %s", code.Message)
		m.c.stats.FencedMembers++
		m.dropAll()
		m.epoch = 0
		m.after(m.c.retryPause(), m.step)
	case kerr.FencedInstanceID, kerr.UnreleasedInstanceID, kerr.GroupIDNotFound:
		m.end("gives up: " + code.Message)
	default:
		m.c.checkers.fail("MembersAreServed", "member %s keeps to the protocol, and is told %s", m.name, code.Message)
	}
}

// reply is a coordinator's answer to a member.
type reply struct {
	response any
	code     *kerr.Error
	at       stamp
}

// ask has the coordinator decide a request, which is made anew for each attempt.
func (m *member) ask(request func() service, done func(reply)) {
	m.coordinator.ask(func(int64) service {
		m.sent++
		serve, number, id := request(), m.sent, m.id
		return func(dst *process, answer func(any)) {
			s := dst.groups
			if refusal := s.refusal(); refusal != nil {
				answer(refusal)
				return
			}
			at, written := m.arrives(id, number, s.epoch), s.written
			serve(dst, func(response any) {
				if code := codeIn(response); code != nil && passes(code) {
					answer(code)
				} else {
					answer(reply{response, code, at})
				}
			})
			if s.written > written {
				m.c.ambush(onAssigned, dst.node, s.partition)
			}
		}
	}, func(answer any) { done(answer.(reply)) })
}

// arrives stamps a request that a coordinator takes. The protocols give a coordinator no way to see
// that the member has sent a newer request since, or has talked to a newer coordinator. Either may
// leave the member with partitions that are no longer its own.
func (m *member) arrives(id string, number int, at model.LeaderEpoch) stamp {
	owners := m.c.checkers.Owners
	now := owners.stamp()
	if number < m.arrived || at < m.reached {
		m.note("has a request arrive out of order")
		owners.excuse(id)
		m.unsure = true
		m.seat.reasons++
	}
	m.arrived, m.reached = max(m.arrived, number), max(m.reached, at)
	return now
}

// commit commits an offset for one of its partitions. Now and then it gives the last commit up.
func (m *member) commit() {
	c := m.c
	if len(m.holds) == 0 || m.commits.asking && !c.w.chance(0.2) {
		return
	}
	m.commits.abandon()
	p := pick(c.w.rng, m.held()...)
	r := kmsg.NewPtrOffsetCommitRequest()
	r.Version, r.Group, r.MemberID, r.InstanceID, r.Generation = 9, groupID, m.id, m.seat.instance, m.epoch
	r.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic: p.Topic, TopicID: c.inputs.byName(p.Topic).id,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: int32(p.Partition), Offset: c.checkers.Owners.commits(m, p)}},
	}}
	send := func(dst *process, answer func(any)) {
		groupService((*group.Groups).CommitOffsets, r)(dst, func(response any) { answer(codeIn(response)) })
	}
	if !c.healing && c.w.chance(c.plan.requests.copied) {
		// A copy from a broken connection arrives when the partition may be another member's.
		c.w.after(c.w.between(0, 3*time.Second), func() {
			c.nodes[c.leaderAsToldBy(c.randomNode().index, c.offsets)].deliver(func(dst *process) { send(dst, func(any) {}) })
		})
	}
	m.commits.ask(func(int64) service { return send }, func(answer any) {
		if answer.(*kerr.Error) != nil {
			c.stats.RefusedCommits++
			return
		}
		c.stats.OffsetCommits++
		m.committed = c.w.now
	})
}

func (m *member) client() group.Client { return group.Client{ID: m.name, Host: "/" + m.seat.name} }

func (m *member) note(format string, args ...any) {
	m.c.w.note(-1, "member "+m.name+" "+fmt.Sprintf(format, args...))
}
