package failover

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/client/cut/search"
	"github.com/chronik/chronik/internal/client/scan"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// writtenPerSecond limits the bytes that checkpoints add to the metadata log. After a large checkpoint, the pause
	// is longer than the mirror's interval.
	writtenPerSecond = 64 << 10
	// readPerSecond limits the bytes that searches read from the source in the same way, with a pause of at most
	// readPauseMax. For example, a search that has read 80 MiB is followed by a pause of 10 s.
	readPerSecond = 8 << 20
	readPauseMax  = 30 * time.Second
	// partitionBytes is the approximate encoded size of a partition in a checkpoint, without the detail.
	partitionBytes = 12
	// retryAfter caps the interval after an attempt that has failed, or has found no topic. Otherwise a mirror with a long
	// interval would have no checkpoint for that long after its creation.
	retryAfter = 2 * time.Second
	// patience is how long checkpoints wait for a partition or a group coordinator, before they go on without it.
	patience = 10 * time.Second
	// overdueAfter is how long attempts may fail while the source responds, before a failover to the stored checkpoint needs consent.
	overdueAfter = 2 * patience
	// problemAfter is how long attempts may fail before the mirror's status says why.
	problemAfter = 30 * time.Second
	// dropAfter is how long a checkpoint, or a held-back partition's part of it, is kept if it cannot be renewed although the
	// source responds. An old checkpoint blocks compaction and tiering.
	dropAfter = 10 * time.Minute
	// preferExactFor is how long a checkpoint with exact group offsets is preferred to newer ones in which some groups'
	// offsets may be too low (detail.Behind). The same holds for schemas that may be missing, and for unexplained gaps.
	preferExactFor = 10 * time.Second
)

// checkpointer takes the checkpoints of one mirror.
type checkpointer struct {
	*site.Mirror
	search   search.Searcher
	follower *follow.Follower
	registry *schemas.Follower
	gaps     gaps
	// renewed is when the stored checkpoint was last replaced, or confirmed to be current. lastExact is the last such
	// time at which all group offsets were exact.
	renewed, lastExact time.Time
	// finalGaps has the offsets without a record at which logs of the source were found to end.
	finalGaps map[fetch.ID]finalGap
	// lastSync is how long the last copy of the schemas took. syncTime is the shorter of the last two if the current attempt has
	// made one, or else 0. A single slow copy, as across an outage, says nothing about the registry.
	lastSync, syncTime time.Duration
	// stuckSince is the start of the current series of attempts, during which the fetchers have reached the source. It is zero
	// after a success.
	stuckSince time.Time
	// late is candidate.late of the last success.
	late    map[model.TopicPartition]string
	lagging lagging
	idle    idleness
}

// Checkpoints returns the loop that keeps a mirror's checkpoint current, until its context ends. follower and registry copy the
// mirror's settings and schemas.
func Checkpoints(follower *follow.Follower, registry *schemas.Follower) func(context.Context, *site.Mirror) error {
	return func(ctx context.Context, m *site.Mirror) error {
		c := &checkpointer{Mirror: m, follower: follower, registry: registry, renewed: time.Now(), finalGaps: map[fetch.ID]finalGap{}}
		c.search = search.Searcher{
			Cluster: m.Client, Physical: true, AllowsGap: c.gaps.allows, Charge: func(bytes int) { m.Leaders.Charge(m.Name, bytes) },
			// The search takes up to half of the mirror's rate from the fetchers.
			Reader: &scan.Reader{Cluster: m.Client, RetryTimeout: time.Second, BytesPerSecond: (m.Meta().Spec.Rate + 1) / 2},
		}
		for {
			if err := retry.Sleep(ctx, c.step(ctx)); err != nil {
				return err
			}
		}
	}
}

