package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// changesMax limits the ACLs or credentials in one request. Brokers accept 10,000 metadata changes in a request, and
// may add one of their own.
const changesMax = 5000

// readAccess reads the users, ACLs and quotas that the flags select from the backup. With --verify it returns all of
// them.
func (r *restorer) readAccess(m archive.Manifest) (a archive.Access, err error) {
	wanted := r.hasAccess() || r.verifyOnly
	if m.Access != nil && wanted {
		if a, err = r.dir.ReadAccess(*m.Access); err != nil {
			return a, err
		}
	}
	switch {
	case r.Users && a.Users == nil:
		return a, errors.New("the backup was made without --users")
	case r.ACLs && a.ACLs == nil:
		return a, errors.New("the backup was made without --acls")
	case r.Quotas && a.Quotas == nil:
		return a, errors.New("the backup was made without --quotas")
	case r.verifyOnly:
		return a, nil
	case len(m.Topics) == 0 && !r.hasAccess():
		return a, errors.New("the backup has no topics; choose among --users, --acls and --quotas")
	}
	if !r.Users {
		a.Users = nil
		a.Keys = nil
	}
	if !r.ACLs {
		a.ACLs, a.Groups = nil, nil
	}
	if !r.Quotas {
		a.Quotas, a.Policies = nil, nil
	}
	return a, nil
}

// checkAccess removes from r.access the users, quotas and ACLs that the cluster already has, and checks as far as
// possible that the cluster will accept the rest.
func (r *restorer) checkAccess(ctx context.Context) error {
	if err := r.checkUsers(ctx); err != nil {
		return fmt.Errorf("--users: %w", err)
	}
	if err := r.checkQuotas(ctx); err != nil {
		return fmt.Errorf("--quotas: %w", err)
	}
	if err := r.checkGroupsAndPolicies(ctx); err != nil {
		return err
	}
	if err := r.checkACLs(ctx); err != nil {
		return fmt.Errorf("--acls: %w", err)
	}
	return nil
}

// checkUsers removes existing users from r.access, and checks that the cluster can import the others. A user who exists
// with any SCRAM mechanism is skipped entirely: restoring another mechanism would make an old password valid again.
func (r *restorer) checkUsers(ctx context.Context) error {
	a := &r.access
	if len(a.Users) == 0 {
		return nil
	}
	existing, err := r.cluster.DescribeUserSCRAMs(ctx)
	if err != nil {
		return err
	}
	exists := func(user string) bool { return len(existing[user].CredInfos) > 0 }
	if kept := slices.DeleteFunc(slices.Clone(a.Users), func(user string) bool { return !exists(user) }); len(kept) > 0 {
		r.env.Notef("These users exist, and keep their passwords: %s.", firstOf(kept))
	}
	a.Users = slices.DeleteFunc(a.Users, exists)
	a.Keys = slices.DeleteFunc(a.Keys, func(k model.SCRAMKeys) bool { return exists(k.User) })
	if len(a.Keys) == 0 {
		a.Users = a.Users[:0]
		return nil
	}
	// Exporting the empty user name shows whether the cluster supports imports, and needs the same permission.
	probe, err := access.ExportUsers(ctx, r.cluster, "")
	if err == nil && probe.Keys == nil {
		return client.NeedsChronik("a node cannot import saved credentials, because it is Apache Kafka; " +
			"leave out this flag and run chronik user create")
	}
	return err
}

// checkQuotas removes existing quotas from r.access, and lets the cluster validate the others.
func (r *restorer) checkQuotas(ctx context.Context) error {
	if len(r.access.Quotas) == 0 {
		return nil
	}
	existing, err := access.FindQuotas(ctx, r.cluster, nil)
	if err != nil {
		return err
	}
	key := func(q access.Quota) string { return fmt.Sprintf("%#v %s", q.Entity, q.Name) }
	exists := make(map[string]bool, len(existing))
	for _, q := range existing {
		exists[key(q)] = true
	}
	r.access.Quotas = slices.DeleteFunc(r.access.Quotas, func(q access.Quota) bool { return exists[key(q)] })
	return r.sendQuotas(ctx, true)
}

// checkACLs removes existing ACLs from r.access.
func (r *restorer) checkACLs(ctx context.Context) error {
	if len(r.access.ACLs) == 0 {
		return nil
	}
	existing, err := allACLs(ctx, r.cluster)
	exists := make(map[access.Binding]bool, len(existing))
	for _, b := range existing {
		exists[b] = true
	}
	r.access.ACLs = slices.DeleteFunc(r.access.ACLs, func(b access.Binding) bool { return exists[b] })
	if len(r.access.ACLs) > 0 && len(r.renames) > 0 {
		r.env.Notef("ACLs keep the topics' saved names; --rename does not apply to them.")
	}
	return err
}

// sendQuotas sets or validates the quotas, which are sorted by entity.
func (r *restorer) sendQuotas(ctx context.Context, validateOnly bool) error {
	progress := r.env.Progress("quotas", int64(len(r.access.Quotas)))
	defer progress.Done()
	for rest := r.access.Quotas; len(rest) > 0; {
		n := 1
		for n < len(rest) && slices.Equal(rest[n].Entity, rest[0].Entity) {
			n++
		}
		if err := (access.QuotaChange{Quotas: rest[:n], ValidateOnly: validateOnly}).Send(ctx, r.cluster); err != nil {
			return fmt.Errorf("quotas of %s: %w", rest[0].Entity, err)
		}
		rest = rest[n:]
		progress.Add(int64(n))
	}
	return nil
}

// restoreAccess creates the ACLs, quotas and users in r.access. ACLs come before users, so that a restored user is
// restricted from the start. Only the ACLs on the cluster resource come last, because the first of them may revoke this
// client's own permissions.
func (r *restorer) restoreAccess(ctx context.Context) error {
	var onCluster, others []access.Binding
	for _, b := range r.access.ACLs {
		if b.Type == kmsg.ACLResourceTypeCluster {
			onCluster = append(onCluster, b)
		} else {
			others = append(others, b)
		}
	}
	// Groups come first, since an ACL may deny them something.
	if err := r.createResources(ctx, extension.PrincipalGroupResource, r.access.Groups, "group of principals"); err != nil {
		return err
	}
	if err := r.createResources(ctx, extension.TopicPolicyResource, r.access.Policies, "topic policy"); err != nil {
		return err
	}
	if err := r.createACLs(ctx, others); err != nil {
		return err
	}
	if err := r.sendQuotas(ctx, false); err != nil {
		return err
	}
	byMechanism := map[int8][]model.SCRAMKeys{} // a request must not name a user twice
	for _, k := range r.access.Keys {
		byMechanism[k.Mechanism] = append(byMechanism[k.Mechanism], k)
	}
	for _, mechanism := range slices.Sorted(maps.Keys(byMechanism)) {
		for some := range slices.Chunk(byMechanism[mechanism], changesMax) {
			if err := access.ImportKeys(ctx, r.cluster, some); err != nil {
				return err
			}
		}
	}
	return r.createACLs(ctx, onCluster)
}

// createACLs creates the DENY bindings before the ALLOW bindings, so that an interrupted restore allows nothing that
// the backup denies.
func (r *restorer) createACLs(ctx context.Context, all []access.Binding) error {
	slices.SortStableFunc(all, func(a, b access.Binding) int { return cmp.Compare(a.Permission, b.Permission) })
	for some := range slices.Chunk(all, changesMax) {
		if _, err := access.CreateACLs(ctx, r.cluster, some); err != nil {
			return fmt.Errorf("create ACLs: %w", err)
		}
	}
	return nil
}
