package configs

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/configs"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/kafka/settings"
)

const (
	// propagationTimeout is how long a change may take to reach all nodes. Without the wait they would seem to differ.
	propagationTimeout = time.Second
	propagationPoll    = 10 * time.Millisecond
)

type change struct {
	owner
	Setting string  `json:"setting"`
	Value   *string `json:"value"` // nil resets it
}

func alter(ctx context.Context, c endpoint.Call, ch change) (struct{}, error) {
	if ch.Value != nil {
		ch.Value = new(ch.definition(ch.Setting).Normalize(*ch.Value))
	}
	if err := ch.send(ctx, c, false); err != nil {
		return struct{}{}, err
	}
	ch.await(ctx, c)
	return struct{}{}, nil
}

func (ch change) send(ctx context.Context, c endpoint.Call, validateOnly bool) error {
	r, err := ch.resource()
	if err != nil {
		return err
	}
	op := kmsg.IncrementalAlterConfigOpSet
	if ch.Value == nil {
		op = kmsg.IncrementalAlterConfigOpDelete
	}
	ask := kmsg.IncrementalAlterConfigsRequest{ValidateOnly: validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: r.ResourceType, ResourceName: r.ResourceName,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: ch.Setting, Op: op, Value: ch.Value}},
	}}}
	answer, err := ask.RequestWith(ctx, c.Cluster.Broker(ch.checker(c)))
	for i := 0; err == nil && i < len(answer.Resources); i++ {
		a := answer.Resources[i]
		err = client.ResponseError(a.ErrorCode, a.ErrorMessage)
	}
	return ch.explainDenial(err, "ALTER_CONFIGS")
}

// checker returns the node to ask. Only a node itself can check its per-broker settings.
func (ch change) checker(c endpoint.Call) int32 {
	node, err := strconv.ParseInt(ch.Name, 10, 32)
	if err != nil || ch.Kind != configs.Node || ch.Value == nil || !settings.IsPerBroker(ch.Setting) {
		return c.Node
	}
	return int32(node)
}

// await waits briefly until all nodes report the change.
func (ch change) await(ctx context.Context, c endpoint.Call) {
	ctx, cancel := context.WithTimeout(ctx, propagationTimeout)
	defer cancel()
	for ctx.Err() == nil {
		all, _, err := ch.describe(ctx, c, ch.Setting)
		if err != nil || !slices.ContainsFunc(all, func(s configs.Setting) bool { return !s.Has(ch.Kind, ch.Value) }) {
			return
		}
		<-time.After(propagationPoll)
	}
}
