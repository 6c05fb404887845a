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

// Result is the outcome of one partition's election.
type Result struct {
	Name model.TopicPartition
	// NotNeeded is set if the controller held no election, because it already counted on a leader.
	NotNeeded bool
	Err       error
}

// Prefer makes the first replica of each partition its leader. The results are in the order of the partitions.
func Prefer(ctx context.Context, c *client.Cluster, partitions []model.TopicPartition) ([]Result, error) {
	return ask(ctx, c, kadm.ElectPreferredReplica, partitions)
}

// Unclean gives offline partitions a leader that may lack records. It waits while the new leaders get records back from the
// object store. timeout bounds each question to a node.
func Unclean(ctx context.Context, c *client.Cluster, partitions []model.TopicPartition, timeout time.Duration) ([]Result, error) {
	results, err := ask(ctx, c, kadm.ElectLiveReplica, partitions)
	if err != nil {
		return nil, err
	}
	for waiting := slices.ContainsFunc(results, func(r Result) bool { return r.Err == nil }); waiting; {
		s, err := look(ctx, c, timeout)
		if err != nil {
			return nil, fmt.Errorf("the controller has answered, but no leader was seen to serve (see chronik cluster health): %w", err)
		}
		waiting = s.judge(results)
	}
	return results, nil
}

// ask returns the controller's answers.
func ask(ctx context.Context, c *client.Cluster, how kadm.ElectLeadersHow, partitions []model.TopicPartition) ([]Result, error) {
	if len(partitions) == 0 { // an empty request would mean all partitions
		return nil, nil
	}
	set := kadm.TopicsSet{}
	for _, name := range partitions {
		set.Add(name.Topic, int32(name.Partition))
	}
	answers, err := c.ElectLeaders(ctx, how, set)
	if err != nil {
		return nil, err
	}
	results := make([]Result, len(partitions))
	for i, name := range partitions {
		results[i].Name = name
		switch a, ok := answers[name.Topic][int32(name.Partition)]; {
		case !ok:
			results[i].Err = errors.New("the cluster has not answered for it")
		case errors.Is(a.Err, kerr.ElectionNotNeeded):
			results[i].NotNeeded = true
		default:
			results[i].Err = client.Explain(a.Err, a.ErrMessage)
		}
	}
	return results, nil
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

// seen is the cluster's state after an election.
type seen struct {
	state   *survey.State
	leaders map[model.TopicPartition]int32 // by the metadata, so including leaders whose replica is closed
}

// judge sets the error of each partition that is still offline. It reports whether a leader still gets records back.
func (s seen) judge(results []Result) (refilling bool) {
	for i := range results {
		r := &results[i]
		var leader survey.Node
		if id, ok := s.leaders[r.Name]; ok && id >= 0 {
			leader = s.state.Node(id)
		}
		switch alarm, closed := closedAt(leader, r.Name); {
		case r.Err != nil:
		case closed && alarm.Refilling:
			refilling = true
		case closed:
			r.Err = errors.New("The partition is still offline. " + alarm.Reason + " " + alarm.Remedy)
		case r.NotNeeded && leader.State != survey.Up:
			r.Err = errNotHeld
		}
	}
	return refilling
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
