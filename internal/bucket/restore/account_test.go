package restore

import (
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/bucket/restorepoint/point"
	"github.com/chronik/chronik/internal/kafka/loss"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestTheAccountNamesARevokedACLThatComesBack(t *testing.T) {
	revoked := acl.Binding{
		Type: acl.Topic, Name: "t", Pattern: acl.Literal, Principal: "User:bob", Host: "*", Operation: acl.Read, Permission: acl.Allow,
	}
	image, err := (&meta.Image{Version: meta.Version4}).After([]meta.Record{&meta.ACLRecord{Binding: revoked}}, 1)
	require.NoError(t, err)
	q := &sequel{restored: &point.Point{Image: image}}
	if account := q.account(false); len(account) > 0 {
		t.Errorf("without a later point, the account is %+v", account)
	}
	q.isLater, q.later = true, &point.Point{Image: new(meta.Image)}
	if account := q.account(false); !slices.ContainsFunc(account, func(e loss.Entry) bool { return e.Name == revoked.String() }) {
		t.Errorf("the account is %+v", account)
	}
}

func TestALongAccountKeepsItsExceptions(t *testing.T) {
	account := append(slices.Repeat(loss.Account{{Expected: true}}, lossesMax+1), loss.Entry{Name: "exception"})
	got := shortened(account)
	if exceptions := got.Exceptions(); len(got) != lossesMax+1 || len(exceptions) != 1 || exceptions[0].Name != "exception" {
		t.Errorf("it has %d entries, with the exceptions %+v", len(got), exceptions)
	}
}
