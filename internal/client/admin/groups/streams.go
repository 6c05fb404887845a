package groups

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Subtopology is a part of a Streams application, described by the topics that the coordinator knows.
type Subtopology struct {
	ID string `json:"id"`
	// Sources include repartition topics. Sinks are only the repartition topics.
	Sources    []string `json:"sources"`
	Sinks      []string `json:"sinks"`
	Changelogs []string `json:"changelogs"`
}

// Thread has the tasks of a member of a Streams group.
type Thread struct {
	Process string     `json:"process"`
	Active  Assignment `json:"active"`
	Standby Assignment `json:"standby"`
	Warmup  Assignment `json:"warmup"`
}

// readStreams describes a Streams group. It also reports active tasks as the partitions that they consume.
func (r *Membership) readStreams(ctx context.Context, node kmsg.Requestor, id string) error {
	resp, err := (&kmsg.StreamsGroupDescribeRequest{Groups: []string{id}}).RequestWith(ctx, node)
	if err != nil || len(resp.Groups) == 0 {
		return cmp.Or[error](err, ErrNoGroup)
	}
	g, sources := &resp.Groups[0], make(map[string][]string)
	if g.AssignorName != nil {
		r.Assignor = *g.AssignorName
	}
	if g.Topology != nil {
		for _, sub := range g.Topology.Subtopologies {
			one := Subtopology{
				ID: sub.SubtopologyID, Sources: append(namesOf(sub.RepartitionSourceTopics), sub.SourceTopics...),
				Sinks: append([]string{}, sub.RepartitionSinkTopics...), Changelogs: namesOf(sub.StateChangelogTopics),
			}
			r.Topology, sources[one.ID] = append(r.Topology, one), one.Sources
		}
	}
	for _, m := range g.Members {
		has := m.Assignment
		r.Members = append(r.Members, Member{
			MemberSummary: MemberSummary{m.MemberID, m.InstanceID, m.ClientID, m.ClientHost, partitionsOf(has.ActiveTasks, sources)},
			Target:        partitionsOf(m.TargetAssignment.ActiveTasks, sources),
			Thread:        &Thread{m.ProcessID, tasksOf(has.ActiveTasks), tasksOf(has.StandbyTasks), tasksOf(has.WarmupTasks)},
		})
	}
	return kerr.ErrorForCode(g.ErrorCode)
}

func namesOf(topics []kmsg.TopicInfo) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Topic
	}
	return names
}

func tasksOf(list []kmsg.TaskIDs) Assignment {
	a := make(Assignment)
	for _, tasks := range list {
		a.add(tasks.SubtopologyID, tasks.Partitions)
	}
	return a
}

func partitionsOf(list []kmsg.TaskIDs, sources map[string][]string) Assignment {
	a := make(Assignment)
	for _, tasks := range list {
		for _, topic := range sources[tasks.SubtopologyID] {
			a.add(topic, tasks.Partitions)
		}
	}
	return a
}
