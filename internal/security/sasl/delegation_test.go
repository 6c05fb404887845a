package sasl

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/security/credential"
)

// issue makes or renews a token of alice's.
func (c *cluster) issue(id string, lifetime time.Duration) string {
	c.tokens[id] = &credential.Token{
		ID: id, Owner: userNamed("alice"), Requester: userNamed("admin"), Expiry: model.TimestampOf(time.Now().Add(lifetime)),
	}
	return id
}

func tokenScript(config credential.TokenConfig, id string) script {
	return script{"n,,n=" + id + ",r=abc,tokenauth=true", "c=biws,r=$", base64.StdEncoding.EncodeToString(config.HMAC(id))}
}

func (c *cluster) logInByToken(t *testing.T, m credential.Mechanism, id string) outcome {
	t.Helper()
	return tokenScript(tokenConfig, id).run(t, c, m)
}

func TestTokenSpeaksForItsOwnerWhileItLasts(t *testing.T) {
	c, m := newCluster(t), credential.SHA256
	if !c.logInByToken(t, m, c.issue("id", time.Hour)).expect(t, "User:alice").identity.ByToken {
		t.Error("the session does not say that it is a token's")
	}
	tokenScript(credential.TokenConfig{Secret: "other"}, "id").run(t, c, m).expect(t, wrongPassword)
	c.logIn(t, m, "id", tokenScript(tokenConfig, "id").password).expect(t, unknownUser)
	c.logInByToken(t, m, c.issue("id", -time.Second)).expect(t, "the delegation token has expired")
	clear(c.tokens)
	c.logInByToken(t, m, "id").expect(t, "unknown delegation token")
}

// Anybody could compute the password that an empty secret gives.
func TestNoTokenCountsWithoutASecret(t *testing.T) {
	c := newCluster(t, func(o *Options) { o.Tokens.Secret = "" })
	tokenScript(credential.TokenConfig{}, c.issue("id", time.Hour)).run(t, c, credential.SHA256).expect(t, "delegation tokens need")
}

func TestKeysAreDerivedOnceAndOnlyKeptForTokensThatExist(t *testing.T) {
	c := newCluster(t)
	d := newDelegation(credential.SHA256, Options{Credentials: c, Tokens: tokenConfig})
	d.account("unknown")
	if len(d.mu.keys) != 0 {
		t.Error("an unknown id has got keys")
	}
	first := d.account(c.issue("lasting", time.Hour))
	for i := range 10 {
		id := c.issue(fmt.Sprint(i), time.Hour)
		d.account(id)
		delete(c.tokens, id)
	}
	if len(d.mu.keys) > 2 {
		t.Errorf("%d keys are kept for one token", len(d.mu.keys))
	}
	if &d.account("lasting").keys.StoredKey[0] != &first.keys.StoredKey[0] {
		t.Error("the keys were derived again")
	}
}
