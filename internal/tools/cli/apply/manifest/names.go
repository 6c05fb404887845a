package manifest

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/client/admin/access"
)

// A user, a group or an ACL's resource may have nearly any name, so the cluster accepts what a slip makes of one, and a denial
// then protects nothing. This file refuses the names that are probably slips. A name in quotes is always taken as it is.

var (
	// firstAttribute matches the start of a distinguished name, such as CN=.
	firstAttribute = regexp.MustCompile(`^(?:User:)?([A-Za-z][A-Za-z0-9]*|[0-9]+(?:\.[0-9]+)+)=`)
	// secondSubject matches where another distinguished name follows one: at an attribute that no comma precedes.
	secondSubject = regexp.MustCompile(`[^,+ ] +(?:User:)?[A-Za-z]+=`)
	// realHash matches a # that is no comment: in CN=#1403, Entra's a_x.com#EXT#@tenant.com, jo#1234, or a URL.
	realHash = regexp.MustCompile(`=#|#\S*@\S+$|#[0-9]+$|://\S*$`)
	// index matches the brackets of worker[0].
	index = regexp.MustCompile(`\[[0-9]+\]`)
)

// quoted reports whether a scalar is in quotes.
func (n node) quoted() bool { return n.yaml.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 }

// checkName refuses a scalar that is probably a slip. spaces says whether a space may be meant in it.
func (n node) checkName(spaces bool) {
	if n.quoted() {
		return
	}
	if why := n.slip(spaces); why != "" {
		n.failf("%.100q %s; if that is the name, put it in quotes", n.yaml.Value, why)
	}
}

// slip says why a name without quotes is probably not meant, or returns "".
func (n node) slip(spaces bool) string {
	name := n.yaml.Value
	isSubject := firstAttribute.MatchString(name)
	switch {
	case n.null():
		return "is no value in YAML"
	case n.yaml.ShortTag() == "!!bool":
		return "is a boolean in YAML"
	case n.kubernetes && !n.isKubernetesString():
		return "is a number or a boolean for kubectl"
	case strings.Contains(name, "<no value>") || strings.Contains(name, "<nil>"):
		return "has what a template prints for a missing value"
	case !n.delimited && strings.HasPrefix(name, "-"):
		return "begins with a dash, which needs a space after it in a list"
	case strings.Contains(name, "\n") || strings.Contains(name, " ") && n.continues():
		return "goes on over several lines, as a list does that lacks a dash or has a wrong indent"
	case strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "has a tab or an invisible character"
	case !n.delimited && strings.Contains(realHash.ReplaceAllString(name, ""), "#"):
		return "has a #, which begins a comment only after a space"
	case isSubject && secondSubject.MatchString(name),
		!isSubject && (strings.ContainsAny(name, ",;") || !spaces && strings.Contains(name, " ")):
		return "is one name, and a list is written as [a, b]"
	case !isSubject && strings.ContainsAny(index.ReplaceAllString(name, ""), "[]{}\"“”‘`"),
		strings.HasSuffix(name, "'"), strings.HasSuffix(name, ":"):
		return "has a stray bracket, quotation mark or colon"
	}
	return ""
}

// continues reports whether YAML has joined several lines to a scalar.
func (n node) continues() bool {
	const lineBytesMax = 4096 // so that a file of one line is not searched for each name
	if n.yaml.Line > len(n.file.lines) {
		return false
	}
	line := n.file.lines[n.yaml.Line-1]
	return len(line) <= lineBytesMax && !strings.Contains(line, n.yaml.Value)
}

// oneName returns the name that a node has, or "" if the node is not given.
func (n node) oneName(spaces bool) string {
	name := n.text()
	if name != "" {
		n.checkName(spaces)
	}
	return name
}

// nameItems returns the items of a list of names. If spaces is set, a name may have some, except within brackets, where
// a comma is probably missing.
func (n node) nameItems(spaces bool) []node {
	items := n.items()
	isFlow := n.given() && n.yaml.Style&yaml.FlowStyle != 0
	items = slices.DeleteFunc(items, func(item node) bool { return item.oneName(spaces && !isFlow) == "" })
	for i := 1; i < len(items) && isFlow; i++ {
		checkSplit(items[i-1], items[i])
	}
	return items
}

// names returns the names in a list that has at least one, or nil if the node is not given.
func (n node) names(spaces bool) (all []string) {
	if n.given() && (n.null() || n.isList() && len(n.yaml.Content) == 0) {
		n.failf("%s has no value", n.name)
	}
	for _, item := range n.nameItems(spaces) {
		all = append(all, item.yaml.Value)
	}
	return all
}

// named returns the entries of a mapping whose keys are names.
func (n node) named() []node {
	entries := n.entries()
	for i, entry := range entries {
		entry.keyNode().checkName(true)
		if i > 0 && n.yaml.Style&yaml.FlowStyle != 0 && entries[i-1].null() {
			checkSplit(entries[i-1].keyNode(), entry.keyNode())
		}
	}
	return entries
}

func (n node) keyNode() node {
	key := n.child(n.name, n.line, n.key)
	key.delimited = true
	return key
}

// checkSplit refuses two neighbours within brackets that are one distinguished name, as in [CN=app,O=Example].
func checkSplit(first, second node) {
	a, b := firstAttribute.FindStringSubmatch(first.yaml.Value), firstAttribute.FindStringSubmatch(second.yaml.Value)
	if a != nil && b != nil && !strings.EqualFold(a[1], b[1]) && !first.quoted() && !second.quoted() {
		second.failf("%.100q and %.100q are two names, since a comma ends a name within brackets; put the whole name in quotes: %.200q",
			first.yaml.Value, second.yaml.Value, first.yaml.Value+","+second.yaml.Value)
	}
}

// checkDeniedNames refuses the resources for which a rule like b, if it is a denial, can never match.
func (n node) checkDeniedNames(b access.Binding) {
	for _, item := range n.items() {
		b.Name, b.Host = item.yaml.Value, "*"
		item.checkDenial(b)
	}
}

// checkDeniedHosts is checkDeniedNames for hosts.
func (n node) checkDeniedHosts(b access.Binding) {
	for _, item := range n.items() {
		b.Type, b.Host = kmsg.ACLResourceTypeCluster, item.yaml.Value
		item.checkDenial(b)
	}
}

func (n node) checkDenial(b access.Binding) {
	if b.Permission != kmsg.ACLPermissionTypeDeny || n.yaml.Value == "" || n.quoted() {
		return
	}
	b.Principal, b.Operation = "User:*", kmsg.ACLOperationAll // only this node is in question
	if why := access.Unmatchable(b.ACL()); why != "" {
		n.failf("a denial for %.100q protects nothing. %s To have it anyway, put it in quotes", n.yaml.Value, why)
	}
}
