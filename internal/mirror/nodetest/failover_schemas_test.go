package nodetest_test

import (
	"bufio"
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/inprocess"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/testkit/virtual"
)

// answerOnce serves one HTTP request, and closes the connection.
func answerOnce(conn net.Conn, serve http.HandlerFunc) {
	defer conn.Close()
	if r, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
		w := httptest.NewRecorder()
		serve(w, r)
		_ = w.Result().Write(conn) // the client may have given up
	}
}

// startWithRegistry starts a source with the topic t, and a mirror that reads its registry over HTTP. The mirror's loop
// reads that only every ten intervals. If broken is set, only the request that tests the address is answered.
func startWithRegistry(t *testing.T, broken bool) (_ *sites, register func(subject string)) {
	s := newSites(t)
	s.source.kafka.CreateTopic("t", 1, 1)
	registry := schemaclient.Over(s.source.kafka)
	serve := func(w http.ResponseWriter, r *http.Request) {
		response, err := registry(r.Context(), rest.Request{Method: r.Method, Target: r.RequestURI})
		if err != nil || broken && !strings.HasSuffix(r.RequestURI, "limit=1") {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.WriteHeader(response.Status)
		_, _ = w.Write(response.Body)
	}
	registryAddr := inprocess.ClientAddress(2)
	s.dialSource = func(ctx context.Context, address string) (net.Conn, error) {
		if address != registryAddr {
			return s.sourceNode.Dial(ctx, address)
		}
		ours, theirs := net.Pipe()
		go answerOnce(theirs, serve)
		return ours, nil
	}
	s.startTarget(t, slog.DiscardHandler)
	s.target.mirror(s.sourceNode.Addr, func(spec *model.MirrorSpec) { spec.SchemaRegistry = "http://" + registryAddr })
	return s, func(subject string) {
		schema := rest.Schema{Text: `{"type":"fixed","name":"` + subject + `","size":1}`}
		_, err := rest.Call[rest.Schema](s.source.ctx, registry, "POST", "/subjects/"+subject+"/versions", schema)
		require.NoError(t, err)
	}
}

func TestACheckpointHasItsSchemas(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, register := startWithRegistry(t, false)
		for i, subject := range []string{"a", "b", "c"} {
			register(subject)
			s.source.kafka.Write("t", subject)
			s.target.awaitCheckpoint(s.targetNode, "t", model.Offset(i+1))
			if got, err := rest.Get[[]string](s.target.ctx, schemaclient.Over(s.target.kafka), "/subjects"); !slices.Contains(got, subject) {
				t.Fatalf("a checkpoint has a record of subject %s, and the registry has %q, %v", subject, got, err)
			}
		}
		s.sourceNode.Stop()
		s.target.mustFailover(mirrorjob.Failover{KeepAll: true}) // it keeps nothing beyond the checkpoint
	})
}

func TestABrokenRegistryNeedsConsentAndCostsNoCheckpoint(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, _ := startWithRegistry(t, true)
		s.source.kafka.Write("t", "a")
		s.target.awaitCheckpoint(s.targetNode, "t", 1)
		status, err := mirrors.Client{Cluster: s.target.Cluster}.Status(s.target.ctx, mirrorName)
		require.NoError(t, err)
		if !slices.ContainsFunc(status.Warnings, func(c mirrorjob.Condition) bool { return c.Kind == "schema" }) {
			t.Errorf("the warnings are %+v", status.Warnings)
		}
		s.needsConsent(mirrorjob.Failover{}, "schema:all")
	})
}

// No checkpoint is taken while the transaction is open, and the source's registry is empty.
func TestKeepingARecordWithAnUnknownSchemaNeedsConsent(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := startSites(t, slog.DiscardHandler)
		_, err := s.source.CreateACLs(s.source.ctx, kadm.NewACLs().Clusters().ResourcePatternType(kadm.ACLPatternLiteral).
			Allow("User:ANONYMOUS").Operations(kadm.OpDescribeConfigs))
		require.NoError(t, err)
		s.openTransaction(t)
		s.target.mirror(s.sourceNode.Addr)
		s.target.awaitEnd("t", 0, 1)
		if plan := s.target.mustFailover(mirrorjob.Failover{KeepAll: true, DryRun: true}); len(plan.Exceptions) > 0 {
			t.Errorf("a record without a schema id has %+v", plan.Exceptions)
		}
		s.source.kafka.Write("t", "\x00\x00\x00\x00\x01a")
		s.target.awaitEnd("t", 0, 2)
		s.needsConsent(mirrorjob.Failover{KeepAll: true}, "schema:all")
	})
}
