package check

import (
	"strings"
	"testing"
)

func TestPrincipalsThatWillMatchNobody(t *testing.T) {
	var logins Logins
	f := func(want, principals string) {
		t.Helper()
		for principal := range strings.FieldsSeq(principals) {
			if got, _ := logins.whyNobody(principal, []string{"ann", "sa-known"}); !strings.Contains(got, want) || (got == "") != (want == "") {
				t.Errorf("%s: got %q", principal, got)
			}
		}
	}
	logins = Logins{SCRAM: true, Plain: []string{"bob"}}
	f("", "User:* User:ann User:bob User:sa-known")
	f("Confluent", "User:12345 User:sa-8n2kq1 User:u-4vxk7p User:pool-Ab3x")
	f("other types", "Role:admins UserV2:sa-8n2kq1")
	f("no listener", "User:eve User:CN=eve")
	f("anonymous", "User:ANONYMOUS")
	logins = Logins{Anonymous: true, Subjects: true}
	f("", "User:ANONYMOUS User:CN=eve")
	f("no listener", "User:ann")
	logins = Logins{AnyName: true}
	f("", "User:eve")
	f("Confluent", "User:12345")
}
