package azurestore

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/platform/fips"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/objstore/httpstore"
	"github.com/chronik/chronik/internal/platform/plaintext"
)

// storageResource is what tokens are asked for.
const storageResource = "https://storage.azure.com/"

// account is a storage account with one kind of credentials.
type account struct {
	name     string
	endpoint *url.URL
	source   string // where the credentials come from, for messages

	key       []byte
	signature string // a shared access signature, as a URL's query
	token     string // of Microsoft Entra
}

func (a account) sameSecret(b account) bool {
	return a.token == b.token && a.signature == b.signature && bytes.Equal(a.key, b.key)
}

// fetchAccount takes the first of: a key or signature, a workload identity, and the instance's managed identity.
func fetchAccount(c objstore.Config, transport *http.Transport) httpstore.Fetch[account] {
	client, metadataClient := httpstore.NewClient(transport), httpstore.NewMetadataClient(transport)
	return func(ctx context.Context) (a account, expires time.Time, err error) {
		switch a, err = readAccount(c); {
		case err != nil, a.key != nil, a.signature != "":
		case c.Env("AZURE_FEDERATED_TOKEN_FILE") != "":
			a.source = "AZURE_CLIENT_ID"
			a.token, expires, err = workloadToken(ctx, c, client)
		case c.InstanceCredentials:
			a.source = "the instance's managed identity"
			a.token, expires, err = instanceToken(ctx, c, metadataClient)
		default:
			err = refusal("there are no credentials for Azure", "set AZURE_STORAGE_KEY or remote.storage.credentials.file, "+
				"or for a managed identity remote.storage.credentials.instance.enable=true")
		}
		return a, expires, err
	}
}

// readAccount reads a connection string, or else the variables of Azure's command line. Its errors quote no value.
func readAccount(c objstore.Config) (account, error) {
	source, text := "AZURE_STORAGE_CONNECTION_STRING", c.Env("AZURE_STORAGE_CONNECTION_STRING")
	if c.CredentialsFile != "" {
		content, err := os.ReadFile(c.CredentialsFile)
		if err != nil {
			return account{}, refusal(err.Error(), "correct remote.storage.credentials.file")
		}
		if content, err = plaintext.Decode(content); err != nil {
			return account{}, refusal(c.CredentialsFile+": "+err.Error(), "correct remote.storage.credentials.file")
		}
		source, text = "the connection string in "+c.CredentialsFile, string(content)
	} else if text == "" {
		source = "AZURE_STORAGE_ACCOUNT with AZURE_STORAGE_KEY or AZURE_STORAGE_SAS_TOKEN"
		text = "AccountName=" + c.Env("AZURE_STORAGE_ACCOUNT") + ";AccountKey=" + c.Env("AZURE_STORAGE_KEY") +
			";SharedAccessSignature=" + c.Env("AZURE_STORAGE_SAS_TOKEN")
	}
	fields := map[string]string{}
	for field := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(field, "=")
		fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
	}
	a := account{name: fields["accountname"], source: source}
	endpoint := cmp.Or(c.Endpoint, fields["blobendpoint"])
	if a.name == "" && (endpoint == "" || fields["accountkey"] != "") {
		return a, refusal("no storage account is named", "set "+source)
	}
	var err error
	a.endpoint, err = url.Parse(strings.TrimSuffix(
		cmp.Or(endpoint, "https://"+a.name+".blob."+cmp.Or(fields["endpointsuffix"], "core.windows.net")), "/"))
	if err != nil || a.endpoint.Host == "" {
		return a, refusal("the storage account has no valid address", "correct "+source)
	}
	if key := fields["accountkey"]; key == "" {
		a.signature = strings.TrimPrefix(fields["sharedaccesssignature"], "?")
	} else if a.key, err = base64.StdEncoding.DecodeString(key); err != nil {
		return a, refusal("the account's key is not in Base64", "correct "+source)
	} else if err := fips.CheckSize("an account's key", len(a.key), fips.KeyBytesMin); err != nil {
		return a, refusal(err.Error(), "correct "+source)
	}
	return a, nil
}

