package upgrade

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness"
)

// securityFlags have ACLs enforced. A resource without an ACL is open to the suite's clients, which do not log in.
func securityFlags() []string {
	return []string{"-o", "authorizer.class.name=" + harness.StandardAuthorizer, "-o", "allow.everyone.if.no.acl.found=true",
		"-o", "cluster.ssl.required=false"}
}

// userOf returns the name of a round's user, and of the topic that only this user may use.
func userOf(round int) string { return fmt.Sprint("user", round) }

// extendsSecurity adds a user with a quota and an ACL. The users and quotas of all rounds must be there, and every node must
// enforce all the ACLs.
func (d *upgradeData) extendsSecurity(c *harness.Check) {
	user := userOf(d.round)
	users, err := d.admin.AlterUserSCRAMs(c.Ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: user}})
	c.NoError(cmp.Or(err, users.Error()))
	quotas, err := d.admin.AlterClientQuotas(c.Ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &user}}, Ops: []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}},
	}})
	c.NoError(err)
	c.NoError(quotas[0].Err)
	acls, err := d.admin.CreateACLs(c.Ctx,
		kadm.NewACLs().Allow("User:"+user).Topics(user).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll))
	c.NoError(err)
	c.NoError(acls[0].Err)

	c.Eventually(func() error {
		users, err1 := d.admin.DescribeUserSCRAMs(c.Ctx)
		quotas, err2 := d.admin.DescribeClientQuotas(c.Ctx, false, nil)
		return errors.Join(err1, err2, harness.ErrorUnless(len(users) == d.round && len(quotas) == d.round,
			"there are %d users and %d quotas, want %d", len(users), len(quotas), d.round))
	})
	for _, n := range d.Nodes {
		for round := 1; round <= d.round; round++ {
			c.Eventually(func() error {
				request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(userOf(round))}}}
				response, err := request.RequestWith(c.Ctx, d.plain.Broker(n.ID))
				if err != nil {
					return err
				}
				code := response.Topics[0].ErrorCode
				return harness.ErrorUnless(code == kerr.TopicAuthorizationFailed.Code, "node %d answers %d for %s", n.ID, code, userOf(round))
			})
		}
	}
}
