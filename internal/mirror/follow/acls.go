package follow

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// aclNote is the key prefix of the notes that mark ACLs as copied by the mirror. Notes are the entries of Mirror.Notes,
	// the mirror's key-value store in the metadata.
	aclNote = "acl/"
	// changesPerCommand keeps a command below the controller's limit.
	changesPerCommand = 1000
)

// aclNoteKey returns the key of the note for an ACL. The key is stored, so its format must not change.
func aclNoteKey(b acl.Binding) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %q %q %d %d", b.Type, b.Name, b.Pattern, b.Principal, b.Host,
		b.Operation, b.Permission))
	return aclNote + base64.RawURLEncoding.EncodeToString(sum[:15])
}

// copyACLs creates the source's ACLs here, and removes the copies of those that the source has removed.
func copyACLs(ctx context.Context, m *site.Mirror) (leftOut, error) {
	if m.Meta().Spec.NoACLs {
		return nil, nil
	}
	// A promotion's fence ACLs must not be copied. The fences are read before and after the request, because the
	// response may include one that is lifted or applied meanwhile.
	fences := site.Fences(m.Meta())
	atSource, err := fence.ACLs(ctx, m.Optional())
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, nil
	case err != nil:
		return leftOutIfRefused("acl", fmt.Errorf("describe the source's ACLs: %w", err))
	}
	for _, f := range append(fences, site.Fences(m.Meta())...) {
		if f.ACL {
			atSource = atSource.With(nil, []acl.Binding{fence.Binding(f.Topic)}) // removes the fence's ACL
		}
	}
	plan := planACLs(m.Image(), m.Meta(), aclScope{m.Filter, m.Static}, atSource)
	if err := m.Note(ctx, plan.addNotes); err != nil {
		return nil, err
	}
	for bindings := range slices.Chunk(plan.create, changesPerCommand) {
		result, err := m.Submit(ctx, controller.CreateACLs{Bindings: bindings})
		if err != nil {
			return nil, fmt.Errorf("create ACLs: %w", err)
		}
		for i, refused := range result.(controller.ACLsCreated).Errs {
			if refused != nil {
				plan.skip(bindings[i], refused.Message)
			}
		}
	}
	for filters := range slices.Chunk(plan.remove, changesPerCommand) {
		if _, err := m.Submit(ctx, controller.DeleteACLs{Filters: filters}); err != nil {
			return nil, fmt.Errorf("delete ACLs: %w", err)
		}
	}
	return plan.skipped, m.Note(ctx, plan.removeNotes)
}

// aclPlan has the changes that bring this cluster's ACLs up to date, in the order in which they are applied.
type aclPlan struct {
	addNotes    map[string]string
	create      []acl.Binding
	remove      []acl.Filter
	removeNotes map[string]string
	skipped     leftOut
}

func (p *aclPlan) skip(b acl.Binding, reason string) {
	p.skipped = append(p.skipped, mirrorjob.LeftOut{Kind: "acl", Name: b.String(), Reason: reason})
}

// aclScope decides which ACLs are relevant to a mirror, and which are safe to copy.
type aclScope struct {
	filter *site.Filter
	static map[string]string // this node's static settings
}

