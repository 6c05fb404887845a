package brokertest

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/testkit/require"
)

// CreateTopic creates a topic with settings (name=value), and ends the test if that fails.
func CreateTopic(t testing.TB, admin *kadm.Client, name string, partitions int32, replicas int16, settings ...string) {
	t.Helper()
	if _, err := admin.CreateTopic(Context(t), partitions, replicas, topicConfigs(settings), name); err != nil {
		t.Fatalf("create topic %s: %v", name, err)
	}
}

// EnsureTopic tries to create a topic until it exists. It is for a new cluster, whose controller may not know all nodes yet.
func EnsureTopic(t testing.TB, admin *kadm.Client, name string, partitions int32, replicas int16, settings ...string) {
	t.Helper()
	require.Eventually(t, func() error {
		_, err := admin.CreateTopic(t.Context(), partitions, replicas, topicConfigs(settings), name)
		if errors.Is(err, kerr.TopicAlreadyExists) {
			return nil
		}
		return err
	})
}

// CreateTopic creates a topic with one replica and settings (name=value). It returns the client that it used.
func (b *Broker) CreateTopic(t testing.TB, name string, partitions int32, settings ...string) *kadm.Client {
	t.Helper()
	admin := kadm.NewClient(b.Client())
	CreateTopic(t, admin, name, partitions, 1, settings...)
	return admin
}

func topicConfigs(settings []string) map[string]*string {
	configs := make(map[string]*string)
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	return configs
}
