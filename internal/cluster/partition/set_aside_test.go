package partition

import (
	"bytes"
	"path/filepath"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/cluster/replica"
	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/require"
)

// cutByAnElection has a new leader truncate a record that this node does not know to be committed.
func cutByAnElection(t *testing.T, decisions ...meta.Record) *node {
	n, peers := withFakePeers(t)
	n.apply(&meta.VersionRecord{Version: meta.Newest})
	p := n.create(self, 2, 3)
	n.append(p, AcksNone, "in doubt")
	n.apply(append([]meta.Record{&meta.PartitionChangeRecord{Topic: topicID, Elect: true, Leader: 3}}, decisions...)...)
	p.Streams.Receive(3, replica.Message{Kind: replica.Agreed, Stream: peers.await(t, replica.Position).Stream, Epoch: 1}, nil)
	if end := p.log().EndOffset(); end != 0 {
		t.Fatalf("the log ends at %d", end)
	}
	return n
}

func TestWhatACleanElectionCutsIsNotKept(t *testing.T) {
	if alarms := cutByAnElection(t).set.Alarms(); len(alarms) > 0 {
		t.Errorf("alarms: %+v", alarms)
	}
}

func TestWhatOtherElectionsCutIsKeptForSevenDays(t *testing.T) {
	for election, n := range map[string]*node{
		"unclean":  cutByAnElection(t, &meta.UncleanElectionRecord{Topic: topicID, Epoch: 1}),
		"doubtful": cutByAnElection(t, &meta.UncleanElectionRecord{Topic: topicID, Epoch: 1, Doubtful: true}),
	} {
		const day = 24 * time.Hour
		n.set.Asides.removeExpired(time.Now().Add(7*day - time.Hour))
		alarms := n.set.Alarms()
		if len(alarms) != 1 || alarms[0].Kind != nodeinfo.RecordsSetAside {
			t.Fatalf("%s: alarms: %+v", election, alarms)
		}
		kept, err := vfs.ReadFile(n.fs, filepath.Join(alarms[0].Path, "00000000000000000000.log"), 1<<10)
		require.NoError(t, err)
		if !bytes.Contains(kept, []byte("in doubt")) {
			t.Errorf("%s: kept %q", election, kept)
		}
		n.set.Asides.removeExpired(time.Now().Add(7 * day))
		if _, err := n.fs.Stat(alarms[0].Path); err == nil || len(n.set.Alarms()) > 0 {
			t.Errorf("%s: the records have not expired", election)
		}
	}
}
