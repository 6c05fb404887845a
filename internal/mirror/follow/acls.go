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
	// aclNote begins the key of the note for an ACL that the mirror has copied.
	aclNote = "acl/"
	// changesPerCommand keeps a command below the controller's limit.
	changesPerCommand = 1000
)

func noteOf(b acl.Binding) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %q %d %q %q %d %d", b.Type, b.Name, b.Pattern, b.Principal, b.Host, b.Operation, b.Permission))
	return aclNote + base64.RawURLEncoding.EncodeToString(sum[:15])
}

// copyACLs creates the source's ACLs here, and removes the copies of those that the source has removed.
func copyACLs(ctx context.Context, m *site.Mirror) (leftOut, error) {
	if m.Meta().Spec.NoACLs {
		return nil, nil
	}
	fences := site.Fences(m.Meta()) // one that is lifted meanwhile may be in the answer
	theirs, err := fence.ACLs(ctx, m.Optional())
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil, nil
	case err != nil:
		return refusal("acl", fmt.Errorf("ask for the source's ACLs: %w", err))
	}
	for _, f := range append(fences, site.Fences(m.Meta())...) {
		if f.ACL {
			theirs = theirs.With(nil, []acl.Binding{fence.Binding(f.Topic)})
		}
	}
	plan := planACLs(m.Image(), m.Meta(), aclScope{m.Filter, m.Static}, theirs)
	if err := m.Note(ctx, plan.noted); err != nil {
		return nil, err
	}
	for bindings := range slices.Chunk(plan.create, changesPerCommand) {
		result, err := m.Submit(ctx, controller.CreateACLs{Bindings: bindings})
		if err != nil {
			return nil, fmt.Errorf("create ACLs: %w", err)
		}
		for i, refused := range result.(controller.ACLsCreated).Errs {
			if refused != nil {
				plan.leave(bindings[i], refused.Message)
			}
		}
	}
	for filters := range slices.Chunk(plan.remove, changesPerCommand) {
		if _, err := m.Submit(ctx, controller.DeleteACLs{Filters: filters}); err != nil {
			return nil, fmt.Errorf("delete ACLs: %w", err)
		}
	}
	return plan.left, m.Note(ctx, plan.forgotten)
}

// aclPlan has the changes in the order in which they are made.
type aclPlan struct {
	noted     map[string]string
	create    []acl.Binding
	remove    []acl.Filter
	forgotten map[string]string
	left      leftOut
}

func (p *aclPlan) leave(b acl.Binding, reason string) {
	p.left = append(p.left, mirrorjob.LeftOut{Kind: "acl", Name: b.String(), Reason: reason})
}

// aclScope decides which ACLs concern a mirror, and which are safe to copy.
type aclScope struct {
	filter *site.Filter
	static map[string]string
}

func planACLs(image *meta.Image, mirror *meta.Mirror, scope aclScope, theirs acl.Set) aclPlan {
	p := aclPlan{noted: make(map[string]string), forgotten: make(map[string]string)}
	for key := range mirror.Notes {
		if strings.HasPrefix(key, aclNote) {
			p.forgotten[key] = ""
		}
	}
	var admins int // the ACLs that let somebody change ACLs here
	var gone []acl.Binding
	for b := range image.ACLs.All() {
		key := noteOf(b)
		if mirror.Notes[key] != "" && !theirs.Has(b) && !ofOwnTopic(image, mirror.Name, b) {
			gone = append(gone, b)
			continue
		}
		delete(p.forgotten, key)
		if administers(b) {
			admins++
		}
	}
	for b := range theirs.All() {
		if image.ACLs.Has(b) || !scope.concerns(image, mirror, b) {
			continue
		}
		if reason := scope.whyNot(image, b); reason != "" {
			p.leave(b, reason)
			continue
		}
		p.noted[noteOf(b)], p.create = "1", append(p.create, b)
		delete(p.forgotten, noteOf(b))
		if administers(b) {
			admins++
		}
	}
	for _, b := range gone {
		if administers(b) && admins == 0 && scope.static["super.users"] == "" {
			p.leave(b, "the source has removed it, but without it nobody could administer this cluster")
			delete(p.forgotten, noteOf(b))
			continue
		}
		p.remove = append(p.remove, acl.Filter{
			Type: b.Type, Name: &b.Name, Pattern: b.Pattern, Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, Permission: b.Permission,
		})
	}
	return p
}

func administers(b acl.Binding) bool {
	return b.Type == acl.Cluster && b.Permission == acl.Allow && (b.Operation == acl.Alter || b.Operation == acl.All)
}

// ofOwnTopic reports whether an ACL names a topic that is promoted, or is not the mirror's. The source has no say in it.
func ofOwnTopic(image *meta.Image, mirror string, b acl.Binding) bool {
	t := image.Topics.ByName(b.Name)
	return b.Type == acl.Topic && b.Pattern == acl.Literal && t != nil && !site.In(t, mirror, model.MirrorFollowing)
}

// concerns reports whether an ACL may apply to something that the mirror copies.
func (s aclScope) concerns(image *meta.Image, mirror *meta.Mirror, b acl.Binding) bool {
	named := b.Pattern == acl.Literal && b.Name != "*"
	switch {
	case b.Type == acl.Topic && named:
		return s.filter.Topic(site.Topic{Name: b.Name}) && !ofOwnTopic(image, mirror.Name, b)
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

// whyNot says why an ACL is not copied, or returns "". Nobody loses a right on the cluster itself, so that its operator
// can always correct the rest.
func (s aclScope) whyNot(image *meta.Image, b acl.Binding) string {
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
