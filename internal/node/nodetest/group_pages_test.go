package nodetest_test

import (
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/brokertest"
)

// Goal: an operator finds out why a group has changed, whichever node they ask first. Method: a
// member joins and leaves; one node shows that, in its pages and metrics, and two point elsewhere.
func TestTheCoordinatorShowsWhyAGroupChanged(t *testing.T) {
	t.Parallel()
	const id = "billing/../a b&c"
	served := brokertest.AdminAddresses{Handler: slog.DiscardHandler, Admin: make(chan string, brokertest.ClusterSize)}
	c := brokertest.StartCluster(t, slog.New(served), []int{1, 2, 3}, "offsets.topic.num.partitions=1")
	ctx, client := brokertest.Context(t), c.Client(kgo.ClientID("biller"))
	heartbeat := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	heartbeat.Group, heartbeat.MemberID, heartbeat.RebalanceTimeoutMillis = id, "m", 60_000
	heartbeat.SubscribedTopicNames, heartbeat.Topics = []string{"t"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, heartbeat.MemberEpoch = range []int32{0, -1} {
		if got := askCoordinator[*kmsg.ConsumerGroupHeartbeatResponse](t, client, heartbeat); got.ErrorCode != 0 {
			t.Fatalf("%+v", got)
		}
	}

	history := "/groups?group=" + url.QueryEscape(id)
	var coordinators []string
	for range brokertest.ClusterSize {
		admin := "http://" + <-served.Admin
		status := 0
		for status != http.StatusOK && status != http.StatusMisdirectedRequest { // its metadata may lag
			request, _ := http.NewRequestWithContext(ctx, http.MethodHead, admin+history, nil)
			request.Close = true
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatalf("after status %d: %v", status, err)
			}
			response.Body.Close()
			status = response.StatusCode
		}
		if status == http.StatusOK {
			coordinators = append(coordinators, admin)
		}
	}
	if len(coordinators) != 1 {
		t.Fatalf("the group is shown by %v", coordinators)
	}
	for path, wanted := range map[string][]string{
		"/groups": {`"type":"consumer","state":"Empty"`, `"cause":"left"`, history},
		history:   {`"cause": "joined"`, `"cause": "left"`, `"client_id": "biller"`, `"took_ms"`},
		"/metrics": {`chronik_group_changes_total{type="consumer",cause="left"} 1`,
			`kafka_server_group_coordinator_metrics_consumer_group_count{state="Empty"} 1`},
	} {
		got := brokertest.Page(t, coordinators[0]+path)
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %s:\n%s", path, want, got)
			}
		}
	}
}
