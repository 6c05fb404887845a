package failover

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/site"
)

const (
	// probeTimeout is how long a dry run waits for the source.
	probeTimeout = time.Second
	// runTimeout limits a failover, which may have to wait for leaders and coordinators of this cluster.
	runTimeout = 5 * time.Minute

	// journalNote is the key of the journal in the mirror's notes.
	journalNote = "failover"
)

// journal is the persistent state of a failover, from which an interrupted run continues. It is kept after the failover
// has finished, so that a repeated command returns the same result.
type journal struct {
	// Held is when the last of the topics entered the held phase. It distinguishes this failover from an earlier one of
	// the same topics, before the mirror was reversed.
	Held    model.Timestamp `json:"held"`
	KeepAll bool            `json:"keep_all"`
	// Truncated is true once all logs are truncated to the ends in Result. From then on the plan is final.
	Truncated bool                      `json:"cut"`
	Result    *mirrorjob.FailoverResult `json:"result"`
}

// journalOf returns the journal of a mirror's last failover; its Result is nil if there was none.
func journalOf(mirror *meta.Mirror) (j journal, err error) {
	if note := mirror.Notes[journalNote]; note != "" {
		var packed []byte
		if packed, err = base64.StdEncoding.DecodeString(note); err == nil {
			err = unpack(packed, &j)
		}
	}
	return j, err
}

func (j *journal) store(ctx context.Context, m *site.Mirror) error {
	packed, err := pack(j)
	if err != nil {
		return err
	}
	return m.Note(ctx, map[string]string{journalNote: base64.StdEncoding.EncodeToString(packed)})
}

// continues reports whether the journal is that of an unfinished failover of exactly these topics.
func (j *journal) continues(topics []*meta.Topic) bool {
	held := !slices.ContainsFunc(topics, func(t *meta.Topic) bool { return t.Mirror.Phase != model.MirrorHeld })
	return j.Result != nil && held && j.Held == heldSince(topics) && slices.EqualFunc(site.Partitions(topics), j.Result.Partitions,
		func(a model.TopicPartition, b mirrorjob.FailoverPartition) bool {
			return a.Topic == b.Topic && a.Partition == b.Partition
		})
}

// heldSince returns the time of the most recent phase change among the topics.
func heldSince(topics []*meta.Topic) (last model.Timestamp) {
	for _, t := range topics {
		last = max(last, t.Mirror.Since)
	}
	return last
}

// Run fails a mirror over, or continues an interrupted failover. The source need not be reachable. A dry run only
// returns the plan, and reports whether the source still responds.
func Run(
	ctx context.Context, m *site.Mirror, f mirrorjob.Failover, progress func(mirrorjob.Progress),
) (*mirrorjob.FailoverResult, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	j, err := journalOf(m.Meta())
	topics := m.Topics(model.MirrorFollowing, model.MirrorHeld)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the note of an earlier failover: %w", err)
	case len(topics) == 0 && j.Result == nil:
		return nil, wire.Errorf(kerr.InvalidRequest, "mirror %q has no read-only topic, so there is nothing to fail over", m.Name)
	case len(topics) == 0:
		j.Result.Finished = true
		return j.Result, nil
	}
	if !j.continues(topics) {
		j = journal{}
	}
	if !j.Truncated {
		// Plan before holding the topics, so that a failover that cannot succeed does not stop the copying.
		progress(mirrorjob.Progress{Step: "checking the logs"})
		j.KeepAll = f.KeepAll
		if err := j.replan(ctx, m, topics); err != nil {
			return nil, err
		}
	}
	if f.DryRun {
		probing, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		source, err := m.Describe(probing)
		j.Result.SourceAnswers = err == nil && m.CheckIdentity(source) == nil
		return j.Result, nil
	}
	if err := j.finish(ctx, m, topics, progress); err != nil {
		return nil, fmt.Errorf("the failover is unfinished; repeat the command to continue it: %w", err)
	}
	m.Logger.Info("A mirror has failed over", "topics", len(topics), "checkpoint", j.Result.Checkpoint, "keep_all", j.KeepAll)
	return j.Result, nil
}

// replan computes j.Result from the current logs. The counts of truncated records include those that an interrupted run
// has already removed.
func (j *journal) replan(ctx context.Context, m *site.Mirror, topics []*meta.Topic) error {
	to, err := targetOf(m.Meta(), j.KeepAll)
	if err != nil {
		return err
	}
	r, err := plan(ctx, m, topics, to)
	if err != nil {
		return err
	}
	if j.continues(topics) {
		for i, before := range j.Result.Partitions {
			if p := &r.Partitions[i]; p.End == before.End {
				p.Truncated = max(p.Truncated, before.Truncated)
			}
		}
	}
	j.Result = r
	return nil
}

