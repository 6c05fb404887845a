package access

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/cli"
)

func aclCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{Use: "acl", Short: "Say who may do what"}
	c.AddCommand(onACLs(env, &selection{creates: true}, createACLs, &cobra.Command{
		Use:   "create",
		Short: "Allow or deny operations",
		Long:  "Create makes an ACL for every combination of the flags, which may be repeated.\nThe ACLs allow, unless --deny is given. One that denies goes before all that allow.",
		Example: `  chronik acl create --principal alice --producer --consumer --topic orders --group billing
  chronik acl create --principal bob --operation read,describe --topic logs- --pattern prefixed`,
	}), onACLs(env, &selection{}, findACLs, &cobra.Command{
		Use:   "list",
		Short: "List the ACLs that fit the flags, or all",
		Example: `  chronik acl list --principal alice

  # all that apply to a topic, by its name, a prefix or *
  chronik acl list --topic orders --pattern match`,
	}), onACLs(env, &selection{}, confirmedDeletion(env), &cobra.Command{
		Use:     "delete",
		Short:   "Delete the ACLs that list shows for the same flags",
		Example: "  chronik acl delete --principal alice --topic orders",
	}))
	return c
}

// aclAction returns the ACLs that it has found or changed, also where it failed for others.
type aclAction func(context.Context, kmsg.Requestor, []binding) ([]binding, error)

func onACLs(env *cli.Env, s *selection, act aclAction, c *cobra.Command) *cobra.Command {
	c.Args = cobra.NoArgs
	c.RunE = func(cmd *cobra.Command, _ []string) error {
		selected, err := s.bindings()
		if err != nil {
			return err
		}
		cluster, err := env.Connect(cmd.Context())
		if err != nil {
			return err
		}
		done, err := act(cmd.Context(), cluster, selected)
		if err != nil && len(done) == 0 {
			return err
		}
		return errors.Join(err, env.Print(append([]binding{}, done...), func(p *cli.Page) {
			rows := table(p, cmd, "principal", "host", "permission", "operation", "type", "name", "pattern")
			for _, b := range done {
				rows.Row(b.Principal, b.Host, b.Permission, b.Operation, b.Type, b.Name, b.Pattern)
			}
		}))
	}
	return s.addFlags(env, c)
}

func createACLs(ctx context.Context, c kmsg.Requestor, all []binding) (done []binding, first error) {
	request := kmsg.NewPtrCreateACLsRequest()
	for _, b := range all {
		request.Creations = append(request.Creations, kmsg.CreateACLsRequestCreation{
			ResourceType: b.Type, ResourceName: b.Name, ResourcePatternType: b.Pattern,
			Principal: b.Principal, Host: b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	if len(response.Results) != len(all) {
		return nil, fmt.Errorf("the cluster has answered for %d of %d ACLs", len(response.Results), len(all))
	}
	for i, r := range response.Results {
		first = cmp.Or(first, refusal(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
		if r.ErrorCode == 0 {
			done = append(done, all[i])
		}
	}
	return done, first
}

func findACLs(ctx context.Context, c kmsg.Requestor, filters []binding) (found []binding, _ error) {
	orAny := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	for _, f := range filters {
		response, err := (&kmsg.DescribeACLsRequest{
			ResourceType: f.Type, ResourceName: orAny(f.Name), ResourcePatternType: f.Pattern,
			Principal: orAny(f.Principal), Host: orAny(f.Host), Operation: f.Operation, PermissionType: f.Permission,
		}).RequestWith(ctx, c)
		if err != nil {
			return nil, err
		}
		if response.ErrorCode != 0 {
			return nil, refusal(kerr.ErrorForCode(response.ErrorCode), response.ErrorMessage)
		}
		for _, r := range response.Resources {
			for _, a := range r.ACLs {
				found = append(found, binding{a.Principal, a.Host, a.PermissionType, a.Operation, r.ResourceType, r.ResourceName, r.ResourcePatternType})
			}
		}
	}
	return sorted(found), nil
}

// confirmedDeletion deletes exactly the ACLs that it has shown, not what fits the filters by then.
func confirmedDeletion(env *cli.Env) aclAction {
	return func(ctx context.Context, c kmsg.Requestor, filters []binding) ([]binding, error) {
		if f := filters[0]; f.Principal == "" && f.Name == "" && f.Host == "" {
			return nil, cli.Usagef("say whose ACLs to delete: give --principal, --host or a resource")
		}
		found, err := findACLs(ctx, c, filters)
		if len(found) == 0 {
			return nil, cmp.Or(err, errors.New("no ACL fits these flags"))
		}
		var details []string
		for _, b := range found {
			details = append(details, fmt.Sprintf("%s %s from %s to %s %s %s (%s)", b.Permission, b.Principal, b.Host, b.Operation, b.Type, b.Name, b.Pattern))
		}
		if err := env.ConfirmList(details, fmt.Sprintf("Delete the ACLs above (%d)?", len(found))); err != nil {
			return nil, err
		}
		return deleteACLs(ctx, c, found)
	}
}

func deleteACLs(ctx context.Context, c kmsg.Requestor, all []binding) (done []binding, first error) {
	request := kmsg.NewPtrDeleteACLsRequest()
	for _, b := range all {
		request.Filters = append(request.Filters, kmsg.DeleteACLsRequestFilter{
			ResourceType: b.Type, ResourceName: &b.Name, ResourcePatternType: b.Pattern,
			Principal: &b.Principal, Host: &b.Host, Operation: b.Operation, PermissionType: b.Permission,
		})
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, r := range response.Results {
		first = cmp.Or(first, refusal(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
		for _, a := range r.MatchingACLs {
			first = cmp.Or(first, refusal(kerr.ErrorForCode(a.ErrorCode), a.ErrorMessage))
			if a.ErrorCode == 0 {
				done = append(done, binding{a.Principal, a.Host, a.PermissionType, a.Operation, a.ResourceType, a.ResourceName, a.ResourcePatternType})
			}
		}
	}
	return sorted(done), first
}
