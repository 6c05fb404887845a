package configs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/origin"
	"github.com/chronik/chronik/internal/console/endpoint"
)

const (
	// spreadMax is how long a change is given to reach all nodes, so that they do not seem to differ.
	spreadMax   = time.Second
	spreadPause = 10 * time.Millisecond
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
	answer, err := ask.RequestWith(ctx, c.Cluster.Broker(c.Node))
	for i := 0; err == nil && i < len(answer.Resources); i++ {
		a := answer.Resources[i]
		err = client.Explain(kerr.ErrorForCode(a.ErrorCode), *cmp.Or(a.ErrorMessage, new("")))
	}
	return ch.needs(err, "ALTER_CONFIGS")
}

func (ch change) await(ctx context.Context, c endpoint.Call) {
	ctx, cancel := context.WithTimeout(ctx, spreadMax)
	defer cancel()
	for ctx.Err() == nil {
		all, _, err := ch.describe(ctx, c, ch.Setting)
		if err != nil || !slices.ContainsFunc(all, func(s origin.Setting) bool { return !s.Has(ch.Kind, ch.Value) }) {
			return
		}
		<-time.After(spreadPause)
	}
}
