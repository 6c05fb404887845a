package site

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

const (
	// rightsNote repeats the spec's Rights. A node of an older release drops that field whenever it writes the spec, and
	// the mirror must not grant more because of that.
	rightsNote = "rights"
	// withheldNote is the key prefix of the summaries of what is not copied without model.RightsAll. A kind follows it.
	withheldNote = "withheld/"
)

// Auditor records a mirror's changes of ACLs and quotas like an administrator's. err is the command's error, after which
// the change may have been made nevertheless.
type Auditor interface {
	ACL(mirror string, b acl.Binding, created bool, err error)
	Quota(mirror string, entity []controller.EntityPart, key string, old, now quota.Limit, err error)
}

// Rights returns how far a mirror's ACLs and quotas may reach.
func Rights(mirror *meta.Mirror) model.MirrorRights {
	return cmp.Or(mirror.Spec.Rights, model.MirrorRights(mirror.Notes[rightsNote]))
}

// NoteRights stores the spec's Rights once more, for Rights.
func (m *Mirror) NoteRights(ctx context.Context) error {
	return m.Note(ctx, map[string]string{rightsNote: string(Rights(m.Meta()))})
}

// NoteWithheld stores the summary of the withheld items of a kind, "acl" or "quota", or with "" that there are none.
func (m *Mirror) NoteWithheld(ctx context.Context, kind, summary string) error {
	return m.Note(ctx, map[string]string{withheldNote + kind: summary})
}

// MissingRights returns a sentence on the source's ACLs and quotas that applications will lack here because the mirror
// grants rights only on what it copies, or "". It needs neither the source nor a running mirror.
func MissingRights(mirror *meta.Mirror) string {
	var parts []string
	if summary := mirror.Notes[withheldNote+"acl"]; summary != "" && !mirror.Spec.NoACLs {
		parts = append(parts, "ACLs ("+summary+")")
	}
	if summary := mirror.Notes[withheldNote+"quota"]; summary != "" && !mirror.Spec.NoQuotas {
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
	follows := slices.ContainsFunc(image.Topics.OfMirror(mirror.Name), (*meta.Topic).ReadOnly) || !AnyPromoted(mirror)
	var text string
	switch choice, missing := Rights(mirror), MissingRights(mirror); {
	case !copies || !follows:
	case choice == model.RightsUnlimited:
		text = fmt.Sprintf("it copies wildcard and cluster-wide ACLs and default quotas, so the source's administrators decide on rights "+
			"in this whole cluster; limit that with chronik mirror update %s --rights mirrored, or keep it with --rights all", mirror.Name)
	case choice == model.RightsDefault && missing != "":
		text = fmt.Sprintf("%s; copy them with chronik mirror update %s --rights all, or do without them with --rights mirrored",
			missing, mirror.Name)
	}
	if text == "" {
		return nil
	}
	return []mirrorjob.Condition{{Kind: "acl", Text: text}}
}

// PromotedNames returns the names of the topics for which WasPromoted is true.
func PromotedNames(mirror *meta.Mirror) (names []string) {
	for key := range mirror.Notes {
		if name, ok := strings.CutPrefix(key, promotedNote); ok && name != "" {
			names = append(names, name)
		}
	}
	return names
}
