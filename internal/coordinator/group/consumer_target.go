package group

import (
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/coordinator/codec"
	"github.com/chronik/chronik/internal/coordinator/group/assignor"
	"github.com/chronik/chronik/internal/coordinator/group/history"
	"github.com/chronik/chronik/internal/meta"
	"github.com/chronik/chronik/internal/model"
)

// covers reports whether a subscription has a topic.
func (c *consumers) covers(s *subscription, topic string) bool {
	_, named := slices.BinarySearch(s.names, topic)
	_, matched := slices.BinarySearch(c.matched(s), topic)
	return named || matched
}

func (c *consumers) matched(s *subscription) []string {
	if m := c.patterns[s.pattern]; m != nil {
		return m.Topics
	}
	return nil
}

func (c *consumers) subscribed(yield func(string) bool) {
	for _, s := range c.subscriptions {
		for _, name := range slices.Concat(s.names, c.matched(s)) {
			if !yield(name) {
				return
			}
		}
	}
}

// survey is the topics that a group subscribes to, as they are now.
type survey struct {
	shapes shapes
	topics []assignor.Topic
	index  map[string]int // of topics
	hash   int64
}

// survey leaves racks out unless a member has one, so that moving replicas disturbs nobody else.
func (c *consumers) survey() survey {
	racks := false
	for _, m := range c.members {
		racks = racks || m.rack != ""
	}
	v := survey{shapes: c.s.shapesOf(c.subscribed), index: make(map[string]int)}
	var hashed codec.Writer
	for i, name := range slices.Sorted(maps.Keys(v.shapes)) {
		t := assignor.Topic{ID: v.shapes[name].id, Partitions: v.shapes[name].partitions}
		if racks {
			t.Racks = racksOf(c.s.image, name)
		}
		hashed = hashed.UUID(t.ID).Count(t.Partitions)
		for _, names := range t.Racks {
			hashed = codec.AppendArray(hashed, names, codec.Writer.Text)
		}
		v.topics, v.index[name] = append(v.topics, t), i
	}
	hash := fnv.New64a()
	hash.Write(hashed)
	v.hash = int64(hash.Sum64())
	return v
}

func racksOf(image *meta.Image, topic string) [][]string {
	partitions := image.Topics.ByName(topic).Partitions
	all := make([][]string, len(partitions))
	for i := range partitions {
		racks := make([]string, 0, len(partitions[i].Replicas))
		for _, id := range partitions[i].Replicas {
			if b := image.Brokers.ByID(id); b != nil && b.Rack != "" {
				racks = append(racks, b.Rack)
			}
		}
		slices.Sort(racks)
		all[i] = slices.Compact(racks)
	}
	return all
}

// refresh begins a new epoch if the topics are not those that the target was computed for.
func (c *consumers) refresh(now time.Time) outcome {
	if c.seen == c.s.image.Index || c.assigning() {
		return outcome{}
	}
	v := c.survey()
	if v.hash == c.hash {
		c.seen, c.shapes = c.s.image.Index, v.shapes
		return outcome{}
	}
	change, _ := v.shapes.since(c.shapes)
	return c.noting(now, change, c.nextEpoch())
}

// noting writes records, and then remembers why.
func (c *consumers) noting(now time.Time, change history.Change, records ...coordinator.Record) outcome {
	return outcome{Records: records, Then: func() outcome {
		c.s.note(now, c.id, change)
		if c.kind == Share || len(c.members) == 0 { // nobody has anything to wait for
			c.settle(now)
		}
		return outcome{}
	}}
}

// assign computes the target if that is due. Only members whose target changes get a record. The
// epoch comes last, so a target that is written in part is computed again before anybody gets it.
func (c *consumers) assign(now time.Time, interval time.Duration) outcome {
	if !c.assignmentDue(now, interval) {
		return outcome{}
	}
	v, members := c.survey(), c.sorted()
	out := outcome{Divisible: true, Records: c.unusedPatterns()}
	for i, target := range assignorOf(c.assignor())(c.input(&v, members)) {
		if !slices.Equal(target, members[i].target) {
			out.Records = append(out.Records, c.targetRecord(members[i].id, target))
		}
	}
	out.Records = append(out.Records, c.groupRecord(c.epoch, v.hash, time.Time{}), c.assignmentRecord(c.epoch, model.TimestampOf(now)))
	c.seen, c.shapes = c.s.image.Index, v.shapes
	return out
}

func (c *consumers) input(v *survey, members []*consumer) assignor.Group {
	topics := make(map[*subscription][]int, len(c.subscriptions))
	for _, s := range c.subscriptions {
		var indexes []int
		for _, name := range slices.Concat(s.names, c.matched(s)) {
			if i, ok := v.index[name]; ok {
				indexes = append(indexes, i)
			}
		}
		slices.Sort(indexes)
		topics[s] = slices.Compact(indexes)
	}
	g := assignor.Group{Topics: v.topics, Members: make([]assignor.Member, len(members))}
	for i, m := range members {
		g.Members[i] = assignor.Member{ID: m.id, Instance: m.instance, Rack: m.rack, Topics: topics[m.subscription], Current: m.target}
	}
	return g
}

// assignor is the one that most members ask for. A tie goes to the first in the setting.
func (c *consumers) assignor() string {
	if c.kind == Share {
		return "simple"
	}
	votes := make(map[string]int)
	for _, m := range c.members {
		votes[m.assignor]++
	}
	return slices.MaxFunc(c.s.settingsOf(c.id).Consumer.Assignors, func(a, b string) int { return votes[a] - votes[b] })
}

func assignorOf(name string) func(assignor.Group) [][]assignor.Partition {
	switch name {
	case "simple":
		return assignor.Simple
	case "range":
		return assignor.Range
	}
	return assignor.Uniform
}
