package group

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
	"github.com/chronik/chronik/internal/settings"
)

// application is the state of a Streams group (KIP-1071). It goes the way of a consumer group,
// with a topology in place of subscriptions and tasks in place of partitions.
type application struct {
	s        *Groups
	id       string
	recorded bool
	epochs
	charter
	// topology is nil only if its record could not be read. The group has no members then.
	topology *topology.Topology
	members  map[string]*thread

	// These follow from the topology and the members.

	parts   map[string]int      // the index of each subtopology
	readers map[string][]string // the subtopologies that read a topic
	static  map[string]*thread
	// holders are the members that have a task in any role, or have yet to give it up.
	// Invariant: it is active on one of them at most.
	holders map[tasks.Task][]*thread

	// These are in memory only.

	ground ground
	// directory is nil when it has to be made anew.
	directory *directory
	// gatherUntil is when the initial delay ends.
	gatherUntil time.Time
	// idle has since when nobody runs a task, for the history.
	idle map[tasks.Task]time.Time
}

// charter is what the group's own record has beside the epoch.
type charter struct {
	premises
	// emptySince is when the last member has left.
	emptySince time.Time
	// shutdownBy is the member that has asked all to stop. It holds until the group is empty.
	shutdownBy string
}

// thread is a member. Its traits, its target and its duties each have a record.
type thread struct {
	id string
	// traits are nil only while the log is read.
	*traits
	target tasks.Assignment
	duties
	recovery
}

// traits are what a member has said of itself.
type traits struct {
	instance, rack, process string
	client                  Client
	rebalanceTimeout        time.Duration
	topologyEpoch           int32
	endpoint                *endpoint
	tags                    map[string]string
	// reports: it has joined with task offsets. Kafka Streams does so from 4.4 on.
	reports bool
}

func newApplication(s *Groups, id string) *application {
	return &application{
		s: s, id: id, epochs: epochs{epoch: firstEpoch, assignmentEpoch: firstEpoch},
		members: make(map[string]*thread), static: make(map[string]*thread),
		holders: make(map[tasks.Task][]*thread), idle: make(map[tasks.Task]time.Time),
	}
}

// applicationOf is nil where there is no such Streams group.
func (s *Groups) applicationOf(id string) *application {
	a, _ := s.managedOf(id, Streams).(*application)
	return a
}

func (a *application) exists() bool { return a.recorded }

func (a *application) settings() *settings.StreamsValues { return &a.s.settingsOf(a.id).Streams }

// sorted are the members by id, so that decisions do not depend on a map's order.
func (a *application) sorted() []*thread {
	return slices.SortedFunc(maps.Values(a.members), func(m, n *thread) int { return strings.Compare(m.id, n.id) })
}

func (a *application) summary() Summary {
	return Summary{ID: a.id, Type: Streams, State: a.state(), Epoch: a.epoch, Members: len(a.members)}
}

func (a *application) state() string {
	switch {
	case len(a.members) == 0:
		return Empty.String()
	case a.validated == notValidated:
		return "NotReady"
	case a.assigning():
		return "Assigning"
	}
	for _, m := range a.members {
		if !a.arrived(m) {
			return "Reconciling"
		}
	}
	return Stable.String()
}

func (a *application) arrived(m *thread) bool {
	return m.state == reconciled && m.epoch == a.assignmentEpoch
}

// stale reports whether a member runs an older topology, in which tasks may mean something else.
func (a *application) stale(m *thread) bool { return m.topologyEpoch < a.topology.Epoch }

func (a *application) setTopology(t *topology.Topology) {
	a.topology, a.ground = t, ground{names: topology.Topics(t)}
	a.parts, a.readers = make(map[string]int), make(map[string][]string)
	for i, s := range t.Subtopologies {
		a.parts[s.SubtopologyID] = i
		for _, name := range topology.Inputs(&s) {
			a.readers[name] = append(a.readers[name], s.SubtopologyID)
		}
	}
}

func (a *application) setTraits(m *thread, t *traits) {
	if m.traits != nil && a.static[m.instance] == m {
		delete(a.static, m.instance)
	}
	if m.traits, a.directory = t, nil; t != nil && t.instance != "" {
		a.static[t.instance] = m
	}
}

func (a *application) setDuties(m *thread, d duties) {
	if m.traits != nil && m.endpoint != nil && !d.assigned.Equal(m.assigned) {
		a.directory = nil
	}
	for _, t := range m.held() {
		if a.holders[t] = slices.DeleteFunc(a.holders[t], func(h *thread) bool { return h == m }); len(a.holders[t]) == 0 {
			delete(a.holders, t)
		}
	}
	m.duties = d
	for _, t := range m.held() {
		a.holders[t] = append(a.holders[t], m)
	}
}

func (a *application) forget(m *thread) {
	a.setTraits(m, nil)
	a.setDuties(m, duties{})
	delete(a.members, m.id)
	a.s.due.Cancel(a.deadline(sessionEnds, m))
	a.s.due.Cancel(a.deadline(joinEnds, m))
}

// noting writes records, and then remembers why.
func (a *application) noting(now time.Time, change history.Change, records ...coordinator.Record) outcome {
	return outcome{Records: records, Then: func() outcome {
		a.s.note(now, a.id, change)
		a.settle(now)
		return outcome{}
	}}
}

func (a *application) settle(now time.Time) {
	a.s.settle(now, a.id)
	if !a.s.historyOf(a.id).Open() {
		clear(a.idle)
	}
}

func (m *thread) causes(cause history.Cause, detail string) history.Change {
	return by(cause, m.id, m.instance, m.client, detail)
}
