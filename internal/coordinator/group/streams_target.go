package group

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/coordinator/group/tasks"
	"github.com/chronik/chronik/internal/coordinator/group/topology"
	"github.com/chronik/chronik/internal/model"
)

// ground is the topology on the topics of an image.
type ground struct {
	topology.Layout
	names  []string // of all its topics
	seen   uint64   // the image's index
	shapes shapes
	hash   int64
	// change is how the topics have changed last.
	change history.Change
}

// premises are what a target depends on beside the members.
type premises struct {
	// hash is that of the topics. validated is the topology's epoch if it can run on them.
	hash      int64
	validated int32
	// These are settings.
	standbys, warmups, rackTags string
}

const notValidated = -1

// survey brings the ground up to the newest image.
func (a *application) survey() {
	g := &a.ground
	if g.shapes != nil && g.seen == a.s.image.Index {
		return
	}
	g.seen = a.s.image.Index
	found := a.s.shapesOf(slices.Values(g.names))
	change, changed := found.since(g.shapes)
	if g.shapes != nil && !changed {
		return
	}
	hash := fnv.New64a()
	for _, name := range g.names {
		hash.Write(codec.Writer{}.UUID(found[name].id).Count(found[name].partitions))
	}
	g.shapes, g.hash, g.change, a.directory = found, int64(hash.Sum64()), change, nil
	g.Layout = topology.Lay(a.topology, func(name string) int32 { return int32(found[name].partitions) })
}

// has reports whether a task exists.
func (a *application) has(t tasks.Task) bool {
	i, known := a.parts[t.Subtopology]
	return known && a.ground.Problem == nil && t.Partition >= 0 && t.Partition < a.ground.Tasks[i]
}

// refresh records new premises. They begin an epoch, unless an assignment is to come anyway.
func (a *application) refresh(now time.Time) outcome {
	v, next := a.settings(), a.charter
	next.premises = premises{a.ground.hash, a.topology.Epoch, strconv.Itoa(v.Standbys), strconv.Itoa(v.Warmups), strings.Join(v.RackTags, ",")}
	change := a.ground.change
	if a.ground.Problem != nil {
		next.validated = notValidated
	}
	switch {
	case next.premises == a.premises:
		return outcome{}
	case a.assigning():
		return outcome{Records: []coordinator.Record{a.groupRecord(a.epoch, next)}}
	case next.hash == a.hash:
		change = history.Change{Cause: history.SettingsChanged, Detail: fmt.Sprintf("%d standbys, %d warm-ups, rack tags %v", v.Standbys, v.Warmups, v.RackTags)}
	}
	return a.noting(now, change, a.groupRecord(a.epoch+1, next))
}

// assign computes the target if that is due. A topology that cannot run has no tasks. The epoch
// comes last, so a target that is written in part is computed again.
func (a *application) assign(now time.Time) outcome {
	v := a.settings()
	if now.Before(a.gatherUntil) || !a.assignmentDue(now, v.AssignmentInterval) {
		return outcome{}
	}
	g := tasks.Group{Standbys: v.Standbys, Warmups: v.Warmups, RackTags: v.RackTags}
	for i, count := range a.ground.Tasks {
		s := &a.topology.Subtopologies[i]
		g.Subtopologies = append(g.Subtopologies, tasks.Subtopology{ID: s.SubtopologyID, Tasks: count, Stateful: len(s.StateChangelogTopics) > 0})
	}
	members := slices.DeleteFunc(a.sorted(), a.stale)
	for _, m := range members {
		g.Members = append(g.Members, tasks.Member{
			Process: m.process, Tags: m.tags, Held: m.target, Reports: m.reports, Ready: m.ready(v.AcceptableRecoveryLag), Offsets: m.offsets,
		})
	}
	out := outcome{Divisible: true}
	for i, target := range tasks.Assign(g) {
		if !target.Equal(members[i].target) {
			out.Records = append(out.Records, a.targetRecord(members[i].id, target))
		}
	}
	out.Records = append(out.Records, a.assignmentRecord(a.epoch, model.TimestampOf(now)))
	return out
}
