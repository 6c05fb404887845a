package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// accountDir is where Kubernetes mounts the credentials of a pod's service account.
	accountDir = "/var/run/secrets/kubernetes.io/serviceaccount"
	// objectBytesMax is above the size of any object that Kubernetes stores.
	objectBytesMax = 8 << 20
	requestTimeout = 10 * time.Second
	pollInterval   = time.Second
)

var (
	errDenied  = errors.New("the Kubernetes API refuses")
	errMissing = errors.New("the Kubernetes API does not have")
)

// API is a client of the Kubernetes API, with the rights of the pod in which it runs.
type API struct {
	url, namespace, tokenFile string
	transport                 http.RoundTripper
	lookupHost                func(ctx context.Context, host string) ([]string, error)
}

// InPod returns the API of the cluster in which this process runs.
func InPod() (*API, error) {
	namespace, namespaceErr := os.ReadFile(filepath.Join(accountDir, "namespace"))
	ca, caErr := os.ReadFile(filepath.Join(accountDir, "ca.crt"))
	if err := errors.Join(namespaceErr, caErr); err != nil {
		return nil, fmt.Errorf("this command needs a pod with a service account token: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &API{
		url:       "https://" + net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")),
		namespace: strings.TrimSpace(string(namespace)), tokenFile: filepath.Join(accountDir, "token"),
		transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, lookupHost: net.DefaultResolver.LookupHost,
	}, nil
}

// core returns the path of a resource of the core API group in the pod's namespace.
func (a *API) core(resource string) string {
	return "/api/v1/namespaces/" + a.namespace + "/" + resource
}

func (a *API) get(ctx context.Context, path string, into any) error {
	return a.call(ctx, http.MethodGet, path, nil, into)
}

// call sends one request. It reads the token each time, because the kubelet renews it.
func (a *API) call(ctx context.Context, method, path string, body []byte, into any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	token, err := os.ReadFile(a.tokenFile)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	response, err := a.transport.RoundTrip(request)
	if err != nil {
		return fmt.Errorf("the Kubernetes API at %s does not answer: %w", a.url, err)
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return json.NewDecoder(io.LimitReader(response.Body, objectBytesMax)).Decode(into)
	case http.StatusUnauthorized, http.StatusForbidden:
		return fmt.Errorf("%w %s: %s; check the roles of the pod's service account", errDenied, path, response.Status)
	case http.StatusNotFound:
		return fmt.Errorf("%w %s", errMissing, path)
	}
	return fmt.Errorf("the Kubernetes API answers %s for %s", response.Status, path)
}
