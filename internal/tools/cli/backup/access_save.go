package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/backup/archive"
)

// Parts says what is saved or restored besides topics, or instead of them. Nothing of it is a default: users' keys
// make a backup secret, and a restore into another cluster must not let the first one's users in unasked.
type Parts struct {
	Users, ACLs, Quotas bool
	NoTopics            bool
	// NoSchemas leaves out the schemas, which otherwise go with the topics.
	NoSchemas bool
}

func (p *Parts) addFlags(cmd *cobra.Command, verb string) {
	f := cmd.Flags()
	f.BoolVar(&p.Users, "users", false, "also "+verb+" the SCRAM users, with their secret keys")
	f.BoolVar(&p.ACLs, "acls", false, "also "+verb+" all ACLs, and the groups of principals")
	f.BoolVar(&p.Quotas, "quotas", false, "also "+verb+" all client quotas, and the topic policies")
	f.BoolVar(&p.NoSchemas, "no-schemas", false, "leave out the schemas of the cluster's registry")
	f.BoolVar(&p.NoTopics, "no-topics", false, verb+" only what --users, --acls and --quotas name")
}

func (p Parts) hasAccess() bool { return p.Users || p.ACLs || p.Quotas }

func (p Parts) check(topics []string) error {
	accessOnly := len(topics) == 0 && p.hasAccess()
	if p.NoTopics && !accessOnly {
		return cli.Usagef("--no-topics takes no topic, and needs --users, --acls or --quotas")
	}
	return nil
}

func allACLs(ctx context.Context, c kmsg.Requestor) ([]access.Binding, error) {
	return access.FindACLs(ctx, c, []access.Binding{access.AnyACL()})
}

// fetchAccess reads the chosen parts from the cluster.
func (s *saver) fetchAccess(ctx context.Context) (a archive.Access, _ error) {
	if s.ACLs {
		found, err := allACLs(ctx, s.cluster)
		if errors.Is(err, kerr.SecurityDisabled) {
			s.env.Notef("The cluster checks no ACLs, so none are saved.")
		} else if err != nil {
			return a, fmt.Errorf("--acls: %w", err)
		}
		a.ACLs = append([]access.Binding{}, found...)
		if a.Groups, err = fetchResources(ctx, s.cluster, extension.PrincipalGroupResource); err != nil {
			return a, fmt.Errorf("--acls: groups of principals: %w", err)
		}
	}
	if s.Quotas {
		found, err := access.FindQuotas(ctx, s.cluster, nil)
		if err != nil {
			return a, fmt.Errorf("--quotas: %w", err)
		}
		a.Quotas = append([]access.Quota{}, found...)
		if a.Policies, err = fetchResources(ctx, s.cluster, extension.TopicPolicyResource); err != nil {
			return a, fmt.Errorf("--quotas: topic policies: %w", err)
		}
	}
	if s.Users {
		found, err := access.ExportUsers(ctx, s.cluster)
		if err != nil {
			return a, fmt.Errorf("--users: %w", err)
		}
		a.Users = append([]string{}, found.Names...)
		a.Keys = found.Keys
	}
	return a, nil
}

// writeAccess adds the chosen parts to the backup, and says what the user has to know about its users.
func (s *saver) writeAccess(a archive.Access) (err error) {
	if !s.hasAccess() {
		return nil
	}
	if s.manifest.Access, err = s.dir.WriteAccess(a); err != nil {
		return err
	}
	if len(a.Keys) > 0 {
		s.env.Notef("%s has the users' keys, which allow guessing their passwords. Keep it secret, also in copies.",
			filepath.Join(string(s.dir), archive.AccessName))
	} else if len(a.Users) > 0 {
		s.env.Notef("Apache Kafka and older releases of chronik give out no credentials, so only the users' names are saved. "+
			"After a restore they need chronik user create: %s.", firstOf(a.Users))
	}
	return nil
}

// firstOf lists the first few of some names.
func firstOf(names []string) string {
	const shown = 10
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}
