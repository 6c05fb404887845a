package api

import (
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
)

// What chronik's own requests leave out for a client whose rights on the cluster admit it to them.

// Reveals reports whether a right on the cluster may show a subject the name of a topic, and its schemas. That takes DESCRIBE on
// the topic. An administrator, who has ALTER on the cluster, needs no ACL that allows it, but a denial holds for it too.
func (h *Handler) Reveals(image *meta.Image, who acl.Subject, topic string) bool {
	return h.Allows(image, who, acl.Describe, acl.Topic, topic) ||
		h.Allows(image, who, acl.Alter, acl.Cluster, acl.ClusterName) &&
			!h.authorizer().Denies(image.ACLs, withGroups(image, who), acl.Describe, acl.Topic, topic)
}

// isDenied reports whether an ACL denies the client an operation.
func (c call) isDenied(op acl.Operation, on acl.ResourceType, name string) bool {
	return c.aclsEnforced && c.h.authorizer().Denies(c.image.ACLs, withGroups(c.image, c.subject()), op, on, name)
}

// nameFilter says which names of topics and groups a client with DESCRIBE on the cluster may learn. As in ListGroups, that right
// is enough for groups, unless they are denied.
type nameFilter struct {
	call
	// anyText is set if any word may be a name that the client must not learn. Otherwise only those with one of parts are.
	anyText bool
	parts   []string
}

// filteredPartsMax bounds the work for one text. Beyond it all texts are withheld.
const filteredPartsMax = 1000

func (c call) newNameFilter() *nameFilter {
	f := &nameFilter{call: c}
	if !c.aclsEnforced {
		return f
	}
	const other = "\x00" // a name, or the rest of one, that no ACL has
	for on, shows := range map[acl.ResourceType]func(string) bool{acl.Topic: f.showsTopic, acl.Group: f.showsGroup} {
		f.anyText = f.anyText || !shows(other)
		for name := range c.image.ACLs.ResourceNames(on) {
			if f.anyText {
				return f
			}
			if !shows(name) || !shows(name+other) {
				f.parts = append(f.parts, name)
				f.anyText = len(f.parts) > filteredPartsMax
			}
		}
	}
	return f
}

func (f *nameFilter) showsTopic(name string) bool { return f.h.Reveals(f.image, f.subject(), name) }

func (f *nameFilter) showsGroup(id string) bool { return !f.isDenied(acl.Describe, acl.Group, id) }

// showsAll reports whether the client may learn every name.
func (f *nameFilter) showsAll() bool { return !f.anyText && len(f.parts) == 0 }

// showsText reports whether a message, or a regular expression, cannot have a name that the client must not learn.
func (f *nameFilter) showsText(text string) bool {
	unescaped := strings.ReplaceAll(text, `\`, "")
	return text == "" || !f.anyText && !slices.ContainsFunc(f.parts, func(part string) bool {
		return strings.Contains(text, part) || strings.Contains(unescaped, part)
	})
}

// text returns a message, or what stands for it.
func (f *nameFilter) text(message string) string {
	if f.showsText(message) {
		return message
	}
	return "(withheld: it may name what this user may not describe)"
}
