package backup

import (
	"cmp"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

func TestTheAccountOfARestore(t *testing.T) {
	type values = map[string]string
	now := time.UnixMilli(100_000_000)
	defaults := values{
		"cleanup.policy": "delete", "retention.ms": "80000000", "retention.bytes": "-1", "min.compaction.lag.ms": "0",
		"delete.retention.ms": "0", "segment.bytes": "10000", "segment.ms": "80000000", "max.compaction.lag.ms": "9223372036854775807",
		"compression.type": "producer",
	}
	// The partition has a record of two hours ago and a new one. They have 2,000 bytes, and 1,000 in the backup.
	for name, c := range map[string]struct {
		flags             overrides
		old, keyless      bool
		nodes             nodeSettings
		there, here, both values // the settings that differ from defaults
		entry, keep       string
	}{
		"nothing expires":         {},
		"all expires":             {here: values{"retention.ms": "500"}, entry: "500 instead of 80000000", keep: "-c retention.ms=-1"},
		"before the next check":   {both: values{"retention.ms": "15000"}, entry: "retention.ms is 15000", keep: "-c retention.ms=-1"},
		"within an hour":          {both: values{"retention.ms": "9000000"}, entry: "may be reached within an hour"},
		"a part of a segment":     {both: values{"retention.ms": "600000"}, entry: "may be reached within an hour"},
		"a whole segment":         {both: values{"retention.ms": "600000", "segment.ms": "9"}, entry: "is 600000", keep: "-c retention.ms=-1"},
		"too large":               {both: values{"retention.bytes": "500", "segment.bytes": "100"}, entry: "is 500", keep: "-c retention.bytes=-1"},
		"less compressed":         {both: values{"retention.bytes": "1500"}, entry: "retention.bytes is 1500 and may"},
		"earlier, but not yet":    {there: values{"retention.ms": "-1"}, entry: "80000000 instead of -1"},
		"the default compacts":    {here: values{"cleanup.policy": "compact"}, entry: "compact instead of delete", keep: "-c cleanup.policy=delete"},
		"it was compacted":        {both: values{"cleanup.policy": "compact", "retention.ms": "500"}},
		"without groups":          {flags: overrides{noGroups: true}, entry: "group g: it will have no offset"},
		"an old backup":           {old: true, entry: "retention *: this cluster may keep less"},
		"an old backup expires":   {old: true, here: values{"retention.ms": "500"}, entry: "retention.ms is 500", keep: "-c retention.ms=-1"},
		"an old backup, compacts": {old: true, here: values{"cleanup.policy": "compact"}, entry: "compact instead of unknown"},
		"one node keeps less": {
			nodes: nodeSettings{{"log.retention.hours": "168"}, {"log.retention.ms": "500", "log.retention.hours": "168"}},
			entry: "500 instead of 80000000", keep: "-c retention.ms=-1",
		},
		"one node keeps less by default only": {flags: overrides{set: []string{"retention.ms=80000000"}}, nodes: nodeSettings{{"log.retention.ms": "500"}}},
		"one node keeps more":                 {nodes: nodeSettings{{"log.retention.hours": "168"}, {}}},
		"one node compacts": {
			nodes: nodeSettings{{"log.cleanup.policy": "compact"}}, entry: "compact,delete instead of delete", keep: "-c cleanup.policy=delete",
		},
		"it is stored uncompressed": {
			both: values{"retention.bytes": "1500", "segment.bytes": "100"}, here: values{"compression.type": "uncompressed"},
			entry: "is 1500", keep: "-c retention.bytes=-1",
		},
		"records without a key":     {both: values{"cleanup.policy": "compact"}, keyless: true, entry: "removes the records without a key"},
		"no key, and no compaction": {keyless: true},
		"it compacts the newest records": {
			both: values{"cleanup.policy": "compact"}, there: values{"max.compaction.lag.ms": "86400000"}, here: values{"max.compaction.lag.ms": "1000"},
			entry: "1000 instead of 86400000", keep: "-c max.compaction.lag.ms=86400000",
		},
		"it compacts earlier": {
			both: values{"cleanup.policy": "compact"}, there: values{"min.compaction.lag.ms": "86400000"},
			entry: "0 instead of 86400000", keep: "-c min.compaction.lag.ms=86400000",
		},
	} {
		content := archive.Content{Records: 2, OldestTimestamp: now.Add(-2 * time.Hour).UnixMilli(), Bytes: 1000}
		saved := archive.Topic{Name: "t", Partitions: []archive.Partition{{Content: content, Commits: []archive.Commit{{Group: "g", Offset: 7}}}}}
		if !c.old {
			saved.Inherited = maps.Clone(defaults)
			maps.Copy(saved.Inherited, c.both)
			maps.Copy(saved.Inherited, c.there)
		}
		targets, err := c.flags.selectTargets(archive.Manifest{Topics: []archive.Topic{saved}}, nil)
		require.NoError(t, err)
		to := targets[0]
		to.effective, to.leastDefaults = map[string]kadm.Config{}, c.nodes.leastDefaults()
		for setting, value := range defaults {
			to.effective[setting] = kadm.Config{Value: new(cmp.Or(c.here[setting], c.both[setting], value))}
		}
		for _, at := range []int64{content.OldestTimestamp, now.UnixMilli()} {
			r := record.Record{Timestamp: model.Timestamp(at), Size: 1000, Key: []byte("k")}
			if c.keyless {
				r.Key = nil
			}
			to.shapes[0].add(r, to.limit("segment.bytes"), to.limit("segment.ms"))
		}
		account, got := recordsAccount(targets, now, time.Minute), ""
		for _, e := range account {
			got += e.Kind + " " + e.Name + ": " + e.Reason + "\n"
		}
		keep := strings.Join(keepingFlags(targets, account), " ")
		if !strings.Contains(got, c.entry) || (got == "") != (c.entry == "") || keep != c.keep {
			t.Errorf("%s: the account is %q with %q, want %q with %q", name, got, keep, c.entry, c.keep)
		}
	}
}

func TestAScriptNeedsConsentOnlyForWhatGoesAtTheNextCheck(t *testing.T) {
	t.Parallel()
	start := func(setting string) string {
		return brokertest.Start(t, t.TempDir(), "offsets.topic.num.partitions=1", setting).Addr
	}
	s, to, dir := newSource(t, start("log.cleaner.min.compaction.lag.ms=86400000")), start("offsets.retention.minutes=60"), t.TempDir()
	s.create("k", 1, "cleanup.policy=compact")
	s.client().Send(&kgo.Record{Topic: "k", Key: []byte("a")})
	require.NoError(t, s.admin.CommitAllOffsets(s.ctx, "g", kadm.Offsets{"k": {0: {Topic: "k", At: 1}}}))
	runCommand(t, s.addr, 0, "", "backup", dir)

	runCommand(t, s.addr, 0, "Lost: nothing", "restore", dir, "--rename", "k=same")
	runCommand(t, to, 1, "-c min.compaction.lag.ms=86400000 would keep? Nothing is changed", "restore", dir)
	runCommand(t, to, 0, "offsets.retention.minutes will be 60 instead of 10080", "restore", dir, "-c", "min.compaction.lag.ms=86400000")
	runCommand(t, to, 0, "min.compaction.lag.ms will be 0 instead of 86400000", "restore", dir, "--rename", "k=less", "--yes")
}