// step tries once to renew the checkpoint, and returns how long to wait before the next attempt.
func (c *checkpointer) step(ctx context.Context) time.Duration {
	switch {
	case !needsCheckpoint(c.Mirror):
		// No topic is left to fail over. Drop the checkpoint, which would be wrong if the topics were ever mirrored
		// again.
		c.renewed, c.stuckSince = time.Now(), time.Time{}
		c.logFailure(errors.Join(dropCheckpoint(ctx, c.Mirror), c.Note(ctx,
			note.CheckpointProblem.Remove(), note.SchemaProblem.Remove(), note.CheckpointOverdue.Remove(), note.LatePartitions.Remove())))
		return min(c.Interval(), retryAfter)
	case len(c.Topics(model.MirrorFollowing)) == 0:
		// The remaining topics are held or in a drill, and a failover may be using the checkpoint.
		c.renewed, c.stuckSince = time.Now(), time.Time{}
		return c.Interval()
	}
	c.logFailure(c.noteSchemas(ctx))
	states := c.Leaders.Report(ctx, c.Name)
	if c.idle.skips(ctx, c.Mirror, states) {
		c.renewed = time.Now()
		return c.Interval()
	}
	fetched := c.search.Reader.Fetched()
	c.gaps.begin(time.Now())
	c.syncTime, c.stuckSince = 0, cmp.Or(c.stuckSince, time.Now())
	written, err := c.renew(ctx, states)
	interval := c.Interval()
	if err != nil {
		interval, c.idle.searches = min(interval, retryAfter), 0
		c.logFailure(c.gaps.explain(ctx, c.Mirror, nil))
		c.recordWait(ctx, err)
	} else {
		c.recordOutcome(ctx, time.Now(), nil, nil)
	}
	reading := min(time.Duration(c.search.Reader.Fetched()-fetched)*time.Second/readPerSecond, readPauseMax)
	return max(interval, reading, min(syncPauseFactor*c.syncTime, schemaWait), time.Duration(written)*time.Second/writtenPerSecond)
}

// patient reports whether checkpoints still wait for whatever keeps them from being renewed.
func (c *checkpointer) patient() bool {
	return c.stuckSince.IsZero() || time.Since(c.stuckSince) < patience
}

// renew finds a consistent cut of the source. Unless it equals the stored checkpoint, renew waits until the records are
// copied, copies the schemas, and stores it. It returns the approximate number of bytes written to the metadata log.
func (c *checkpointer) renew(ctx context.Context, states map[fetch.ID]fetch.State) (written int, _ error) {
	next, err := c.find(ctx, states)
	if err == nil {
		err = c.checkLate(next)
	}
	if err != nil {
		return 0, err
	}
	c.endBeforeFinalGaps(next.checkpoint)
	if len(next.Behind) > 0 && time.Since(c.lastExact) < preferExactFor {
		return 0, search.ErrOffsetsMove
	}
	stored := c.Meta().Checkpoint
	before, _ := targetOf(stored) // a checkpoint that cannot be decoded is replaced
	command := controller.SetMirrorCheckpoint{Mirror: c.Name, Checkpoint: next.checkpoint}
	held := controller.HeldInCheckpoint(c.Image(), c.Name)
	for _, t := range held {
		command.Held = append(command.Held, t.ID)
	}
	next.Held = before.carry(held)
	next.SchemasSynced = schemas.ShouldFollow(c.Image(), c.Name)
	changed := func() bool {
		next.checkpoint.Detail, err = note.Pack(json.NewEncoder, next.withMissingGroups(before))
		return err == nil && !sameState(stored, next.checkpoint, command.Held)
	}
	if len(next.late) > 0 || changed() {
		if err := cmp.Or(c.awaitCopy(ctx, next, before), c.checkLate(next)); err != nil {
			return 0, err
		}
	}
	c.holdBack(ctx, next, before)
	if changed() { // both record in the detail what remains in doubt
		if err := c.syncSchemas(ctx, next.detail, before); err != nil {
			return 0, err
		}
		if err := c.gaps.explain(ctx, c.Mirror, next.detail); err != nil {
			return 0, err
		}
	}
	if changed() {
		if stored != nil {
			next.checkpoint.Time = max(next.time, stored.Time) // an earlier controller's clock may have been ahead
		}
		if err := c.store(ctx, command); err != nil {
			return 0, err
		}
		written = len(next.checkpoint.Detail) + partitionBytes*len(states)
	}
	if err == nil && len(next.Behind) == 0 {
		c.lastExact = time.Now()
		if note.SchemaProblem.Of(c.Meta()) == "" {
			c.idle.searches, c.idle.searched = c.idle.searches+1, c.lastExact
		}
	}
	c.late = next.late
	return written, err
}

