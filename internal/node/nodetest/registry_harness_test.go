package nodetest_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// registryUser sends requests to one node, as a client that knows no new fields unless newFields is set.
type registryUser struct {
	t         *testing.T
	node      kmsg.Requestor
	newFields bool
}

func registryUserOf(t *testing.T, addr string, opts ...kgo.Opt) registryUser {
	return registryUser{t: t, node: brokertest.Client(t, addr, opts...).SeedBrokers()[0]}
}

// ask sends "METHOD TARGET [BODY]". It repeats a request that has found no leader in time, as on a loaded machine.
func (u registryUser) ask(line string) rest.Response {
	u.t.Helper()
	method, line, _ := strings.Cut(line, " ")
	target, body, _ := strings.Cut(line, " ")
	for ctx := brokertest.Context(u.t); ; {
		r, err := schemaclient.Over(u.node)(ctx, rest.Request{Method: method, Target: target, Body: []byte(body), NewFields: u.newFields})
		require.NoError(u.t, err)
		if registryCodeOf(r) != rest.NoLeader {
			return r
		}
	}
}

func registryCodeOf(r rest.Response) int {
	var refusal rest.Error
	_ = json.Unmarshal(r.Body, &refusal)
	return refusal.Code
}

// gets expects a success with a body. In want, … stands for any text.
func (u registryUser) gets(line, want string) {
	u.t.Helper()
	r := u.ask(line)
	parts := strings.Split(want, "…")
	left, ok := strings.CutPrefix(string(r.Body), parts[0])
	for _, part := range parts[1:] {
		_, after, found := strings.Cut(left, part)
		left, ok = after, ok && found
	}
	if r.Status >= 300 || !ok || len(parts) == 1 && left != "" {
		u.t.Errorf("%.200s: %d %.2000s; want %s", line, r.Status, r.Body, want)
	}
}

// fails expects an error that has its two fields and no other.
func (u registryUser) fails(line string, code int) {
	u.t.Helper()
	r := u.ask(line)
	var fields map[string]any
	if json.Unmarshal(r.Body, &fields) != nil || len(fields) != 2 || fields["message"] == "" || registryCodeOf(r) != code ||
		!strings.HasPrefix(fmt.Sprint(code), fmt.Sprint(r.Status)) {
		u.t.Errorf("%.200s: %d %.2000s; want %d", line, r.Status, r.Body, code)
	}
}

// schemaBody returns a schema as the body of a request.
func schemaBody(s rest.Schema) string {
	text, _ := json.Marshal(s)
	return string(text)
}

// avroSchema returns the body for a record with fields, and with references to the first versions of subjects, by their names.
func avroSchema(name, fields string, references ...string) string {
	s := rest.Schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, cmp.Or(name, "R"), fields)}
	for _, subject := range references {
		s.References = append(s.References, rest.Reference{Name: subject, Subject: subject, Version: 1})
	}
	return schemaBody(s)
}
