package brokertest

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
)

// Page returns the body of an HTTP page, which must have status 200.
func Page(t *testing.T, url string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(Context(t), http.MethodGet, url, nil)
	must(t, err)
	request.Close = true // no connection is left for the broker to wait for
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s %v\n%s", url, response.Status, err, body)
	}
	return string(body)
}

// Metric returns the value of a metric without labels.
func Metric(t *testing.T, admin, name string) float64 {
	t.Helper()
	for line := range strings.Lines(Page(t, "http://"+admin+"/metrics")) {
		if value, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
			must(t, err)
			return v
		}
	}
	t.Fatalf("there is no %s", name)
	return 0
}

// AdminAddresses is a log handler that reports the address of each broker's admin listener.
type AdminAddresses struct {
	slog.Handler
	Admin chan string
}

// Enabled is always true, since the line with the address may be below the level of the wrapped handler.
func (AdminAddresses) Enabled(context.Context, slog.Level) bool { return true }

// WithAttrs implements slog.Handler.
func (r AdminAddresses) WithAttrs(attrs []slog.Attr) slog.Handler {
	return AdminAddresses{r.Handler.WithAttrs(attrs), r.Admin}
}

// Handle sends the address in a line to Admin, and passes the line on.
func (r AdminAddresses) Handle(ctx context.Context, record slog.Record) error {
	record.Attrs(func(a slog.Attr) bool {
		if a.Key == "admin" {
			r.Admin <- a.Value.String()
		}
		return a.Key != "admin"
	})
	if r.Handler.Enabled(ctx, record.Level) {
		return r.Handler.Handle(ctx, record)
	}
	return nil
}