// planACLs compares the source's ACLs with this cluster's. It removes only ACLs that the mirror has copied. Without
// super.users, it never removes the last ACL that allows ALTER on the cluster.
func planACLs(image *meta.Image, mirror *meta.Mirror, scope aclScope, atSource acl.Set) aclPlan {
	p := aclPlan{addNotes: make(map[string]string), removeNotes: make(map[string]string)}
	// Every ACL note starts out as one to remove. The loops below keep the notes of the ACLs that will exist.
	for key := range mirror.Notes {
		if strings.HasPrefix(key, aclNote) {
			p.removeNotes[key] = ""
		}
	}
	var admins int // counts the ACLs that will still allow someone to change ACLs here
	var obsolete []acl.Binding
	for b := range image.ACLs.All() {
		key := aclNoteKey(b)
		if mirror.Notes[key] != "" && !atSource.Has(b) && !namesLocalTopic(image, mirror.Name, b) {
			obsolete = append(obsolete, b)
			continue
		}
		delete(p.removeNotes, key)
		if allowsClusterAlter(b) {
			admins++
		}
	}
	for b := range atSource.All() {
		if image.ACLs.Has(b) || !scope.relevant(image, mirror, b) {
			continue
		}
		if reason := scope.skipReason(image, b); reason != "" {
			p.skip(b, reason)
			continue
		}
		p.addNotes[aclNoteKey(b)] = "1"
		p.create = append(p.create, b)
		delete(p.removeNotes, aclNoteKey(b))
		if allowsClusterAlter(b) {
			admins++
		}
	}
	for _, b := range obsolete {
		if allowsClusterAlter(b) && admins == 0 && scope.static["super.users"] == "" {
			p.skip(b, "the source has removed it, but without it nobody could administer this cluster")
			delete(p.removeNotes, aclNoteKey(b))
			continue
		}
		p.remove = append(p.remove, acl.Filter{
			Type: b.Type, Name: &b.Name, Pattern: b.Pattern, Principal: &b.Principal, Host: &b.Host, Operation: b.Operation,
			Permission: b.Permission,
		})
	}
	return p
}

// allowsClusterAlter reports whether an ACL grants ALTER on the cluster, which is the permission to change ACLs.
func allowsClusterAlter(b acl.Binding) bool {
	includesAlter := b.Operation == acl.Alter || b.Operation == acl.All
	return b.Type == acl.Cluster && b.Permission == acl.Allow && includesAlter
}

// namesLocalTopic reports whether an ACL names a topic that exists here, but does not follow this mirror's source, such
// as a promoted topic. The mirror neither creates nor removes such ACLs.
func namesLocalTopic(image *meta.Image, mirror string, b acl.Binding) bool {
	t := image.Topics.ByName(b.Name)
	return b.Type == acl.Topic && b.Pattern == acl.Literal && t != nil && !site.In(t, mirror, model.MirrorFollowing)
}

// relevant reports whether an ACL may apply to something that the mirror copies.
func (s aclScope) relevant(image *meta.Image, mirror *meta.Mirror, b acl.Binding) bool {
	named := b.Pattern == acl.Literal && b.Name != "*"
	switch {
	case b.Type == acl.Topic && named:
		return s.filter.Topic(site.Topic{Name: b.Name}) && !namesLocalTopic(image, mirror.Name, b)
	case b.Type == acl.Topic && b.Pattern == acl.Prefixed && len(mirror.Spec.Topics) > 0:
		for t := range image.Topics.All() {
			if t.MirroredBy(mirror.Name) && strings.HasPrefix(t.Name, b.Name) {
				return true
			}
		}
		return false
	case b.Type == acl.Group && named:
		return s.filter.Group(b.Name)
	}
	return true
}

// skipReason returns why an ACL must not be copied, or "". A copied ACL must never take away a permission on the
// cluster resource, so that the operator can always correct the other ACLs.
func (s aclScope) skipReason(image *meta.Image, b acl.Binding) string {
	if err := b.Validate(); err != nil {
		return err.Error()
	}
	if b.Type != acl.Cluster {
		return ""
	}
	if b.Permission == acl.Deny {
		return "it could lock this cluster's operator out; create it by hand if it is wanted"
	}
	if strings.EqualFold(strings.TrimSpace(s.static["allow.everyone.if.no.acl.found"]), "true") {
		for own := range image.ACLs.All() {
			if own.Type == acl.Cluster {
				return ""
			}
		}
		return "with allow.everyone.if.no.acl.found, the first ACL on the cluster locks all others out; create one for the operator first"
	}
	return ""
}
