package fetch

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/chronik/chronik/internal/client"
)

// silenceMax is how long a connection may make no progress.
const silenceMax = 15 * time.Second

var errUnsupported = errors.New("the source does not support the request")

// conn is a connection to a broker of the source, with at most one request in flight. One goroutine uses it. It is closed
// when the context of dial ends.
type conn struct {
	net     net.Conn
	in      *bufio.Reader
	buffers *buffers
	format  *kmsg.RequestFormatter
	out     []byte
	id      int32
	// versions has the broker's range for each request.
	versions map[int16]kmsg.ApiVersionsResponseApiKey
	// expires is when to replace the connection, before its login ends (KIP-368); zero if never.
	expires time.Time
	unhook  func() bool
}

// dial connects and logs in.
func dial(ctx context.Context, o *client.Options, address string, b *buffers) (*conn, error) {
	open := o.Dial
	if open == nil {
		open = new(net.Dialer).DialContext
		if o.TLS != nil {
			open = (&tls.Dialer{Config: o.TLS}).DialContext
		}
	}
	opening, cancel := context.WithTimeout(ctx, silenceMax)
	defer cancel()
	n, err := open(opening, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := &conn{
		net: n, in: bufio.NewReader(patientReader{n}), buffers: b, unhook: context.AfterFunc(ctx, func() { n.Close() }),
		format: kmsg.NewRequestFormatter(kmsg.FormatterClientID(cmp.Or(o.ID, "chronik-mirror"))),
	}
	if err = c.learnVersions(); err == nil && o.SASL != nil {
		if err = c.login(opening, o.SASL, address); err != nil {
			err = fmt.Errorf("log in with %s: %w", o.SASL.Name(), err)
		}
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) close() {
	c.unhook()
	c.net.Close()
}

// patientReader fails after silenceMax without a byte, however long a response takes.
type patientReader struct{ net.Conn }

func (r patientReader) Read(p []byte) (int, error) {
	if err := r.SetReadDeadline(time.Now().Add(silenceMax)); err != nil {
		return 0, err
	}
	return r.Conn.Read(p)
}

func (c *conn) learnVersions() error {
	c.versions = map[int16]kmsg.ApiVersionsResponseApiKey{kmsg.ApiVersions.Int16(): {}}
	r, err := roundTrip[*kmsg.ApiVersionsResponse](c, kmsg.NewPtrApiVersionsRequest(), 0, 0)
	if err != nil {
		return err
	}
	for _, k := range r.ApiKeys {
		c.versions[k.ApiKey] = k
	}
	return kerr.ErrorForCode(r.ErrorCode)
}

func (c *conn) login(ctx context.Context, mechanism sasl.Mechanism, address string) error {
	shaken, err := roundTrip[*kmsg.SASLHandshakeResponse](c, &kmsg.SASLHandshakeRequest{Mechanism: mechanism.Name()}, 1, 1)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(shaken.ErrorCode); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(ctx, address)
	for finished := false; err == nil && (!finished || len(message) > 0); {
		var r *kmsg.SASLAuthenticateResponse
		if r, err = roundTrip[*kmsg.SASLAuthenticateResponse](c, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, 0, 2); err != nil {
			return err
		}
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return err
		}
		if ms := r.SessionLifetimeMillis; ms > 0 {
			c.expires = time.Now().Add(time.Duration(min(ms, 1<<36)) * time.Millisecond / 10 * 9)
		}
		message = nil
		if !finished {
			finished, message, err = session.Challenge(r.SASLAuthBytes)
		}
	}
	return err
}

// version returns the highest version of a request within a range that the broker has too.
func (c *conn) version(key kmsg.Key, first, last int16) (int16, error) {
	has, ok := c.versions[key.Int16()]
	if !ok || has.MaxVersion < first || has.MinVersion > last {
		return 0, fmt.Errorf("%w %s in a version from %d to %d", errUnsupported, key.Name(), first, last)
	}
	return min(has.MaxVersion, last), nil
}

// roundTrip sends a request in a version from first to last, and returns its response.
func roundTrip[R kmsg.Response](c *conn, request kmsg.Request, first, last int16) (none R, _ error) {
	version, err := c.version(kmsg.Key(request.Key()), first, last)
	if err != nil {
		return none, err
	}
	request.SetVersion(version)
	if err := c.send(request); err != nil {
		return none, err
	}
	size, err := c.readSize()
	if err != nil {
		return none, err
	}
	body, err := io.ReadAll(io.LimitReader(c.in, int64(size)))
	if err != nil {
		return none, err
	}
	response := request.ResponseKind()
	return response.(R), c.decode(body, response)
}

func (c *conn) send(request kmsg.Request) error {
	c.id++
	c.out = c.format.AppendRequest(c.out[:0], request, c.id)
	if err := c.net.SetWriteDeadline(time.Now().Add(silenceMax)); err != nil {
		return err
	}
	_, err := c.net.Write(c.out)
	return err
}

// receive reads a response into a lent buffer, to which it refers. The caller puts the buffer back, unless there is an error.
func (c *conn) receive(ctx context.Context, response kmsg.Response) (*[]byte, error) {
	size, err := c.readSize()
	if err != nil {
		return nil, err
	}
	buf, err := c.buffers.get(ctx, size)
	if err != nil {
		return nil, err
	}
	if _, err = io.ReadFull(c.in, *buf); err == nil {
		err = c.decode(*buf, response)
	}
	if err != nil {
		c.buffers.put(buf)
		return nil, err
	}
	return buf, nil
}

func (c *conn) readSize() (int, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(c.in, prefix[:]); err != nil {
		return 0, fmt.Errorf("read a response: %w", err)
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if size < 4 || size > bufferedBytesMax {
		return 0, fmt.Errorf("a response has %d bytes, and the limit is %d; check security.protocol", size, bufferedBytesMax)
	}
	return int(size), nil
}

func (c *conn) decode(frame []byte, response kmsg.Response) error {
	r := kbin.Reader{Src: frame}
	if id := r.Int32(); id != c.id {
		return fmt.Errorf("the response to request %d has the id %d", c.id, id)
	}
	if response.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if err := response.ReadFrom(r.Src); err != nil {
		return fmt.Errorf("decode the response to %s: %w", kmsg.NameForKey(response.Key()), err)
	}
	return nil
}

// otherClusterError says that a broker is not one of the mirror's source.
type otherClusterError struct{ is, was string }

func (e *otherClusterError) Error() string {
	return fmt.Sprintf("it belongs to the cluster %q, and the mirror's source is %q", e.is, e.was)
}

// metadata asks for topics, and checks the broker's cluster id unless cluster is "".
func (c *conn) metadata(cluster string, topics []string) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = make([]kmsg.MetadataRequestTopic, len(topics)) // nil would ask for all
	for i := range topics {
		request.Topics[i].Topic = &topics[i]
	}
	r, err := roundTrip[*kmsg.MetadataResponse](c, request, 4, 12) // an older one creates topics
	if err == nil && cluster != "" && r.ClusterID != nil && *r.ClusterID != "" && *r.ClusterID != cluster {
		return nil, &otherClusterError{*r.ClusterID, cluster}
	}
	return r, err
}
