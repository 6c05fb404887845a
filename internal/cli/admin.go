package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/chronik/chronik/internal/client"
)

// pageBytesMax bounds a page. The metrics of 10,000 partitions are a fraction of it.
const pageBytesMax = 256 << 20

// ErrNoAdmin is wrapped by Admin's error where a node has no admin listener that can be reached.
var ErrNoAdmin = errors.New("no admin listener of chronik's is in reach")

// StatusError is an answer of an admin listener other than 200.
type StatusError struct {
	Code int
	Text string
}

func (e *StatusError) Error() string {
	if e.Code == http.StatusUnauthorized {
		return "it wants its token: name the file with --admin-token-file, here or in the profile"
	}
	return fmt.Sprintf("it answers %d %s: %.300s", e.Code, http.StatusText(e.Code), e.Text)
}

// Admin gets a page of a node's admin listener, as it is into a *[]byte, and else as JSON.
// The path begins with a slash, and may have a query.
func (e *Env) Admin(ctx context.Context, node int32, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout())
	defer cancel()
	t, err := e.target()
	if err != nil {
		return err
	}
	at, err := e.findAdmin(ctx, t, node)
	if err != nil {
		return fmt.Errorf("node %d: %w", node, err)
	}
	page, err := e.get(ctx, t, at, path)
	if raw, ok := into.(*[]byte); ok {
		*raw = page
	} else if err == nil {
		err = json.Unmarshal(page, into)
	}
	if err != nil {
		return fmt.Errorf("node %d at %s: %w", node, at.url, err)
	}
	return nil
}

func (e *Env) get(ctx context.Context, t target, at adminAddress, path string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, at.url+path, nil)
	if err != nil {
		return nil, err
	}
	if t.AdminTokenFile != "" {
		token, err := readSecretFile("--admin-token-file", t.AdminTokenFile)
		if err != nil {
			return nil, err
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	}
	// A transport follows no redirect, so the token goes to this address alone.
	transport := &http.Transport{DisableKeepAlives: true}
	if request.URL.Scheme == "https" {
		if transport.TLSClientConfig, err = client.TLSOf(t.Settings); err != nil {
			return nil, fmt.Errorf("%s: %w", t.settingsOrigin, err)
		}
		transport.TLSClientConfig.ServerName = at.certified
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("%w: %w; --admin names another address", ErrNoAdmin, err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(io.LimitReader(response.Body, pageBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(page) > pageBytesMax:
		return nil, fmt.Errorf("%s is larger than %d bytes", path, pageBytesMax)
	case response.StatusCode != http.StatusOK:
		return page, &StatusError{Code: response.StatusCode, Text: strings.TrimSpace(string(page))}
	}
	return page, nil
}
