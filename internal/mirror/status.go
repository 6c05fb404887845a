package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/drill"
	"github.com/chronik/chronik/internal/mirror/failover"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/promote"
	"github.com/chronik/chronik/internal/mirror/reverse/steps"
	"github.com/chronik/chronik/internal/mirror/schemas"
	"github.com/chronik/chronik/internal/mirror/site"
)

// status runs chronik mirror status for the mirror that the job names, or for all mirrors if it names none.
func (s *Service) status(ctx context.Context, j *job) (*mirrorjob.StatusResult, error) {
	result := &mirrorjob.StatusResult{Mirrors: []mirrorjob.MirrorStatus{}}
	mirrors := s.Image().Mirrors.All()
	if j.Mirror != "" {
		m, err := s.find(j.Mirror)
		if err != nil {
			return nil, err
		}
		mirrors = []*meta.Mirror{m}
	}
	j.report(mirrorjob.Progress{Step: "asking the partitions' leaders"})
	for _, m := range mirrors {
		var states map[fetch.ID]fetch.State
		if !j.Status.Brief {
			states = s.Leaders.Report(ctx, m.Name)
			s.judgeAbsent(ctx, j.term, m, states)
		}
		status := s.stateOf(j.term, m.Name).status(s.Image(), m, states)
		status.Warnings = slices.Concat(status.Warnings, site.RightsWarnings(s.Image(), m), s.loginWarnings(m))
		if regained := follow.RegainedGrants(s.Image(), m); len(regained) > 0 && !m.AnyPromoted() {
			status.Warnings = append(status.Warnings, mirrorjob.Condition{Kind: regained[0].Kind, Text: fmt.Sprintf(
				"%s %.200q (1 of %d): %s", regained[0].Kind, regained[0].Name, len(regained), regained[0].Reason)})
		}
		if j.Status.Fresh && !m.Spec.Paused {
			s.refreshLag(ctx, m, &status)
		}
		result.Mirrors = append(result.Mirrors, status)
	}
	return result, nil
}

// judgeAbsent finds out now what has become of topics that their leaders miss at the source. Until the mirror's next round, a
// deleted topic would count as failing. A paused mirror changes nothing.
func (s *Service) judgeAbsent(ctx context.Context, t *term, mirror *meta.Mirror, states map[fetch.ID]fetch.State) {
	absent := slices.ContainsFunc(slices.Collect(maps.Values(states)), func(s fetch.State) bool { return s.Error == fetch.Absent })
	if !absent || mirror.Spec.Paused {
		return
	}
	if m, err := s.Open(mirror); err == nil {
		defer m.Close()
		ctx, cancel := context.WithTimeout(ctx, retryWait)
		defer cancel()
		_ = s.stateOf(t, m.Name).follower.SyncTopics(ctx, m) // the status has the failure
	}
}

// status builds a mirror's status from the metadata, the findings of its loops, and the states that the leaders have
// reported. If states is nil, offsets and lags are reported as unknown.
func (st *mirrorState) status(image *meta.Image, m *meta.Mirror, states map[fetch.ID]fetch.State) mirrorjob.MirrorStatus {
	found, busy := st.follower.Findings(), len(st.exclusive) > 0
	status := mirrorjob.MirrorStatus{
		Name: m.Name, Spec: m.Spec, SourceID: m.SourceID, Created: m.Created.Time(), Topics: []mirrorjob.TopicStatus{},
		Synced: found.Synced, Groups: found.Groups, MovedGroups: site.Moved(m), LeftOutGroups: found.LeftOutGroups,
		LeftOut: found.LeftOut, Moves: site.Moves(m), Warnings: found.GroupWarnings(image, m), Fences: fencesOf(image, m),
		SetAside: follow.SetAside(image, m.Name),
	}
	if !m.Spec.Paused {
		status.Errors = found.Errors
	}
	if registry := st.schemas.Findings(); schemas.ShouldFollow(image, m.Name) {
		status.Schemas = registry.Status
		status.LeftOut = slices.Concat(status.LeftOut, registry.LeftOut)
		if registry.Err != nil && !m.Spec.Paused {
			status.Errors = append(status.Errors, registry.Err.Error())
		}
	}
	if problem := note.CheckpointProblem.Of(m); problem != "" { // without one, an old checkpoint means that the source has not changed
		status.Errors = append([]string{problem}, status.Errors...)
	}
	if advice := promote.InterruptedAdvice(image, m); advice != "" && !busy {
		status.Errors = append(status.Errors, advice)
	}
	status.Warnings = slices.Concat(status.Warnings, failover.Warnings(image, m, busy), steps.Warnings(image, m), drill.Warnings(image, m))
	if c := m.Checkpoint; c != nil {
		status.Checkpoint = c.Time.Time()
		status.CheckpointAgeSeconds = time.Since(status.Checkpoint).Seconds()
	}
	for _, t := range image.Topics.OfMirror(m.Name) {
		state := image.StateOf(t)
		topic := mirrorjob.TopicStatus{
			Name: t.Name, State: string(state), Phase: state.Phase().String(), Owner: mirrorjob.Owner(state.Owner()), Since: t.Mirror.Since.Time(),
		}
		if w := site.WayBackOf(m, t); w != nil {
			topic.WayBack = &w.WayBack
		}
		for l := range site.Logs(t) {
			topic.Partitions = append(topic.Partitions, partitionStatus(l, states[l.ID]))
		}
		status.Topics = append(status.Topics, topic)
	}
	st.watcher.Report(image, m, &status)
	if !busy {
		status.Warnings = append(status.Warnings, fenceWarnings(image, m)...)
	}
	return status
}

