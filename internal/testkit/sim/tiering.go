package sim

import (
	"fmt"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/bucket/restorepoint/rules"
	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// This file carries out the decisions of package policy, as packages tiering and partition do.

const (
	// tieringInterval is how often a leader looks at its partitions.
	tieringInterval = 100 * time.Millisecond
	// commitTimeout is how long a node waits for its command to show in the image.
	commitTimeout = 500 * time.Millisecond
	bucketID      = "simulated"
)

// copier is what a leader remembers about copying a partition.
type copier struct {
	busy bool
	// After it has sent a commit, it waits until the image has that generation, or until a time.
	awaits int64
	until  time.Duration
	// uploaded names the objects that it has last begun to write.
	uploaded rules.LogObject
}

// beginTiering starts a process's timers for tiered storage.
func (p *process) beginTiering() {
	node := &p.c.plan.tiered.node
	p.every(0, tieringInterval, p.tendLogs)
	p.every(0, node.SweepInterval, p.maybeSweep)
	if node.LagMax >= 0 {
		p.every(0, node.LagMax/2, p.maybeTakePoint)
	}
}

// followStart moves the start of a replica's log to where the metadata has it.
func (p *process) followStart(i int, topic *meta.Topic, view *replica.View) {
	h := p.replicas[i]
	view.Decisions.Start = max(topic.StartOf(0), topic.RemoteOf(0).LocalStart)
	// A leader refills its log from the store. In every third epoch it stands for one that goes on without the store.
	if view.Leader == p.node.id() && view.LeaderEpoch%3 != 0 && replica.LacksRemote(h.log, topic.StartOf(0), topic.RemoteOf(0)) {
		p.refill(i, topic)
		p.c.checkers.partitions[i].regain(view.LeaderEpoch, h.log)
	}
	plan := replica.PlanStart(p.node.id(), view, h.log, topic.StartOf(0), topic.RemoteOf(0))
	if plan.StartOver {
		p.w.note(p.node.index, "partition %d: skips from %d to %d", int64(i), int64(h.log.EndOffset()), int64(plan.Start))
		h.log.startOver(plan.Start, nil)
		h.machine.StartedOver()
		h.hw, p.node.disk.highWatermarks[i] = plan.Start, plan.Start
		p.c.checkers.Tiers.skipped(p.c.checkers, i, plan.Start)
	} else {
		h.log.advanceStart(plan.Start)
	}
	p.c.checkers.Tiers.checkLocalStart(p.c.checkers, p.node.index, i, h.log.start)
}

// refill gives an elected replica the records of the remote log, at once. The simulated store has no tails.
func (p *process) refill(i int, topic *meta.Topic) {
	h, remote := p.replicas[i], topic.RemoteOf(0)
	plan := replica.PlanRefill(h.log, topic.StartOf(0), remote)
	p.w.note(p.node.index, "partition %d: refills from %d to %d", int64(i), int64(plan.Start), int64(remote.End))
	if plan.StartOver {
		h.log.startOver(plan.Start, nil)
		p.c.checkers.Tiers.skipped(p.c.checkers, i, plan.Start)
	} else {
		h.log.truncate(plan.Start)
	}
	h.machine.CutDone()
	for _, o := range p.c.store.partsOf(remote) {
		for _, b := range o.batches {
			if b.NextOffset() > plan.Start {
				h.log.appendFollower(b)
			}
		}
	}
	h.log.synced = h.log.EndOffset()
	h.machine.Refilled(remote.End)
	h.hw, p.node.disk.highWatermarks[i] = h.log.EndOffset(), h.log.EndOffset()
}

// tendLogs applies retention to the partitions that the node leads, and copies them.
func (p *process) tendLogs() {
	for i, h := range p.replicas {
		if h == nil || p.dead {
			continue
		}
		epoch, leads := h.machine.Leads()
		if !leads {
			continue
		}
		topic := p.image.Topics.ByName(p.c.topics[i])
		s, t := p.tierSettings(p.image, i), p.tiers(h, topic)
		now := model.TimestampOf(p.clock())
		p.applyRetention(i, &s, &t, now)
		start, due := tierpolicy.LocalStart(&s, &t, now)
		if start > t.Remote.LocalStart {
			p.advanceLocalStart(topic, start)
		}
		if c := &h.copier; p.image.Bucket.ID != "" && !c.busy && (t.Remote.Generation >= c.awaits || p.w.now >= c.until) {
			name := rules.LogObject{
				Folder: bucketID, Topic: topic.ID, Generation: t.Remote.Generation + 1, LeaderEpoch: epoch, Index: p.image.Index,
			}
			l := h.policyLog(&t, name)
			l.Due, l.Phase = due, uint32(i*7919)
			(&upload{p: p, h: h, partition: i, name: name, from: t.Remote, plan: tierpolicy.Decide(&s, &l, now)}).begin()
		}
	}
}

func (p *process) tierSettings(image *meta.Image, i int) tierpolicy.Settings {
	values := p.valuesOf(image, i)
	return tierpolicy.SettingsOf(&values, i >= p.c.plan.partitions, &p.c.plan.tiered.node)
}

// tiers describes a replica's log. Where its segments end depends on the node, as replicas roll at different offsets.
func (p *process) tiers(h *hostedReplica, topic *meta.Topic) tierpolicy.Tiers {
	t := tierpolicy.Tiers{Remote: topic.RemoteOf(0), Start: topic.StartOf(0)}
	t.LocalStart = max(t.Start, t.Remote.LocalStart, h.log.start)
	t.Committed = max(h.machine.HighWatermark(), t.LocalStart)
	length := model.Offset(p.c.plan.tiered.segmentOffsets)
	number := func(o model.Offset) model.Offset { return (o + model.Offset(3*p.node.index)) / length }
	for k, b := range h.log.batches {
		if k == 0 || number(b.BaseOffset()) != number(h.log.batches[k-1].BaseOffset()) {
			t.Segments = append(t.Segments, tierpolicy.Span{})
		}
		s := &t.Segments[len(t.Segments)-1]
		s.End, s.Bytes, s.Newest = b.NextOffset(), s.Bytes+int64(len(b)), max(s.Newest, b.MaxTimestamp())
	}
	t.UncopiedBytes = bytesOf(h.log.between(t.Remote.End, h.log.EndOffset()))
	return t
}

func (h *hostedReplica) policyLog(t *tierpolicy.Tiers, next rules.LogObject) tierpolicy.Log {
	l := tierpolicy.Log{
		Remote: t.Remote, Start: t.Start, LocalStart: t.LocalStart, Stable: max(h.log.producers.Unstable().LastStable(t.Committed), t.LocalStart),
		Diverged: h.log.EndOffset() < t.Remote.End || replica.Diverges(h.log, t.Remote, t.Remote.End),
		Uploaded: h.copier.uploaded.Generation == next.Generation && h.copier.uploaded.LeaderEpoch == next.LeaderEpoch,
	}
	for _, s := range t.Segments[:max(len(t.Segments)-1, 0)] {
		if s.End <= l.Stable {
			l.Sealed = s.End
		}
	}
	l.WaitingBytes = bytesOf(h.log.between(l.From(), l.Stable))
	if t.Remote.Compacted {
		l.CopiedBytes = bytesOf(h.log.between(t.Start, t.Remote.End))
	}
	return l
}

func bytesOf(batches []record.Batch) (bytes int64) {
	for _, b := range batches {
		bytes += int64(len(b))
	}
	return bytes
}

// applyRetention has the log start raised if total retention calls for it. The store may fail at any object.
func (p *process) applyRetention(i int, s *tierpolicy.Settings, t *tierpolicy.Tiers, now model.Timestamp) {
	objects := func(yield func(model.RemoteObject) bool) {
		for _, o := range p.c.store.partsOf(t.Remote) {
			if !p.c.store.works() || !yield(o.RemoteObject) {
				return
			}
		}
	}
	if start := tierpolicy.RetentionStart(s.Total, t, objects, now); start > t.Start {
		p.c.checkers.Tiers.checkRetention(p.c.checkers, p, i, t.Start, start)
		p.advanceLogStart(i, start)
	}
}

// advanceLogStart has the controller commit a leader's new log start.
func (p *process) advanceLogStart(i int, start model.Offset) {
	epoch, _ := p.replicas[i].machine.Leads()
	p.c.checkers.Tiers.mayStartAt(i, epoch, start)
	p.sendCommand(controller.AdvanceLogStarts{Node: p.node.id(), Changes: []controller.LogStartChange{{
		Topic: p.image.Topics.ByName(p.c.topics[i]).ID, LeaderEpoch: epoch, Start: start,
	}}})
}

func (p *process) advanceLocalStart(topic *meta.Topic, start model.Offset) {
	p.sendCommand(controller.AdvanceLocalStarts{Changes: []controller.LocalStartChange{{Topic: topic.ID, LocalStart: start}}})
}

// sendCommand sends a command to the controller. A duplicate may arrive seconds later, when its sender is gone.
func (p *process) sendCommand(command controller.Command) {
	p.toController(func(dst *process) { dst.submit(command) })
	if p.w.chance(p.c.net.copies) {
		p.w.after(p.w.between(100*time.Millisecond, 4*time.Second), func() {
			for leader := range p.c.controllers() {
				leader.submit(command)
			}
		})
	}
}

// upload is one change to a remote log. It goes on whatever happens to the node's role meanwhile.
type upload struct {
	p         *process
	h         *hostedReplica
	partition int
	name      rules.LogObject
	from      *model.RemoteLog
	plan      tierpolicy.Plan

	epochs []model.EpochStart
	added  []*object
}

func (u *upload) begin() {
	switch u.plan.Action {
	case tierpolicy.Wait:
	case tierpolicy.CommitStart:
		u.p.advanceLogStart(u.partition, u.h.log.start)
	case tierpolicy.Amend, tierpolicy.Drop:
		u.commit(model.RemoteLog{})
	case tierpolicy.Extend, tierpolicy.Rewrite:
		if !u.readLog() {
			u.p.corruptionFound()
			return
		}
		u.h.copier.busy, u.h.copier.uploaded = true, u.name
		if u.plan.Action == tierpolicy.Rewrite || !u.from.Exists() {
			u.write(nil)
			return
		}
		u.p.c.store.get(u.p, u.from.Manifest, func(manifest *object) {
			u.h.copier.busy = manifest != nil
			if manifest != nil {
				u.write(manifest.parts)
			}
		})
	}
}

// readLog cuts what is to be copied into objects. It returns false if a batch is corrupt.
func (u *upload) readLog() bool {
	for epoch, start := range u.h.log.epochs.All() {
		u.epochs = append(u.epochs, model.EpochStart{Epoch: epoch, Start: start})
	}
	start, rest := u.plan.From, u.h.log.between(u.plan.From, u.plan.To)
	for len(rest) > 0 && (u.plan.Action == tierpolicy.Rewrite || len(u.added) < u.plan.Objects) {
		count := 0
		for bytes := 0; count < len(rest) && bytes < u.p.c.plan.tiered.node.ObjectBytes; count++ {
			if rest[count].CheckCRC() != nil {
				return false
			}
			bytes += len(rest[count])
		}
		o := u.newObject(start, slices.Clone(rest[:count]))
		u.added, start, rest = append(u.added, o), o.End, rest[count:]
	}
	return true
}

func (u *upload) newKey(kind string) string {
	return u.p.c.store.newKey(fmt.Sprintf("logs/%d/%d-%d-%s", u.partition, u.name.Generation, u.name.LeaderEpoch, kind))
}

func (u *upload) newObject(start model.Offset, batches []record.Batch) *object {
	o := &object{key: u.newKey("data"), origin: u.name, start: start, batches: batches}
	o.End, o.Bytes = batches[len(batches)-1].NextOffset(), bytesOf(batches)
	for _, b := range batches {
		o.MaxTimestamp = max(o.MaxTimestamp, b.MaxTimestamp())
	}
	return o
}

// write writes the new objects, and a manifest that names them and the earlier ones that are still needed.
func (u *upload) write(parts []*object) {
	parts = slices.DeleteFunc(slices.Clone(parts), func(o *object) bool { return o.End <= u.plan.Start })
	objects := u.added
	if u.plan.Trim && len(parts) > 0 && parts[0].start < u.plan.Start {
		kept := slices.DeleteFunc(slices.Clone(parts[0].batches), func(b record.Batch) bool { return b.NextOffset() <= u.plan.Start })
		parts[0] = u.newObject(u.plan.Start, kept)
		objects = slices.Concat(parts[:1], objects)
	}
	manifest := &object{key: u.newKey("root"), origin: u.name, parts: slices.Concat(parts, u.added)}
	u.p.c.store.put(u.p, slices.Concat(objects, []*object{manifest}), func(ok bool) {
		u.h.copier.busy = false
		if ok {
			u.p.c.ambush(onUploaded, u.p.node, u.partition)
			u.commit(manifest.summary(u.plan.Time))
		}
	})
}

// summary returns what the metadata records about a manifest.
func (o *object) summary(written model.Timestamp) (r model.RemoteLog) {
	if len(o.parts) == 0 {
		return r
	}
	r = model.RemoteLog{Manifest: o.key, Start: o.parts[0].start, Oldest: o.parts[0].RemoteObject, Written: written}
	for _, part := range o.parts {
		r.End, r.Bytes, r.Objects, r.MaxTimestamp = part.End, r.Bytes+part.Bytes, r.Objects+1, max(r.MaxTimestamp, part.MaxTimestamp)
	}
	return r
}

func (u *upload) commit(written model.RemoteLog) {
	next := u.plan.Next(u.from, written, u.epochs)
	u.p.w.note(u.p.node.index, "partition %d: offers generation %d, %d to %d",
		int64(u.partition), next.Generation, int64(next.Start), int64(next.End))
	u.h.copier.awaits, u.h.copier.until = next.Generation, u.p.w.now+commitTimeout
	u.p.sendCommand(controller.CommitRemoteLogs{Node: u.p.node.id(), Changes: []controller.RemoteLogChange{{
		Topic: u.name.Topic, LeaderEpoch: u.name.LeaderEpoch, Log: next,
	}}})
}

// switchTiering turns a topic's tiering on, stops its copying, or turns it off.
func (c *cluster) switchTiering() {
	i := c.w.rng.IntN(c.plan.partitions)
	values := c.plan.tiered.topicSettings(i)
	how := pick(c.w.rng, "on", "on", "read-only", "off")
	switch how {
	case "read-only":
		values["remote.log.copy.disable"], values["local.retention.ms"], values["local.retention.bytes"] = "true", "-2", "-2"
	case "off":
		values["remote.storage.enable"], values["remote.log.delete.on.disable"] = "false", "true"
	}
	c.w.note(-1, fmt.Sprintf("partition %d: tiering is to be %s", i, how))
	c.setTopicConfigs(i, values)
}

// evict has a node ask for all its records to leave the disks, as it does when its disk is full.
func (c *cluster) evict() {
	p := c.randomNode().process
	if p == nil || p.node.paused {
		return
	}
	c.w.note(p.node.index, "asks for room")
	for i, h := range p.replicas {
		if h != nil {
			p.advanceLocalStart(p.image.Topics.ByName(c.topics[i]), h.log.EndOffset())
		}
	}
}