// finish runs the remaining steps of the failover, which the package comment lists.
func (j *journal) finish(ctx context.Context, m *site.Mirror, topics []*meta.Topic, progress func(mirrorjob.Progress)) (err error) {
	step := func(name string) {
		m.Logger.InfoContext(ctx, "A mirror is failing over", "step", name)
		progress(mirrorjob.Progress{Step: name})
	}
	if !j.Truncated {
		if topics, err = j.begin(ctx, m); err != nil {
			return err
		}
	}
	to, err := targetOf(m.Meta(), j.KeepAll)
	if err != nil {
		return err
	}
	ids := make(map[string]model.TopicID, len(topics))
	for _, t := range topics {
		ids[t.Name] = t.ID
	}
	if !j.Truncated {
		step("truncating the logs")
		if err := j.truncate(ctx, m, ids); err != nil {
			return err
		}
	}
	step("ending transactions")
	commit := map[fetch.ID][]model.ProducerID{}
	ends := site.Offsets{}
	for _, p := range j.Result.Partitions {
		id := fetch.ID{Topic: ids[p.Topic], Partition: p.Partition}
		commit[id] = nil
		ends[model.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = p.End
		if to != nil && p.Inconsistent == "" {
			commit[id] = to.detail.Topics[p.Topic].Commit[p.Partition]
		}
	}
	if err := m.Leaders.EndTransactions(ctx, commit); err != nil {
		return err
	}
	step("committing the groups' offsets")
	if j.Result.LeftOutGroups, err = rewindGroups(ctx, m, to, j.Result.Partitions); err != nil {
		return err
	}
	if err := j.store(ctx, m); err != nil {
		return err
	}
	step("promoting the topics")
	if err := m.SetPhase(ctx, model.MirrorPromoted, topics, ends); err != nil {
		return err
	}
	// Wait until the leaders accept writes: a leader responds to Report only after it has applied the promotion.
	m.Leaders.Report(ctx, m.Name)
	return dropCheckpoint(ctx, m)
}

// begin moves all following topics to the held phase, and returns the held topics. It then plans again and stores the
// journal, because only now have the logs and the checkpoint stopped changing.
func (j *journal) begin(ctx context.Context, m *site.Mirror) (topics []*meta.Topic, err error) {
	for topics = m.Topics(model.MirrorFollowing); len(topics) > 0; topics = m.Topics(model.MirrorFollowing) {
		if err := m.SetPhase(ctx, model.MirrorHeld, topics, nil); err != nil {
			return nil, err
		}
	}
	topics = m.Topics(model.MirrorHeld)
	if err := j.replan(ctx, m, topics); err != nil {
		return nil, err
	}
	j.Held = heldSince(topics)
	return topics, j.store(ctx, m)
}

// truncate truncates all partitions to their planned ends, and records that in the journal. It includes partitions that
// lose no records: their new leader epoch lets a consumer that has read further at the source detect the truncation.
func (j *journal) truncate(ctx context.Context, m *site.Mirror, ids map[string]model.TopicID) error {
	truncateTo := map[fetch.ID]model.Offset{}
	kept := map[fetch.ID]fetch.Goal{}
	for _, p := range j.Result.Partitions {
		id := fetch.ID{Topic: ids[p.Topic], Partition: p.Partition}
		truncateTo[id] = p.End
		kept[id] = fetch.Goal{End: p.End, SourceEpoch: model.NoLeaderEpoch}
	}
	// Records that are kept beyond the checkpoint may not be committed yet. Wait for them, so that a leader change
	// cannot leave a log shorter than planned.
	if err := m.Leaders.Await(ctx, kept); err != nil {
		return err
	}
	if _, err := m.Leaders.Truncate(ctx, truncateTo); err != nil {
		return err
	}
	image := m.Image()
	for i := range j.Result.Partitions {
		p := &j.Result.Partitions[i]
		if topic := image.Topics.ByID(ids[p.Topic]); topic != nil && p.Truncated > 0 {
			p.Saved = topic.MirroredOf(p.Partition).Notice
		}
	}
	j.Truncated = true
	return j.store(ctx, m)
}
