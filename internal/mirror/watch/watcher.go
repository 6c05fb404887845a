// Package watch looks for writes at a mirror's source to topics that are writable here. Nothing copies such records.
// In the same rounds it looks for commits in those topics (commits.go), for topics that the source has created after the
// last promotion, and for reversed topics that the source has promoted (owners.go).
//
// Invariant: for each such topic, the mirror's status has the writes, or says that they are not checked. That holds while
// the mirror is paused too. What was found is stored in the mirror's notes, so that the next controller reports it even
// if the source is gone by then.
//
// The package starts no goroutines, and only reads from the source.
package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/platform/retry"
)

const (
	// intervalMax bounds the time between checks in a mirror with a long interval.
	intervalMax = 5 * time.Second
	// checkTimeout bounds the requests of one check, in case the source does not respond.
	checkTimeout = 30 * time.Second
	// commitsPause is how many times its own duration passes between two checks of the source's groups, at least. It spares
	// a source with many groups.
	commitsPause = 4
)

// Watcher watches one mirror's source. The zero value is ready for Run. Report may be called concurrently.
type Watcher struct {
	last atomic.Pointer[check] // nil before the first check
}

// check is the result of one round. It is immutable.
type check struct {
	topics map[model.TopicID]finding
	// err is why the source has not answered in full for some topics.
	err error
	// commitsDue is when to ask for the source's groups again.
	commitsDue time.Time
	newTopics  []string
	// ownersErr is why the source has not said who owns the reversed topics.
	ownersErr error
}

// finding is what is known about the source's side of a promoted topic.
type finding struct {
	writes  writes
	commits commits
	// checked is set if the source has answered for all partitions.
	checked bool
}

// Run checks the source periodically until ctx ends.
func (w *Watcher) Run(ctx context.Context, m *site.Mirror) error {
	for err := ctx.Err(); err == nil; err = retry.Sleep(ctx, min(m.Interval(), intervalMax)) {
		w.round(ctx, m)
	}
	return ctx.Err()
}

// round checks all watched and reversed topics once. It does not contact the source if there is none.
func (w *Watcher) round(ctx context.Context, m *site.Mirror) {
	image := m.Image() // one image, so that the topics and the notes agree
	mirror := image.Mirrors.ByName(m.Name)
	if mirror == nil {
		return
	}
	// In a drill a topic's writes still belong to the source, and in a reversal the source gets this cluster's records.
	topics := site.InState(image, m.Name, meta.StatePromoted)
	reversed := site.InState(image, m.Name, meta.StateReversed, meta.StateTakenBack)
	last := cmp.Or(w.last.Load(), new(check))
	next := &check{topics: make(map[model.TopicID]finding), commitsDue: last.commitsDue, newTopics: last.newTopics}
	seen, groups := next.ask(ctx, m, mirror, topics, reversed)
	if ctx.Err() != nil {
		return
	}
	var notes []note.Change
	for _, t := range topics {
		before, _ := last.findingOf(mirror, t)
		now := before
		s, answered := seen[t.Name]
		now.checked = answered && s.complete()
		if answered {
			now.writes = before.writes.after(s)
		}
		if back := site.WayBackOf(mirror, t); back != nil && back.Undoing { // the source still has what the way back has committed
			now.commits = commits{}
		} else if answered && groups != nil {
			now.commits = before.commits.after(note.SumsAtPromotion.Of(mirror, t.Name), groups.positions[t.Name], groups.failed)
		}
		next.topics[t.ID] = now
		if !now.writes.resembles(storedWrites(mirror, t)) {
			text, _ := json.Marshal(now.writes) // cannot fail: it has only strings, numbers and bools
			notes = append(notes, note.Writes.Set(t.ID, string(text)))
		}
		if before.writes.total() == 0 && now.writes.total() > 0 {
			m.Logger.Warn("The source has records beyond the promotion of a topic, which are not copied", "topic", t.Name,
				"offsets", now.writes.total(), "advice", "stop the topic's producers at the source, and point them to this cluster")
		}
	}
	for id := range note.Writes.All(mirror) {
		if _, watched := next.topics[id]; !watched {
			notes = append(notes, note.Writes.Remove(id))
		}
	}
	_ = m.Note(ctx, notes...) // the next round tries again
	w.last.Store(next)
}

