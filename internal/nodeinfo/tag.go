// Package nodeinfo has what a node knows beyond Kafka's protocol, and carries it in a tagged field
// of DescribeCluster. Kafka and older nodes ignore the field.
//
// Questions and reports are JSON, so that fields can be added while a cluster runs two releases.
// Times are milliseconds since 1970, by the clock of the node that reports.
package nodeinfo

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/wire"
)

const (
	// tag is far from Kafka's, which count from 0.
	tag = 10_000
	// questionBytesMax has room for every field and the longest name of a topic.
	questionBytesMax = 2 << 10
)

// Question names the parts of a Report that are wanted.
type Question struct {
	Layout  bool `json:"layout,omitempty"`
	Logs    bool `json:"logs,omitempty"`
	Machine bool `json:"machine,omitempty"`
	Traffic bool `json:"traffic,omitempty"`
	// Changes is how many of the newest are wanted.
	Changes int `json:"changes,omitempty"`
	// Topic narrows Layout and Logs to one topic, and Moving narrows Logs to partitions that move.
	Topic  string `json:"topic,omitempty"`
	Moving bool   `json:"moving,omitempty"`
}

// Request returns a request that asks the question.
func (q Question) Request() *kmsg.DescribeClusterRequest {
	r := kmsg.NewPtrDescribeClusterRequest()
	put(&r.UnknownTags, q)
	return r
}

// Ask tries twice: the first try may meet a connection to the node's earlier run.
func (q Question) Ask(ctx context.Context, node kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	resp, err := q.Request().RequestWith(ctx, node)
	if err != nil && ctx.Err() == nil {
		return q.Request().RequestWith(ctx, node)
	}
	return resp, err
}

// Asked returns a request's question; false: it has none that can be read.
func Asked(r *kmsg.DescribeClusterRequest) (q Question, ok bool) {
	text, _ := wire.Tagged(&r.UnknownTags, tag)
	ok = len(text) > 0 && len(text) <= questionBytesMax && json.Unmarshal(text, &q) == nil
	return q, ok
}

// Answer puts a report into a response.
func Answer(resp *kmsg.DescribeClusterResponse, r *Report) { put(&resp.UnknownTags, r) }

// Answered returns a response's report; nil: it has none that can be read.
func Answered(resp *kmsg.DescribeClusterResponse) *Report {
	r := new(Report)
	if text, _ := wire.Tagged(&resp.UnknownTags, tag); json.Unmarshal(text, r) != nil {
		return nil
	}
	return r
}

func put(tags *kmsg.Tags, value any) {
	if text, err := json.Marshal(value); err == nil {
		tags.Set(tag, text)
	}
}
