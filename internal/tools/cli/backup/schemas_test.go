package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func (s *source) register(subject, text string) int32 {
	got, err := rest.Call[rest.Schema](s.ctx, schemaclient.Over(s.admin), "POST", "/subjects/"+subject+"/versions", rest.Schema{Text: text})
	s.must(nil, err)
	return got.ID
}

func (s *source) wantSubjects(want string) {
	s.t.Helper()
	if got, err := rest.Get[[]string](s.ctx, schemaclient.Over(s.admin), "/subjects"); strings.Join(got, " ") != want {
		s.t.Errorf("the subjects are %v, %v; want %s", got, err, want)
	}
}

// The topic has a record that its validation would refuse, and one with the id of another subject.
func TestSchemasComeBackWithTheirTopics(t *testing.T) {
	s, dir := startSource(t), filepath.Join(t.TempDir(), "b")
	empty := func() *source { return newSource(t, brokertest.Start(t, t.TempDir(), smallCoordinators...).Addr) }
	s.register("orders-value", `"int"`)
	s.register("named", `"long"`)
	s.register("unused", `"string"`)
	s.create("orders", 1)
	s.client().Send(&kgo.Record{Topic: "orders", Value: []byte("old")},
		&kgo.Record{Topic: "orders", Value: []byte{0, 0, 0, 0, 2, 0}})
	s.must(s.admin.AlterTopicConfigs(s.ctx, []kadm.AlterConfig{{Name: "value.schema.validation", Value: new("payload")}}, "orders"))
	runCommand(t, s.addr, 0, "Schemas: 3", "backup", dir)

	whole := empty()
	runCommand(t, whole.addr, 0, "Schemas: 3", "restore", dir, "--dry-run")
	whole.wantSubjects("")
	runCommand(t, whole.addr, 0, "Schemas: 3", "restore", dir)
	whole.wantSubjects("named orders-value unused")
	if id := whole.register("new", `"bytes"`); id != 1_000_004 {
		t.Errorf("a new schema has id %d", id)
	}
	if whole.client().ProduceSync(s.ctx, &kgo.Record{Topic: "orders", Value: []byte("bad")}).FirstErr() == nil {
		t.Error("the restored topic does not validate")
	}

	some := empty()
	runCommand(t, some.addr, 0, "restored", "restore", dir, "orders", "--rename", "orders=copy")
	some.wantSubjects("copy-value named orders-value")

	other := empty()
	other.register("other", `"bytes"`)
	runCommand(t, other.addr, 1, `version 1 of subject "orders-value": its id 1 belongs`, "restore", dir)
	runCommand(t, other.addr, 0, "schema *: they are not restored", "restore", dir, "--no-schemas")
	other.wantSubjects("other")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "schemas.json"), []byte("[]"), 0o600))
	runCommand(t, s.addr, 1, "damaged", "restore", dir, "--verify")
}

func TestASchemaThatIsRegisteredDuringTheBackupIsInIt(t *testing.T) {
	s := startSource(t)
	s.create("orders", 1)
	s.client().Send(&kgo.Record{Topic: "orders"})
	s.beforeRequest(1, kmsg.Fetch, func() { s.register("orders-value", `"int"`) })
	if s.mustSave().schemas != 1 {
		t.Error("the schema is missing")
	}
}