// workloadToken exchanges the token of a Kubernetes service account.
func workloadToken(ctx context.Context, c objstore.Config, client *http.Client) (string, time.Time, error) {
	assertion, err := os.ReadFile(c.Env("AZURE_FEDERATED_TOKEN_FILE"))
	if err != nil {
		return "", time.Time{}, refusal(err.Error(), "correct AZURE_FEDERATED_TOKEN_FILE")
	}
	form := url.Values{
		"grant_type": {"client_credentials"}, "scope": {storageResource + ".default"}, "client_id": {c.Env("AZURE_CLIENT_ID")},
		"client_assertion_type": {"urn:ietf:params:oauth:client-assertion-type:jwt-bearer"},
		"client_assertion":      {strings.TrimSpace(string(assertion))},
	}
	authority := strings.TrimSuffix(cmp.Or(c.Env("AZURE_AUTHORITY_HOST"), "https://login.microsoftonline.com"), "/")
	req, err := http.NewRequestWithContext(ctx, http.MethodPost,
		authority+"/"+url.PathEscape(c.Env("AZURE_TENANT_ID"))+"/oauth2/v2.0/token", strings.NewReader(form.Encode()))
	if err != nil {
		return "", time.Time{}, fmt.Errorf("AZURE_AUTHORITY_HOST: %w", err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return askForToken(client, req)
}

// instanceToken asks the instance's metadata service.
func instanceToken(ctx context.Context, c objstore.Config, client *http.Client) (string, time.Time, error) {
	query := url.Values{"api-version": {"2018-02-01"}, "resource": {storageResource}}
	if id := c.Env("AZURE_CLIENT_ID"); id != "" {
		query.Set("client_id", id)
	}
	service := strings.TrimSuffix(cmp.Or(c.Env("AZURE_POD_IDENTITY_AUTHORITY_HOST"), "http://169.254.169.254"), "/")
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, service+"/metadata/identity/oauth2/token?"+query.Encode(), nil)
	if err != nil {
		return "", time.Time{}, fmt.Errorf("AZURE_POD_IDENTITY_AUTHORITY_HOST: %w", err)
	}
	req.Header.Set("Metadata", "true")
	return askForToken(client, req)
}

func askForToken(client *http.Client, req *http.Request) (string, time.Time, error) {
	resp, err := client.Do(req)
	if err != nil {
		return "", time.Time{}, fmt.Errorf("ask for a token: %w", httpstore.Explain(err))
	}
	defer resp.Body.Close()
	var answer struct {
		Token   string          `json:"access_token"`
		Seconds json.Number     `json:"expires_in"` // the metadata service quotes it
		On      json.RawMessage `json:"expires_on"`
		Code    string          `json:"error"`
		Problem string          `json:"error_description"`
	}
	_ = json.NewDecoder(io.LimitReader(resp.Body, answerBytesMax)).Decode(&answer) // then there is no token
	// The metadata service hands out cached tokens, and counts expires_in from their issue.
	var expires time.Time
	if seconds, err := answer.Seconds.Int64(); err == nil {
		expires = time.Now().Add(time.Duration(seconds) * time.Second)
	}
	if on, err := strconv.ParseInt(strings.Trim(string(answer.On), `"`), 10, 64); err == nil && (expires.IsZero() || on < expires.Unix()) {
		expires = time.Unix(on, 0)
	}
	switch {
	case answer.Code+answer.Problem != "" && (resp.StatusCode == http.StatusBadRequest || resp.StatusCode == http.StatusUnauthorized):
		return "", time.Time{}, refusal("the identity gets no token ("+httpstore.Quote(cmp.Or(answer.Problem, answer.Code))+")",
			"correct AZURE_CLIENT_ID, or assign that identity to the node")
	case answer.Token == "":
		return "", time.Time{}, fmt.Errorf("%s answers %d, and gives no token", req.URL.Host, resp.StatusCode)
	}
	return answer.Token, expires, nil
}
