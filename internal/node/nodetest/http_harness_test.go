package nodetest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/chronik/chronik/internal/testkit/brokertest"
	"github.com/chronik/chronik/internal/testkit/require"
)

const listening = "http.addr=127.0.0.1:0"

// httpCaller sends requests to one node.
type httpCaller struct {
	t      *testing.T
	ctx    context.Context
	url    string
	client *http.Client
	header http.Header
}

func httpCallerOf(t *testing.T, b *brokertest.Broker) httpCaller {
	c := httpCaller{t, brokertest.Context(t), b.HTTPURL(), &http.Client{Transport: new(http.Transport)}, http.Header{}}
	t.Cleanup(c.client.CloseIdleConnections)
	return c
}

// startHTTP starts a node with a topic t of three partitions.
func startHTTP(t *testing.T, settings ...string) (httpCaller, *brokertest.Broker) {
	b := brokertest.Start(t, t.TempDir(), append(settings, listening, "admin.addr=127.0.0.1:0")...)
	b.Client().CreateTopic("t", 3, 1)
	return httpCallerOf(t, b), b
}

func (c httpCaller) with(name, value string) httpCaller {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

func (c httpCaller) as(user, password string) httpCaller {
	r := http.Request{Header: c.header.Clone()}
	r.SetBasicAuth(user, password)
	c.header = r.Header
	return c
}

func (c httpCaller) v2(embedded string) httpCaller {
	return c.with("Content-Type", "application/vnd.kafka."+embedded+".v2+json")
}

// send sends a request such as "GET /topics".
func (c httpCaller) send(line string, body io.Reader) (*http.Response, error) {
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(c.ctx, method, c.url+path, body)
	if err != nil {
		return nil, err
	}
	r.Header, r.Host = c.header, c.header.Get("Host")
	return c.client.Do(r)
}

func (c httpCaller) ask(line, body string) (status int, text string, header http.Header) {
	response, err := c.send(line, strings.NewReader(body))
	if err != nil {
		return 0, err.Error(), nil
	}
	defer response.Body.Close()
	all, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(all), response.Header
}

// expect checks the status, and that the response has the parts in their order.
func (c httpCaller) expect(line, body string, status int, parts ...string) string {
	c.t.Helper()
	got, text, _ := c.ask(line, body)
	if got != status || !hasInOrder(text, parts) {
		c.t.Errorf("%s %.200s: %d %.1000s\nwant %d %q", line, body, got, text, status, parts)
	}
	return text
}

// await repeats a request until it has the status.
func (c httpCaller) await(line, body string, status int) (last string) {
	c.t.Helper()
	require.Eventually(c.t, func() error {
		got, text, _ := c.ask(line, body)
		if got == status || c.ctx.Err() == nil {
			last = text
		}
		if got != status {
			return fmt.Errorf("%s %s: no status %d, but %s", line, body, status, last)
		}
		return nil
	})
	return last
}

func hasInOrder(text string, parts []string) (found bool) {
	for _, part := range parts {
		if _, text, found = strings.Cut(text, part); !found {
			return false
		}
	}
	return true
}

func quoted(text string) string {
	b, _ := json.Marshal(text)
	return string(b)
}

// httpStream is a streamed request of v3.
type httpStream struct {
	t       *testing.T
	records *io.PipeWriter
	reports *json.Decoder
}

// openStream sends the first record, without which there is no response.
func (c httpCaller) openStream(topic, first string) httpStream {
	rest, records := io.Pipe()
	c.t.Cleanup(func() { records.Close() })
	response, err := c.send("POST /v3/clusters/x/topics/"+topic+"/records", io.MultiReader(strings.NewReader(first), rest))
	require.NoError(c.t, err)
	c.t.Cleanup(func() { response.Body.Close() })
	return httpStream{c.t, records, json.NewDecoder(response.Body)}
}

func (s httpStream) send(text string) { go s.records.Write([]byte(text)) }

func (s httpStream) expect(parts ...string) {
	s.t.Helper()
	var report json.RawMessage
	if err := s.reports.Decode(&report); err != nil || !hasInOrder(string(report), parts) {
		s.t.Fatalf("%s, %v; want %q", report, err, parts)
	}
}
