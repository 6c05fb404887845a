package plan

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest/manifesttest"
)

// While ACLs are rewritten, a request that is allowed before and after is never refused, and one that is refused before
// and after is never allowed.
func TestEachStepKeepsTheRightsThatStay(t *testing.T) {
	g := manifesttest.Generator{Rand: rand.New(rand.NewPCG(1, 1)), Nodes: 1, OnlyKafka: true}
	onlyACLs := func() manifest.Objects {
		all := manifest.Objects{}
		for _, o := range parse(t, g.Next()).Of(manifest.ACLs) {
			all[o.Key] = o
		}
		return all
	}
	answers := func(all []acl.Binding) (allowed []bool) {
		for _, operation := range []acl.Operation{acl.Read, acl.Write} {
			for _, topic := range []string{"a.orders", "b-refunds"} {
				who := access.Policy{}.Subject("User:alice")
				who.Host = netip.MustParseAddr("10.0.0.1")
				allowed = append(allowed, access.Question{Who: who, Operation: operation, On: acl.Topic, Name: topic}.Allowed(access.Policy{}, all...))
			}
		}
		return allowed
	}
	for range 500 {
		have := onlyACLs()
		p, err := compare(onlyACLs(), &state{objects: have}, false)
		require.NoError(t, err)
		var now []acl.Binding
		for _, o := range have {
			for _, b := range o.Bindings {
				now = append(now, b.ACL())
			}
		}
		history := [][]bool{answers(now)}
		for _, s := range p.Steps {
			for _, b := range s.bindings {
				if i := slices.Index(now, b.ACL()); i >= 0 {
					now = slices.Delete(now, i, i+1)
				} else {
					now = append(now, b.ACL())
				}
				history = append(history, answers(now))
			}
		}
		first, last := history[0], history[len(history)-1]
		for _, between := range history {
			for i := range between {
				if first[i] == last[i] && between[i] != first[i] {
					t.Fatalf("answer %d changes in between: %v", i, history)
				}
			}
		}
	}
}

func TestAReassignmentIsNoDifference(t *testing.T) {
	found := kmsg.MetadataResponseTopic{Partitions: []kmsg.MetadataResponseTopicPartition{
		{Partition: 0, Replicas: []int32{1, 2, 3, 4}}, {Partition: 1, Replicas: []int32{1, 2}},
	}}
	declared := parse(t, "topics: {t: {replicas: 2, settings: {leader.replication.throttled.replicas: '0:1'}}}")
	observed := &state{objects: parse(t, "topics: {t: {partitions: 2}}"), topics: map[string]*topic{"t": newTopic(found, map[int32]int{0: 2})}}
	if p, err := compare(declared, observed, false); err != nil || len(p.Steps) > 0 {
		t.Errorf("while it runs: %v, %+v", err, p)
	}
	observed.topics["t"] = newTopic(found, nil)
	if p, err := compare(declared, observed, false); err != nil || len(p.in(removeReplicas)) != 1 {
		t.Errorf("without one: %v, %+v", err, p)
	}
}

func TestWhoIsLockedOut(t *testing.T) {
	f := func(have, want, caller, loser string) {
		t.Helper()
		observed := parse(t, have)
		p, err := compare(parse(t, want), &state{objects: observed}, false)
		require.NoError(t, err)
		before := access.Managers{SuperUsers: []string{"User:root"}, Open: true, Groups: map[string][]string{}}
		for _, o := range observed {
			for _, b := range o.Bindings {
				before.OnCluster = append(before.OnCluster, b.ACL())
			}
			for member := range o.Settings {
				before.Groups[o.Name] = append(before.Groups[o.Name], member)
			}
		}
		if got := lockedOut(before, managersAfter(before, p.Steps), caller); got != loser {
			t.Errorf("%q is locked out, want %q", got, loser)
		}
	}
	const admin = "[{allow: alter, cluster: true}]"
	const both, ops = "acls: {a: " + admin + ", b: " + admin + "}", "groups: {ops: {members: [a], acls: " + admin + "}}"
	f(both, "acls: {a: []}", "User:a", "User:a")
	f(both, "acls: {a: []}", "User:b", "")
	f(both, "acls: {a: []}", "", "User:a")
	f(both, "acls: {'*': [{deny: all, cluster: true, host: 10.0.0.0/8}]}", "User:b", "User:b")
	f(both, "acls: {'*': [{deny: all, cluster: true}]}", "User:root", "")
	f("topics: {}", both, "User:c", "User:c")
	f(ops, "groups: {ops: {members: [b], acls: "+admin+"}}", "User:a", "User:a")
	f(ops, "groups: {ops: {absent: true}}\nacls: {a: "+admin+"}", "User:a", "")
	f(ops, "groups: {ops: {absent: true}}\nacls: {a: "+admin+"}", "", "Group:ops")
}
