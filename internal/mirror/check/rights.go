package check

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/holdings"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/mirror/fence"
	"github.com/chronik/chronik/internal/mirror/follow"
	"github.com/chronik/chronik/internal/mirror/rights"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

// Logins says which users this cluster's listeners can authenticate.
type Logins struct {
	// Anonymous is set if a listener needs no login, and Subjects if one takes client certificates.
	Anonymous, Subjects bool
	// SCRAM is set if a listener takes the users in the metadata. Plain has the users of PLAIN.
	SCRAM bool
	Plain []string
	// AnyName is set if names come from elsewhere: from tokens, from Kerberos, or from rules for certificates.
	AnyName bool
	// Claims is set if OAuth tokens give their users groups.
	Claims bool
}

// confluentAccount matches the numeric ids and the resource ids of Confluent Cloud's accounts and identity pools.
var confluentAccount = regexp.MustCompile(`^(\d+|(sa|u|pool|group)-[0-9A-Za-z]{3,8})$`)

// whyNobody returns the text and the remedy of a finding if no client of this cluster will be a principal. scramUsers
// is sorted.
func (l *Logins) whyNobody(principal string, scramUsers []string) (text, remedy string) {
	const replace = "create ACLs and quotas for the users that the applications will have here"
	name, isUser := strings.CutPrefix(principal, "User:")
	_, hasSCRAM := slices.BinarySearch(scramUsers, name)
	switch {
	case !isUser:
		return "Principals of other types than User and Group will match nobody here", replace
	case name == "*", l.SCRAM && hasSCRAM, slices.Contains(l.Plain, name):
	case confluentAccount.MatchString(name):
		return "Principals that look like Confluent Cloud's accounts will match nobody here", replace + ", or users with these names"
	case name == "ANONYMOUS" && !l.Anonymous:
		return "The anonymous user will match nobody here, since every listener needs a login", replace
	case name == "ANONYMOUS", l.AnyName, l.Subjects && strings.Contains(name, "="):
	default:
		return "Principals will match nobody here, since no listener can authenticate them",
			"create these users and enable their mechanisms, or " + replace
	}
	return "", ""
}

// checkRights reports the ACLs and quotas that reach beyond what is mirrored, and those that will apply to nobody.
func (c *checker) checkRights(ctx context.Context) {
	scope := follow.ScopeOf(c.Mirror)
	for _, t := range c.topics {
		if scope.Topics[t.Name] != rights.Own {
			scope.Topics[t.Name] = rights.Copied
		}
	}
	var plan rights.Plan
	if !c.spec.NoACLs && c.acls.Len() > 0 {
		atSource, _, err := c.SourceACLs(ctx)
		if err == nil {
			err = follow.AddSource(ctx, c.Mirror, scope, atSource)
		}
		c.reportFailure(err, requirement{"ACLs", "DESCRIBE on the cluster", mirrorjob.Warning, "they are not copied"})
		plan = scope.PlanACLs(atSource)
	}
	for _, skipped := range plan.Skipped {
		c.add(mirrorjob.Warning, kindAccess, "ACLs cannot be copied", "chronik mirror status will say why", skipped.Name)
	}
	for _, group := range plan.Unlisted {
		c.add(mirrorjob.Warning, kindAccess, "Lists of groups are not copied, and these lack members here",
			"add them with chronik user group add; until then they have the groups' denials here, and not their rights", group.Name)
	}
	c.reportWithheld("ACLs", plan.Withheld)
	var principals []string
	for _, b := range plan.Wanted {
		principals = append(principals, b.Principal)
		if b.Permission == acl.Allow && (b.Type == acl.Cluster || b.Pattern != acl.Literal || b.Name == "*") {
			c.add(mirrorjob.Note, kindAccess, "With --rights all, ACLs also apply to this cluster's own resources", "", b.String())
		}
	}
	if !c.spec.NoQuotas {
		withheld, users, err := follow.PreviewQuotas(ctx, c.Mirror, scope, scope.Users(scope.Here.With(plan.Create, nil)))
		c.reportFailure(err, requirement{"quotas", "DESCRIBE_CONFIGS on the cluster", mirrorjob.Warning, "they are not copied"})
		c.reportWithheld("Quotas", withheld)
		for _, user := range users {
			principals = append(principals, "User:"+user)
		}
	}
	c.reportNobodies(scope, slices.Concat(principals, plan.WithheldFrom))
}

func (c *checker) reportWithheld(what string, withheld []loss.Entry) {
	severity := mirrorjob.Warning
	if c.spec.Rights == model.RightsMirrored {
		severity = mirrorjob.Note
	}
	for _, one := range withheld {
		c.add(severity, kindAccess, what+" are narrowed or left out ("+one.Reason+")",
			"create what the applications need by hand, or copy them with --rights all", one.Name)
	}
}

