package nodetest_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/testclient"
)

// Things named "open" and "secret" are changed alike. A report must have just what the rights allow.
func TestReportHasOnlyWhatTheClientMayDescribe(t *testing.T) {
	t.Parallel()
	b, ctx := startACLBroker(t), brokertest.Context(t)
	admin, asker := b.root.Admin, b.Client()
	ok := func(_ any, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	var offsets kadm.Offsets
	for _, name := range []string{"open", "secret"} {
		ok(admin.CreateTopic(ctx, 1, 1, map[string]*string{"cleanup.policy": new("delete")}, name))
		ok(admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "compression.type", Value: new("zstd")}}, name))
		b.root.Send(&kgo.Record{Topic: name})
		offsets.AddOffset(name, 0, 1, -1)
	}
	long := strings.Repeat("secret", 200)
	require.NoError(t, errors.Join(admin.CommitAllOffsets(ctx, "open", offsets), admin.CommitAllOffsets(ctx, "secret", offsets),
		admin.CommitAllOffsets(ctx, long, offsets)))
	ok(admin.DeleteGroups(ctx, "open", "secret", long))
	ok(admin.DeleteRecords(ctx, offsets))
	ok(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "p"}}))
	ok(admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("throttled")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1}},
	}}))
	b.grantOnly("secret", grant{acl.Read, acl.Topic}, grant{acl.Read, acl.Group})

	f := func(client *testclient.Client, has, lacks string) {
		t.Helper()
		resp, err := nodeinfo.Request{Layout: true, Logs: true, Machine: true, Traffic: true, Changes: 500}.Encode().RequestWith(ctx,
			client)
		require.NoError(t, err)
		text, _ := json.Marshal(nodeinfo.ParseReport(resp))
		for want, words := range map[bool]string{true: has, false: lacks} {
			for word := range strings.FieldsSeq(words) {
				if strings.Contains(string(text), word) != want {
					t.Errorf("has %s: %t, in %s", word, !want, text)
				}
			}
		}
	}
	f(b.root, `secret-0=1 "secret-0" TOPIC:LITERAL:secret alice throttled zstd cleanup.policy`, "limited")
	b.grantOnly("open", grant{acl.Describe, acl.Topic})
	f(asker, `limited "name":"open" "end":1,"bytes":null`, "secret alice root machine traffic changes quorum hidden")
	b.grantOnly("open", grant{acl.Describe, acl.Cluster})
	f(asker, "machine traffic quorum hidden alice", `secret open" open-0 throttled`)
	describe := []grant{{acl.Describe, acl.Cluster}, {acl.Describe, acl.Topic}, {acl.Describe, acl.Group}}
	b.grantOnly("open", describe...)
	f(asker, `open-0=1 "open-0" "open","records_in":1 "min_isr":0`, "secret zstd cleanup.policy throttled")
	b.grantOnly("open", append(describe, grant{acl.DescribeConfigs, acl.Topic}, grant{acl.DescribeConfigs, acl.Cluster})...)
	f(asker, `zstd cleanup.policy throttled "min_isr":1`, "secret under_min_isr")
}