func partitionStatus(log site.Log, state fetch.State) mirrorjob.PartitionStatus {
	const unknown = model.NoOffset
	status := mirrorjob.PartitionStatus{
		Partition: log.Partition, Start: unknown, HighWatermark: unknown, SourceEnd: unknown, LagRecords: -1, End: unknown,
		Halt: log.Halt, Cause: log.Cause(), Notice: log.Notice, Error: state.Error,
	}
	if status.Cause.Absent() {
		status.Error = "" // its leader may not know yet
	}
	if log.Topic.Mirror.Phase == model.MirrorFollowing {
		status.Notice = log.Losses() // a pending check for deleted keys is no loss
	} else {
		status.End, status.Epochs = log.End, log.Epochs
	}
	if state.Led {
		status.Start, status.HighWatermark, status.SourceEnd = state.Start, state.HighWatermark, state.SourceEnd
		status.LagSeconds = state.Lag.Seconds()
		if state.Verified || state.Behind() > 0 {
			status.LagRecords = state.Behind()
		}
	}
	return status
}

// refreshLag requests the source's current high watermarks, and adds the records that were produced since the leaders'
// last fetches to the lag in status. A following partition for which the source returns no offset gets the lag -1, for
// unknown. So does one that may still lack tombstones, since it has not caught up before it is checked, and one that is
// ahead of the source, since it will halt. refreshLag also looks for topics that are not mirrored yet.
func (s *Service) refreshLag(ctx context.Context, mirror *meta.Mirror, status *mirrorjob.MirrorStatus) {
	var ends site.Offsets
	m, err := s.Open(mirror)
	if err == nil {
		defer m.Close()
		ends, err = m.Offsets(ctx, site.Partitions(slices.DeleteFunc(m.Topics(model.MirrorFollowing), (*meta.Topic).DeletedAtSource)), site.End)
	}
	if err == nil {
		err = follow.RefreshTopics(ctx, m, status)
	}
	if err != nil {
		status.Outdated = true
		status.Errors = append([]string{err.Error()}, status.Errors...)
	}
	image := s.Image()
	for _, t := range status.Topics {
		local := image.Topics.ByName(t.Name)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			switch end, known := ends[model.TopicPartition{Topic: t.Name, Partition: p.Partition}]; {
			case t.Phase != model.MirrorFollowing.String():
			case !known, end < p.HighWatermark, local != nil && local.MirroredOf(p.Partition).Unchecked():
				p.LagRecords = -1
			case p.LagRecords >= 0 && end > p.SourceEnd:
				p.LagRecords += int64(end - p.SourceEnd)
				p.SourceEnd = end
			}
		}
	}
}

// Statuses returns the status of all mirrors for the node's metrics. It sends no requests, so offsets and lags are
// unknown. It returns nil unless this node is the active controller.
func (s *Service) Statuses() (all []mirrorjob.MirrorStatus) {
	t := s.currentTerm()
	if t == nil {
		return nil
	}
	image := s.Image()
	for _, m := range image.Mirrors.All() {
		all = append(all, s.stateOf(t, m.Name).status(image, m, nil))
	}
	return all
}
