package access

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/tools/cli"
)

const operationNames = "all, read, write, create, delete, alter, describe, cluster-action, describe-configs, alter-configs, " +
	"idempotent-write, create-tokens, describe-tokens"

// selection holds the flags that select ACLs. It stands for every combination of their values.
type selection struct {
	creates bool // an omitted flag has a default; otherwise it matches anything

	principals, hosts, operations                   []string
	topics, groups, transactionalIDs, tokens, users []string
	cluster, producer, consumer, allow, deny        bool
	pattern                                         string
}

func (s *selection) patterns() []string {
	if s.creates {
		return []string{"literal", "prefixed"}
	}
	return []string{"any", "literal", "prefixed", "match"}
}

// addFlags adds all flags to c.
func (s *selection) addFlags(env *cli.Env, c *cobra.Command) *cobra.Command {
	f := s.addRequestFlags(env, c).Flags()
	f.StringVar(&s.pattern, "pattern", s.patterns()[0], "`type` of the resources' names: "+strings.Join(s.patterns(), ", "))
	f.BoolVar(&s.deny, "deny", false, "ACLs that deny")
	if !s.creates {
		f.BoolVar(&s.allow, "allow", false, "ACLs that allow")
		c.MarkFlagsMutuallyExclusive("allow", "deny")
	}
	cli.CompleteFlag(c, "pattern", cli.Words(s.patterns()...))
	return c
}

// addRequestFlags adds the flags that also describe a request.
// Values are not split at commas: certificate subjects contain commas, and splitting would
// drop an empty shell variable, which would widen a filter.
func (s *selection) addRequestFlags(env *cli.Env, c *cobra.Command) *cobra.Command {
	f := c.Flags()
	f.SortFlags = false
	f.StringArrayVar(&s.principals, "principal", nil, "`name` of a user, or Group:name; * matches all")
	f.StringArrayVar(&s.hosts, "host", nil, "`address` of the client; * matches all")
	f.StringArrayVar(&s.topics, "topic", nil, "`name` of a topic; * matches all")
	f.StringArrayVar(&s.groups, "group", nil, "`name` of a consumer group")
	f.StringArrayVar(&s.transactionalIDs, "transactional-id", nil, "transactional `id`")
	f.StringArrayVar(&s.tokens, "delegation-token", nil, "`id` of a delegation token")
	f.StringArrayVar(&s.users, "user-principal", nil, "`User:name` that delegation tokens are made for")
	f.BoolVar(&s.cluster, "cluster", false, "the cluster itself")
	f.StringArrayVar(&s.operations, "operation", nil, "`name,...` of operations, such as read, write, describe or all")
	f.BoolVar(&s.producer, "producer", false, "write, describe and create on topics; write and describe on transactional ids")
	f.BoolVar(&s.consumer, "consumer", false, "read and describe on topics; read on groups")
	cli.CompleteFlag(c, "principal", completeUsers(env))
	cli.CompleteFlag(c, "topic", env.CompleteTopics)
	cli.CompleteFlag(c, "group", env.CompleteGroups)
	cli.CompleteFlag(c, "operation", cli.Words(strings.Split(operationNames, ", ")...))
	return c
}

// bindings returns the ACLs to create, or the filters to search with.
func (s *selection) bindings() (all []access.Binding, _ error) {
	if slices.Contains(slices.Concat(s.principals, s.hosts, s.topics, s.groups, s.transactionalIDs, s.tokens, s.users), "") {
		return nil, cli.Usagef("a flag has an empty name")
	}
	resources, err := s.resources()
	if err != nil {
		return nil, err
	}
	host, permission := "", kmsg.ACLPermissionTypeAny
	if s.creates {
		host = "*"
	}
	if s.deny {
		permission = kmsg.ACLPermissionTypeDeny
	} else if s.creates || s.allow {
		permission = kmsg.ACLPermissionTypeAllow
	}
	for _, b := range resources {
		b.Permission = permission
		operations, err := s.operationsOn(b.Type)
		if err != nil {
			return nil, err
		}
		for _, b.Principal = range orElse(s.principals, "") {
			b.Principal = access.Principal(b.Principal)
			for _, b.Host = range orElse(s.hosts, host) {
				for _, b.Operation = range operations {
					all = append(all, b)
				}
			}
		}
	}
	return access.Sorted(all), nil
}

func orElse[T any](given []T, otherwise T) []T {
	if len(given) == 0 {
		return []T{otherwise}
	}
	return given
}

// resources returns one binding for each selected resource, with only the resource's fields set.
func (s *selection) resources() (all []access.Binding, _ error) {
	pattern, err := kmsg.ParseACLResourcePatternType(s.pattern)
	if err != nil || !slices.Contains(s.patterns(), strings.ToLower(s.pattern)) {
		return nil, cli.Usagef("--pattern is one of %s", strings.Join(s.patterns(), ", "))
	}
	add := func(t kmsg.ACLResourceType, names ...string) {
		for _, name := range names {
			all = append(all, access.Binding{Type: t, Name: name, Pattern: pattern})
		}
	}
	add(kmsg.ACLResourceTypeTopic, s.topics...)
	add(kmsg.ACLResourceTypeGroup, s.groups...)
	add(kmsg.ACLResourceTypeTransactionalId, s.transactionalIDs...)
	add(kmsg.ACLResourceTypeDelegationToken, s.tokens...)
	add(kmsg.ACLResourceTypeUser, s.users...)
	if s.cluster {
		add(kmsg.ACLResourceTypeCluster, "kafka-cluster")
	}
	switch {
	case s.creates && slices.ContainsFunc(s.topics, func(name string) bool { return strings.Contains(name, ",") }):
		return nil, cli.Usagef("no topic has a comma in its name: give --topic once for each")
	case (s.producer || s.consumer) && len(s.topics) == 0:
		return nil, cli.Usagef("--producer and --consumer need --topic")
	case s.creates && (len(all) == 0 || len(s.principals) == 0):
		return nil, cli.Usagef("an ACL needs --principal and a resource, such as --topic, --group or --cluster")
	}
	return orElse(all, access.Binding{Type: kmsg.ACLResourceTypeAny, Pattern: pattern}), nil
}

// operationsOn returns the selected operations for a resource type, including those implied by --producer and --consumer.
func (s *selection) operationsOn(t kmsg.ACLResourceType) (all []kmsg.ACLOperation, _ error) {
	for _, list := range s.operations {
		for name := range strings.SplitSeq(list, ",") {
			operation, err := kmsg.ParseACLOperation(name)
			if err != nil || operation == kmsg.ACLOperationAny {
				return nil, cli.Usagef("--operation %q is none of %s", name, operationNames)
			}
			all = append(all, operation)
		}
	}
	all = append(all, access.RoleOperations(t, s.producer, s.consumer)...)
	if len(all) == 0 && (s.creates || s.producer || s.consumer) {
		return nil, cli.Usagef("no operation is named for the %s: give --operation, --producer or --consumer", strings.ToLower(t.String()))
	}
	return orElse(all, kmsg.ACLOperationAny), nil
}
