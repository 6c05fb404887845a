package follow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/note"
	"github.com/chronik/chronik/internal/mirror/rights"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/quota"
)

// quotaID identifies one quota, such as the producer_byte_rate of a user. Its field names are stored in note keys.
type quotaID struct {
	Entity []controller.EntityPart
	Key    string
}

func (q quotaID) noteKey() string {
	text, _ := json.Marshal(q) // strings always encode
	return string(text)
}

func (q quotaID) leftOut(reason string) loss.Entry {
	var parts []string
	for _, p := range q.Entity {
		parts = append(parts, p.Type+"="+*cmp.Or(p.Name, new("<default>")))
	}
	return loss.Entry{Kind: "quota", Name: strings.Join(parts, ",") + ": " + q.Key, Reason: reason}
}

// lookup returns the quota's value in a table. The value is unset if chronik does not know the key or an entity type.
func (q quotaID) lookup(table quota.Table) quota.Limit {
	var e quota.Entity
	names := map[string]*quota.Name{"user": &e.User, "client-id": &e.Client, "ip": &e.IP}
	key, known := quota.KeyOf(q.Key)
	for _, p := range q.Entity {
		switch name := names[p.Type]; {
		case name == nil:
			known = false
		case p.Name == nil:
			name.Kind = quota.Default
		default:
			name.Kind, name.Text = quota.Named, *p.Name
		}
	}
	if !known {
		return quota.Limit{}
	}
	return table.Get(e)[key]
}

// copyQuotas sets the source's quotas here, and removes the copies of those that the source has removed.
func copyQuotas(ctx context.Context, m *site.Mirror) (skipped leftOut, err error) {
	if m.Meta().Spec.NoQuotas {
		return nil, nil
	}
	atSource, err := sourceQuotas(ctx, m)
	if err != nil {
		return leftOutIfRefused("quota", fmt.Errorf("describe the source's quotas: %w", err))
	}
	scope := ScopeOf(m)
	table, mirror := m.Image().Quotas, m.Meta()
	users := scope.Users(scope.Here)
	var withheld leftOut
	var addNotes, removeNotes []note.Change
	var changes []sourceQuota
	for key, q := range atSource {
		local := q.lookup(table)
		setByHand := local.Set && !note.CopiedQuota.Of(mirror, key)
		switch reason := scope.WhyQuotaIsWithheld(q.Entity, users); {
		case reason != "":
			delete(atSource, key) // so that an earlier copy is removed
			if !setByHand {
				withheld = append(withheld, q.leftOut(reason))
			}
		case local == q.limit:
		case setByHand:
			skipped = append(skipped, q.leftOut("this cluster has a value of its own"))
		case q.Key == quota.ConnectionCreationRate.String() && q.limit.Rate == 0:
			skipped = append(skipped, q.leftOut("it could lock this cluster's operator out"))
		default:
			addNotes, changes = append(addNotes, note.CopiedQuota.Set(key, true)), append(changes, q)
		}
	}
	for key := range note.CopiedQuota.All(mirror) {
		var q sourceQuota
		if _, wanted := atSource[key]; !wanted && json.Unmarshal([]byte(key), &q.quotaID) == nil {
			removeNotes, changes = append(removeNotes, note.CopiedQuota.Remove(key)), append(changes, q)
		}
	}
	if err := m.Note(ctx, addNotes...); err != nil {
		return nil, err
	}
	refused, err := alterQuotas(ctx, m, changes)
	if err != nil {
		return nil, fmt.Errorf("change quotas: %w", err)
	}
	if err := m.Note(ctx, removeNotes...); err != nil {
		return nil, err
	}
	err = noteWithheld(ctx, m, "quota", withheld)
	return slices.Concat(skipped, refused, withheld), err
}

