package doctor

import (
	"errors"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
)

// expectWithStore is expect for a healthy cluster with an object store. change also gets the first
// node's view of the store.
func expectWithStore(t *testing.T, name string) func(Status, string, func(testFacts, *nodeinfo.Store)) {
	return func(status Status, text string, change func(testFacts, *nodeinfo.Store)) {
		t.Helper()
		expect(t, name)(status, text, func(c testFacts) {
			for i := range c.Nodes {
				n := &c.Nodes[i]
				n.Report.Time, n.Report.Store = c.Now.UnixMilli(), &nodeinfo.Store{URL: "s3://b", Bytes: 1, LagMax: 60_000}
			}
			c.t.Settings["remote.storage.enable"] = "true"
			change(c, c.n.Report.Store)
		})
	}
}

func ago(c testFacts, d time.Duration) int64 { return c.Now.Add(-d).UnixMilli() }

func TestStore(t *testing.T) {
	f := expectWithStore(t, storeName)
	f(OK, "", func(c testFacts, s *nodeinfo.Store) { s.WaitingBytes, s.WaitingSince = 5, ago(c, 5*time.Hour) })
	f(Critical, ": denied 2.00 KiB wait", func(c testFacts, s *nodeinfo.Store) {
		s.WaitingBytes, s.Failure = 2048, &nodeinfo.Failure{Since: ago(c, time.Hour), Error: "denied"}
	})
	f(Warning, "behind with copying", func(c testFacts, s *nodeinfo.Store) { s.DueSince = ago(c, time.Hour) })
	f(Critical, "[1] has no remote.storage.url", func(c testFacts, _ *nodeinfo.Store) { c.n.Report.Store = nil })
	f(Critical, "[1 2 3] has no remote.storage.url", func(c testFacts, _ *nodeinfo.Store) {
		for _, n := range c.Nodes {
			n.Report.Store.URL = ""
		}
	})
	f(Warning, "[1] has the remote.storage.url s3://c, and others have s3://b", func(_ testFacts, s *nodeinfo.Store) { s.URL = "s3://c" })
	f(Warning, "no node has an object store", func(c testFacts, _ *nodeinfo.Store) {
		for _, n := range c.Nodes {
			n.Report.Store = nil
		}
	})
	f(Warning, "cannot sweep", func(_ testFacts, s *nodeinfo.Store) { s.SweepFailure = &nodeinfo.Failure{Since: 1} })
	f(Critical, "No record leaves the disks", func(_ testFacts, s *nodeinfo.Store) { s.Doubt = &nodeinfo.Failure{Since: 1} })
	f(Critical, "cannot confirm", func(_ testFacts, s *nodeinfo.Store) { s.EvictionFailure = &nodeinfo.Failure{Since: 1} })
	f(Warning, "a.data", func(_ testFacts, s *nodeinfo.Store) { s.Damaged = &nodeinfo.Failure{Error: "a.data"} })
	f(Critical, "offsets 3 to 5", func(_ testFacts, s *nodeinfo.Store) { s.Unrecoverable = &nodeinfo.Failure{Error: "offsets 3 to 5"} })
	f(Warning, "same disk", func(_ testFacts, s *nodeinfo.Store) { s.OnDataDisk = true })
	f(OK, "", func(_ testFacts, s *nodeinfo.Store) { s.FileSystem = "xfs" })
	f(Warning, "do not share", func(c testFacts, s *nodeinfo.Store) { s.FileSystem, c.n.Address = "xfs", "a.example:1" })
	f(OK, "", func(c testFacts, s *nodeinfo.Store) { s.FileSystem, c.n.Address = "nfs4", "a.example:1" })
	f(Unchecked, "DESCRIBE", func(c testFacts, _ *nodeinfo.Store) { c.n.Report = &nodeinfo.Report{Limited: true} })
	f(Unchecked, "not reached", func(c testFacts, _ *nodeinfo.Store) { c.n.Report, c.n.Err = nil, errors.New("no") })
}

func TestRestore(t *testing.T) {
	f := expectWithStore(t, "cluster.restore")
	f(OK, "", func(_ testFacts, s *nodeinfo.Store) { s.LostMillis = 70_000 })
	f(Warning, "no leader", func(_ testFacts, s *nodeinfo.Store) {
		s.LostMillis, s.PointFailure = 3_600_000, &nodeinfo.Failure{Error: "no leader"}
	})
	f(Note, "no restore points are written", func(c testFacts, _ *nodeinfo.Store) {
		for _, n := range c.Nodes {
			n.Report.Store.LagMax = -1
		}
	})
	f(Warning, "leave the users out", func(_ testFacts, s *nodeinfo.Store) { s.UsersLeftOut = true })
	f(Note, "--from s3://old --take-over", func(_ testFacts, s *nodeinfo.Store) { s.Borrowed = []string{"s3://old"} })
	f(Warning, "waits for a restore", func(_ testFacts, s *nodeinfo.Store) { s.RestoringSince = 1 })
	f(Note, "have the copy checked", func(_ testFacts, s *nodeinfo.Store) { s.Borrowed, s.TakenOver = []string{"s3://old"}, true })
	f(Note, "topic t empty", func(c testFacts, _ *nodeinfo.Store) { c.t.Settings["remote.storage.enable"] = "false" })
	f(OK, "", func(c testFacts, _ *nodeinfo.Store) {
		c.t.Settings["remote.storage.enable"], c.t.Internal = "false", true
	})
	f(Note, "delayed for topic t", func(c testFacts, _ *nodeinfo.Store) { c.t.Settings["remote.copy.lag.ms"] = "1000" })
}

func TestLocalRetention(t *testing.T) {
	f := expectWithStore(t, "settings.topics")
	f(OK, "", func(c testFacts, _ *nodeinfo.Store) { c.t.Settings["cleanup.policy"] = "compact" })
	f(Note, "no effect on compacted topic t", func(c testFacts, _ *nodeinfo.Store) {
		c.t.Settings["cleanup.policy"], c.t.Settings["local.retention.bytes"] = "compact,delete", "1"
	})
	f = expectWithStore(t, "host.space")
	f(Warning, "local.retention.bytes=BYTES", func(c testFacts, _ *nodeinfo.Store) { c.d.FreeBytes = 100 })
	f(Warning, "see cluster.store", func(c testFacts, s *nodeinfo.Store) { c.d.FreeBytes, s.Failure = 100, new(nodeinfo.Failure) })
}
