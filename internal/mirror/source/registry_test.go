package source

import (
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/testkit/require"
)

func TestARegistrysLoginWorksWithoutItsFiles(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		fmt.Fprintf(w, "%q", password)
	}))
	defer server.Close()
	ca, file := filepath.Join(t.TempDir(), "ca.pem"), filepath.Join(t.TempDir(), "client.properties")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	require.NoError(t, os.WriteFile(file, []byte("schema.registry.url="+server.URL+"\nbasic.auth.user.info=u:p\n"+
		"schema.registry.ssl.truststore.type=PEM\nschema.registry.ssl.truststore.location="+filepath.ToSlash(ca)), 0o600))
	address, login, err := ResolveRegistry(file, "")
	require.NoError(t, errors.Join(err, os.Remove(ca)))
	if _, err := Seal("", login); !errors.Is(err, ErrKeyMissing) {
		t.Errorf("sealed without a key: %v", err)
	}
	external, err := Registry(address, login)
	require.NoError(t, err)
	transport, err := schemaclient.ToURL(external)
	require.NoError(t, err)
	if got, err := rest.Get[string](t.Context(), transport, "/"); got != "p" {
		t.Errorf("%q, %v", got, err)
	}
	if _, login, _ := ResolveRegistry(file, server.URL+"/other"); len(login) > 0 {
		t.Error("another registry gets the file's login")
	}
	login["schema.registry.ssl.truststore.location"] = file
	if _, err := Registry(address, login); err == nil {
		t.Error("a node takes a login that names a file")
	}
}
