package api

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/security/credential"
)

// AlterUserScramCredentials (key 51), v0 (KIP-554).
//
// Behaviour: sets and removes the credentials of up to 10,000 users, one credential for each user: SCRAM-SHA-256 or
// SCRAM-SHA-512, with 4,096 to 16,384 iterations. The node that takes the request derives the stored key and the server key. The
// salted password goes to no other node and to no disk.
// Divergence: an empty salted password, and a salt of more than 1,024 bytes, are an
// UNACCEPTABLE_CREDENTIAL. The tagged field 10030 of an upsertion has the keys from a backup instead of a salted password.
// Removing a user's last credential closes the connections that have logged in with its password or its delegation tokens.

func (h *Handler) alterUserSCRAMCredentials(ctx context.Context, c call, r *kmsg.AlterUserSCRAMCredentialsRequest) (kmsg.Response, error) {
	c.DeferRevocation() // the client may be deleting its own user
	var command controller.AlterCredentials
	for _, d := range r.Deletions {
		command.Changes = append(command.Changes,
			controller.CredentialChange{User: storedName(d.Name), Mechanism: credential.Mechanism(d.Mechanism), Remove: true})
	}
	unapproved := make(map[string]error)
	for i, u := range r.Upsertions {
		one, err := credentialChangeOf(u)
		if err != nil {
			unapproved[one.User] = wire.Errorf(kerr.UnacceptableCredential, "%v", err)
		}
		r.Upsertions[i].Iterations = one.Iterations // for the changeTracker
		command.Changes = append(command.Changes, one)
	}
	result, err := submitSecurity[controller.CredentialsAltered](ctx, c.withCommittedImage(ctx), r, command)
	resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
	answered := make(map[string]bool)
	for i, asked := range command.Changes {
		if !answered[asked.User] {
			answered[asked.User] = true
			out := kmsg.AlterUserSCRAMCredentialsResponseResult{User: asked.User}
			out.ErrorCode, out.ErrorMessage = itemError(cmp.Or(err, unapproved[asked.User]), result.Errs, i)
			resp.Results = append(resp.Results, out)
		}
	}
	return resp, nil
}

// credentialChangeOf derives the keys if the mechanism and the salted password are valid. The controller refuses a
// change without keys. An error says that this node may use only what FIPS 140-3 approves, and has derived none.
func credentialChangeOf(u kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (controller.CredentialChange, error) {
	out := controller.CredentialChange{User: storedName(u.Name), Mechanism: credential.Mechanism(u.Mechanism), Iterations: u.Iterations}
	if text, saved := wire.Tagged(&u.UnknownTags, extension.SCRAMKeysTag); saved {
		importKeys(&out, text)
	} else if slices.Contains(meta.Mechanisms(), out.Mechanism) && len(u.SaltedPassword) > 0 {
		if err := cmp.Or(fips.CheckSize("a salted password", len(u.SaltedPassword), fips.KeyBytesMin),
			fips.CheckSize("a salt", len(u.Salt), fips.SaltBytesMin)); err != nil {
			return out, err
		}
		keys := credential.FromSaltedPassword(out.Mechanism, u.Salt, u.SaltedPassword, int(u.Iterations))
		out.Salt, out.StoredKey, out.ServerKey = keys.Salt, keys.StoredKey, keys.ServerKey
	}
	return out, nil
}
