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

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/quota"
)

// quotaNote begins the key of the note for a quota that the mirror has copied. The rest is a quotaID in JSON.
const quotaNote = "quota/"

// quotaID is one quota of an entity.
type quotaID struct {
	Entity []controller.EntityPart
	Key    string
}

func (q quotaID) note() string {
	text, _ := json.Marshal(q) // it has only texts
	return quotaNote + string(text)
}

func (q quotaID) String() string {
	var parts []string
	for _, p := range q.Entity {
		parts = append(parts, p.Type+"="+*cmp.Or(p.Name, new("<default>")))
	}
	return strings.Join(parts, ",") + ": " + q.Key
}

// in returns the quota's value in a table.
func (q quotaID) in(table quota.Table) quota.Limit {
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
func copyQuotas(ctx context.Context, m *site.Mirror) (left leftOut, err error) {
	if m.Meta().Spec.NoQuotas {
		return nil, nil
	}
	theirs, err := sourceQuotas(ctx, m)
	if err != nil {
		return refusal("quota", fmt.Errorf("ask for the source's quotas: %w", err))
	}
	table, notes := m.Image().Quotas, m.Meta().Notes
	noted, forgotten, changes := make(map[string]string), make(map[string]string), make(map[string]sourceQuota)
	for key, q := range theirs {
		switch ours := q.in(table); {
		case ours.Set && ours.Rate == q.rate:
		case ours.Set && notes[key] == "":
			left = append(left, mirrorjob.LeftOut{Kind: "quota", Name: q.String(), Reason: "this cluster has a value of its own"})
		case q.Key == quota.ConnectionCreationRate.String() && q.rate == 0:
			left = append(left, mirrorjob.LeftOut{Kind: "quota", Name: q.String(), Reason: "it could lock this cluster's operator out"})
		default:
			noted[key], changes[key] = "1", q
		}
	}
	for key := range notes {
		var q sourceQuota
		text, ok := strings.CutPrefix(key, quotaNote)
		if _, wanted := theirs[key]; ok && !wanted && json.Unmarshal([]byte(text), &q.quotaID) == nil {
			q.removed = true
			forgotten[key], changes[key] = "", q
		}
	}
	if err := m.Note(ctx, noted); err != nil {
		return nil, err
	}
	refused, err := alterQuotas(ctx, m, changes)
	if err != nil {
		return nil, fmt.Errorf("change quotas: %w", err)
	}
	return append(left, refused...), m.Note(ctx, forgotten)
}

type sourceQuota struct {
	quotaID
	rate    float64
	removed bool
}

// sourceQuotas returns the source's quotas, by the keys of their notes. Kafka tells those of addresses only separately.
func sourceQuotas(ctx context.Context, m *site.Mirror) (map[string]sourceQuota, error) {
	all := make(map[string]sourceQuota)
	for _, components := range [][]kmsg.DescribeClientQuotasRequestComponent{nil, {{EntityType: "ip", MatchType: kmsg.QuotasMatchTypeAny}}} {
		resp, err := site.Ask[*kmsg.DescribeClientQuotasResponse](ctx, m, &kmsg.DescribeClientQuotasRequest{Components: components})
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if components != nil && site.Refused(err) {
			break // before Kafka 2.8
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
				q.Key, q.rate = v.Key, v.Value
				all[q.note()] = q
			}
		}
	}
	return all, nil
}

// alterQuotas makes the changes, and returns those that are refused. A command has one key, since it may name an entity once.
func alterQuotas(ctx context.Context, m *site.Mirror, changes map[string]sourceQuota) (refused leftOut, err error) {
	byKey := make(map[string][]sourceQuota)
	for _, note := range slices.Sorted(maps.Keys(changes)) {
		byKey[changes[note].Key] = append(byKey[changes[note].Key], changes[note])
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		for quotas := range slices.Chunk(byKey[key], changesPerCommand) {
			var command controller.AlterQuotas
			for _, q := range quotas {
				op := controller.QuotaOp{Key: key, Remove: q.removed, RateBits: math.Float64bits(q.rate)}
				command.Entries = append(command.Entries, controller.QuotaEntry{Entity: q.Entity, Ops: []controller.QuotaOp{op}})
			}
			result, err := m.Submit(ctx, command)
			if err != nil {
				return nil, err
			}
			for i, why := range result.(controller.QuotasAltered).Errs {
				if why != nil {
					refused = append(refused, mirrorjob.LeftOut{Kind: "quota", Name: quotas[i].String(), Reason: why.Message})
				}
			}
		}
	}
	return refused, nil
}
