package registry

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// DeleteVersion soft-deletes a version or the Latest, or removes one that is soft-deleted. It returns its number.
func (r *Registry) DeleteVersion(ctx context.Context, subject string, number int32, permanent bool) (int32, error) {
	subject = stored.Canonical(subject)
	return write(ctx, r, func(e *edit) (int32, error) {
		v, err := e.find(subject, number, permanent || number != Latest)
		switch {
		case err != nil:
			return 0, err
		case v.deleted && !permanent:
			return 0, rest.Errorf(rest.VersionSoftDeleted,
				"Subject '%s' Version %d was soft deleted. Set permanent=true to delete permanently", subject, v.number)
		case !v.deleted && permanent:
			return 0, rest.Errorf(rest.VersionNotSoftDeleted,
				"Subject '%s' Version %d was not deleted first before being permanently deleted", subject, v.number)
		}
		return v.number, e.deleteVersions(subject, []*version{v}, permanent)
	})
}

// DeleteSubject soft-deletes a subject's versions, or removes them if all are soft-deleted. It returns their numbers.
func (r *Registry) DeleteSubject(ctx context.Context, subject string, permanent bool) ([]int32, error) {
	subject = stored.Canonical(subject)
	return write(ctx, r, func(e *edit) (numbers []int32, _ error) {
		versions := slices.Clone(e.versionsOf(subject))
		switch live := latest(versions, false) != nil; {
		case len(versions) == 0:
			return nil, errNoSubject(subject)
		case !live && !permanent:
			return nil, rest.Errorf(rest.SubjectSoftDeleted, "Subject '%s' was soft deleted. Set permanent=true to delete permanently", subject)
		case live && permanent:
			return nil, rest.Errorf(rest.SubjectNotSoftDeleted, "Subject '%s' was not deleted first before being permanently deleted", subject)
		}
		versions = slices.DeleteFunc(versions, func(v *version) bool { return v.deleted != permanent })
		for _, v := range versions {
			numbers = append(numbers, v.number)
		}
		return numbers, e.deleteVersions(subject, versions, permanent)
	})
}

// deleteVersions deletes versions of a subject, which are ascending. Its config and its mode go with its last live version.
func (e *edit) deleteVersions(subject string, versions []*version, permanent bool) error {
	if err := e.checkWritable(subject); err != nil {
		return err
	}
	for _, v := range versions {
		for _, c := range e.referrers[v.key()] {
			for _, user := range c.users {
				// A soft-deleted version can still be read by its id, and so needs its references.
				if _, goes := search(versions, user.number); (!goes || user.subject != subject) && (permanent || !user.deleted) {
					return rest.Errorf(rest.Referenced, "One or more references exist to %v: first delete the versions with the id %d in the same way.",
						v.key(), c.id)
				}
			}
		}
	}
	// A crash must leave no version without what it refers to. Otherwise the latest goes last.
	order := e.order()
	slices.SortStableFunc(versions, func(a, b *version) int { return order.Of(b.key()).Rank - order.Of(a.key()).Rank })
	for _, v := range versions {
		entry := stored.Entry{Key: v.key(), Removed: true}
		if !permanent {
			entry = stored.SchemaEntry(v.schema())
			entry.Schema.Deleted = true
		}
		if err := e.put(entry); err != nil {
			return err
		}
	}
	if permanent || latest(e.versionsOf(subject), false) != nil {
		return nil
	}
	return cmp.Or(e.remove(configKey(subject)), e.remove(modeKey(subject)))
}

// DeleteContext removes the config and the mode of a context that has no versions. Its ids are still not given again.
func (r *Registry) DeleteContext(ctx context.Context, name string) error {
	name = "." + strings.TrimPrefix(strings.Trim(name, ":"), ".")
	scope := stored.Join(name, "")
	if scope == "" {
		return rest.Errorf(rest.NotPermitted, "The default context cannot be deleted.")
	}
	return r.change(ctx, func(e *edit) error {
		if err := cmp.Or(checkScope(scope), e.checkWritable(scope)); err != nil {
			return err
		}
		if _, subject := stored.Split(scope); subject != "" {
			return rest.Errorf(rest.InvalidSubject, "%q is no context.", name)
		}
		if e.contexts[name].versions > 0 {
			return rest.Errorf(rest.ContextNotEmpty, "The context %s is not empty: first delete its subjects permanently.", name)
		}
		return cmp.Or(e.remove(configKey(scope)), e.remove(modeKey(scope)))
	})
}
