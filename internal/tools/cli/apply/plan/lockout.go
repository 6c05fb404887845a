package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// rules is what decides who may manage ACLs.
type rules struct {
	access.Policy
	onCluster []acl.Binding
}

// checkLockout marks a plan after which the caller could not manage ACLs, and so not undo it. If the caller is not known,
// that is any plan which takes this right from somebody.
func (t *Target) checkLockout(ctx context.Context, p *Plan) error {
	for _, s := range p.in(deleteCredentials) {
		if "User:"+s.Name == t.Caller {
			s.Needs = Lockout
			s.Warn("You are logged in as this user.")
		}
	}
	steps := p.ofKind(manifest.ACLs, manifest.Group)
	if len(steps) == 0 {
		return nil
	}
	node, err := t.anyNode(ctx)
	if err != nil {
		return err
	}
	policy, all, err := access.ReadRules(ctx, t.Cluster, node)
	if errors.Is(err, kerr.SecurityDisabled) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read who may manage ACLs: %w", err)
	}
	before := rules{policy, access.Question{On: acl.Cluster, Name: acl.ClusterName}.ResourceACLs(all)}
	if len(before.SuperUsers) == 0 && len(before.onCluster) == 0 { // the settings are hidden, and something has let the caller in
		before.Open = true
	}
	// Only the result counts: the order of the phases keeps a right that exists before and after.
	if who, last := before.loser(before.after(steps), t.Caller), steps[len(steps)-1]; who != "" {
		last.Needs = Lockout
		last.Warn(fmt.Sprintf("After this plan %s cannot manage ACLs. If that is your login, you cannot undo it.", who))
	}
	return nil
}

// after returns the rules after some steps.
func (r rules) after(steps []*Step) rules {
	r.onCluster, r.Groups = slices.Clone(r.onCluster), maps.Clone(r.Groups)
	for _, s := range steps {
		for _, b := range s.bindings {
			if binding := b.ACL(); binding.Type == acl.Cluster && s.phase < removeGrants {
				r.onCluster = append(r.onCluster, binding)
			} else if binding.Type == acl.Cluster {
				r.onCluster = slices.DeleteFunc(r.onCluster, func(other acl.Binding) bool { return other == binding })
			}
		}
		if s.Kind == manifest.Group && r.Groups != nil {
			r.Groups[s.Name] = slices.Sorted(maps.Keys(s.want.Settings))
		}
	}
	return r
}

// loser returns a principal that may manage ACLs by these rules and not by the next, or "". It asks only about the caller,
// if that is known. The client's address is not, so it tries each that an ACL names.
func (r rules) loser(next rules, caller string) string {
	principals, hosts := []string{caller}, []netip.Addr{{}}
	named := slices.Clone(r.SuperUsers)
	for _, b := range slices.Concat(r.onCluster, next.onCluster) {
		text, _, _ := strings.Cut(b.Host, "/")
		if host, err := netip.ParseAddr(text); err == nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
		named = append(named, b.Principal)
	}
	if caller == "" {
		principals = []string{"User:*"}
		for _, principal := range slices.Compact(slices.Sorted(slices.Values(named))) {
			principals = append(append(principals, principal), r.Groups[strings.TrimPrefix(principal, acl.GroupPrefix)]...)
		}
	}
	for _, principal := range principals {
		for _, host := range hosts {
			if r.manages(principal, host) && !next.manages(principal, host) {
				return principal
			}
		}
	}
	return ""
}

// manages reports whether a principal may read and change ACLs. A group stands for those whose token claims it.
func (r rules) manages(principal string, host netip.Addr) bool {
	who := r.Subject(principal)
	if group, ok := strings.CutPrefix(principal, acl.GroupPrefix); ok {
		who.Listed = []string{group}
	}
	who.Host = host
	alter := access.Question{Who: who, Operation: acl.Alter, On: acl.Cluster, Name: acl.ClusterName}
	describe := access.Question{Who: who, Operation: acl.Describe, On: acl.Cluster, Name: acl.ClusterName}
	return alter.Allowed(r.Policy, r.onCluster...) && describe.Allowed(r.Policy, r.onCluster...)
}
