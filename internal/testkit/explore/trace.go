package explore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// trace describes the events of a path, each with its consequences.
func (s *search) trace(path []uint16) []string {
	w := s.world
	here, _ := w.begin()
	var lines []string
	for _, i := range path {
		here, lines = w.describeForced(here, lines)
		e := w.events(&here, nil)[i]
		here, lines = w.describeStep(here, e, lines)
	}
	_, lines = w.describeForced(here, lines)
	return lines
}

// describeForced describes the events that follow without a choice.
func (w *world) describeForced(here state, lines []string) (state, []string) {
	for {
		e, forced := w.forced(&here)
		if !forced {
			return here, lines
		}
		here, lines = w.describeStep(here, e, lines)
	}
}

func (w *world) describeStep(here state, e event, lines []string) (state, []string) {
	next, violation := w.after(here, e)
	line := w.describeEvent(&here, e)
	if violation == nil {
		line += w.describeConsequences(&here, &next)
	}
	return next, append(lines, line)
}

func (w *world) describeEvent(s *state, e event) string {
	switch e.kind {
	case atBroker:
		return fmt.Sprintf("broker %d %s", e.node, w.describeBrokerEvent(s, e))
	case delivers:
		p := w.packets.get(e.what.arg)
		return fmt.Sprintf("broker %d receives from %d: %s", e.node, e.what.peer, describePacket(&p))
	case decides:
		c := w.meta.commands.get(e.arg).(controller.AlterISR)
		change := &c.Changes[0]
		return fmt.Sprintf("the controller decides on broker %d's proposal of %v (lost %v), made in leader epoch %d, partition epoch %d",
			c.Node, change.ISR, change.Lost, change.LeaderEpoch, change.PartitionEpoch)
	case elects:
		c := w.meta.commands.get(e.arg).(controller.ElectLeaders)
		return fmt.Sprintf("the controller elects broker %d after leader epoch %d", c.Elections[0].Leader, c.Elections[0].LeaderEpoch)
	case hears:
		c := w.controls.get(s.control)
		a := w.meta.answers.get(c.answers[e.node] - 1).Items[0]
		return fmt.Sprintf("the controller hears broker %d: normal in %d, log end %d", e.node, a.NormalEpoch, a.LogEnd)
	case fences:
		return fmt.Sprintf("the controller fences broker %d", e.node)
	case unfences:
		return fmt.Sprintf("the controller unfences broker %d", e.node)
	case configures:
		return fmt.Sprintf("min.insync.replicas becomes %d", e.arg)
	case asksBacking:
		return describeRound(e)
	case expires:
		return "the oldest promise runs out"
	case holds:
		return "delay: " + describeLane(1<<e.arg)
	default:
		panic("explore: unknown event")
	}
}

func describeLane(l lanes) string {
	for n := range model.NodeID(brokers) {
		for peer := range model.NodeID(brokers) {
			switch l {
			case lane(laneNetwork, n, peer):
				return fmt.Sprintf("messages from %d to %d wait", n, peer)
			case lane(lanePush, n, peer):
				return fmt.Sprintf("broker %d delays sending to %d", n, peer)
			}
		}
		switch l {
		case lane(laneDisk, n, 0):
			return fmt.Sprintf("the disk of broker %d waits", n)
		case lane(laneSync, n, 0):
			return fmt.Sprintf("broker %d delays the sync of its log", n)
		case lane(laneMetadata, n, 0):
			return fmt.Sprintf("broker %d delays applying the metadata", n)
		case lane(laneQuestion, n, 0):
			return fmt.Sprintf("the question to broker %d waits", n)
		case lane(laneAnswer, n, 0):
			return fmt.Sprintf("the answer of broker %d waits", n)
		case lane(laneProposals, n, 0):
			return fmt.Sprintf("the proposals of broker %d wait", n)
		case lane(laneUnfence, n, 0):
			return fmt.Sprintf("broker %d is not unfenced yet", n)
		}
	}
	return "the election's end waits"
}

