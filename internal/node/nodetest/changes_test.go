package nodetest_test

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// unprintableName is a name with terminal escapes, a direction override, a newline and invisible characters.
const unprintableName = "=g\x1b[2J\x7f\u009b31m\u202etxt\nINF forged"

// The log and /debug/changes record who changed what, with the old value. Setting the same value again, or committing
// a later offset, is not a change.
func TestChangesAreLogged(t *testing.T) {
	t.Parallel()
	var log logtest.Buffer
	served := brokertest.AdminAddresses{Handler: slog.NewTextHandler(&log, nil), Admin: make(chan string, 1)}
	b := brokertest.StartLogged(t, t.TempDir(), slog.New(served), "log.retention.hours=1")
	admin := "http://" + <-served.Admin
	ctx := brokertest.Context(t)
	client := b.Client(kgo.ClientID(unprintableName), kgo.DefaultProduceTopic("asked"), kgo.AllowAutoTopicCreation())
	a := client.Admin

	alter := func(op kadm.IncrementalOp, value string) {
		t.Helper()
		done, err := a.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: op, Name: "retention.ms", Value: &value}}, "audit")
		require.NoError(t, err)
		require.NoError(t, done[0].Err)
	}
	_, err := a.CreateTopic(ctx, 2, 1, map[string]*string{"cleanup.policy": new("compact,delete")}, "audit")
	require.NoError(t, err)
	_, err = a.ValidateCreateTopics(ctx, 2, 1, nil, "never")
	require.NoError(t, err)
	alter(kadm.SetConfig, "1000")
	alter(kadm.SetConfig, "1000")
	alter(kadm.DeleteConfig, "")
	grown, err := a.UpdatePartitions(ctx, 3, "audit")
	require.NoError(t, err)
	require.NoError(t, grown.Error())
	for range 4 {
		client.Send(kgo.StringRecord("value"))
	}
	for _, at := range []int64{1, 3, 2} {
		offsets := kadm.Offsets{}
		offsets.AddOffset("asked", 0, at, -1)
		require.NoError(t, a.CommitAllOffsets(ctx, unprintableName, offsets))
	}
	before := kadm.Offsets{}
	before.AddOffset("asked", 0, 4, -1)
	_, err = a.DeleteRecords(ctx, before)
	require.NoError(t, err)
	_, err = a.DeleteGroup(ctx, unprintableName)
	require.NoError(t, err)
	_, err = a.DeleteTopic(ctx, "audit")
	require.NoError(t, err)

	who := ` client="` + printable.Text(unprintableName) + `"`
	group := ` group="` + printable.Text(unprintableName) + `"`
	want := []string{
		`Topic created topic=audit partitions=2 replicas=1 settings="cleanup.policy=compact,delete"` + who,
		`Setting altered topic=audit setting=retention.ms old="3600000 (default)" new=1000` + who,
		`Setting altered topic=audit setting=retention.ms old=1000 new="3600000 (default)"` + who,
		`Partitions added topic=audit old=2 new=3` + who,
		`Topic created topic=asked partitions=1 replicas=1 reason="a client has asked for it (auto.create.topics.enable)"` + who,
		`Offsets reset` + group + ` old="asked-0=3" new="asked-0=2"` + who,
		`Records deleted partition=asked-0 old_start=0 new_start=4` + who,
		`Group deleted` + group + ` offsets="asked-0=2"` + who,
		`Topic deleted topic=audit partitions=3 replicas=1 settings="cleanup.policy=compact,delete"` + who,
	}
	varying := regexp.MustCompile(`(?m)^\S+ \S+  | id=\S+| address=127\.0\.0\.1:\d+`)
	got := strings.Split(strings.TrimSpace(varying.ReplaceAllString(brokertest.Page(t, admin+"/debug/changes?format=text"), "")), "\n")
	slices.Reverse(got) // the newest is first
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	for _, line := range want {
		what := line[:strings.Index(line, "=")]
		what, _, _ = strings.CutLast(what, " ")
		if !strings.Contains(log.String(), `msg="`+what+`"`) {
			t.Errorf("the log does not have %q", what)
		}
	}
	for _, path := range []string{"/debug/changes", "/debug/changes?format=text", "/debug/partitions", "/metrics"} {
		if text := brokertest.Page(t, admin+path); printable.Lines(text) != text {
			t.Errorf("a terminal obeys what %s says", path)
		}
	}
}
