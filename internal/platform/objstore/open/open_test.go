package open

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/memstore"
	"github.com/chronik/chronik/internal/testkit/require"
)

// secret is in every credential of these tests, and must be in no error.
const secret = "c2VjcmV0"

// cloud is one server on loopback that stands for a store, its token services and a metadata service. It notes the requests.
type cloud struct {
	*httptest.Server
	t        *testing.T
	mu       sync.Mutex
	requests []string
}

func newCloud(t *testing.T, store http.HandlerFunc) *cloud {
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"} {
		t.Setenv(name, "") // the library reads these itself
	}
	mux, c := http.NewServeMux(), &cloud{t: t}
	answer := func(pattern, body string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, body) })
	}
	answer("PUT /latest/api/token", "token")
	answer("GET /latest/meta-data/iam/security-credentials/", "role")
	answer("GET /latest/meta-data/iam/security-credentials/role",
		`{"Code":"Success","AccessKeyId":"instance","SecretAccessKey":"`+secret+`","Expiration":"2100-01-01T00:00:00Z"}`)
	answer("POST /{$}", `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">`+
		`<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>web</AccessKeyId><SecretAccessKey>`+secret+`</SecretAccessKey>`+
		`<Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`)
	answer("GET /metadata/identity/oauth2/token", `{"access_token":"instance","expires_in":"3600"}`)
	answer("POST /tenant/oauth2/v2.0/token", `{"access_token":"web","expires_in":3600}`)
	mux.Handle("/bucket/", store)
	mux.Handle("/bucket", store)
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.mu.Lock()
		c.requests = append(c.requests, r.URL.Path+" "+r.Header.Get("Authorization"))
		c.mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(c.Close)
	return c
}

func (c *cloud) takeRequests() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.requests
	c.requests = nil
	return taken
}

// open returns a store that can dial only this server. An attempt at any other address fails the test, and is not made.
func (c *cloud) open(config objstore.Config, environment string) objstore.Store {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != c.Listener.Addr().String() {
			c.t.Errorf("%s would be dialled", addr)
			return nil, errors.ErrUnsupported
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}}
	config.Endpoint = c.URL
	if strings.HasPrefix(config.URL, objstore.S3) {
		config.Region = "here"
	}
	config.Getenv = func(name string) string {
		for pair := range strings.FieldsSeq(environment) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return ""
	}
	store, err := through(transport, config)
	require.NoError(c.t, err)
	return store
}

// accept answers a PUT as a store does.
func accept(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("ETag", `"1"`)
	w.Header().Set("Content-MD5", r.Header.Get("Content-MD5"))
	if r.Header.Get("x-ms-version") != "" {
		w.WriteHeader(http.StatusCreated)
	}
}

