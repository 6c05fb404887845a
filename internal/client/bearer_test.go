package client

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chronik/chronik/internal/security/certificate/certtest"
)

// Each case logs in twice. The mock endpoint's tokens contain the request's parameters and the number of requests so far.
func TestTokensAreFetchedAsTheFileSays(t *testing.T) {
	var asked atomic.Int32
	endpoint := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		token := fmt.Sprint(id, ",", secret, ",", r.PostFormValue("scope"), ",", asked.Add(1))
		switch r.URL.Path {
		case "/hour":
			fmt.Fprintf(w, `{"access_token":%q,"expires_in":"3600"}`, token)
		case "/once":
			fmt.Fprintf(w, `{"access_token":%q}`, token)
		case "/moved":
			http.Redirect(w, r, "/hour", http.StatusTemporaryRedirect)
		case "/refused":
			http.Error(w, `{"error":"invalid_scope"}`, http.StatusBadRequest)
		default:
			fmt.Fprint(w, "<html>")
		}
	}))
	defer endpoint.Close()
	trust := certtest.Write(t, t.TempDir(), "ca.pem",
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: endpoint.Certificate().Raw})))
	file := loginFile("OAUTHBEARER", `clientId="a" clientSecret="b+" scope="c" extension_pool="p" ssl.truststore.location="`+trust+`"`) +
		tokenURL + "=" + endpoint.URL
	f := func(rest, want string) {
		t.Helper()
		asked.Store(0)
		login := optionsOfFile(t, file+rest).SASL
		login.Authenticate(t.Context(), "")
		_, message, err := login.Authenticate(t.Context(), "")
		if got := fmt.Sprint(string(message), err); !strings.Contains(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
	f("/hour", "auth=Bearer a,b+,c,1\x01pool=p\x01")
	f("/once", "Bearer a,b+,c,2")
	f("/hour\n"+encodeHeader+"=true", "Bearer a,b%2B,c,1")
	f("/hour\n"+clientID+"=x\n"+clientSecret+"=y\n"+tokenScope+"=z", "Bearer x,y,z,1")
	f("/moved", "it answers 307 Temporary Redirect")
	f("/refused", `it answers "invalid_scope"`)
	f("/page", "no JSON with an access_token")
}
