// Package elections runs preferred and unclean leader elections, for the command line and the console.
//
// The controller's answer to an unclean election does not prove that the partition is served, so the package checks that.
package elections

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/retry"
)

// pollInterval is the pause before each look at the leaders.
const pollInterval = 250 * time.Millisecond

// Failures says for each partition why its election has failed. A partition whose election was not needed has no entry.
type Failures map[model.TopicPartition]error

// Prefer makes the first replica of each partition its leader.
func Prefer(ctx context.Context, c *client.Cluster, partitions []model.TopicPartition) (Failures, error) {
	answers, err := ask(ctx, c, kadm.ElectPreferredReplica, partitions)
	if err != nil {
		return nil, err
	}
	failures := Failures{}
	for name, answer := range answers {
		if answer != nil && !errors.Is(answer, kerr.ElectionNotNeeded) {
			failures[name] = answer
		}
	}
	return failures, nil
}

// Unclean gives offline partitions a leader that may lack records. It waits while the new leaders get records back from the
// object store. timeout bounds each question to a node.
func Unclean(ctx context.Context, c *client.Cluster, partitions []model.TopicPartition, timeout time.Duration) (Failures, error) {
	answers, err := ask(ctx, c, kadm.ElectLiveReplica, partitions)
	if err != nil {
		return nil, err
	}
	for {
		s, err := look(ctx, c, timeout)
		if err != nil {
			return nil, fmt.Errorf("the controller has answered, but no leader was seen to serve yet. Check with chronik cluster health: %w", err)
		}
		if failures, refilling := judge(s, answers); !refilling {
			return failures, nil
		}
	}
}

// ask returns the controller's answer for each partition: nil if it has elected a leader.
func ask(ctx context.Context, c *client.Cluster, how kadm.ElectLeadersHow, partitions []model.TopicPartition) (map[model.TopicPartition]error, error) {
	answers := make(map[model.TopicPartition]error, len(partitions))
	if len(partitions) == 0 { // an empty request would mean all partitions
		return answers, nil
	}
	set := kadm.TopicsSet{}
	for _, name := range partitions {
		set.Add(name.Topic, int32(name.Partition))
	}
	results, err := c.ElectLeaders(ctx, how, set)
	if err != nil {
		return nil, err
	}
	for _, name := range partitions {
		if r, ok := results[name.Topic][int32(name.Partition)]; ok {
			answers[name] = client.Explain(r.Err, r.ErrMessage)
		} else {
			answers[name] = errors.New("the cluster has not answered for it")
		}
	}
	return answers, nil
}

// look returns the cluster's state after a pause, and its partitions' leaders as the metadata has them.
func look(ctx context.Context, c *client.Cluster, timeout time.Duration) (seen, error) {
	if err := retry.Sleep(ctx, pollInterval); err != nil {
		return seen{}, err
	}
	s, err := survey.Take(ctx, c, timeout)
	if err != nil {
		return seen{}, err
	}
	leaders := make(map[model.TopicPartition]int32, len(s.Partitions))
	for _, p := range s.Partitions { // AddReports drops the leaders that are closed
		leaders[p.Name] = p.Leader
	}
	s.AddReports(ctx, c, timeout)
	return seen{s, leaders}, ctx.Err()
}

// seen is the cluster after an election.
type seen struct {
	state   *survey.State
	leaders map[model.TopicPartition]int32
}

// judge returns the partitions that an unclean election has left offline, and whether a leader still gets records back.
func judge(s seen, answers map[model.TopicPartition]error) (_ Failures, refilling bool) {
	failures := Failures{}
	for name, answer := range answers {
		var leader survey.Node
		if id, ok := s.leaders[name]; ok && id >= 0 {
			leader = s.state.Node(id)
		}
		alarm, closed := closedAt(leader, name)
		switch {
		case closed && alarm.Refilling:
			refilling = true
		case closed:
			failures[name] = errors.New("The partition is still offline. " + alarm.Reason + " " + alarm.Remedy)
		case !errors.Is(answer, kerr.ElectionNotNeeded):
			if answer != nil {
				failures[name] = answer
			}
		case leader.State != survey.Up:
			failures[name] = errNotHeld
		}
	}
	return failures, refilling
}

// errNotHeld is for a failed leader that the controller had not fenced yet, as when the quorum has just come back.
var errNotHeld = errors.New("no election was held, because the controller still counted on a leader that does not answer. " +
	"Try again if the partition stays offline")

// closedAt returns the alarm of a node whose replica of a partition serves no records.
func closedAt(n survey.Node, name model.TopicPartition) (nodeinfo.Alarm, bool) {
	if n.Report == nil || n.Report.Machine == nil {
		return nodeinfo.Alarm{}, false
	}
	alarms := n.Report.Machine.Alarms
	i := slices.IndexFunc(alarms, func(a nodeinfo.Alarm) bool {
		return a.Closed && a.Topic == name.Topic && a.Partition == int32(name.Partition)
	})
	if i < 0 {
		return nodeinfo.Alarm{}, false
	}
	return alarms[i], true
}