// ask makes a round's requests to the source, and fills in c, apart from its topics. It returns the sightings of the watched
// topics, and their groups if those were due. What the source does not answer stays as it was.
func (c *check) ask(
	ctx context.Context, m *site.Mirror, mirror *meta.Mirror, watched, reversed []*meta.Topic,
) (seen map[string]sighting, groups *sourceGroups) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	d := new(site.Description)
	if len(watched)+len(reversed) > 0 {
		d, c.err = m.DescribeRecent(ctx)
		if c.err != nil {
			c.ownersErr = c.err
			return nil, nil
		}
	}
	c.newTopics = newTopics(m, d)
	seen, c.err = look(ctx, m, mirror, d, watched)
	c.ownersErr = lookForOwners(ctx, m, d, reversed)
	if began := time.Now(); len(watched) > 0 && !began.Before(c.commitsDue) {
		groups = lookForCommits(ctx, m, mirror, seen)
		c.commitsDue = time.Now().Add(commitsPause * time.Since(began))
	}
	return seen, groups
}

// findingOf returns what is known of a topic. current is false unless c has checked it since it last became writable, and
// the writes are then those of the notes.
func (c *check) findingOf(mirror *meta.Mirror, t *meta.Topic) (_ finding, current bool) {
	if found, ok := c.topics[t.ID]; ok && found.writes.Since == t.Mirror.Since {
		return found, true
	}
	return finding{writes: storedWrites(mirror, t)}, false
}

// storedWrites returns what the notes say of a topic since it last became writable.
func storedWrites(mirror *meta.Mirror, t *meta.Topic) (stored writes) {
	_ = json.Unmarshal([]byte(note.Writes.Of(mirror, t.ID)), &stored) // fails only if there is no note
	if stored.Since != t.Mirror.Since {
		return writes{Since: t.Mirror.Since}
	}
	return stored
}

// look asks the source where the topics end. Even with an error it returns the topics that the source has described, or
// is known not to have. Those have no partitions.
func look(ctx context.Context, m *site.Mirror, mirror *meta.Mirror, d *site.Description, topics []*meta.Topic) (map[string]sighting, error) {
	unlisted, failure := m.Sight(ctx, slices.DeleteFunc(slices.Clone(topics), func(t *meta.Topic) bool { return d.Topics[t.Name].Partitions > 0 }))
	ends, err := m.Offsets(ctx, d.Partitions(site.Names(topics)...), site.End)
	seen := make(map[string]sighting)
	for _, t := range topics {
		switch atSource := d.Topics[t.Name]; {
		case atSource.Partitions > 0:
			seen[t.Name] = sightingOf(mirror, t, atSource, ends)
		case unlisted[t.Name] == site.UnknownTopic:
			seen[t.Name] = sighting{}
		case unlisted[t.Name] == site.Denied:
			failure = fmt.Errorf("describe %s at the source: %w", t.Name, kerr.TopicAuthorizationFailed)
		}
	}
	return seen, errors.Join(failure, err)
}

func sightingOf(mirror *meta.Mirror, t *meta.Topic, atSource site.Topic, ends site.Offsets) sighting {
	s := sighting{expected: site.SourceEnds(mirror, t)}
	if site.WayBackOf(mirror, t) == nil { // a way back has noted the ends of the topic that the source has now
		// A failover truncates each partition to its end, even one that loses no record.
		log := t.MirroredOf(0)
		s.failedOver = log.Cut.Epoch > 0 && log.Cut.Offset == log.End
		if atSource.Replaces(t) {
			s.sourceID = atSource.ID.String()
		}
	}
	for p := range model.Partition(atSource.Partitions) {
		end, answered := ends[model.TopicPartition{Topic: t.Name, Partition: p}]
		if !answered {
			end = model.NoOffset
		}
		s.ends = append(s.ends, end)
	}
	return s
}

