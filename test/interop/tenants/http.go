package tenants

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// httpLoads are the loads on http.addr and on the console.
func httpLoads() []load {
	return []load{
		{name: "HTTP: reads and exports of a record that is compressed well", run: overHTTP(readCompressed)},
		{name: "HTTP: long polls", files: 2048, run: overHTTP(func(w *web) {
			for range 60 {
				w.abandon("GET "+recordsOf(careless)+"?timeout=60000", "")
			}
			w.expect(careless, "GET "+recordsOf(careless), "")
		})},
		{name: "HTTP: large batches that are not read", long: true, run: overHTTP(func(w *web) {
			w.store(kgo.NoCompression(), make([]byte, 30<<20))
			for range 40 {
				w.abandon("GET "+recordsOf(careless), "")
			}
		})},
		{name: "HTTP: a few bytes of Avro that stand for much JSON", long: true, run: overHTTP(func(w *web) {
			const empty = `{"type":"array","items":{"type":"record","name":"R","fields":[{"name":"field","type":"null"}]}}`
			w.expect(careless, "POST /subjects/careless-value/versions", fmt.Sprintf(`{"schema":%q}`, empty))
			w.store(kgo.NoCompression(), append(binary.AppendVarint([]byte{0, 0, 0, 0, 1}, 1_000_000), 0))
			if head := w.expect(careless, "GET "+recordsOf(careless), ""); !strings.Contains(head, `{"field":null}`) {
				w.NoError(fmt.Errorf("the record is not decoded: %s", head))
			}
			for range 40 {
				w.abandon("GET "+recordsOf(careless), "")
			}
		})},
		{name: "HTTP: large bodies", long: true, run: overHTTP(func(w *web) {
			body := `{"value":{"type":"STRING","data":"` + strings.Repeat("x", 8<<20-100) + `"}}`
			w.together(24, "POST /v3/clusters/x/topics/careless/records", body, 413, 503)
			body = `{"schema":"\"int\"","references":[` + strings.Repeat("{},", 2_700_000) + "{}]}"
			w.together(24, "POST /subjects/careless-value/versions", body, 422, 503)
		})},
		{name: "HTTP: headers of many lines", long: true, run: overHTTP(func(w *web) {
			var lines strings.Builder
			for i := range 8000 {
				fmt.Fprintf(&lines, "h%x:\r\n", i)
			}
			for range 1000 {
				w.abandon("GET "+recordsOf(careless)+"?timeout=60000", lines.String())
			}
		})},
		{name: "HTTP: more long polls than connections, with large headers", long: true, run: overHTTP(func(w *web) {
			for range 700 {
				w.abandon("GET "+recordsOf(careless)+"?timeout=60000", "Large: "+strings.Repeat("x", 60_000)+"\r\n")
			}
		})},
		{name: "HTTP: lists of schemas that are not read", long: true, run: overHTTP(func(w *web) {
			text := `{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[],\"doc\":\"` + strings.Repeat("a", 1_000_000) + `\"}"}`
			for i := range 15 {
				w.expect(careless, fmt.Sprintf("POST /subjects/careless%d-value/versions", i), text)
			}
			for range 60 {
				w.abandon("GET /schemas", "")
			}
		})},
	}
}

func readCompressed(w *web) {
	w.store(kgo.GzipCompression(), bytes.Repeat([]byte("0.0,"), 7_500_000))
	console := "https://" + w.node.AdminAddr() + "/console/api/"
	w.expect(careless, "POST "+console+"login", `{"user":"careless","password":"careless"}`)
	w.expect(careless, "GET "+recordsOf(careless), "")
	w.expect(careless, "GET "+console+"records/export?topic=careless&places=0-0", "")
	w.together(12, "GET "+recordsOf(careless), "", http.StatusOK, 503)
	for range 12 {
		w.abandon("GET "+recordsOf(careless), "")
	}
}

func recordsOf(topic string) string { return "/topics/" + topic + "/partitions/0/records" }

// web is a trial whose tenants have their names as passwords.
type web struct {
	*trial
	http *http.Client
}

// overHTTP runs a load, and then checks that the neighbour can produce, read and use the registry over HTTP.
func overHTTP(run func(*web)) func(*trial) {
	return func(t *trial) {
		for _, user := range []string{careless, neighbour} {
			line := t.chronik(administrator, "user", "create", user)
			line.Stdin = user + "\n"
			t.Exec(line)
		}
		jar, _ := cookiejar.New(nil)
		w := &web{t, &http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: t.tlsOf(neighbour)}}}
		t.atEnd(w.http.CloseIdleConnections)
		run(w)
		value := `{"value":{"type":"AVRO","schema":"\"string\"","data":"` + strings.Repeat("x", 500_000) + `"}}`
		w.expect(neighbour, "POST /v3/clusters/x/topics/neighbour-http/records", value)
		w.expect(neighbour, "GET "+recordsOf("neighbour-http"), "")
		w.expect(neighbour, "GET /subjects", "")
	}
}

// store writes a record to the careless tenant's topic.
func (w *web) store(codec kgo.CompressionCodec, value []byte) {
	producer := w.client(careless, kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(40<<20))
	_, err := kadm.NewClient(producer).AlterTopicConfigs(w.Ctx, []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("50000000")}}, careless)
	w.NoError(err)
	w.NoError(producer.ProduceSync(w.Ctx, &kgo.Record{Topic: careless, Value: value}).FirstErr())
}

// try sends a request such as "GET /topics", and fails unless the whole response has one of the statuses. It returns
// the beginning.
func (w *web) try(user, line, body string, statuses ...int) (head string, _ error) {
	method, target, _ := strings.Cut(line, " ")
	if strings.HasPrefix(target, "/") {
		target = "https://" + w.httpAddr + target
	}
	r, err := http.NewRequestWithContext(w.Ctx, method, target, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.SetBasicAuth(user, user)
	r.Header.Set("X-Chronik-Console", "1")
	response, err := w.http.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 1000)) // the next read has the same error
	if !slices.Contains(statuses, response.StatusCode) {
		return "", fmt.Errorf("%s of %s: %s: %s", line, user, response.Status, text)
	}
	_, err = io.Copy(io.Discard, response.Body)
	return string(text), err
}

func (w *web) expect(user, line, body string) (head string) {
	head, err := w.try(user, line, body, http.StatusOK)
	w.NoError(err)
	return head
}

// together is try for n requests of the careless tenant at once. A connection that the node has closed,
// after it has refused a body, is no failure.
func (w *web) together(n int, line, body string, statuses ...int) {
	errs := make([]error, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			_, err := w.try(careless, line, body, statuses...)
			if !errors.As(err, new(*net.OpError)) {
				errs[i] = err
			}
		})
	}
	all.Wait()
	w.NoError(errors.Join(errs...))
}

// abandon sends a request of the careless tenant with further lines in its header, and never reads the response.
func (w *web) abandon(line, more string) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: serviceTimeout}, "tcp", w.httpAddr, w.http.Transport.(*http.Transport).TLSClientConfig)
	w.NoError(err)
	w.atEnd(func() { _ = conn.NetConn().Close() })
	login := base64.StdEncoding.EncodeToString([]byte(careless + ":" + careless))
	_, _ = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic %s\r\n%s\r\n", line, login, more) // the node may refuse it
}
