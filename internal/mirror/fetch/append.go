package fetch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cluster/partition"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/fetch/rules"
)

const (
	// uncommittedBytesMax is how much a lane appends ahead of the high watermarks before it waits.
	uncommittedBytesMax = 32 << 20
	// commitWaitMax is how long it waits for one partition. Then that goes back to the link, so that the others go on.
	commitWaitMax = 2 * time.Second
)

// harvest is a fetch response, sorted by what to do with it.
type harvest struct {
	answers []answer
	pieces  []piece
	probes  []probe
	bytes   int
}

// answer is a partition's part of a response, without an error.
type answer struct {
	t *task
	*kmsg.FetchResponseTopicPartition
}

// piece is batches to append.
type piece struct {
	t *task
	rules.Scanned
}

// appended is a piece that is in the log.
type appended struct {
	t     *task
	end   model.Offset
	bytes int
}

// read sorts a response, and moves each task's next offset past its batches.
func (n *lane) read(r *kmsg.FetchResponse) *harvest {
	h := new(harvest)
	for i := range r.Topics {
		topic := &r.Topics[i]
		for k := range topic.Partitions {
			p := &topic.Partitions[k]
			t := n.session.tasks[sessionKey{topic.TopicID, topic.Topic, p.Partition}]
			switch {
			case t == nil || !t.fetchable():
			case p.ErrorCode == kerr.OffsetOutOfRange.Code && t.stage == probing:
				h.probes = append(h.probes, probe{t: t, outOfRange: true})
			case p.ErrorCode != 0:
				t.problem = sourceError(p.ErrorCode)
			default:
				h.answers = append(h.answers, answer{t, p})
				h.bytes += len(p.RecordBatches)
			}
		}
	}
	image := n.image.Load()
	own := rules.OwnProducers{First: image.Mirrors.Producers().First, Next: image.NextProducerID}
	for _, a := range h.answers {
		if err := n.readPartition(h, a, own); err != nil {
			a.t.problem = err
		}
	}
	return h
}

func (n *lane) readPartition(h *harvest, a answer, own rules.OwnProducers) error {
	t := a.t
	batches, err := record.UpgradeFetched(a.RecordBatches, record.Limits{})
	if err != nil {
		return fmt.Errorf("read the source's records from offset %d: %w", t.next, err)
	}
	if t.stage == probing {
		if t.p.Values().Compact && t.common > 0 && !t.probed {
			t.replacedBelow.Store(a.HighWatermark)
		}
		t.probed = true
		p, goOn, err := n.compare(h, a, batches)
		if p.t != nil {
			h.probes = append(h.probes, p)
		}
		if !goOn {
			return err
		}
	}
	scanned, err := rules.Scan(batches, t.next, t.p.State().Mirrored, own)
	if err != nil {
		return fmt.Errorf("read the source's records: %w", err)
	}
	if scanned.Thinned {
		t.replacedBelow.Store(a.HighWatermark)
	}
	if len(scanned.Batches) > 0 {
		h.pieces, t.next = append(h.pieces, piece{t, scanned}), scanned.Next
	}
	return nil
}

// appendAll commits what the metadata needs for the pieces, and then appends them.
func (n *lane) appendAll(ctx context.Context, pieces []piece) {
	var changes []alteration
	collision := model.NoProducerID
	for i := range pieces {
		p := &pieces[i]
		collision = max(collision, p.Collision)
		if len(p.Epochs) > 0 {
			changes = append(changes, alteration{t: p.t, MirroredLogChange: p.t.change()})
			changes[len(changes)-1].Epochs = p.Epochs
		}
	}
	n.alter(ctx, changes)
	for _, a := range changes {
		a.t.problem = a.err
	}
	var unraised error
	if collision != model.NoProducerID {
		_, unraised = n.submit(ctx, controller.RaiseProducerIDs{Above: collision})
	}
	var push partition.Push
	defer push.Send()
	for i := range pieces {
		p, t := &pieces[i], pieces[i].t
		if t.problem == nil && p.Collision != model.NoProducerID {
			t.problem = unraised
		}
		if t.problem == nil {
			_, t.problem = t.p.AppendMirrored(p.Batches, t.epoch, &push)
		}
		if t.problem == nil {
			n.uncommitted = append(n.uncommitted, appended{t, p.Next, len(p.Batches)})
			n.uncommittedBytes += len(p.Batches)
		}
	}
}

// dropCommitted forgets the oldest appends while they are committed.
func (n *lane) dropCommitted() {
	for len(n.uncommitted) > 0 && n.uncommitted[0].t.p.Offsets().HighWatermark >= n.uncommitted[0].end {
		n.uncommittedBytes -= n.uncommitted[0].bytes
		n.uncommitted = n.uncommitted[1:]
	}
}

// forget forgets the appends of tasks that leave the lane. They return to one only when all is committed.
func (n *lane) forget(tasks []*task) {
	n.uncommitted = slices.DeleteFunc(n.uncommitted, func(a appended) bool {
		if !slices.Contains(tasks, a.t) {
			return false
		}
		n.uncommittedBytes -= a.bytes
		return true
	})
}

// awaitCommits waits while too much is uncommitted.
func (n *lane) awaitCommits(ctx context.Context) {
	n.dropCommitted()
	if n.uncommittedBytes <= uncommittedBytesMax {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitWaitMax)
	defer cancel()
	for ; n.uncommittedBytes > uncommittedBytesMax; n.dropCommitted() {
		if a := n.uncommitted[0]; !a.t.fetchable() || a.t.p.WaitCommitted(ctx, a.end) != nil {
			a.t.problem = errUncommitted
			n.forget([]*task{a.t})
		}
	}
}

// publish updates the tasks' progress after a response.
func (n *lane) publish(h *harvest, now time.Time) {
	var settled, trimmed bool
	n.behind = 0
	n.mu.Lock()
	for _, a := range h.answers {
		g := &a.t.progress
		g.sourceStart, g.sourceEnd = model.Offset(a.LogStartOffset), model.Offset(a.HighWatermark)
		g.sourceStable = model.Offset(a.LastStableOffset)
	}
	for _, p := range h.pieces {
		if g := &p.t.progress; p.t.problem == nil {
			g.bytes += int64(len(p.Batches))
			if !g.measured && p.Time > 0 {
				g.caughtUp = time.UnixMilli(int64(p.Time))
			}
		}
	}
	for _, t := range n.tasks {
		g := &t.progress
		if t.problem != nil {
			g.settled = false
		}
		if t.problem != nil || t.stage != copying || g.sourceEnd == model.NoOffset {
			continue
		}
		if t.next < g.sourceEnd {
			n.behind++
		}
		settled, trimmed = settled || !g.settled, trimmed || g.sourceStart > t.p.State().Start
		g.settled, g.epoch, g.sourceEpoch, g.problem, t.failures = true, t.epoch, t.sourceEpoch, "", 0
		g.heardAt(now, t.next)
	}
	n.mu.Unlock()
	if settled {
		n.broadcast()
	}
	if trimmed && now.Sub(n.trimmed) >= longPoll/2 {
		n.trimmed = now
		signal(n.wake)
	}
}