// Report adds the writes at the source to a status whose topics are those of image, and warnings for the other findings
// and for the topics that could not be checked.
func (w *Watcher) Report(image *meta.Image, mirror *meta.Mirror, status *mirrorjob.MirrorStatus) {
	last := cmp.Or(w.last.Load(), new(check))
	var unchecked []string
	for i := range status.Topics {
		topic := &status.Topics[i]
		t := image.Topics.ByName(topic.Name)
		if image.StateOf(t) != meta.StatePromoted {
			continue
		}
		found, current := last.findingOf(mirror, t)
		for p, s := range found.writes.Spans {
			if int(p) >= len(topic.Partitions) {
				topic.WrittenInNewPartitions += s.written()
				continue
			}
			topic.Partitions[p].WrittenAtSource = s.written()
			topic.Partitions[p].TailAtSource = s.tail()
		}
		if !found.checked {
			status.Unchecked++
		}
		if !found.checked && current {
			unchecked = append(unchecked, t.Name)
		}
	}
	if len(unchecked) > 0 {
		status.Warnings = append(status.Warnings, mirrorjob.Condition{Kind: "source", Text: fmt.Sprintf(
			"the source cannot be checked for writes to topics that are writable here (%d, such as %s): %.500v. "+
				"Keep producers away from it; if it is gone for good, run %s",
			len(unchecked), unchecked[0], cmp.Or(last.err, errors.New("it has not described them")),
			printable.Command("chronik mirror delete %s", mirror.Name))})
	}
	status.Warnings = slices.Concat(status.Warnings,
		last.commitWarnings(image, mirror), last.newTopicWarnings(image, mirror, status.LeftOut), last.ownerWarnings(image, mirror))
}

// newTopics returns the source's topics that match a mirror which copies nothing any more, and that it has never had, sorted.
func newTopics(m *site.Mirror, d *site.Description) (names []string) {
	if !m.FullyPromoted() {
		return nil
	}
	image, mirror := m.Image(), m.Meta()
	for name, t := range d.Topics {
		if m.Filter.Topic(t) && !isMirrored(image, name) && !mirror.WasPromoted(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// isMirrored reports whether any mirror of this cluster has a topic.
func isMirrored(image *meta.Image, name string) bool {
	t := image.Topics.ByName(name)
	return t != nil && t.Mirror != nil && t.Mirror.Name != ""
}

// newTopicWarnings reports the source's new topics, apart from those that the status lists as left out.
func (c *check) newTopicWarnings(image *meta.Image, mirror *meta.Mirror, leftOut []loss.Entry) []mirrorjob.Condition {
	const shown = 10
	listed := make(map[string]bool)
	for _, l := range leftOut {
		listed[l.Name] = listed[l.Name] || l.Kind == "topic"
	}
	names := slices.DeleteFunc(slices.Clone(c.newTopics), func(name string) bool { return listed[name] || isMirrored(image, name) })
	if len(names) == 0 {
		return nil
	}
	patterns := mirror.Spec.Topics
	if len(patterns) == 0 {
		patterns = []string{".*"}
	}
	return []mirrorjob.Condition{{Kind: "topic", Text: fmt.Sprintf(
		"the source has topics that match the mirror, but are not copied, since all of its topics are promoted (%d, such as %s): "+
			"copy them by repeating its patterns with %s, or add them to its --exclude-topics",
		len(names), strings.Join(names[:min(len(names), shown)], ", "),
		printable.Command("chronik mirror update %s --topics %.1000s", mirror.Name, printable.List(patterns...)))}}
}
