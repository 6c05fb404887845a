package api

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/security/acl"
)

// newToken asks for a token that "renewer" may renew; without an owner it is the client's own.
func (n *laggingNode) newToken(conn *server.ConnInfo, owner string) *kmsg.CreateDelegationTokenResponse {
	return responseTo[*kmsg.CreateDelegationTokenResponse](n, conn, &kmsg.CreateDelegationTokenRequest{
		OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner, MaxLifetimeMillis: math.MaxInt64,
		Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "User", PrincipalName: "renewer"}},
	})
}

func TestWhoMayAskForTokens(t *testing.T) {
	n := newLaggingNode(t)
	mac := n.newToken(loggedIn("a"), "").HMAC
	f := func(conn *server.ConnInfo, want int16) {
		t.Helper()
		got := [...]int16{
			n.newToken(conn, "").ErrorCode,
			responseTo[*kmsg.RenewDelegationTokenResponse](n, conn, &kmsg.RenewDelegationTokenRequest{HMAC: mac}).ErrorCode,
			responseTo[*kmsg.ExpireDelegationTokenResponse](n, conn,
				&kmsg.ExpireDelegationTokenRequest{HMAC: mac, ExpiryPeriodMillis: 9}).ErrorCode,
			responseTo[*kmsg.DescribeDelegationTokenResponse](n, conn, new(kmsg.DescribeDelegationTokenRequest)).ErrorCode,
		}
		if got != [...]int16{want, want, want, want} {
			t.Errorf("codes %v, want %d", got, want)
		}
	}
	byToken := loggedIn("a")
	byToken.ByToken = true
	f(loggedIn("a"), 0)
	f(byToken, kerr.DelegationTokenRequestNotAllowed.Code)
	f(&server.ConnInfo{Principal: model.AnonymousPrincipal()}, kerr.DelegationTokenRequestNotAllowed.Code)
	n.Tokens.Secret = ""
	f(loggedIn("a"), kerr.DelegationTokenAuthDisabled.Code)
}

func TestTokensOfOthersNeedRights(t *testing.T) {
	n := newLaggingNode(t)
	n.allow("requester", acl.CreateTokens, acl.User, "User:owner")
	if got := n.newToken(loggedIn("requester"), "admin"); got.ErrorCode != kerr.DelegationTokenAuthorizationFailed.Code ||
		len(got.HMAC) > 0 {
		t.Errorf("%+v", got)
	}
	token := n.newToken(loggedIn("requester"), "owner")
	n.allow("of-token", acl.Describe, acl.DelegationToken, token.TokenID)
	n.allow("of-owner", acl.DescribeTokens, acl.User, "User:owner")
	n.allow("of-requester", acl.DescribeTokens, acl.User, "User:requester")
	type owners = []kmsg.DescribeDelegationTokenRequestOwner
	f := func(who string, of owners, sees bool) {
		t.Helper()
		got := responseTo[*kmsg.DescribeDelegationTokenResponse](n, loggedIn(who),
			&kmsg.DescribeDelegationTokenRequest{Owners: of}).TokenDetails
		if (len(got) > 0) != sees || sees && bytes.Equal(got[0].HMAC, token.HMAC) == strings.HasPrefix(who, "of-") {
			t.Errorf("%s sees %+v", who, got)
		}
	}
	for _, who := range []string{"owner", "requester", "renewer", "of-token", "of-owner", "admin"} {
		f(who, nil, true)
	}
	f("of-requester", nil, false)
	f("other", owners{{PrincipalType: "User", PrincipalName: "owner"}}, false)
	f("owner", owners{{PrincipalType: "User", PrincipalName: "renewer"}}, true)
	f("owner", owners{{PrincipalType: "User", PrincipalName: "other"}}, false)
	f("owner", owners{}, false)
}

func TestTokenPeriodsAreBoundedAndRecorded(t *testing.T) {
	n, conn := newLaggingNode(t), loggedIn("a")
	token := n.newToken(conn, "")
	for _, mac := range [][]byte{nil, token.HMAC[:63], []byte(token.TokenID)} {
		renew := &kmsg.RenewDelegationTokenRequest{HMAC: mac}
		if got := responseTo[*kmsg.RenewDelegationTokenResponse](n, conn, renew); got.ErrorCode != kerr.DelegationTokenNotFound.Code {
			t.Errorf("%x: %+v", mac, got)
		}
	}
	for _, millis := range []int64{60_000, math.MaxInt64} {
		responseTo[*kmsg.RenewDelegationTokenResponse](n, conn,
			&kmsg.RenewDelegationTokenRequest{HMAC: token.HMAC, RenewTimeMillis: millis})
	}
	for _, millis := range []int64{math.MaxInt64, math.MinInt64} {
		responseTo[*kmsg.ExpireDelegationTokenResponse](n, conn,
			&kmsg.ExpireDelegationTokenRequest{HMAC: token.HMAC, ExpiryPeriodMillis: millis})
	}
	it := " token=" + token.TokenID + " owner=User:a"
	n.wantChanges(
		"Delegation token created"+it+" renewers=User:renewer expiry=1970-01-01T01:00:00Z",
		"Delegation token's expiry altered"+it+" old=1970-01-01T01:00:00Z new=1970-01-01T00:01:00Z",
		"Delegation token's expiry altered"+it+" old=1970-01-01T00:01:00Z new=1970-01-01T01:00:00Z",
		"Delegation token's expiry altered"+it+" old=1970-01-01T01:00:00Z new=1970-01-02T00:00:00Z",
		"Delegation token removed"+it)
}
