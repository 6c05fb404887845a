package nodetest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
	"github.com/chronik/chronik/internal/security/sasl/oauth/oauthtest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAMirrorGrantsRightsOnlyOnWhatItMirrors(t *testing.T) {
	t.Parallel()
	settings := []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"offsets.topic.num.partitions=1", "audit.log.destination=file"}
	dir := t.TempDir()
	f := followedOf(t, brokertest.Start(t, t.TempDir(), settings...), brokertest.Start(t, dir, settings...))
	f.to.CreateTopic("salaries", 1, 1)
	var own kadm.Offsets
	own.AddOffset("salaries", 0, 0, -1)
	require.NoError(t, f.to.Admin.CommitAllOffsets(f.ctx, "payroll", own))
	f.commit(f.from.Admin, "payroll", 0, 0)
	f.commit(f.from.Admin, "shop", 0, 0)
	wide := []acl.Binding{
		allowed("12345", acl.All, acl.Topic, "*"), allowed("12345", acl.Read, acl.Group, "*"), allowed("12345", acl.All, acl.Cluster, acl.ClusterName),
	}
	f.createACLs(f.source, wide...)
	_, err := f.from.Admin.AlterClientQuotas(f.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user"}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 30}},
	}})
	require.NoError(t, err)
	spec := model.MirrorSpec{Source: []string{f.source.Addr}, Topics: []string{"orders"}}

	checked, err := mirrors.Result[mirrorjob.CheckResult](f.ctx, brokertest.Mirrors(t, f.target.Addr),
		mirrorjob.Request{Check: &mirrorjob.Check{Spec: spec}})
	require.NoError(t, err)
	for _, name := range []string{wide[0].String(), wide[2].String(), "user=<default>: producer_byte_rate", "User:12345"} {
		if !slices.ContainsFunc(checked.Findings, func(f mirrorjob.Finding) bool {
			return f.Severity == mirrorjob.Warning && slices.Contains(f.Names, name)
		}) {
			t.Errorf("no warning names %s: %+v", name, checked.Findings)
		}
	}

	await := func(defaultQuota, warned bool, want ...acl.Binding) {
		t.Helper()
		require.Eventually(t, func() error {
			image, status := f.target.Image(), f.status()
			got := slices.Collect(image.ACLs.All())
			hasQuota := image.Quotas.Get(quota.Entity{User: quota.Name{Kind: quota.Default}})[quota.ProducerByteRate].Set
			warns := slices.ContainsFunc(status.Warnings, func(c mirrorjob.Condition) bool { return c.Kind == "acl" })
			if !slices.Equal(got, want) || hasQuota != defaultQuota || warns != warned {
				return fmt.Errorf("ACLs %v, default quota %v, warnings %v, errors %v", got, hasQuota, status.Warnings, status.Errors)
			}
			return nil
		})
	}
	narrow := []acl.Binding{allowed("12345", acl.All, acl.Topic, "orders"), allowed("12345", acl.Read, acl.Group, "shop")}
	f.mirror(spec)
	await(false, true, narrow...)
	require.NoError(t, f.mirrors.Update(f.ctx, "m", mirrorjob.Update{Rights: new(model.RightsAll)}, nil))
	await(true, false, wide...)
	require.NoError(t, f.mirrors.Update(f.ctx, "m", mirrorjob.Update{Rights: new(model.RightsMirrored)}, nil))
	await(false, false, narrow...)

	f.target.Stop()
	log, err := os.ReadFile(filepath.Join(dir, "audit.log"))
	require.NoError(t, err)
	for operation, want := range map[string]int{"ACL created": 7, "ACL deleted": 5, "Quota altered": 2} {
		count := func(result string) int {
			return strings.Count(string(log), `"result":"`+result+`","principal":"Mirror:m","operation":"`+operation+`"`)
		}
		// An update of the mirror cancels the changes that it has under way. Each of those is made once or not at all.
		made, cancelled := count("success"), count("unknown")
		all := strings.Count(string(log), `"principal":"Mirror:m","operation":"`+operation+`"`)
		if made > want || made+cancelled < want || all != made+cancelled {
			t.Errorf("%s is audited %d times, want %d:\n%s", operation, all, want, log)
		}
	}
}

func TestAMirrorCallsOnlyAllowedTokenEndpoints(t *testing.T) {
	t.Parallel()
	provider, err := oauthtest.Start()
	require.NoError(t, err)
	t.Cleanup(provider.Close)
	source := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=OAUTHBEARER",
		"sasl.oauthbearer.jwks.endpoint.url="+provider.JWKSURL, "sasl.oauthbearer.expected.issuer="+provider.Issuer,
		"sasl.oauthbearer.expected.audience="+provider.Audience)
	dir, ctx := t.TempDir(), brokertest.Context(t)
	const key = "mirror.secret.key=0123456789abcdef0123456789abcdef"
	target := brokertest.Start(t, dir, key, "org.apache.kafka.sasl.oauthbearer.allowed.urls="+provider.TokenURL)
	create := func(endpoint string) error {
		_, err := brokertest.Mirrors(t, target.Addr).Create(ctx, "m",
			mirrorjob.Create{Spec: model.MirrorSpec{Source: []string{source.Addr}}}, mirrorjob.Login{
				"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url": endpoint,
				"sasl.oauthbearer.client.credentials.client.id": "ann", "sasl.oauthbearer.client.credentials.client.secret": "ann-secret",
			})
		return err
	}
	if err := create(provider.TokenURL + "/other"); !strings.Contains(fmt.Sprint(err), "is not allowed") {
		t.Errorf("another endpoint: %v", err)
	}
	require.NoError(t, create(provider.TokenURL))

	target.Stop()
	target = brokertest.Start(t, dir, key)
	if _, err := brokertest.Mirrors(t, target.Addr).Verify(ctx, "m", mirrorjob.Verify{}); !strings.Contains(fmt.Sprint(err), "is not allowed") {
		t.Errorf("a stored endpoint that is no longer listed: %v", err)
	}
}
