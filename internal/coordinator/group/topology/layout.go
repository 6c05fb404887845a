package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// InputsMax bounds the partitions that a topology reads, and so its tasks and their memory:
	// a small topology can read one wide topic many times.
	InputsMax = 200_000
	// listedMax bounds the names in a status, which is sent with every heartbeat.
	listedMax = 10
)

// The statuses of StreamsGroupHeartbeat that topics can cause.
const (
	MissingSources         int8 = 1
	IncorrectlyPartitioned int8 = 2
	MissingInternal        int8 = 3
)

// Problem is why a topology cannot run on the topics as they are.
type Problem struct {
	Status int8
	Detail string
}

// Layout is a topology on the topics of a cluster.
type Layout struct {
	// Problem is nil if the topology can run.
	Problem *Problem
	// Missing are the internal topics to create, with their counts, if that is the Problem.
	Missing []kmsg.TopicInfo
	// Tasks is how many tasks each subtopology has, in the topology's order, and Partitions how
	// many partitions each topic has. Both are nil with a Problem.
	Tasks      []int32
	Partitions map[string]int32
}

// Lay lays t, which has passed Check, over topics. partitions is 0 for a topic that is not there.
func Lay(t *Topology, partitions func(topic string) int32) Layout {
	given := givenCounts(t, partitions)
	absent := slices.DeleteFunc(slices.Sorted(maps.Keys(given)), func(name string) bool { return given[name] > 0 })
	if len(absent) > 0 {
		return Layout{Problem: &Problem{MissingSources, "Source topics " + List(absent) + " are missing."}}
	}
	c := maps.Clone(given)
	c.inherit(t)
	if problem := c.copartition(t, given); problem != nil {
		return Layout{Problem: problem}
	}
	tasks, total := make([]int32, len(t.Subtopologies)), int64(0)
	changelogs := counts{}
	for i, s := range t.Subtopologies {
		for _, name := range Inputs(&s) {
			tasks[i] = max(tasks[i], c[name])
			total += int64(c[name])
		}
		for _, topic := range s.StateChangelogTopics {
			// A table may use its source topic as its changelog, which has its count already.
			if c[topic.Topic] == 0 {
				changelogs[topic.Topic] = max(changelogs[topic.Topic], tasks[i])
			}
		}
	}
	if total > InputsMax {
		return Layout{Problem: &Problem{IncorrectlyPartitioned, fmt.Sprintf("The topology reads %d partitions; a group can read %d.", total, InputsMax)}}
	}
	maps.Copy(c, changelogs)
	if missing, problem := c.compare(t, partitions); problem != nil {
		return Layout{Problem: problem, Missing: missing}
	}
	return Layout{Tasks: tasks, Partitions: c}
}

// compare holds the internal topics that there are against those that are needed.
func (c counts) compare(t *Topology, partitions func(string) int32) ([]kmsg.TopicInfo, *Problem) {
	absent := map[string]kmsg.TopicInfo{}
	for _, s := range t.Subtopologies {
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			topic.NumPartitions = c[topic.Topic]
			if found := partitions(topic.Topic); found == 0 {
				absent[topic.Topic] = topic
			} else if found != topic.NumPartitions {
				return nil, &Problem{IncorrectlyPartitioned, fmt.Sprintf(
					"Existing topic %s has different number of partitions: expected %d, found %d", topic.Topic, topic.NumPartitions, found)}
			}
		}
	}
	if len(absent) == 0 {
		return nil, nil
	}
	names := slices.Sorted(maps.Keys(absent))
	missing := make([]kmsg.TopicInfo, len(names))
	for i, name := range names {
		missing[i] = absent[name]
	}
	return missing, &Problem{MissingInternal, "Internal topics are missing: " + List(names)}
}

// List words topics for a status: the first ones, and how many more there are.
func List(topics []string) string {
	if len(topics) <= listedMax {
		return strings.Join(topics, ", ")
	}
	return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:listedMax], ", "), len(topics)-listedMax)
}
