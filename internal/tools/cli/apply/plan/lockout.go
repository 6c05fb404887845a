package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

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
	if policy.Open {
		markFirstGrants(p.in(addGrants), all)
	}
	before := access.NewManagers(policy, all)
	if len(before.SuperUsers) == 0 && len(before.OnCluster) == 0 { // the settings are hidden, and something has let the caller in
		before.Open = true
	}
	// Only the result counts: the order of the phases keeps a right that exists before and after.
	if who, last := lockedOut(before, managersAfter(before, steps), t.Caller), steps[len(steps)-1]; who != "" {
		last.Needs = Lockout
		last.Warn(fmt.Sprintf("After this plan %s cannot manage ACLs. If that is your login, you cannot undo it.", who))
	}
	return nil
}

// markFirstGrants marks the steps that give a resource its first ACL. Under allow.everyone.if.no.acl.found, all others lose it.
func markFirstGrants(steps []*Step, existing []acl.Binding) {
	authorizer, set := access.Policy{Open: true}.Authorizer(), acl.Set{}.With(existing, nil)
	for _, s := range steps {
		s.restricts = slices.ContainsFunc(s.bindings, func(b access.Binding) bool {
			return authorizer.Allows(set, access.Policy{}.Subject("User:"), acl.All, acl.ResourceType(b.Type), b.Name)
		})
		if s.restricts {
			s.Warn("A resource gets its first ACL, and is then no longer open to everybody by " + access.EveryoneSetting + ".")
		}
	}
}

// managersAfter returns who may manage ACLs after some steps.
func managersAfter(before access.Managers, steps []*Step) access.Managers {
	m := before.Clone()
	for _, s := range steps {
		for _, b := range s.bindings {
			if binding := b.ACL(); binding.Type == acl.Cluster && s.phase < removeGrants {
				m.OnCluster = append(m.OnCluster, binding)
			} else if binding.Type == acl.Cluster {
				m.OnCluster = slices.DeleteFunc(m.OnCluster, func(other acl.Binding) bool { return other == binding })
			}
		}
		if s.Kind == manifest.Group && m.Groups != nil {
			m.Groups[s.Name] = slices.Sorted(maps.Keys(s.want.Settings))
		}
	}
	return m
}

// lockedOut returns a principal that may manage ACLs before and not after, or "". It asks only about the caller, if that is known.
func lockedOut(before, after access.Managers, caller string) string {
	principals := []string{caller}
	if caller == "" {
		named := slices.Clone(before.SuperUsers)
		for _, b := range slices.Concat(before.OnCluster, after.OnCluster) {
			named = append(named, b.Principal)
		}
		principals = []string{"User:*"}
		for _, principal := range slices.Compact(slices.Sorted(slices.Values(named))) {
			principals = append(append(principals, principal), before.Groups[strings.TrimPrefix(principal, acl.GroupPrefix)]...)
		}
	}
	for _, principal := range principals {
		if _, locked := before.Lockout(after, principal); locked {
			return principal
		}
	}
	return ""
}
