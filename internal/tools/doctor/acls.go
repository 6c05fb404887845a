package doctor

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/platform/printable"
)

// checkACLs reports ACLs that can never match, those that deny first.
func checkACLs(f *Facts, out *findings) {
	if f.ACLsErr != nil {
		out.unchecked("the ACLs were not read: "+f.ACLsErr.Error(), "The user needs DESCRIBE on the cluster.")
	}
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
			if found <= namedMax {
				out.add(Finding{
					Status: Warning, What: fmt.Sprintf("the ACL %q can never match", b.ACL()), Meaning: why,
					Remedy: "Create the ACL that was meant, and then delete this one.", Commands: []string{deletionOf(b)},
				})
			}
		}
	}
	if found > namedMax {
		out.add(Finding{
			Status: Warning, What: fmt.Sprintf("%d more ACLs can never match", found-namedMax), Meaning: "They allow or deny nothing.",
			Remedy: "The list warns of each.", Commands: run("chronik acl list"),
		})
	}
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
	return printable.ShellLine(append([]string{
		"chronik", "acl", "delete", "--" + flag(b.Permission), "--principal", b.Principal, "--host", b.Host,
		"--operation", flag(b.Operation), "--pattern", flag(b.Pattern),
	}, resource...)...)
}