// PreviewQuotas returns the source's quotas that a new mirror would withhold, and the users that its quotas name. users
// is the result of scope.Users for the ACLs that the mirror would copy.
func PreviewQuotas(
	ctx context.Context, m *site.Mirror, scope *rights.Scope, users map[string]bool,
) (withheld []loss.Entry, named []string, _ error) {
	atSource, err := sourceQuotas(ctx, m)
	for _, q := range atSource {
		if reason := scope.WhyQuotaIsWithheld(q.Entity, users); reason != "" {
			withheld = append(withheld, q.leftOut(reason))
			continue
		}
		for _, part := range q.Entity {
			if part.Type == "user" && part.Name != nil {
				named = append(named, *part.Name)
			}
		}
	}
	return withheld, named, err
}

// replacedQuotas returns a notice for each quota that was copied from the source, and that a reversal changes there.
func replacedQuotas(ctx context.Context, m *site.Mirror, keys []string) (replaced loss.Account) {
	atSource, err := sourceQuotas(ctx, m)
	if err != nil {
		replaced.Add(loss.KindQuota, loss.All, "it is unknown which of the old side's will change, since they cannot be read: %v", err)
	}
	for _, key := range keys {
		if q, exists := atSource[key]; exists && q.lookup(m.Image().Quotas) != q.limit {
			e := q.leftOut(fmt.Sprintf("it is %.10g there, and will be as in this cluster", q.limit.Rate))
			e.Side = loss.OldSide
			replaced = append(replaced, e)
		}
	}
	return replaced.AsNotices()
}

// sourceQuota is a quota with its value at the source, which is unset if the source no longer has it.
type sourceQuota struct {
	quotaID
	limit quota.Limit
}

// sourceQuotas returns the source's quotas, by note key. Kafka returns quotas of IP addresses only to a separate
// request.
func sourceQuotas(ctx context.Context, m *site.Mirror) (map[string]sourceQuota, error) {
	all := make(map[string]sourceQuota)
	for _, components := range [][]kmsg.DescribeClientQuotasRequestComponent{nil, {{EntityType: "ip", MatchType: kmsg.QuotasMatchTypeAny}}} {
		resp, err := (&kmsg.DescribeClientQuotasRequest{Components: components}).RequestWith(ctx, m)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if components != nil && site.Refused(err) {
			break // Kafka before 2.8 has no IP quotas
		} else if err != nil {
			return nil, err
		}
		for _, entry := range resp.Entries {
			var q sourceQuota
			for _, p := range entry.Entity {
				q.Entity = append(q.Entity, controller.EntityPart{Type: p.Type, Name: p.Name})
			}
			slices.SortFunc(q.Entity, func(a, b controller.EntityPart) int { return cmp.Compare(b.Type, a.Type) })
			for _, v := range entry.Values {
				q.Key, q.limit = v.Key, quota.Limit{Rate: v.Value, Set: true}
				all[q.noteKey()] = q
			}
		}
	}
	return all, nil
}

// alterQuotas applies changes, and returns those that the controller rejects. A command may name an entity only once,
// so each quota key gets its own commands.
func alterQuotas(ctx context.Context, m *site.Mirror, changes []sourceQuota) (refused leftOut, err error) {
	byKey := make(map[string][]sourceQuota)
	slices.SortFunc(changes, func(a, b sourceQuota) int { return cmp.Compare(a.noteKey(), b.noteKey()) })
	for _, q := range changes {
		byKey[q.Key] = append(byKey[q.Key], q)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		for quotas := range slices.Chunk(byKey[key], changesPerCommand) {
			var command controller.AlterQuotas
			for _, q := range quotas {
				op := controller.QuotaOp{Key: key, Remove: !q.limit.Set, RateBits: math.Float64bits(q.limit.Rate)}
				command.Entries = append(command.Entries, controller.QuotaEntry{Entity: q.Entity, Ops: []controller.QuotaOp{op}})
			}
			before := m.Image().Quotas
			result, err := m.Submit(ctx, command)
			altered, _ := result.(controller.QuotasAltered)
			for i, q := range quotas {
				if err == nil && altered.Errs[i] != nil {
					refused = append(refused, q.leftOut(altered.Errs[i].Message))
				} else if old := q.lookup(before); old.Set || q.limit.Set {
					m.Audit.Quota(m.Name, q.Entity, key, old, q.limit, err)
				}
			}
			if err != nil {
				return nil, err
			}
		}
	}
	return refused, nil
}
