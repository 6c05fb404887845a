package api

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/change"
)

// DescribeUserScramCredentials (key 50), v0 (KIP-554).
//
// Behaviour: returns the mechanisms and iterations of the named users, or of all. A user without a credential is
// RESOURCE_NOT_FOUND, and one that is named twice DUPLICATE_RESOURCE.
// Divergence: the tagged field 10030 also asks for salts and keys, for a backup. Only a super user gets them, which is audited.

func (h *Handler) describeUserSCRAMCredentials(
	ctx context.Context, c call, r *kmsg.DescribeUserSCRAMCredentialsRequest,
) (kmsg.Response, error) {
	c = c.withCommittedImage(ctx)
	users := c.image.Users
	var names []string
	times := make(map[string]int, len(r.Users))
	for _, u := range r.Users {
		times[u.Name]++
		if times[u.Name] == 1 {
			names = append(names, u.Name)
		}
	}
	if len(names) == 0 {
		names = users.Names()
	}
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	resp.ErrorMessage = new("")
	for _, name := range names {
		out := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
		text := ""
		if times[name] > 1 {
			out.ErrorCode = kerr.DuplicateResource.Code
			text = "Cannot describe SCRAM credentials for the same user twice in a single request: " + change.Truncate(name)
		} else if infos := credentialInfos(users, storedName(name)); infos != nil {
			out.CredentialInfos = infos
		} else {
			out.ErrorCode = kerr.ResourceNotFound.Code
			text = "Attempt to describe a user credential that does not exist: " + change.Truncate(name)
		}
		out.User, out.ErrorMessage = name, &text
		resp.Results = append(resp.Results, out)
	}
	if _, asked := wire.Tagged(&r.UnknownTags, extension.PasswordsTag); asked {
		text, _ := json.Marshal(c.image.Grants().Items[loss.KindPassword]) // strings always encode
		resp.UnknownTags.Set(extension.PasswordsTag, text)
	}
	if _, asked := wire.Tagged(&r.UnknownTags, extension.SCRAMKeysTag); asked {
		if err := c.exportKeys(resp); err != nil {
			resp.Results, resp.ErrorCode, resp.ErrorMessage = nil, wireCode(err), errorMessage(err)
		}
	}
	return resp, nil
}

func credentialInfos(users meta.Users, name string) (infos []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) {
	for _, m := range meta.Mechanisms() {
		if found, ok := users.Credential(name, m); ok {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{
				Mechanism: int8(m), Iterations: int32(found.Iterations),
			})
		}
	}
	return infos
}