func write(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

const (
	s3URL, azureURL = "s3://bucket/p", "azblob://bucket/p"
	staticKeys      = " AWS_ACCESS_KEY_ID=env AWS_SECRET_ACCESS_KEY=" + secret + " AZURE_STORAGE_ACCOUNT=env AZURE_STORAGE_KEY=" + secret
)

func TestEachSourceOfCredentials(t *testing.T) {
	c := newCloud(t, accept)
	f := func(config objstore.Config, environment string, requests int, signer string) {
		t.Helper()
		environment += " AWS_EC2_METADATA_SERVICE_ENDPOINT=" + c.URL + " AZURE_POD_IDENTITY_AUTHORITY_HOST=" + c.URL
		store := c.open(config, environment)
		require.NoError(t, errors.Join(store.Put(t.Context(), "k", nil), store.Put(t.Context(), "k", nil)))
		if got := c.takeRequests(); len(got) != requests+2 || !strings.Contains(got[requests], signer) {
			t.Errorf("got %q; want %d requests for credentials, and then two by %s", got, requests, signer)
		}
	}
	profiles := write(t, "[default]\naws_access_key_id=file\naws_secret_access_key=x\n[b]\naws_access_key_id=b\naws_secret_access_key=x\n")
	token := write(t, secret)
	f(objstore.Config{URL: s3URL, InstanceCredentials: true}, staticKeys, 0, "Credential=env/")
	f(objstore.Config{URL: s3URL, CredentialsFile: profiles}, staticKeys, 0, "Credential=file/")
	f(objstore.Config{URL: s3URL, CredentialsFile: profiles, Profile: "b"}, "", 0, "Credential=b/")
	f(objstore.Config{URL: s3URL}, "AWS_PROFILE=b AWS_SHARED_CREDENTIALS_FILE="+profiles, 0, "Credential=b/")
	f(objstore.Config{URL: s3URL}, "AWS_WEB_IDENTITY_TOKEN_FILE="+token, 1, "Credential=web/")
	f(objstore.Config{URL: s3URL, InstanceCredentials: true}, "", 3, "Credential=instance/")

	f(objstore.Config{URL: azureURL, InstanceCredentials: true}, staticKeys, 0, "SharedKey env:")
	f(objstore.Config{URL: azureURL, CredentialsFile: write(t, "AccountName=file;AccountKey="+secret+"\n")}, staticKeys, 0, "SharedKey file:")
	f(objstore.Config{URL: azureURL}, "AZURE_TENANT_ID=tenant AZURE_AUTHORITY_HOST="+c.URL+" AZURE_FEDERATED_TOKEN_FILE="+token, 1, "Bearer web")
	f(objstore.Config{URL: azureURL, InstanceCredentials: true}, "", 1, "Bearer instance")
}

// Goal: without the setting no metadata service is asked, not even one that the environment names, and nothing is sent unsigned.
func TestMissingCredentialsAreRefusedWithoutARequest(t *testing.T) {
	c := newCloud(t, accept)
	f := func(config objstore.Config, want string) {
		t.Helper()
		err := Check(t.Context(), c.open(config, "AWS_EC2_METADATA_SERVICE_ENDPOINT="+c.URL+" AZURE_POD_IDENTITY_AUTHORITY_HOST="+c.URL))
		_, refused := errors.AsType[*objstore.RefusedError](err)
		if got := c.takeRequests(); !refused || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) || got != nil {
			t.Errorf("got %v after %q, want %q", err, got, want)
		}
	}
	f(objstore.Config{URL: s3URL}, "remote.storage.credentials.instance.enable=true")
	f(objstore.Config{URL: azureURL}, "remote.storage.credentials.instance.enable=true")
	f(objstore.Config{URL: s3URL, InstanceCredentials: true, CredentialsFile: write(t, "[default]\n"+secret)}, "gives no credentials")
	f(objstore.Config{URL: azureURL, CredentialsFile: write(t, "AccountName=a;AccountKey=!"+secret)}, "not in Base64")
	f(objstore.Config{URL: s3URL, CredentialsFile: filepath.Join(t.TempDir(), "none")}, "correct remote.storage.credentials.file")
}

func TestAStoreThatFailsIsNoRefusal(t *testing.T) {
	for name, handler := range map[string]http.HandlerFunc{
		"overloaded": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"hangs up":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		c := newCloud(t, handler)
		for _, url := range []string{s3URL, azureURL} {
			err := c.open(objstore.Config{URL: url}, "AZURE_STORAGE_KEY= AZURE_STORAGE_SAS_TOKEN=sig="+secret+staticKeys).Put(t.Context(), "k", nil)
			if _, refused := errors.AsType[*objstore.RefusedError](err); err == nil || refused || strings.Contains(err.Error(), secret) {
				t.Errorf("%s, %s: %v", name, url, err)
			}
		}
	}
	synctest.Test(t, func(t *testing.T) {
		err := Check(t.Context(), memstore.New().View(func(context.Context, memstore.Call) memstore.Fault { return memstore.Hang }))
		if !strings.Contains(fmt.Sprint(err), "no answer within 5s") {
			t.Errorf("got %v", err)
		}
	})
}

func TestAnswersThatLookLikeSuccess(t *testing.T) {
	c := newCloud(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		if r.Method == http.MethodPost {
			io.WriteString(w, `<DeleteResult><Error><Key>p/k</Key><Code>InternalError</Code></Error></DeleteResult>`)
		} else {
			io.WriteString(w, "the whole object")
		}
	})
	for _, url := range []string{s3URL, azureURL} {
		if c.open(objstore.Config{URL: url}, staticKeys).Get(t.Context(), "k", 4, make([]byte, 5)) == nil {
			t.Errorf("%s takes an answer that ignores the range", url)
		}
	}
	if c.open(objstore.Config{URL: s3URL}, staticKeys).Delete(t.Context(), []string{"k"}) == nil {
		t.Error("a key that failed counts as deleted")
	}
}

func TestTheCheckLeavesNothing(t *testing.T) {
	store := memstore.New()
	require.NoError(t, Check(t.Context(), store))
	wrong := store.View(func(context.Context, memstore.Call) memstore.Fault { return memstore.WrongBytes })
	if err := Check(t.Context(), wrong); err == nil || len(store.Keys()) > 0 {
		t.Errorf("got %v, and %v are left", err, store.Keys())
	}
}
