package access

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/admin/access"
	"github.com/chronik/chronik/internal/gateway/console/endpoint"
	"github.com/chronik/chronik/internal/security/acl"
)

type user struct {
	Name       string   `json:"name"`
	Mechanisms []string `json:"mechanisms"`
}

func listUsers(ctx context.Context, c endpoint.Call) ([]user, error) {
	answer, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, c.Cluster.Broker(c.Node))
	if err != nil {
		return nil, err
	}
	all := []user{}
	for _, r := range answer.Results {
		u := user{r.User, []string{}}
		for _, credential := range r.CredentialInfos {
			u.Mechanisms = append(u.Mechanisms, kadm.ScramMechanism(credential.Mechanism).String())
		}
		all = append(all, u)
	}
	return all, explainDenial(kerr.ErrorForCode(answer.ErrorCode), acl.Describe)
}

// passwordChange sets the password of the mechanisms that a user has, and of those that it names.
type passwordChange struct {
	user
	Password string `json:"password"`
	Create   bool   `json:"create"`
}

func setPassword(ctx context.Context, c endpoint.Call, change passwordChange) (done, error) {
	if change.Name == "" || change.Password == "" {
		return done{}, endpoint.Invalid("A user needs a name and a password.")
	}
	var added []kadm.ScramMechanism
	for _, name := range change.Mechanisms {
		m, ok := access.Mechanism(name)
		if !ok {
			return done{}, endpoint.Invalid("The mechanism is SCRAM-SHA-256 or SCRAM-SHA-512.")
		}
		added = append(added, m)
	}
	u, err := findUser(ctx, c, change.Name, change.Create)
	if err == nil {
		u.CredInfos = access.CredentialsAfter(u.CredInfos, added, 0)
		err = access.SetPassword(ctx, c.Cluster, u, change.Password)
	}
	return done{}, explainDenial(err, acl.Alter)
}

func deleteUser(ctx context.Context, c endpoint.Call, named user) (done, error) {
	u, err := findUser(ctx, c, named.Name, false)
	if err == nil {
		err = access.DeleteUser(ctx, c.Cluster, u)
	}
	return done{}, explainDenial(err, acl.Alter)
}

// findUser looks up a SCRAM user. It fails if the user exists and isNew is set, or is missing and isNew is not set.
func findUser(ctx context.Context, c endpoint.Call, name string, isNew bool) (kadm.DescribedUserSCRAM, error) {
	u, err := access.FindUser(ctx, c.Cluster, name)
	switch exists := len(u.CredInfos) > 0; {
	case err != nil || exists != isNew:
		return u, err
	case exists:
		return u, endpoint.Conflict("This user exists already. Choose another name, or give the user a new password.")
	default:
		return u, endpoint.NotFound("There is no such user.")
	}
}
