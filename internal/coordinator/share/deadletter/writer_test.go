package deadletter

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/relay"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The node's own image lags, and has no topic. The controller creates none.
func TestWhichTopicsTakeLetters(t *testing.T) {
	newest, err := meta.Build(&meta.VersionRecord{Version: meta.Version3},
		&meta.TopicRecord{ID: model.TopicID{1}, Name: "dlq.closed"}, &meta.TopicRecord{ID: model.TopicID{2}, Name: "dlq.open"},
		&meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "dlq.open"}, Name: enableSetting, Value: "true"})
	require.NoError(t, err)
	var unreachable, uncreated error
	w := Writer{
		Relay: &relay.Relay{
			Image:  func() *meta.Image { return &meta.Image{} },
			Newest: func(context.Context) (*meta.Image, error) { return newest, unreachable },
		},
		Create: func(context.Context, string, map[string]string) error { return uncreated },
	}
	f := func(rules settings.DeadLetter, final bool, words string) {
		t.Helper()
		if err := w.Write(t.Context(), rules, nil); errors.Is(err, ErrRefused) != final || !strings.Contains(fmt.Sprint(err), words) {
			t.Error(err)
		}
	}
	f(settings.DeadLetter{Topic: "dlq.open", Prefix: "dlq."}, false, "<nil>")
	f(settings.DeadLetter{Topic: "dlq.open", Prefix: "dead.", PrefixRequired: true}, true, "name.prefix")
	f(settings.DeadLetter{Topic: "dlq.open", Prefix: "dead."}, false, "<nil>")
	f(settings.DeadLetter{Topic: "__consumer_offsets"}, true, "must not begin")
	f(settings.DeadLetter{Topic: "dlq.closed", AutoCreate: true}, true, "needs "+enableSetting)
	f(settings.DeadLetter{Topic: "dlq.new"}, true, "there is no topic")
	uncreated = wire.Errorf(kerr.InvalidTopicException, "collides")
	f(settings.DeadLetter{Topic: "dlq_open", AutoCreate: true}, true, "collides")
	uncreated = wire.Errorf(kerr.InvalidReplicationFactor, "too few brokers")
	f(settings.DeadLetter{Topic: "dlq.new", AutoCreate: true}, false, "too few brokers")
	f(settings.DeadLetter{Topic: "team.new", Prefix: "dlq.", AutoCreate: true}, true, "there is no topic")
	uncreated = wire.Errorf(kerr.PolicyViolation, "too long")
	f(settings.DeadLetter{Topic: "dlq.new", AutoCreate: true}, false, "the policy allows: too long")
	unreachable = errors.New("no controller")
	f(settings.DeadLetter{Topic: "dlq.new"}, false, "no controller")
}