// store replaces the checkpoint. The copies compact up to it, so their settings must be no older than the records that it adds.
func (c *checkpointer) store(ctx context.Context, command controller.SetMirrorCheckpoint) error {
	stored := c.Meta().Checkpoint
	grown := slices.DeleteFunc(c.Topics(model.MirrorFollowing), func(t *meta.Topic) bool {
		return stored != nil && slices.Equal(stored.Topics[t.ID].Ends, command.Checkpoint.Topics[t.ID].Ends)
	})
	asking, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	c.logFailure(c.follower.ConfirmCompaction(asking, c.Mirror, grown)) // a failover needs the checkpoint all the same
	if _, err := c.Submit(ctx, command); err != nil {
		return fmt.Errorf("store the checkpoint: %w", err)
	}
	return nil
}

// checkLate fails if a partition has only just become late. Most are not for long, and a whole checkpoint is worth a short wait.
func (c *checkpointer) checkLate(next *candidate) error {
	for name, reason := range next.late {
		if c.late[name] == "" && c.patient() {
			return fmt.Errorf("%s %s", name, reason)
		}
	}
	return nil
}

// sameState reports whether two checkpoints are equal except for their time, and for the held topics. stored may be nil.
func sameState(stored, next *model.MirrorCheckpoint, held []model.TopicID) bool {
	if stored == nil || !bytes.Equal(stored.Detail, next.Detail) {
		return false
	}
	others := maps.Clone(stored.Topics)
	for _, id := range held {
		delete(others, id)
	}
	return maps.EqualFunc(others, next.Topics, func(a, b model.MirrorCheckpointTopic) bool {
		return slices.Equal(a.Starts, b.Starts) && slices.Equal(a.Ends, b.Ends)
	})
}

// recordWait is recordOutcome for an attempt that has failed, or is still waiting.
func (c *checkpointer) recordWait(ctx context.Context, cause error) {
	c.recordOutcome(ctx, time.Now(), cause, c.Leaders.Report(ctx, c.Name))
}

// recordOutcome updates the mirror's notes after an attempt, and drops a checkpoint that has not been renewed for dropAfter.
// While the source is unreachable the checkpoint is kept, however old, because that is when a failover needs it.
func (c *checkpointer) recordOutcome(ctx context.Context, now time.Time, failure error, states map[fetch.ID]fetch.State) {
	if ctx.Err() != nil {
		return
	}
	reaches, keepsUp := false, false
	for _, s := range states {
		reaches, keepsUp = reaches || s.Verified, keepsUp || s.Verified && s.Lag < patience
	}
	if !reaches || failure == nil {
		c.stuckSince = time.Time{}
	}
	stuck := now.Sub(cmp.Or(c.stuckSince, now))
	var changes []note.Change
	switch {
	case failure == nil:
		c.renewed = now
		changes = append(changes, note.CheckpointProblem.Remove(), note.CheckpointOverdue.Remove(), note.LatePartitions.Set(describeLate(c.late)))
	case note.CheckpointProblem.Of(c.Meta()) == "" && now.Sub(c.renewed) >= problemAfter:
		since := c.renewed.UTC().Format(time.RFC3339)
		changes = append(changes, note.CheckpointProblem.Set(fmt.Sprintf("no new checkpoint since %s: %.500s", since, failure)))
		c.Logger.Warn("A mirror's checkpoint is not renewed", "error", failure)
	default:
		c.logFailure(failure)
	}
	if stuck >= overdueAfter && keepsUp {
		changes = append(changes, note.CheckpointOverdue.Set(true))
	}
	if stuck >= dropAfter && c.Meta().Checkpoint != nil && len(controller.HeldInCheckpoint(c.Image(), c.Name)) == 0 {
		c.Logger.Error("Dropping a mirror's outdated checkpoint; until there is a new one, a failover is not consistent",
			"error", failure)
		c.logFailure(dropCheckpoint(ctx, c.Mirror))
	}
	c.logFailure(c.Note(ctx, changes...))
}

