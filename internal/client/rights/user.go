package rights

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
)

// Brokers take no other numbers of iterations.
const IterationsMin, IterationsMax = 4096, 16384

// Mechanism finds a mechanism of SCRAM by its name.
func Mechanism(name string) (kadm.ScramMechanism, bool) {
	m, ok := map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}[strings.ToUpper(name)]
	return m, ok
}

// FindUser returns a user without credentials where there is none of that name.
func FindUser(ctx context.Context, c *client.Cluster, name string) (kadm.DescribedUserSCRAM, error) {
	users, err := c.DescribeUserSCRAMs(ctx, name)
	u := users[name]
	if u.User = name; err == nil && !errors.Is(u.Err, kerr.ResourceNotFound) {
		err = refusal(u.Err, &u.ErrMessage)
	}
	return u, err
}

// CredentialsAfter adds mechanisms to those of a user. With 0 iterations each keeps its own.
func CredentialsAfter(all []kadm.CredInfo, added []kadm.ScramMechanism, iterations int32) []kadm.CredInfo {
	if len(all)+len(added) == 0 {
		added = []kadm.ScramMechanism{kadm.ScramSha512}
	}
	for _, m := range added {
		if !slices.ContainsFunc(all, func(c kadm.CredInfo) bool { return c.Mechanism == m }) {
			all = append(all, kadm.CredInfo{Mechanism: m})
		}
	}
	for i := range all {
		all[i].Iterations = cmp.Or(iterations, all[i].Iterations, IterationsMin)
	}
	return all
}

// SetPassword sets it for each of the user's credentials.
func SetPassword(ctx context.Context, c *client.Cluster, u kadm.DescribedUserSCRAM, password string) error {
	return changeUser(u, func(i kadm.CredInfo) (kadm.AlteredUserSCRAMs, error) {
		return c.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: u.User, Mechanism: i.Mechanism, Iterations: i.Iterations, Password: password}})
	})
}

// DeleteUser deletes each of the user's credentials.
func DeleteUser(ctx context.Context, c *client.Cluster, u kadm.DescribedUserSCRAM) error {
	return changeUser(u, func(i kadm.CredInfo) (kadm.AlteredUserSCRAMs, error) {
		return c.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: u.User, Mechanism: i.Mechanism}}, nil)
	})
}

// changeUser sends a request for each credential: brokers refuse one that names a user twice.
func changeUser(u kadm.DescribedUserSCRAM, send func(kadm.CredInfo) (kadm.AlteredUserSCRAMs, error)) error {
	for _, credential := range u.CredInfos {
		results, err := send(credential)
		if r := results[u.User]; err == nil {
			err = refusal(r.Err, &r.ErrMessage)
		}
		if err != nil {
			return fmt.Errorf("%s of user %s: %w", credential.Mechanism, u.User, err)
		}
	}
	return nil
}
