package kraft

import (
	"crypto/pbkdf2"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/security/credential"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/testkit/require"
)

// writers are the releases that have written a directory in testdata. See make.sh there.
var writers = []string{"3.3.2", "3.6.2", "3.9.1", "4.4.0"}

func fixture(t testing.TB, release string) files {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", release, "*"))
	require.NoError(t, err)
	all := files{}
	for _, path := range paths {
		all[filepath.Base(path)], err = os.ReadFile(path)
		require.NoError(t, err)
	}
	return all
}

// printed returns a cluster in the form of testdata/Expect.java.
func printed(c *Cluster) string {
	var lines []string
	line := func(fields ...any) { lines = append(lines, fmt.Sprintln(fields...)) }
	line("position", c.Position.Epoch, c.Position.Offset)
	line("version", c.MetadataVersion)
	line("producers", c.NextProducerID)
	for _, b := range c.Brokers {
		for _, e := range b.Endpoints {
			line("broker", b.ID, b.Epoch, b.Rack, e.Listener, e.Host, e.Port, e.Protocol)
		}
	}
	for _, t := range c.Topics {
		for i, p := range t.Partitions {
			line("partition", t.Name, t.ID, i, p.Replicas, p.ISR, p.ELR, p.LastKnownELR, p.Adding, p.Removing,
				p.Leader, p.LeaderEpoch, p.PartitionEpoch)
		}
	}
	name := func(n quota.Name) string { return [...]string{"-", "null", n.Text}[n.Kind] }
	for _, r := range c.Records {
		switch r := r.(type) {
		case *meta.ConfigRecord:
			line("setting", int8(r.Resource.Type), r.Resource.Name, r.Name, r.Value)
		case *meta.ACLRecord:
			b := r.Binding
			line("acl", int8(b.Type), b.Name, int8(b.Pattern), b.Principal, b.Host, int8(b.Operation), int8(b.Permission))
		case *meta.CredentialRecord:
			line("user", r.User, r.Mechanism, r.SCRAM.Iterations, fmt.Sprintf("%x %x %x", r.SCRAM.Salt, r.SCRAM.StoredKey, r.SCRAM.ServerKey))
		case *meta.QuotaRecord:
			line("quota", name(r.Entity.User), name(r.Entity.Client), name(r.Entity.IP), r.Key, fmt.Sprintf("%.2f", r.Rate))
		case *meta.TokenRecord:
			line("token", r.Token.ID, r.Token.Owner, r.Token.Requester, r.Token.Renewers, r.Token.Issued, r.Token.Expiry, r.Token.Max)
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// imageOf applies a cluster's records to an image that has its topics.
func imageOf(t testing.TB, c *Cluster) *meta.Image {
	t.Helper()
	var records []meta.Record
	for _, topic := range c.Topics {
		replicas := topic.Partitions[0].Replicas
		records = append(records, &meta.TopicRecord{ID: topic.ID, Name: topic.Name},
			&meta.PartitionRecord{Topic: topic.ID, Replicas: replicas, ISR: replicas, Leader: -1})
	}
	image, err := meta.Build(append(records, c.Records...)...)
	require.NoError(t, err)
	return image
}

// Kafka has replayed the whole log. So must the snapshot and the rest of the log come out, and the log alone.
func TestMetadataIsWhatKafkaReads(t *testing.T) {
	for _, release := range writers {
		want, err := os.ReadFile(filepath.Join("testdata", release+".txt"))
		require.NoError(t, err)
		all := fixture(t, release)
		snapshot, _, err := listFiles(vfs.OS(), filepath.Join("testdata", release))
		require.NoError(t, err)
		c := all.mustRead(t)
		if snapshot.Offset == 0 || snapshot.Offset > c.Position.Offset-10 {
			t.Errorf("%s: the snapshot at %d does not split the log of %d", release, snapshot.Offset, c.Position.Offset)
		}
		if got := printed(c); got != string(want) || len(c.Refusals)+len(c.LeftBehind) > 0 {
			t.Errorf("%s: refused %q, left %q, and read\n%s\nwant\n%s", release, c.Refusals, c.LeftBehind, got, want)
		}
		if want := map[string]string{"4.4.0": "1@127.0.0.1:29393"}[release]; c.QuorumVoters != want {
			t.Errorf("%s: voters %q, want %q", release, c.QuorumVoters, want)
		}
		delete(all, filepath.Base(snapshot.path))
		if other := all.mustRead(t); !reflect.DeepEqual(other, c) {
			t.Errorf("%s: the log alone gives\n%+v\nwant\n%+v", release, other, c)
		}
	}
}

func TestPasswordsOfKafkasUsersHoldAfterBeingSent(t *testing.T) {
	for _, release := range writers[1:] { // 3.3 has no SCRAM
		text, err := json.Marshal(fixture(t, release).mustRead(t))
		require.NoError(t, err)
		var c Cluster
		require.NoError(t, json.Unmarshal(text, &c))
		for _, m := range meta.Mechanisms() {
			keys, _ := imageOf(t, &c).Users.Credential("alice-a", m)
			salted, err := pbkdf2.Key(m.NewHash, "alice-secret", keys.Salt, keys.Iterations, m.NewHash().Size())
			require.NoError(t, err)
			if !reflect.DeepEqual(keys, credential.FromSaltedPassword(m, keys.Salt, salted, 4096)) {
				t.Errorf("%s: the keys of %s are not those of the password", release, m)
			}
		}
	}
}
