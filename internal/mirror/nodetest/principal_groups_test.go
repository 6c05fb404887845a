package nodetest_test

import (
	"fmt"
	"slices"
	"testing"

	adminaccess "github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestAMirrorAllowsGroupsNoMoreThanItsSource(t *testing.T) {
	t.Parallel()
	secured := []string{"authorizer.class.name=" + settings.StandardAuthorizer, "super.users=User:ANONYMOUS"}
	f := followedOf(t, brokertest.Start(t, t.TempDir(), secured...), brokertest.Start(t, t.TempDir(), secured...))
	source, target := f.source.Client(), f.target.Client()
	require.NoError(t, adminaccess.AlterGroup(f.ctx, source, "dev", []string{"ann"}, nil))
	require.NoError(t, adminaccess.AlterGroup(f.ctx, source, "guests", []string{"gus"}, nil))
	require.NoError(t, adminaccess.AlterGroup(f.ctx, target, "dev", []string{"stranger"}, nil))
	reading := func(group string, p acl.Permission) acl.Binding {
		return acl.Binding{Type: acl.Topic, Name: "orders", Pattern: acl.Literal, Principal: "Group:" + group, Host: "*",
			Operation: acl.Read, Permission: p}
	}
	grant, denial := reading("dev", acl.Allow), reading("guests", acl.Deny)
	claimed, repeated := reading("claimed", acl.Deny), denial
	repeated.Principal = "User:gus"
	f.createACLs(f.source, grant, denial, claimed)
	spec := model.MirrorSpec{Source: []string{f.source.Addr}, Topics: []string{"orders"}}
	checked, err := mirrors.Result[mirrorjob.CheckResult](f.ctx, brokertest.Mirrors(t, f.target.Addr),
		mirrorjob.Request{Check: &mirrorjob.Check{Spec: spec}})
	require.NoError(t, err)
	for _, name := range []string{grant.String(), "Group:claimed"} {
		if !slices.ContainsFunc(checked.Findings, func(f mirrorjob.Finding) bool {
			return f.Severity == mirrorjob.Warning && slices.Contains(f.Names, name)
		}) {
			t.Errorf("no warning names %s: %+v", name, checked.Findings)
		}
	}
	await := func(reported string, want ...acl.Binding) {
		t.Helper()
		require.Eventually(t, func() error {
			got, skipped := slices.Collect(f.target.Image().ACLs.All()), f.status().LeftOut
			if !slices.Equal(got, want) || reported != "" && !hasLeftOut(skipped, reported) {
				return fmt.Errorf("ACLs %v, left out %v", got, skipped)
			}
			return nil
		})
	}
	f.mirror(spec)
	await(grant.String(), claimed, denial, repeated)
	require.NoError(t, adminaccess.AlterGroup(f.ctx, target, "dev", nil, []string{"stranger"}))
	await("Group:dev", claimed, grant, denial, repeated)
	require.NoError(t, adminaccess.AlterGroup(f.ctx, target, "guests", []string{"gus"}, nil))
	require.NoError(t, adminaccess.AlterGroup(f.ctx, target, "dev", []string{"ann", "stranger"}, nil))
	await(grant.String(), claimed, denial)
}