// describeLate names the first of the late partitions, or returns "".
func describeLate(late map[model.TopicPartition]string) (first string) {
	for name, reason := range late {
		if text := name.String() + " " + reason; first == "" || text < first {
			first = text
		}
	}
	if len(late) > 1 {
		first += fmt.Sprintf(", and %d more partitions are late", len(late)-1)
	}
	return first
}

func (c *checkpointer) logFailure(err error) {
	if err != nil {
		c.Logger.Debug("A checkpoint has failed", "error", err)
	}
}

// needsCheckpoint reports whether a topic is left that may fail over. It looks at one image, since a topic whose drill ends between
// two images would count in neither.
func needsCheckpoint(m *site.Mirror) bool {
	image := m.Image()
	return slices.ContainsFunc(image.Topics.OfMirror(m.Name), func(t *meta.Topic) bool { return t.Mirror.Phase == model.MirrorFollowing }) ||
		len(controller.HeldInCheckpoint(image, m.Name)) > 0
}

func dropCheckpoint(ctx context.Context, m *site.Mirror) (err error) {
	if m.Meta().Checkpoint != nil {
		_, err = m.Submit(ctx, controller.SetMirrorCheckpoint{Mirror: m.Name})
	}
	return err
}

const (
	// schemaWait is how long a checkpoint waits for the schemas. A registry that is slower goes on being copied by its own
	// loop.
	schemaWait = 10 * time.Second
	// syncPauseFactor is the least ratio of the pause after an attempt to the time in which it has read the registry.
	syncPauseFactor = 4
)

// noteSchemas updates note.SourceRegistry from the last sync.
func (c *checkpointer) noteSchemas(ctx context.Context) error {
	switch found := c.registry.Findings(); {
	case found.Status != nil || len(found.LeftOut) > 0:
		return c.Note(ctx, note.SourceRegistry.Set(note.RegistryUsed))
	case found.Absent:
		return c.Note(ctx, note.SourceRegistry.Set(note.RegistryAbsent))
	}
	return nil
}

// syncSchemas copies the source's schemas, after a cut has been found. A producer registers a schema before it uses it,
// so this cluster then has the schemas of all of the cut's records.
//
// A registry that fails must not cost all checkpoints. So the attempt fails only for preferExactFor, and only in favour
// of a stored checkpoint that has its schemas. Otherwise d.SchemasSynced is cleared, and the status says why.
func (c *checkpointer) syncSchemas(ctx context.Context, d *detail, stored *target) error {
	problem := ""
	if schemas.ShouldFollow(c.Image(), c.Name) {
		copying, cancel := context.WithTimeout(ctx, schemaWait)
		defer cancel()
		began := time.Now()
		err := c.registry.Copy(copying, c.Mirror, false)
		took := time.Since(began)
		c.syncTime, c.lastSync = min(took, c.lastSync), took
		leftOut := c.registry.Findings().LeftOut
		switch {
		case err != nil && copying.Err() != nil:
			err = fmt.Errorf("copying the source's schemas takes more than %s", schemaWait)
		case err == nil && len(leftOut) > 0:
			err = fmt.Errorf("schemas are left out (%s): %s", leftOut[0].Name, leftOut[0].Reason)
		}
		if err != nil && stored != nil && stored.SchemasSynced && time.Since(c.renewed) < preferExactFor {
			return err
		}
		if err != nil {
			d.SchemasSynced = false
			if problem = note.SchemaProblem.Of(c.Meta()); problem == "" { // the text may differ at each attempt
				problem = fmt.Sprintf("%.500s", err)
			}
		}
	}
	if err := c.noteSchemas(ctx); err != nil {
		return err
	}
	return c.Note(ctx, note.SchemaProblem.Set(problem))
}
