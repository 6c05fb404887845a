package site

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// Auditor records a mirror's changes of ACLs and quotas like an administrator's. err is the command's error, after which
// the change may have been made nevertheless.
type Auditor interface {
	ACL(mirror string, b acl.Binding, created bool, err error)
	Quota(mirror string, entity []controller.EntityPart, key string, old, now quota.Limit, err error)
}

// Rights returns how far a mirror's ACLs and quotas may reach.
func Rights(mirror *meta.Mirror) model.MirrorRights {
	return cmp.Or(mirror.Spec.Rights, note.Rights.Of(mirror))
}

// MissingRights returns a sentence on the source's ACLs and quotas that applications will lack here because the mirror
// grants rights only on what it copies, or "". It needs neither the source nor a running mirror.
func MissingRights(mirror *meta.Mirror) string {
	var parts []string
	if summary := note.Withheld.Of(mirror, "acl"); summary != "" && !mirror.Spec.NoACLs {
		parts = append(parts, "ACLs ("+summary+")")
	}
	if summary := note.Withheld.Of(mirror, "quota"); summary != "" && !mirror.Spec.NoQuotas {
		parts = append(parts, "quotas ("+summary+")")
	}
	if len(parts) == 0 {
		return ""
	}
	return "the source has " + strings.Join(parts, " and ") + " that reach beyond the mirrored names, and applications may miss them here"
}

// RightsWarnings asks the operator to choose, if a mirror may grant too much or withholds something.
func RightsWarnings(image *meta.Image, mirror *meta.Mirror) []mirrorjob.Condition {
	copies := !mirror.Spec.NoACLs || !mirror.Spec.NoQuotas
	follows := slices.ContainsFunc(image.Topics.OfMirror(mirror.Name), (*meta.Topic).ReadOnly) || !mirror.AnyPromoted()
	switch choice, missing := Rights(mirror), MissingRights(mirror); {
	case !copies || !follows:
	case choice == model.RightsUnlimited:
		return []mirrorjob.Condition{{Kind: "acl", Text: fmt.Sprintf(
			"it copies wildcard and cluster-wide ACLs and default quotas, so the source's administrators decide on rights "+
				"in this whole cluster; limit that with %s, or keep it with --rights all",
			printable.Command("chronik mirror update %s --rights mirrored", mirror.Name))}}
	case choice == model.RightsDefault && missing != "":
		return []mirrorjob.Condition{{Kind: "acl", Text: fmt.Sprintf(
			"%s; copy them with %s, or do without them with --rights mirrored",
			missing, printable.Command("chronik mirror update %s --rights all", mirror.Name))}}
	}
	return nil
}

// RevokedRights returns the account of the rights that the source has revoked, and that applications get back by moving here. It
// needs neither the source nor a running mirror.
func RevokedRights(mirror *meta.Mirror) loss.Account {
	var here loss.State
	cause := loss.Cause{Why: "the source has revoked it, and this cluster's own ACLs grant it; remove or narrow those"}
	for _, name := range note.LingeringACLs.Of(mirror) {
		here.Rights = append(here.Rights, loss.Right{Kind: loss.KindACL, Name: name, Cause: cause})
	}
	return loss.Of(time.Time{}, loss.Side{Name: loss.Applications, After: here})
}

// WouldIgnore reports whether there are ACLs, and this cluster would not enforce copies of them.
func (c *Cluster) WouldIgnore(acls acl.Set) bool {
	return acls.Len() > 0 && c.Governing.In(c.Image()).Static["authorizer.class.name"] == ""
}
