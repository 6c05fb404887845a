package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/printable"
)

// checkACLs reports ACLs that can never match, those that deny first, and those of groups without members.
func checkACLs(f *Facts, out *findings) {
	if f.ACLsErr != nil {
		out.failed("the ACLs were not read", f.ACLsErr, describeCluster)
	}
	checkUserGroups(f, out)
	found := 0
	for _, permission := range []kmsg.ACLPermissionType{kmsg.ACLPermissionTypeDeny, kmsg.ACLPermissionTypeAllow} {
		for _, b := range f.ACLs {
			if b.Permission != permission {
				continue
			}
			why := access.Unmatchable(b.ACL())
			if why == "" {
				continue
			}
			found++
			if found <= survey.NamedMax {
				out.add(Finding{
					Status: Warning, What: fmt.Sprintf("the ACL %q can never match", b.ACL()), Meaning: why,
					Remedy: "Create the ACL that was meant, and then delete this one.", Commands: []string{deletionOf(b)},
				})
			}
		}
	}
	if found > survey.NamedMax {
		out.add(Finding{
			Status: Warning, What: fmt.Sprintf("%d more ACLs can never match", found-survey.NamedMax), Meaning: "They allow or deny nothing.",
			Remedy: "The list warns of each.", Commands: run("chronik acl list"),
		})
	}
}

// checkUserGroups reports the groups that ACLs name, and that can have no members.
func checkUserGroups(f *Facts, out *findings) {
	policy := access.Policy{Groups: f.UserGroups}
	for _, n := range f.Nodes {
		policy.ReadsClaims = policy.ReadsClaims || n.SettingsErr != nil && !n.down() || access.NamesClaim(n.Settings)
	}
	var empty []string
	var why string
	for _, b := range f.ACLs { // sorted by principal
		if reason := policy.WhyEmpty(b.ACL()); reason != "" && access.Unmatchable(b.ACL()) == "" {
			empty, why = append(empty, fmt.Sprintf("%q", b.Principal)), reason
		}
	}
	empty = slices.Compact(empty)
	if len(empty) == 0 || f.ACLsErr != nil {
		return
	}
	finding := Finding{
		Status: Warning, What: "ACLs name groups that have no members: " + survey.Some(empty),
		Meaning: why + " Such an ACL allows or denies nothing.",
		Remedy:  "Add the members with chronik user group add, or delete the ACLs.",
	}
	if f.UserGroups == nil {
		finding.Remedy = "Create the ACLs for each user instead, and delete those of the groups."
	}
	out.add(finding)
}

// deletionOf returns the command that deletes exactly one ACL.
func deletionOf(b access.Binding) string {
	flag := func(code fmt.Stringer) string { return strings.ReplaceAll(strings.ToLower(code.String()), "_", "-") }
	resource := []string{"--" + flag(b.Type), b.Name}
	switch b.Type {
	case kmsg.ACLResourceTypeCluster:
		resource = resource[:1]
	case kmsg.ACLResourceTypeUser:
		resource[0] = "--user-principal"
	default:
	}
	return printable.Command("%s", append([]string{
		"chronik", "acl", "delete", "--" + flag(b.Permission), "--principal", b.Principal, "--host", b.Host,
		"--operation", flag(b.Operation), "--pattern", flag(b.Pattern),
	}, resource...))
}
