package figures

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/tools/nodes"
	"github.com/chronik/chronik/internal/tools/nodes/process"
)

const (
	// timedRegistrations are made one after the other. The rest of the schemas come from registryClients at once.
	timedRegistrations = 1000
	registryClients    = 16
	versionsPerSubject = 10
	lookupsFor         = 3 * time.Second
)

// withRegistry starts a server with an HTTP listener, and calls do with its address.
func withRegistry(ctx context.Context, o options, do func(s *server, address string) error) error {
	port, err := nodes.FreePort()
	if err != nil {
		return err
	}
	address := fmt.Sprint("127.0.0.1:", port)
	o.flags = []string{"--override", "http.addr=" + address}
	return withServer(ctx, o, func(s *server, _ net.Conn) error { return do(s, address) })
}

// httpClient is one connection with one request at a time. net/http's client would take as much CPU as the server,
// with which it shares the cores. Every response of the registry has a Content-Length.
type httpClient struct {
	net.Conn
	reader *bufio.Reader
}

func (s *server) dialHTTP(ctx context.Context, address string) (*httpClient, error) {
	conn, err := s.process.Dial(ctx, address, time.Millisecond)
	return &httpClient{conn, bufio.NewReader(conn)}, err
}

// do implements rest.Transport.
func (c *httpClient) do(_ context.Context, r rest.Request) (rest.Response, error) {
	_, err := fmt.Fprintf(c, "%s %s HTTP/1.1\r\nHost: localhost\r\nContent-Type: %s\r\nContent-Length: %d\r\n\r\n%s",
		r.Method, r.Target, rest.ContentType, len(r.Body), r.Body)
	if err != nil {
		return rest.Response{}, err
	}
	var response rest.Response
	for {
		line, err := c.reader.ReadSlice('\n')
		if err != nil {
			return rest.Response{}, err
		}
		if status, ok := bytes.CutPrefix(line, []byte("HTTP/1.1 ")); ok && len(status) > 3 {
			response.Status, err = strconv.Atoi(string(status[:3]))
		} else if length, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			var n int
			n, err = strconv.Atoi(string(bytes.TrimSpace(length)))
			response.Body = make([]byte, n)
		} else if string(line) == "\r\n" {
			_, err = io.ReadFull(c.reader, response.Body)
			return response, err
		}
		if err != nil {
			return rest.Response{}, err
		}
	}
}

// register registers the n-th schema: about 700 bytes of Avro, with one field more than the subject's version before.
func (c *httpClient) register(ctx context.Context, n int) error {
	subject := strconv.Itoa(n / versionsPerSubject)
	fields := make([]string, 7+n%versionsPerSubject)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"field%d","type":["null","string"],"default":null}`, i)
	}
	text := `{"type":"record","name":"Event` + subject + `","fields":[` + strings.Join(fields, ",") + `]}`
	_, err := rest.Call[rest.Schema](ctx, c.do, "POST", "/subjects/events"+subject+"-value/versions", rest.Schema{Text: text})
	return err
}

func (c *httpClient) lookUp(ctx context.Context, id int) error {
	response, err := c.do(ctx, rest.Request{Method: "GET", Target: "/schemas/ids/" + strconv.Itoa(id)})
	if err == nil && (response.Status != http.StatusOK || len(response.Body) < 400) {
		return fmt.Errorf("schema %d: status %d, %s", id, response.Status, response.Body)
	}
	return err
}

// registry measures registrations, a restart with many schemas, and look-ups by id.
func registry(ctx context.Context, o options) ([]series, error) {
	many := fmt.Sprintf("%d schemas, %d to a subject", o.schemas, versionsPerSubject)
	f := registryFigures{
		options:  o,
		register: series{what: "registration, p50", unit: "ms", note: "one at a time, checked for compatibility, acknowledged after fsync"},
		ready:    series{what: "exec to the first look-up", unit: "ms", note: many},
		resident: series{what: "resident then", unit: "MiB"},
		rate:     series{what: "look-ups by id", unit: "/s", note: fmt.Sprintf("random ids, %d connections", registryClients)},
		p99:      series{what: "their p99", unit: "ms"},
		loaded:   series{what: "resident then", unit: "MiB"},
	}
	for range o.runs {
		if err := withRegistry(ctx, o, func(s *server, address string) error {
			f.server, f.address = s, address
			for _, step := range []func(context.Context) error{f.fill, f.restart, f.lookUp} {
				if err := step(ctx); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	return []series{f.register, f.ready, f.resident, f.rate, f.p99, f.loaded}, nil
}

type registryFigures struct {
	options
	server                                       *server
	address                                      string
	register, ready, resident, rate, p99, loaded series
}

// clients runs work on each of several connections.
func (f *registryFigures) clients(ctx context.Context, count int, work func(i int, c *httpClient) error) error {
	var running errgroup.Group
	for i := range count {
		running.Go(func() error {
			c, err := f.server.dialHTTP(ctx, f.address)
			if err != nil {
				return err
			}
			return errors.Join(work(i, c), c.Close())
		})
	}
	return running.Wait()
}

func (f *registryFigures) fill(ctx context.Context) error {
	took := make([]float64, min(timedRegistrations, f.schemas))
	err := f.clients(ctx, 1, func(_ int, c *httpClient) error {
		for n := range took {
			began := time.Now()
			if err := c.register(ctx, n); err != nil {
				return err
			}
			took[n] = milliseconds(time.Since(began))
		}
		return nil
	})
	if err != nil {
		return err
	}
	slices.Sort(took)
	f.register.add(median(took))
	var next atomic.Int64
	next.Store(int64(len(took)))
	return f.clients(ctx, registryClients, func(_ int, c *httpClient) error {
		for ctx.Err() == nil {
			end := int(next.Add(versionsPerSubject))
			for n := end - versionsPerSubject; n < end; n++ {
				if n >= f.schemas {
					return nil
				}
				if err := c.register(ctx, n); err != nil {
					return err
				}
			}
		}
		return ctx.Err()
	})
}

func (f *registryFigures) restart(ctx context.Context) error {
	if err := f.server.restart(); err != nil {
		return err
	}
	if err := f.clients(ctx, 1, func(_ int, c *httpClient) error { return c.lookUp(ctx, f.schemas) }); err != nil {
		return err
	}
	f.ready.add(milliseconds(time.Since(f.server.began)))
	bytes, err := process.ResidentBytes(f.server.pid())
	f.resident.add(bytes / mebi)
	return err
}

func (f *registryFigures) lookUp(ctx context.Context) error {
	took := make([][]float64, registryClients)
	began := time.Now()
	err := f.clients(ctx, registryClients, func(i int, c *httpClient) error {
		for asked := time.Now(); asked.Sub(began) < lookupsFor; asked = time.Now() {
			if err := c.lookUp(ctx, 1+rand.N(f.schemas)); err != nil {
				return err
			}
			took[i] = append(took[i], milliseconds(time.Since(asked)))
		}
		return nil
	})
	if err != nil {
		return err
	}
	all := slices.Concat(took...)
	f.rate.add(float64(len(all)) / time.Since(began).Seconds())
	slices.Sort(all)
	f.p99.add(all[len(all)*99/100])
	bytes, err := process.ResidentBytes(f.server.pid())
	f.loaded.add(bytes / mebi)
	return err
}
