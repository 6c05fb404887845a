package nodetest_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestEveryNodeRefusesASpellingThatOneDiskCannotKeep(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, brokertest.Logger(t), nil, "log.dir.reserve.bytes=0")
	c.Disks = [...]vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewWindowsMem()}
	c.Layout.Dirs = [...]string{"/data", "/data", "/data"}
	c.Start(1, 2, 3)
	cl := c.Client()
	id := filledTopic(cl, "orders", 1, 3, "a")
	for _, node := range c.Nodes {
		seed := node.Client().SeedBrokers()[0]
		create := kmsg.NewPtrCreateTopicsRequest()
		create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "Orders", NumPartitions: 1, ReplicationFactor: 3}}
		created, err := create.RequestWith(brokertest.Context(t), seed)
		require.NoError(t, err)
		if r := created.Topics[0]; r.ErrorCode != kerr.InvalidTopicException.Code || !strings.Contains(*r.ErrorMessage, "node 3 ignores case") {
			t.Errorf("CreateTopics: %+v", r)
		}
		ask := kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("ORDERS")}}}
		answer, err := ask.RequestWith(brokertest.Context(t), seed)
		require.NoError(t, err)
		if err := kerr.ErrorForCode(answer.Topics[0].ErrorCode); !errors.Is(err, kerr.InvalidTopicException) {
			t.Errorf("Metadata: %v", err)
		}
	}

	mustDelete(t, cl, "orders")
	filledTopic(cl, "Orders", 1, 3, "b")
	expectUndelete(t, cl, "orders", id, "collides with existing topic: Orders")
	mustDelete(t, cl, "Orders")
	expectUndelete(t, cl, "orders", id, "")
}
