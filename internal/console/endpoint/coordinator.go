package endpoint

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Coordinated is for a route that looks for a coordinator. That creates the coordinators' topic, and
// a console without logins must not. So the route fails with missing while there is no such topic.
// Who has logged in is not checked: few may describe the topic, and each denial is audited.
func (r Route) Coordinated(topic string, missing error) Route {
	serve := r.Serve
	r.Serve = func(ctx context.Context, c Call, body []byte, send func(any) error) error {
		if c.Options.SASL == nil {
			ask := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
			got, err := ask.RequestWith(ctx, c.Cluster.Broker(c.Node))
			if err != nil {
				return err
			}
			if len(got.Topics) == 0 || errors.Is(kerr.ErrorForCode(got.Topics[0].ErrorCode), kerr.UnknownTopicOrPartition) {
				return missing
			}
		}
		return serve(ctx, c, body, send)
	}
	return r
}
