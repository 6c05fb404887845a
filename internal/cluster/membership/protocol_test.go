package membership

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/testkit/require"
)

var update = flag.Bool("update", false, "write the file of bytes anew")

// The golden file holds the JSON of the messages between nodes, except commands and their results (package controller).
// Other releases read it: fields may be added, which they skip, but not changed or removed.
func TestBytesOfMessages(t *testing.T) {
	topic := model.TopicID{1}
	var b strings.Builder
	for _, v := range []any{
		commandResponse{Result: []byte(`{}`), Index: 7}, commandResponse{NotLeader: true}, commandResponse{Failure: "f"},
		controller.Heartbeat{Node: 1, BrokerEpoch: 2, Applied: 3, Leave: true, First: true},
		controller.HeartbeatAnswer{Known: true, Fenced: true, MayStop: true},
		controller.Question{Node: 1, BrokerEpoch: 2, Items: []controller.QuestionItem{{Topic: topic, Partition: 3, LeaderEpoch: 4}}},
		controller.Answer{Node: 1, BrokerEpoch: 2, Items: []controller.AnswerItem{
			{Topic: topic, Partition: 3, LeaderEpoch: 4, NormalEpoch: 5, LogEnd: 6, LastEpoch: 7},
		}},
		quorum.Status{Leader: 1, Term: 2, Commit: 3, Voters: []quorum.Replica{
			{Node: 1, Directory: model.DirectoryID{2}, LogEnd: 4, LastContact: 5, LastCaughtUp: 6},
		}},
		uint64(9),
		memberChange{Join: &JoinRequest{Registration: controller.RegisterBroker{Node: 4, ClusterAddress: "h:1"}, Empty: true}},
		memberChange{AddVoter: &voter{4, model.DirectoryID{2}}}, memberChange{RemoveVoter: &voter{Node: 4}},
		memberChange{Unregister: new(model.NodeID(4))},
		memberChangeResponse{NotLeader: true}, memberChangeResponse{Failure: "f"},
		memberChangeResponse{Index: 1, Joined: &JoinResponse{Addresses: map[model.NodeID]string{1: "h:1"}}},
		registrationStatus{Replaced: true}, registrationStatus{Removed: true},
		memberChangeResponse{Refused: wire.Errorf(kerr.VoterNotFound, "no")},
		replica.BackingRequest{BrokerEpoch: 1, Round: 3, ReliesOn: 2, Length: 4, Known: 5},
		replica.BackingAnswer{Index: 1, Up: true, Leaderships: []replica.Leadership{{Topic: topic, Partition: 2, Epoch: 3}}},
	} {
		fmt.Fprintf(&b, "%T %s\n", v, encode(v))
	}
	const path = "testdata/messages.golden"
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	if b.String() != string(want) {
		t.Errorf("%s has\n%s\nand now it is\n%s", path, want, b.String())
	}
}
