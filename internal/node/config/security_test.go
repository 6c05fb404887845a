package config

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/testkit/require"
)

// Beginnings of files. A later line of the same name replaces one of theirs.
const (
	withSASL = "listeners=SASL_PLAINTEXT://localhost:1\n"
	byScram  = withSASL + "sasl.enabled.mechanisms=SCRAM-SHA-512\n"
	byPlain  = withSASL + "sasl.enabled.mechanisms=PLAIN\n"
	byTokens = withSASL + "sasl.enabled.mechanisms=OAUTHBEARER\nsasl.oauthbearer.jwks.endpoint.url=https://id.example/keys\n" +
		"sasl.oauthbearer.expected.issuer=id\nsasl.oauthbearer.expected.audience=kafka\n"
	authorized = "authorizer.class.name=" + settings.StandardAuthorizer + "\n"

	ofListener = "listener.name.sasl_plaintext."
	plainLine  = "org.apache.kafka.common.security.plain.PlainLoginModule required "
)

// stops checks that loading fails with an error that contains want.
func stops(t *testing.T, u user, want string) {
	t.Helper()
	if _, err := u.load(t); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%+v: error %v, want one with %q", u, err, want)
	}
}

// warns checks that a node would start, with one warning for each text in want.
func warns(t *testing.T, u user, want ...string) *Config {
	t.Helper()
	c := mustLoad(t, u)
	if len(c.Warnings) != len(want) || len(c.Refusals) > 0 {
		t.Fatalf("%+v: warnings %q, want %q; refusals %q", u, c.Warnings, want, c.Refusals)
	}
	for i, text := range want {
		if !strings.Contains(c.Warnings[i], text) {
			t.Errorf("%q does not say %q", c.Warnings[i], text)
		}
	}
	return c
}

// tempFile writes a temporary file and returns its path.
func tempFile(t *testing.T, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(text), mode))
	if err := os.Chmod(path, mode); err != nil { // whatever the umask
		t.Fatal(err)
	}
	return path
}

func TestKafkasAuthorizersHaveACLsEnforced(t *testing.T) {
	want := &acl.Config{SuperUsers: []model.Principal{{Type: "User", Name: "CN=a:b,O=Shop"}, {Type: "User", Name: "bob"}},
		AllowIfNoACL: true}
	for _, class := range []string{settings.StandardAuthorizer, "kafka.security.authorizer.AclAuthorizer"} {
		c := warns(t, user{file: "authorizer.class.name=" + class +
			" \nsuper.users=User:CN=a:b,O=Shop; User:bob;\nallow.everyone.if.no.acl.found=TRUE\n"})
		if !reflect.DeepEqual(c.Authorizer, want) {
			t.Errorf("%s: %+v, want %+v", class, c.Authorizer, want)
		}
	}
	warns(t, user{file: authorized}, "nobody may create the first one")
}

func TestFaultsStopEveryNode(t *testing.T) {
	for file, want := range map[string]string{
		"authorizer.class.name=a.B\n":                                    "write " + settings.StandardAuthorizer,
		authorized + "super.users=User:a;bob\n":                          `no client is called "bob"`,
		"quota.window.num=0\n":                                           "quota.window.num: 0 is below",
		"connection.failed.authentication.delay.ms=\n":                   "is not a whole number",
		"allow.everyone.if.no.acl.found=yes\n":                           "neither true nor false",
		"config.providers=env\ndelegation.token.secret.key=${env:KEY}\n": "class is not set",
		"listener.name.a.oauthbearer.sasl.oauthbearer.required.scopes=a\n": "did you mean " +
			"listener.name.a.oauthbearer.sasl.oauthbearer.required.scope?",
		"listeners=SSL://:1\nssl.keystore.location=/k\nprincipal.builder.class=a.B\n": "principal.builder.class is a.B",
	} {
		stops(t, user{file: file}, want)
	}
}

func TestAuditLogIsOffUnlessItHasADestination(t *testing.T) {
	f := func(file string, want audit.Config) {
		t.Helper()
		if got := warns(t, user{file: file}).Audit; !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %+v, want %+v", file, got, want)
		}
	}
	all := []audit.Kind{audit.Authentication, audit.Denial, audit.Administration}
	f("", audit.Config{})
	f("audit.log.destination=file\nlog.dir=/d\n", audit.Config{Destination: audit.File, File: "/d/audit.log", Kinds: all})
	f("audit.log.destination=file\naudit.log.file=/a\n", audit.Config{Destination: audit.File, File: "/a", Kinds: all})
	f("audit.log.destination=topic\naudit.log.events=denial\n", audit.Config{Destination: audit.Topic, Kinds: all[1:2]})
}
