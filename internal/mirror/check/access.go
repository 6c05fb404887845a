package check

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/security/credential"
)

// checkGroups counts the groups whose offsets would be copied.
func (c *checker) checkGroups(ctx context.Context) {
	all, err := c.ListGroups(ctx)
	c.failed(err, need{"groups", "DESCRIBE on the cluster", mirrorjob.Problem, "their offsets are not copied"})
	var ids []string
	for _, g := range all {
		switch {
		case !c.Filter.Group(g.ID):
			c.add(mirrorjob.Note, leftOut, "The patterns leave out groups", "", g.ID)
		case g.Share:
			c.result.Groups++
			c.add(mirrorjob.Note, leftOut, "Share groups keep only their start offsets, so records above those are delivered again", "", g.ID)
		default:
			ids = append(ids, g.ID)
		}
	}
	_, failures := c.FetchOffsets(ctx, ids)
	for _, id := range ids {
		err := failures[id]
		if errors.Is(err, kerr.UnstableOffsetCommit) ||
			!c.failed(err, need{"groups' offsets", "DESCRIBE on the groups", mirrorjob.Problem, "they are not copied"}, id) {
			c.result.Groups++
		}
	}
}

// checkAccess looks at ACLs, quotas, users and tokens.
func (c *checker) checkAccess(ctx context.Context) {
	c.checkACLs(ctx)
	if !c.spec.NoQuotas {
		resp, err := site.Ask[*kmsg.DescribeClientQuotasResponse](ctx, c.Mirror, kmsg.NewPtrDescribeClientQuotasRequest())
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		c.failed(err, need{"quotas", "DESCRIBE_CONFIGS on the cluster", mirrorjob.Warning, "they do not come along"})
	}
	c.checkUsers(ctx)
	if c.serves(kmsg.DescribeDelegationToken) == nil {
		// Most sources have tokens turned off, which is an error.
		if tokens, _ := c.admin.DescribeDelegationTokens(ctx); len(tokens) > 0 {
			c.add(mirrorjob.Warning, leftOut, fmt.Sprintf("Delegation tokens do not come along; the source has %d", len(tokens)), "create new ones here")
		}
	}
}

func (c *checker) checkACLs(ctx context.Context) {
	r := kmsg.NewPtrDescribeACLsRequest()
	r.ResourceType, r.ResourcePatternType = kmsg.ACLResourceTypeAny, kmsg.ACLResourcePatternTypeAny
	r.Operation, r.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := site.Ask[*kmsg.DescribeACLsResponse](ctx, c.Mirror, r)
	if err == nil {
		c.acls, err = resp.Resources, kerr.ErrorForCode(resp.ErrorCode)
	}
	if errors.Is(err, kerr.SecurityDisabled) {
		c.add(mirrorjob.Note, leftOut, "The source has no ACLs. Rights that it keeps elsewhere, as in IAM, do not come along", "")
		return
	}
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		c.add(mirrorjob.Warning, ofRights, "Topics and groups that the login may not describe are invisible, and are not copied",
			"compare the lists with an administrator's")
	}
	switch {
	case c.spec.NoACLs, c.failed(err, need{"ACLs", "DESCRIBE on the cluster", mirrorjob.Warning, "they do not come along"}):
	case len(c.acls) > 0 && c.Static["authorizer.class.name"] == "":
		c.add(mirrorjob.Warning, ofSettings, "The source has ACLs, and this cluster enforces none", "set authorizer.class.name on all nodes")
	}
	if err == nil {
		c.checkFence(ctx)
	}
}

// checkFence looks for the right to create ACLs.
func (c *checker) checkFence(ctx context.Context) {
	r := kmsg.NewPtrDescribeClusterRequest()
	r.IncludeClusterAuthorizedOperations = true
	resp, err := site.Ask[*kmsg.DescribeClusterResponse](ctx, c.Mirror, r)
	if err == nil && resp.ErrorCode == 0 && resp.ClusterAuthorizedOperations >= 0 && resp.ClusterAuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0 {
		c.add(mirrorjob.Note, ofRights, "The login may not create ACLs, so chronik mirror promote --fence could only lower max.message.bytes",
			"grant it ALTER on the cluster and ALTER_CONFIGS on the topics at the source")
	}
}

// checkUsers names the source's SCRAM users that do not exist here. No API tells their keys.
func (c *checker) checkUsers(ctx context.Context) {
	const remedy = "create them here with chronik user, with their passwords"
	resp, err := site.Ask[*kmsg.DescribeUserSCRAMCredentialsResponse](ctx, c.Mirror, kmsg.NewPtrDescribeUserSCRAMCredentialsRequest())
	if err != nil || resp.ErrorCode != 0 {
		c.add(mirrorjob.Note, leftOut, "Users do not come along, and the source does not list them", remedy)
		return
	}
	users := c.Image().Users
	for _, u := range resp.Results {
		for _, info := range u.CredentialInfos {
			if _, ok := users.Credential(u.User, credential.Mechanism(info.Mechanism)); !ok {
				c.add(mirrorjob.Warning, leftOut, "SCRAM users do not come along, and are missing here", remedy, u.User)
			}
		}
	}
}
