package bootstrap

import (
	"testing"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAReplacedVoterIsNoNewCluster(t *testing.T) {
	voters := []model.NodeID{1, 2, 3}
	records := []meta.Record{}
	for _, v := range voters {
		records = append(records, &meta.RegisterBrokerRecord{ID: v, Epoch: 1, Directory: model.DirectoryID{byte(v)}})
	}
	image, err := new(meta.Image).After(records, 1)
	require.NoError(t, err)
	var disks voterDisks
	f := func(self, voter model.NodeID, directory byte, want string) {
		t.Helper()
		got := "accepted"
		r := disks.check(self, voters, image, peer.Hello{Node: voter, Directory: model.DirectoryID{directory}, Voters: voters})
		if r != nil {
			got = map[bool]string{false: "later", true: "never"}[r.Final]
		}
		if got != want {
			t.Errorf("voter %d with directory %d: %s, want %s", voter, directory, got, want)
		}
	}
	f(4, 1, 9, "later")
	f(4, 2, 9, "later")
	f(4, 3, 3, "accepted")
	f(4, 1, 9, "accepted")
	f(4, 3, 9, "never")
	f(2, 3, 9, "accepted") // voters have their own rules
}
