package plan

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

// compareUsers is compare with what follows from the users: one that is absent, or logs in anew, keeps nothing of the old.
func (t *Target) compareUsers(ctx context.Context, declared manifest.Objects, observed *state) (*Plan, error) {
	users := declared.Of(manifest.User)
	if slices.ContainsFunc(users, func(u *manifest.Object) bool { return endsLogin(u, observed.objects[u.Key] != nil) }) {
		if err := (observer{t, observed, t.Cluster}).read(ctx, manifest.Group, nil); err != nil {
			return nil, err
		}
	}
	p, err := compare(withoutAbsentUsers(declared, observed.objects), observed, t.ResetPasswords)
	if err != nil {
		return nil, err
	}
	var losing, withoutLogin []*manifest.Object
	for _, u := range users {
		if endsLogin(u, !p.have(u).Absent) {
			losing = append(losing, u)
		} else if u.KafkaUser != "" && u.Login == manifest.WithoutPassword {
			withoutLogin = append(withoutLogin, u)
		}
	}
	if len(losing)+len(withoutLogin) == 0 {
		return p, nil
	}
	tokens, err := t.readTokens(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's delegation tokens: %w", err)
	}
	p.addRevocations(losing, tokens)
	for _, u := range withoutLogin { // its tokens may be those of an earlier certificate, or of a present login such as OAuth
		if len(tokens[u.Name]) > 0 {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s: user %s has no authentication, but its delegation tokens %.300q still log in. "+
				"To end them, first apply users: {%[2]q: {absent: true}}.", u.At, u.Name, tokens[u.Name]))
		}
	}
	return p, nil
}

// endsLogin reports whether a declaration ends the way in which a user has logged in so far.
func endsLogin(u *manifest.Object, hasPassword bool) bool {
	switch {
	case u.Absent:
		return true
	case u.Login == manifest.ByPassword:
		return u.KafkaUser != "" && !hasPassword // a KafkaUser has only one
	default:
		return u.Login != manifest.Unstated && hasPassword
	}
}

// withoutAbsentUsers adds the groups and quotas that no file declares and that name an absent user, without that user.
func withoutAbsentUsers(declared, observed manifest.Objects) manifest.Objects {
	all := maps.Clone(declared)
	for _, have := range observed.Of(manifest.Group, manifest.Quota) {
		for _, name := range have.Users() {
			user := declared[manifest.Key{Kind: manifest.User, Name: name}]
			if user == nil || !user.Absent || declared[have.Key] != nil {
				continue
			}
			if have.Kind == manifest.Quota {
				all[have.Key] = &manifest.Object{Key: have.Key, At: user.At, Absent: true, Entity: have.Entity}
				continue
			}
			if all[have.Key] == nil {
				all[have.Key] = &manifest.Object{Key: have.Key, At: user.At, Settings: maps.Clone(have.Settings)}
			}
			delete(all[have.Key].Settings, "User:"+name)
		}
	}
	return all
}

// readTokens returns the ids of the delegation tokens that the client may see, by their owners and requesters.
func (t *Target) readTokens(ctx context.Context) (map[string][]string, error) {
	response, err := kmsg.NewPtrDescribeDelegationTokenRequest().RequestWith(ctx, t.Cluster)
	if err != nil {
		return nil, err
	}
	err = kerr.ErrorForCode(response.ErrorCode)
	if errors.Is(err, kerr.DelegationTokenAuthDisabled) || errors.Is(err, kerr.DelegationTokenRequestNotAllowed) {
		return nil, nil
	}
	ids := map[string][]string{}
	for _, token := range response.TokenDetails {
		for _, name := range slices.Compact([]string{token.PrincipalName, token.TokenRequesterPrincipalName}) {
			ids[name] = append(ids[name], token.TokenID)
		}
	}
	return ids, err
}

// addRevocations adds the removal of some users' tokens. chronik deletes them with a user's last password.
func (p *Plan) addRevocations(users []*manifest.Object, tokens map[string][]string) {
	c := comparison{Plan: p}
	for _, u := range users {
		var changes []Change
		for _, id := range tokens[u.Name] {
			changes = append(changes, elementChange("delegation token", id, false))
		}
		switch {
		case len(changes) == 0:
		case p.observed.unsupported[manifest.Group] != nil: // as in Apache Kafka
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s: the delegation tokens %.300q of user %s may stay valid. In Apache Kafka, "+
				"only their owner or a renewer can expire them.", u.At, tokens[u.Name], u.Name))
		case p.have(u).Absent:
			c.add(revokeTokens, u, changes...).Note("For this, the user has a random password for a moment.")
		}
	}
	slices.SortStableFunc(p.Steps, func(a, b *Step) int { return cmp.Compare(a.phase, b.phase) })
}

// revokeTokens gives a user without a password one, and deletes it. No request lets an administrator expire another's token.
func (s sender) revokeTokens(ctx context.Context, step *Step) error {
	user := kadm.DescribedUserSCRAM{User: step.Name, CredInfos: access.CredentialsAfter(nil, nil, 0)}
	if err := access.SetPassword(ctx, s.Cluster, user, rand.Text()+rand.Text()); err != nil {
		return err
	}
	if err := access.DeleteUser(ctx, s.Cluster, user); !errors.Is(err, kerr.ResourceNotFound) {
		return err
	}
	return nil
}

// warnOfUsers names what users have although the files do not say so.
func (p *Plan) warnOfUsers(declared manifest.Objects, superUsers []string) {
	var unstated []string
	for _, u := range declared.Of(manifest.User) {
		if slices.Contains(superUsers, "User:"+u.Name) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s: User:%s is in super.users, and so has every right, whatever the files say.", u.At, u.Name))
		}
		if u.Login == manifest.Unstated && !p.have(u).Absent {
			unstated = append(unstated, u.Name)
		}
	}
	if len(unstated) > 0 {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The users %.100q keep passwords that the files do not mention; mechanisms: [] removes them.",
			unstated))
	}
}

// warnOfCertificates names the certificates that keep rights although their user is absent, or gets a password instead.
func (p *Plan) warnOfCertificates(declared manifest.Objects, ids identities) {
	known := map[string]bool{} // the users that have ACLs, quotas or groups
	for _, o := range p.observed.objects.Of(manifest.ACLs, manifest.Quota, manifest.Group) {
		for _, name := range o.Users() {
			known[name] = true
		}
		if owner := o.Owner(); owner.Kind == manifest.User {
			known[owner.Name] = true
		}
	}
	for _, s := range p.in(setPasswords) {
		if s.want.KafkaUser != "" && s.have.Absent && known[s.Name] && slices.Contains(ids.usersOf("CN="+s.Name), s.Name) {
			s.Warn(fmt.Sprintf("If this user has had a certificate, that still logs in as User:%s until it expires.", s.Name))
		}
	}
	byAttribute := map[string][]string{}
	for name := range known {
		for attribute := range strings.SplitSeq(name, ",") {
			byAttribute[attribute] = append(byAttribute[attribute], name)
		}
	}
	for _, u := range declared.Of(manifest.User) {
		if !u.Absent {
			continue
		}
		names := append(ids.usersOf("CN="+u.Name), byAttribute["CN="+u.Name]...)
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if known[name] && declared[manifest.Key{Kind: manifest.ACLs, Name: "User:" + name}] == nil {
				p.Warnings = append(p.Warnings, fmt.Sprintf("%s: user %s is absent, but a certificate of that name keeps its rights as User:%s. "+
					"To remove them, write users: {%[3]q: {absent: true}}.", u.At, u.Name, name))
			}
		}
	}
}
