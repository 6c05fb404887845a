package group

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/doctor"
	"github.com/chronik/chronik/internal/tools/cli/txn"
)

// There are more groups than fit into one request. With CHRONIK_LONG=1 there are 50,000, and many topics and transactional
// ids, and -v shows the times.
func TestManyGroupsTopicsAndTransactions(t *testing.T) {
	groups, topics, ids := 2000, 2, 2
	if require.Long() {
		groups, topics, ids = 50_000, 5000, 10_000
	}
	w := newWorld(t, "admin.addr=127.0.0.1:0")
	w.populate(groups, topics, ids)
	// Timeouts are part of what is tested, and a loaded machine may exceed one, so each question is repeated.
	expect := func(question, text string, count int, ask func(string) string) {
		t.Helper()
		for left := 5; ; left-- {
			began := time.Now()
			answer := ask(question)
			got := strings.Count(answer, text)
			t.Logf("%s: %d of %q in %s", question, got, text, time.Since(began).Round(time.Millisecond))
			if got == count {
				return
			}
			if left == 0 {
				t.Fatalf("want %d in %.2000s", count, answer)
			}
		}
	}
	expect("group list --format json", `"lag_records": 5,`, groups, w.output)
	expect("group describe billing-service-00001", "billing-service-00001", 1, w.output)
	expect("doctor --skip host --format json", "cluster.groups\",\n      \"status\": \"ok", 1, w.output)
	expect("txn list", "job-", ids, w.output)
	expect("txn find-hanging", "No transaction", 1, w.output)
	expect("groups?lag=1", `"lag_records":5,`, groups, w.page)
	expect("group?group=billing-service-00001", `"lag_problem":""`, 1, w.page)
	expect("topics", `"topic-00001"`, 1, w.page)
	expect("transactions", `"job-00001"`, 1, w.page)
	expect("transactions/holds", `"problems":[]`, 1, w.page)
}

func (w world) populate(groups, topics, ids int) {
	const connections = 50 // a connection's requests wait for one fsync each
	ctx, names := w.t.Context(), make([]string, topics)
	for i := range names {
		names[i] = fmt.Sprintf("topic-%05d", i)
	}
	admin := w.Client().Admin
	admin.SetTimeoutMillis(int32((5 * time.Minute).Milliseconds()))
	created, err := admin.CreateTopics(ctx, 1, 1, nil, names...)
	require.NoError(w.t, err)
	require.NoError(w.t, created.Error())
	var all errgroup.Group
	for first := range connections {
		c := w.Client()
		all.Go(func() error {
			for i := first; i < groups; i += connections {
				offsets := kadm.Offsets{"t": {0: {Topic: "t", LeaderEpoch: -1}}}
				if err := c.Admin.CommitAllOffsets(ctx, fmt.Sprintf("billing-service-%05d", i), offsets); err != nil {
					return err
				}
			}
			for i := first; i < ids; i += connections {
				r := kmsg.NewPtrInitProducerIDRequest()
				r.TransactionalID, r.TransactionTimeoutMillis = new(fmt.Sprintf("job-%05d", i)), 60_000
				answer, err := r.RequestWith(ctx, c)
				if err == nil {
					err = kerr.ErrorForCode(answer.ErrorCode)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}
	require.NoError(w.t, all.Wait())
}

func (w world) output(line string) string {
	var out strings.Builder
	env, root := &cli.Env{Out: &out, Err: w.t.Output()}, &cobra.Command{Use: "chronik"}
	env.AddFlags(root)
	root.AddCommand(Command(env), doctor.Command(env), txn.Command(env))
	env.Run(w.t.Context(), root, strings.Fields(line+" --brokers "+w.Addr))
	return out.String()
}

func (w world) page(path string) string {
	r, err := http.NewRequestWithContext(w.t.Context(), http.MethodGet, w.ConsoleURL()+"console/api/"+path, nil)
	require.NoError(w.t, err)
	r.Header.Set("X-Chronik-Console", "1")
	answer, err := http.DefaultClient.Do(r)
	require.NoError(w.t, err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	require.NoError(w.t, err)
	return string(text)
}
