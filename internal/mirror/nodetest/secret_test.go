package nodetest_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/logtest"
	"github.com/chronik/chronik/internal/testkit/require"
)

// The secret is in the source's password, in a wrong one, and in mirror.secret.key.
func TestAMirrorsSecretIsInNoFileLogEventOrAnswer(t *testing.T) {
	t.Parallel()
	const secret = "hunter2" // is in every password and key, the wrong ones too
	source := brokertest.Start(t, t.TempDir(), "listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN",
		brokertest.PlainUsers+` user_alice="`+secret+`" user_bob="`+secret+`";`,
		"connection.failed.authentication.delay.ms=0")
	ctx, writer := brokertest.Context(t), source.Client(kgo.SASL(plain.Auth{User: "bob", Pass: secret}.AsMechanism()))
	writer.CreateTopic("orders", 1, 1)
	var log logtest.Buffer
	dir, told := t.TempDir(), ""
	startTarget := func() (*brokertest.Broker, mirrors.Client) {
		b := brokertest.StartLogged(t, dir, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelDebug})),
			"audit.log.destination=file", "mirror.secret.key=key-"+secret)
		return b, mirrors.Client{Cluster: b.Client()}
	}
	target, mirrors := startTarget()
	ask := func(q mirrorjob.Request, password, failure string) {
		t.Helper()
		q.Login = mirrorjob.Login{"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN",
			"sasl.jaas.config": `M required username="alice" password="` + password + `";`}
		a, err := mirrors.Run(ctx, q)
		if !strings.Contains(fmt.Sprint(err), failure) {
			t.Fatalf("got %v, want %s", err, failure)
		}
		text, _ := json.Marshal(a)
		told += fmt.Sprint(string(text), err)
	}
	spec := model.MirrorSpec{Source: []string{source.Addr}}
	ask(mirrorjob.Request{Check: &mirrorjob.Check{Spec: spec}}, secret, "<nil>")
	ask(mirrorjob.Request{Mirror: "old", Create: &mirrorjob.Create{Spec: spec}}, "not-"+secret, "refuses the login")
	ask(mirrorjob.Request{Mirror: "old", Create: &mirrorjob.Create{Spec: spec}}, `"`+secret, "sasl.jaas.config")
	ask(mirrorjob.Request{Mirror: "old", Create: &mirrorjob.Create{Spec: spec}}, secret, "<nil>")
	ask(mirrorjob.Request{Mirror: "old", Update: &mirrorjob.Update{NewLogin: true}}, secret, "<nil>")

	target.Stop()
	target, mirrors = startTarget()
	writer.Send(&kgo.Record{Topic: "orders"})
	target.Client(kgo.ConsumeTopics("orders")).Read(1)
	ask(mirrorjob.Request{Status: &mirrorjob.Status{Fresh: true}}, secret, "<nil>")
	configs, err := target.Client().Admin.DescribeBrokerConfigs(ctx, int32(target.Image().Brokers.Sorted()[0].ID))
	require.NoError(t, err)
	described, _ := json.Marshal(configs)
	target.Stop()

	places := map[string][]byte{"an answer": []byte(told), "the settings": described, "the log": []byte(log.String())}
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			places[entry.Name()+" in "+filepath.Dir(path)], err = os.ReadFile(path)
		}
		return err
	}))
	for name, content := range places {
		for shift := range 3 { // JSON has bytes in base64
			encoded := base64.StdEncoding.EncodeToString([]byte(`password=\"` + secret)[shift:])
			if bytes.Contains(content, []byte(secret)) || bytes.Contains(content, []byte(encoded[:20])) {
				t.Errorf("%s has the secret", name)
			}
		}
	}
	events := string(places["audit.log in "+dir])
	for command, want := range map[string]int{"check": 1, "create": 3, "update": 1, "status": 0} {
		if got := strings.Count(events, `"command":"`+command+`"`); got != want {
			t.Errorf("%s is audited %d times, want %d:\n%s", command, got, want, events)
		}
	}
}
