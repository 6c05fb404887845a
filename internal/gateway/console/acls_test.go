package console_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/gateway/console/consoleconfig"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestATopicsACLsAreAllThatApplyToIt(t *testing.T) {
	node := brokertest.Start(t, t.TempDir(), "authorizer.class.name="+settings.StandardAuthorizer, "super.users=User:ANONYMOUS")
	b := open(t, anonymous(consoleconfig.Anonymous{Changes: true}), node.Addr)
	add := func(user, permission, operation, kind, pattern, name string) {
		body := fmt.Sprintf(`{"principal":%q,"permission":%q,"operation":%q,"type":%q,"pattern":%q,"name":%q}`,
			user, permission, operation, kind, pattern, name)
		b.expect(b.ask("POST acls/alter", body, header("Content-Type", "application/json"), header("Origin", "http://localhost:19092")),
			http.StatusOK, "")
	}
	add("cluster", "ALLOW", "DELETE", "CLUSTER", "LITERAL", "kafka-cluster")
	add("literal", "ALLOW", "READ", "TOPIC", "LITERAL", "orders")
	add("prefix", "DENY", "READ", "TOPIC", "PREFIXED", "ord")
	add("wildcard", "ALLOW", "WRITE", "TOPIC", "LITERAL", "*")
	add("other", "ALLOW", "READ", "TOPIC", "LITERAL", "ord")
	add("other", "ALLOW", "READ", "TOPIC", "PREFIXED", "orders-")
	add("other", "ALLOW", "READ", "GROUP", "LITERAL", "orders")
	add("other", "ALLOW", "ALTER", "CLUSTER", "LITERAL", "kafka-cluster")

	var list struct{ ACLs []struct{ Principal string } }
	require.NoError(t, json.Unmarshal(b.ask("GET acls?topic=orders", "").Body.Bytes(), &list))
	var got []string
	for _, rule := range list.ACLs {
		got = append(got, rule.Principal)
	}
	if want := []string{"User:cluster", "User:literal", "User:prefix", "User:wildcard"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
