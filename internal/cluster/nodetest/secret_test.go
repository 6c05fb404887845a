package nodetest_test

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// These are the manual's steps. A node is ready only if it has reached the others, which still have the settings of the step before.
func TestARunningClusterGetsASecretAndChangesItNodeByNode(t *testing.T) {
	t.Parallel()
	const first, second = "the first secret of all", "the second secret of all"
	c := brokertest.StartCluster(t, brokertest.Logger(t), []int{1, 2, 3})

	c.Client().CreateTopic("orders", 1, 3)
	var want []string
	for _, step := range [][]string{
		{"cluster.secret=" + first, "cluster.ssl.required=false"},
		{"cluster.secret=" + first},
		{"cluster.secret=" + second, "cluster.previous.secret=" + first},
		{"cluster.secret=" + second},
	} {
		c.Settings = step
		for id := 1; id <= 3; id++ {
			c.Stop(id)
			c.Start(id)
			want = append(want, string(rune('a'+len(want))))
			c.Client().Write("orders", want[len(want)-1]) // a restarted node has a new port for clients
		}
	}
	if got := c.Client(kgo.ConsumeTopics("orders")).ReadSorted(len(want)); !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}