func (c *checker) reportNobodies(scope *rights.Scope, principals []string) {
	scramUsers := slices.Sorted(slices.Values(c.Image().Users.Names()))
	slices.Sort(principals)
	for _, principal := range slices.Compact(principals) {
		switch group, isGroup := strings.CutPrefix(principal, acl.GroupPrefix); {
		case !isGroup:
			if text, remedy := c.node.Logins.whyNobody(principal, scramUsers); text != "" {
				c.add(mirrorjob.Warning, kindAccess, text, remedy, principal)
			}
		case c.node.Logins.Claims:
			c.add(mirrorjob.Note, kindAccess, "ACLs of groups will apply to all whose OAuth tokens name these groups here",
				"see that the names mean the same as at the source", principal)
		case len(scope.Listed[group])+len(scope.ListedAtSource[group]) == 0:
			c.add(mirrorjob.Warning, kindAccess, "Groups will have no members here, so their ACLs will allow and deny nothing",
				"list the members with chronik user group add, or set sasl.oauthbearer.groups.claim.name", principal)
		}
	}
}

// checkGroups counts the groups whose offsets would be copied, and reports the others.
func (c *checker) checkGroups(ctx context.Context) {
	all, err := c.ListGroups(ctx)
	c.reportFailure(err, requirement{"groups", "DESCRIBE on the cluster", mirrorjob.Problem, "their offsets are not copied"})
	var consumers []site.Group
	for _, g := range all {
		switch {
		case !c.Filter.Group(g.ID):
			c.add(mirrorjob.Note, kindLeftOut, "The patterns leave out groups", "", g.ID)
		case g.Share:
			c.result.Groups++
			c.add(mirrorjob.Note, kindLeftOut,
				"Share groups keep only their start offsets, so records above those are delivered again", "", g.ID)
		default:
			consumers = append(consumers, g)
		}
	}
	_, failures := c.ReadGroups(ctx, consumers)
	for _, g := range consumers {
		if err := failures[g.ID]; errors.Is(err, kerr.UnstableOffsetCommit) ||
			!c.reportFailure(err, requirement{"groups' offsets", "DESCRIBE on the groups", mirrorjob.Problem, "they are not copied"}, g.ID) {
			c.result.Groups++
		}
	}
}

// checkInventory reports the source's items in the rows of the inventory that no mirror copies. Users have a check of their own.
func (c *checker) checkInventory(ctx context.Context) {
	here := c.Image().Holdings()
	for _, row := range loss.Inventory() {
		if !row.Listed || row.Fates[loss.Mirror].Carried || row.Kind == loss.KindUser || row.Kind == loss.KindDeletedTopic {
			continue
		}
		for _, e := range loss.LeftBehind("", loss.Holdings{Items: holdings.Read(ctx, c.Client, row.Kind).Items}, here) {
			c.add(mirrorjob.Warning, kindLeftOut, "The source has "+row.What+" that differ here, and are not copied", "for each, "+row.Remedy, e.Name)
		}
	}
}

// checkACLs reads the source's ACLs into c.acls, and reports if they could not be copied or would not be enforced.
func (c *checker) checkACLs(ctx context.Context) {
	var err error
	c.acls, err = fence.ACLs(ctx, c.Mirror)
	if errors.Is(err, kerr.SecurityDisabled) {
		c.add(mirrorjob.Note, kindLeftOut,
			"The source has no ACLs. Permissions that it keeps elsewhere, as in IAM, are not copied", "")
		return
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		c.add(mirrorjob.Warning, kindRights,
			"Topics and groups that the login may not describe are invisible, and are not copied",
			"compare the lists with an administrator's")
	}
	switch {
	case c.spec.NoACLs, c.reportFailure(err, requirement{"ACLs", "DESCRIBE on the cluster", mirrorjob.Warning, "they are not copied"}):
	case c.WouldIgnore(c.acls):
		c.add(mirrorjob.Problem, kindSettings, "The source has ACLs, and this cluster enforces none",
			"set authorizer.class.name on all nodes, or add --no-acls")
	}
	if err == nil {
		c.checkFence(ctx)
	}
}

// checkFence reports if the mirror's user lacks ALTER on the source cluster, which the ACL of a write fence needs.
func (c *checker) checkFence(ctx context.Context) {
	r := kmsg.NewPtrDescribeClusterRequest()
	r.IncludeClusterAuthorizedOperations = true
	resp, err := r.RequestWith(ctx, c.Mirror)
	known := err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations >= 0
	if known && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0 {
		c.add(mirrorjob.Note, kindRights,
			"The login may not create ACLs, so chronik mirror promote --fence could only lower max.message.bytes",
			"grant it ALTER on the cluster and ALTER_CONFIGS on the topics at the source")
	}
}

// checkUsers reports the source's SCRAM users that do not exist here. They cannot be copied, since no API returns their
// credentials.
func (c *checker) checkUsers(ctx context.Context) {
	const remedy = "create them here with chronik user, with their passwords"
	resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, c.Mirror)
	if err != nil || resp.ErrorCode != 0 {
		c.add(mirrorjob.Note, kindLeftOut, "Users are not copied, and the source does not list them", remedy)
		return
	}
	users := c.Image().Users
	for _, u := range resp.Results {
		for _, info := range u.CredentialInfos {
			if _, ok := users.Credential(u.User, credential.Mechanism(info.Mechanism)); !ok {
				c.add(mirrorjob.Warning, kindLeftOut, "SCRAM users are not copied, and are missing here", remedy, u.User)
			}
		}
	}
}
