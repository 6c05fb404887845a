package api

import (
	"context"
	"iter"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/credential"
)

// DescribeDelegationToken (key 41), v0–v3 (KIP-48).
//
// Behaviour: returns tokens: all, or those whose owner, requester or renewer is one of the named
// principals. A client sees the tokens of which it is the owner, the requester or a renewer. For others it needs
// Describe on the DelegationToken, or DescribeTokens on the User who owns it; without an authorizer it sees all. It has
// to have authenticated by something other than a token.
// Versions: v2 flexible; v3 the requester (KIP-373).
// Divergence: a token's HMAC is a password, so only its owner, requester and renewers, and super users, get it. For others it is empty.

func (h *Handler) describeDelegationToken(ctx context.Context, c call, r *kmsg.DescribeDelegationTokenRequest) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	if !c.mayAskForTokens() {
		resp.ErrorCode = kerr.DelegationTokenRequestNotAllowed.Code
		return resp, nil
	}
	if !h.Tokens.Enabled() {
		resp.ErrorCode = kerr.DelegationTokenAuthDisabled.Code
		return resp, nil
	}
	asked := make(map[model.Principal]bool, len(r.Owners))
	for _, p := range r.Owners {
		asked[model.Principal{Type: p.PrincipalType, Name: storedName(p.PrincipalName)}] = true
	}
	own := map[model.Principal]bool{c.Conn.Principal: true}
	c = c.withCommittedImage(ctx)
	for t := range c.tokenCandidates(r.Owners != nil, asked) {
		if r.Owners != nil && !tokenConcerns(t, asked) {
			continue
		}
		withHMAC := tokenConcerns(t, own) || c.maySeeKeys()
		if withHMAC || c.hasRight(acl.Describe, acl.DelegationToken, t.ID) || c.hasRight(acl.DescribeTokens, acl.User, t.Owner.String()) {
			resp.TokenDetails = append(resp.TokenDetails, h.describeToken(t, withHMAC))
		}
	}
	return resp, nil
}

// tokenCandidates yields, sorted by id, some tokens that include those which the client asks for and may see.
func (c call) tokenCandidates(filtered bool, asked map[model.Principal]bool) iter.Seq[*credential.Token] {
	tokens, who := c.image.Tokens, withGroups(c.image, c.subject())
	switch a := c.h.authorizer(); {
	case c.aclsEnforced && a.DeniesAll(c.image.ACLs, who, acl.DelegationToken) && a.DeniesAll(c.image.ACLs, who, acl.User):
		return tokens.Concerning(who.Principal)
	case !filtered:
		return tokens.All()
	}
	var found []*credential.Token
	for p := range asked {
		found = slices.AppendSeq(found, tokens.Concerning(p))
	}
	slices.SortFunc(found, func(a, b *credential.Token) int { return strings.Compare(a.ID, b.ID) })
	return slices.Values(slices.Compact(found))
}

// tokenConcerns reports whether a token's owner, its requester or a renewer is among some principals.
func tokenConcerns(t *credential.Token, among map[model.Principal]bool) bool {
	return among[t.Owner] || among[t.Requester] || slices.ContainsFunc(t.Renewers, func(p model.Principal) bool { return among[p] })
}

func (h *Handler) describeToken(t *credential.Token, withHMAC bool) kmsg.DescribeDelegationTokenResponseTokenDetail {
	out := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
	out.PrincipalType, out.PrincipalName = t.Owner.Type, t.Owner.Name
	out.TokenRequesterPrincipalType, out.TokenRequesterPrincipalName = t.Requester.Type, t.Requester.Name
	out.IssueTimestamp, out.ExpiryTimestamp, out.MaxTimestamp = int64(t.Issued), int64(t.Expiry), int64(t.Max)
	out.TokenID = t.ID
	if withHMAC {
		out.HMAC = h.Tokens.HMAC(t.ID)
	}
	for _, p := range t.Renewers {
		out.Renewers = append(out.Renewers,
			kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: p.Type, PrincipalName: p.Name})
	}
	return out
}
