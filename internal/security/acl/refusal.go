package acl

import (
	"fmt"
	"net/netip"
	"strings"
	"unicode"

	"github.com/chronik/chronik/internal/platform/printable"
)

// Cause says why a right is refused. Nodes send its numbers to the command line.
type Cause int8

// The causes. Undisclosed is either of the others, for a client that must not learn which names the ACLs have.
const (
	Undisclosed Cause = iota
	NoAllow
	MatchingDeny
)

// Refusal is a right that a client lacks. The node's log, the registry and the command line all word it through this type.
type Refusal struct {
	Principal string
	Host      netip.Addr
	Operation Operation
	On        ResourceType
	Name      string // "" leaves the resource out
	Cause     Cause
}

// String returns a sentence that names the principal, the operation and the resource.
func (r Refusal) String() string {
	right := r.Operation.String()
	if r.Name != "" {
		right += fmt.Sprintf(" on %s %.300q", r.On, r.Name)
	}
	switch r.Cause {
	case MatchingDeny:
		return fmt.Sprintf("An ACL denies %s to %s, and outweighs all that allow it.", right, r.Principal)
	case NoAllow:
		return fmt.Sprintf("%s needs an ACL that allows %s.", r.Principal, right)
	default:
		return fmt.Sprintf("%s needs an ACL that allows %s, and none that denies it.", r.Principal, right)
	}
}

// Command returns the command line that grants the right, or that shows the ACL that denies it. It returns "" if no command
// would mean this one principal and resource: the client chooses the names, and an administrator pastes the line.
func (r Refusal) Command() string {
	flag := map[ResourceType]string{
		Topic: "--topic", Group: "--group", Cluster: "--cluster", TransactionalID: "--transactional-id", User: "--user-principal",
	}[r.On]
	_, user, _ := strings.Cut(r.Principal, ":")
	if flag == "" || !isPastable(user) || !isPastable(r.Name) || r.On == Topic && strings.Contains(r.Name, " ") {
		return ""
	}
	operation := strings.ToLower(strings.ReplaceAll(r.Operation.String(), "_", "-"))
	words := []string{"chronik", "acl", "create", "--principal", r.Principal, "--operation", operation, flag}
	if r.On != Cluster {
		words = append(words, r.Name)
	}
	if r.Cause == MatchingDeny {
		words[2] = "explain"
		if r.Host.IsValid() {
			words = append(words, "--host", r.Host.WithZone("").Unmap().String())
		}
	}
	return printable.Command("%s", words)
}

func isPastable(name string) bool {
	const bytesMax = 300
	return name != "" && name != wildcard && len(name) <= bytesMax &&
		!strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar })
}

// Advice returns String, followed by what an administrator can do. separator comes before the command.
func (r Refusal) Advice(separator string) string {
	switch command := r.Command(); {
	case command == "":
		return r.String()
	case r.Cause == MatchingDeny:
		return r.String() + " An administrator finds that ACL with:" + separator + command
	default:
		return r.String() + " An administrator allows it with:" + separator + command
	}
}
