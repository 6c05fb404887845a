package rights

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
)

// A grant is a user, or a member of a group of users. No mirror copies or removes one: operators give them to both clusters. As
// with ACLs, the absence of a grant says something only if a cluster has had it. So a mirror notes those that both have, and after a
// promotion all of this cluster's. A reversal passes the notes on.

// Grant is the note on one grant, and Grants has the notes by GrantKey.
type (
	Grant  = mirrorjob.Grant
	Grants map[string]Grant
)

// GrantKey returns the key of a grant's note. It is stored, so its format must not change.
func GrantKey(kind, name string) string {
	sum := sha256.Sum256([]byte(kind + " " + name))
	return base64.RawURLEncoding.EncodeToString(sum[:15])
}

// untold is the version of a member, and of a user at a cluster that does not tell when a password changes.
const untold = "-"

// version returns a text that changes with a user's password, or "" if a cluster lacks the grant.
func version(h loss.Holdings, kind, name string) string {
	switch {
	case !h.Has(kind, name):
		return ""
	case kind == loss.KindMember:
		return untold
	}
	return cmp.Or(h.Items[loss.KindPassword][name], untold)
}

// Reversed returns the notes as the mirror's source needs them, once this cluster is the side in use.
func (all Grants) Reversed() Grants {
	reversed := make(Grants, len(all))
	for key, g := range all {
		reversed[key] = Grant{From: g.To, To: g.From, Latest: g.To}
	}
	return reversed
}

// WithOwn returns the notes, and one for each other grant of this cluster.
func (all Grants) WithOwn(here loss.Holdings) Grants {
	next := Grants{}
	for _, kind := range []string{loss.KindUser, loss.KindMember} {
		for name := range here.Items[kind] {
			next[GrantKey(kind, name)] = Grant{To: version(here, kind, name)}
		}
	}
	maps.Copy(next, all)
	return next
}

// Review compares the grants of the side in use with those of the other side. It returns the new notes, and the account of the
// rights that applications would get back or lose by moving. If a row of from is unknown, the notes stand in for it.
func (all Grants) Review(from, to loss.Holdings) (next Grants, regained loss.Account) {
	next = Grants{}
	for _, kind := range []string{loss.KindUser, loss.KindMember} {
		_, silent := from.Unknown[kind]
		if _, unknown := to.Unknown[kind]; silent || unknown { // the notes do not tell their kind, so none can go
			for key, g := range all {
				next[key] = cmp.Or(next[key], g)
			}
		}
		names := slices.AppendSeq(slices.Collect(maps.Keys(from.Items[kind])), maps.Keys(to.Items[kind]))
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			key, there, here := GrantKey(kind, name), version(from, kind, name), version(to, kind, name)
			g, shared := all[key]
			if silent {
				there = g.Latest
			}
			inStep := g.From == "" || g.To == "" || there == here || there == untold || g.From == untold || there != g.From && here != g.To
			switch {
			case there != "" && here != "" && inStep:
				g = Grant{From: there, To: here}
			case !shared:
				continue
			case here == "" && g.To == "", there == "" && g.From == "": // that side has never had it
			case here == "":
				regained.Expect(kind, name, "the other side has removed it, and only the side in use still has it").Notice = true
			case there == "":
				regained.Add(kind, name, "it was removed at the side in use, and the other side still has it; remove it there too")
			case there != g.From:
				regained.Expect(kind, name, "its password was changed at the side in use, and the other side still takes the earlier one; "+
					"chronik user alter changes it").Notice = true
			}
			g.Latest = there
			next[key] = g
		}
	}
	for i := range regained {
		regained[i].Side = loss.Applications
	}
	return next, regained
}