func (w *world) describeBrokerEvent(s *state, e event) string {
	h := e.what
	switch h.kind {
	case starts:
		return "starts, and registers"
	case applies:
		return "applies the metadata: " + w.describeVersion(w.logs.get(s.log)[h.arg])
	case appends:
		return fmt.Sprintf("appends record %d", h.arg)
	case pushes:
		return fmt.Sprintf("sends to %d", h.peer)
	case operates:
		o := w.broker(s, model.NodeID(e.node)).ops[0]
		if o.kind == replica.SaveNormal {
			return fmt.Sprintf("has its normal epoch %d on disk", o.epoch)
		}
		return fmt.Sprintf("has truncated its log to %d", o.offset)
	case syncs:
		return "syncs its log"
	case asked:
		return fmt.Sprintf("is asked in the election of epoch %d", h.arg)
	case lags:
		return fmt.Sprintf("finds that %d lags", h.peer)
	case retries:
		return "repeats its proposal"
	case reconnects:
		return "has a new connection to its leader"
	case crashes:
		return "is killed"
	case losesPower:
		return fmt.Sprintf("loses power, and its log from %d on", h.arg)
	case empties:
		return "gets an empty disk"
	case receives:
		return "receives"
	default:
		panic("explore: unknown broker event")
	}
}

func describePacket(p *packet) string {
	m := &p.Message
	switch m.Kind {
	case replica.Position:
		return fmt.Sprintf("position %d after epoch %d (epoch %d, stream %v)", m.End, m.LastEpoch, m.Epoch, m.Stream)
	case replica.Diverged:
		return fmt.Sprintf("diverged, epoch %d ends at %d (epoch %d, stream %v)", m.LastEpoch, m.End, m.Epoch, m.Stream)
	case replica.Agreed:
		return fmt.Sprintf("agreed up to %d, elected at %d (epoch %d, stream %v)", m.End, m.ElectedEnd, m.Epoch, m.Stream)
	case replica.Ack:
		return fmt.Sprintf("acknowledged up to %d, normal %t (epoch %d, stream %v)", m.End, m.Normal, m.Epoch, m.Stream)
	case replica.Data:
		what := "no record"
		if p.hasEntry {
			what = fmt.Sprintf("record %d of epoch %d at %d", p.entry.value, p.entry.epoch, m.End)
		}
		return fmt.Sprintf("%s, high watermark %d (epoch %d, stream %v)", what, m.HighWatermark, m.Epoch, m.Stream)
	default:
		panic("explore: unknown message")
	}
}

func (w *world) describeVersion(r ref) string {
	v := w.meta.versions.get(r)
	leader := "no leader"
	if v.partition.Leader != model.NoNode {
		leader = fmt.Sprintf("leader %d", v.partition.Leader)
	}
	return fmt.Sprintf("%s, leader epoch %d, partition epoch %d, in sync %v, lost %v, min.insync.replicas %d",
		leader, v.partition.LeaderEpoch, v.partition.PartitionEpoch, v.partition.ISR, v.partition.Lost, v.minInsync)
}

// describeConsequences describes what an event has changed: the metadata, committed records, proposals and replicas.
func (w *world) describeConsequences(before, after *state) string {
	var b strings.Builder
	if now := w.newest(after); now != w.newest(before) {
		fmt.Fprintf(&b, "\n      metadata: %s", w.describeVersion(now))
	}
	had := len(w.histories.get(before.history).committed)
	for at, c := range w.histories.get(after.history).committed {
		if at >= had {
			fmt.Fprintf(&b, "\n      record %d is committed at %d, in epoch %d", c.value, at, c.in)
		}
	}
	old := w.controls.get(before.control).proposals
	for _, p := range w.controls.get(after.control).proposals {
		if !slices.Contains(old, p) {
			c := w.meta.commands.get(p).(controller.AlterISR)
			fmt.Fprintf(&b, "\n      broker %d proposes %v, lost %v", c.Node, c.Changes[0].ISR, c.Changes[0].Lost)
		}
	}
	for n := range model.NodeID(brokers) {
		if before.brokers[n] == after.brokers[n] {
			continue
		}
		if now := w.broker(after, n); now.up() {
			fmt.Fprintf(&b, "\n      %d: %v %s", n, now.log.entries, now.machine)
		}
	}
	return b.String()
}
