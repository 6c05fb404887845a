// Package nodeinfo defines what a node reports beyond Kafka's protocol, and carries it in a tagged field of
// DescribeCluster. Kafka ignores the field.
//
// Requests and reports are JSON, so that fields can be added while a cluster runs two releases. Times are
// milliseconds since 1970, by the clock of the reporting node.
package nodeinfo

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// requestBytesMax has room for every field, the longest name of a topic and the longest filters.
const requestBytesMax = 10 << 10

// Request names the parts of a Report that are wanted.
type Request struct {
	Layout   bool `json:"layout,omitempty"`
	Logs     bool `json:"logs,omitempty"`
	Machine  bool `json:"machine,omitempty"`
	Traffic  bool `json:"traffic,omitempty"`
	Stalls   bool `json:"stalls,omitempty"`
	Store    bool `json:"store,omitempty"`
	Load     bool `json:"load,omitempty"`
	Throttle bool `json:"throttle,omitempty"`
	// Host asks for the facts that the doctor checks.
	Host bool `json:"host,omitempty"`
	// History adds the earlier totals to Traffic.
	History bool `json:"history,omitempty"`
	// Connections asks who is connected.
	Connections *ConnectionQuery `json:"connections,omitempty"`
	// DeadLetters asks which share groups' dead letters are not written.
	DeadLetters *DeadLetterQuery `json:"dead_letters,omitempty"`
	// Rights asks which rights the client lacks.
	Rights *RightsQuery `json:"rights,omitempty"`
	// Changes is how many of the newest changes are wanted.
	Changes int `json:"changes,omitempty"`
	// Topic limits Layout, Logs and Stalls to one topic. Moving limits Logs to partitions that are being reassigned.
	Topic  string `json:"topic,omitempty"`
	Moving bool   `json:"moving,omitempty"`
	// Short limits Layout to the topics in which a replica is out of sync or lost.
	Short bool `json:"short,omitempty"`
}

// Encode returns the Kafka request that carries q.
func (q Request) Encode() *kmsg.DescribeClusterRequest {
	r := kmsg.NewPtrDescribeClusterRequest()
	put(&r.UnknownTags, q)
	return r
}

// Send sends the request to a node. It retries once, since the first attempt may use a connection from before the node
// restarted.
func (q Request) Send(ctx context.Context, node kmsg.Requestor) (*kmsg.DescribeClusterResponse, error) {
	resp, err := q.Encode().RequestWith(ctx, node)
	if err != nil && ctx.Err() == nil {
		return q.Encode().RequestWith(ctx, node)
	}
	return resp, err
}

// Report returns a node's answer to the request, or nil if it does not answer, or is Kafka.
func (q Request) Report(ctx context.Context, node kmsg.Requestor) *Report {
	resp, err := q.Send(ctx, node)
	if err != nil {
		return nil
	}
	return ParseReport(resp)
}

// ParseRequest returns the Request that a Kafka request carries. ok is false if there is none, or it is malformed.
func ParseRequest(r *kmsg.DescribeClusterRequest) (q Request, ok bool) {
	text, _ := wire.Tagged(&r.UnknownTags, extension.NodeReportTag)
	ok = len(text) > 0 && len(text) <= requestBytesMax && json.Unmarshal(text, &q) == nil
	return q, ok
}

// PutReport puts a report into a response.
func PutReport(resp *kmsg.DescribeClusterResponse, r *Report) { put(&resp.UnknownTags, r) }

// ParseReport returns the report in a response, or nil if there is none or it is malformed.
func ParseReport(resp *kmsg.DescribeClusterResponse) *Report {
	r := new(Report)
	if text, _ := wire.Tagged(&resp.UnknownTags, extension.NodeReportTag); json.Unmarshal(text, r) != nil {
		return nil
	}
	return r
}

func put(tags *kmsg.Tags, value any) {
	if text, err := json.Marshal(value); err == nil {
		tags.Set(extension.NodeReportTag, text)
	}
}
