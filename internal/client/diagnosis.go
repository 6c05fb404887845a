package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/platform/errno"
)

// diagnosisTimeout bounds the diagnosis of a failed connection.
const diagnosisTimeout = 3 * time.Second

// kafkaPort is the default port for an address without one.
const kafkaPort = "9092"

// ErrNeedsTLS means that a server has closed a connection without TLS.
var ErrNeedsTLS = errors.New("it closes connections that do not use TLS")

// diagnose explains what is wrong with the servers after a connection has failed, and says a fault that they share once. If a server
// works now, it returns failure.
func (o Options) diagnose(ctx context.Context, failure error) error {
	if o.Dial != nil || errors.As(failure, new(loginError)) { // there is no address, or no token, to try with
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	found := make([]error, len(o.Servers))
	var looking sync.WaitGroup
	for i, server := range o.Servers {
		looking.Go(func() { found[i] = o.probe(ctx, server) })
	}
	looking.Wait()
	var faults []string // each once, in the order of the servers
	servers := map[string][]string{}
	for i, err := range found {
		switch {
		case err == nil:
			return failure
		case len(found) == 1, errors.As(err, new(loginError)):
			return err
		}
		fault := err.Error()
		if servers[fault] == nil {
			faults = append(faults, fault)
		}
		servers[fault] = append(servers[fault], o.Servers[i])
	}
	if len(faults) == 1 {
		return found[0]
	}
	for i, fault := range faults {
		faults[i] = strings.Join(servers[fault], ",") + ": " + fault
	}
	return errors.New(strings.Join(faults, "; "))
}

// probe repeats a client's first steps one at a time (TCP, TLS, ApiVersions, SASL), and explains the first that fails.
func (o Options) probe(ctx context.Context, server string) error {
	host, _, err := net.SplitHostPort(server)
	if err != nil {
		host, server = server, net.JoinHostPort(server, kafkaPort)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", server)
	if err != nil {
		return explainDial(err)
	}
	defer conn.Close()
	if o.TLS != nil {
		config := o.TLS.Clone()
		if config.ServerName == "" {
			config.ServerName = host
		}
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			if errors.As(err, new(x509.UnknownAuthorityError)) {
				return errors.Join(append([]error{o.explainHandshake(err)}, o.Dropped...)...)
			}
			return o.explainHandshake(err)
		}
		conn = secured
	}
	until, _ := ctx.Deadline()
	served, err := ask[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest(), until)
	if err != nil {
		return o.explainFirstRequest(err)
	}
	return o.probeLogin(ctx, conn, server, served)
}

// explainDial explains why a TCP connection failed.
func explainDial(err error) error {
	unknown := (*net.DNSError)(nil)
	switch {
	case errors.As(err, &unknown) && unknown.IsNotFound:
		return fmt.Errorf("there is no host %s", unknown.Name)
	case errno.Is(err, syscall.ECONNREFUSED):
		return errors.New("connection refused: nothing listens there; is the broker running, and is this its port?")
	case timedOut(err):
		return fmt.Errorf("no connection within %s: the host is down, or a firewall is between", diagnosisTimeout)
	}
	return err
}

// explainHandshake explains why a TLS handshake failed.
func (o Options) explainHandshake(err error) error {
	inTheClear := fmt.Errorf("it does not speak TLS, which security.protocol in %s asks for, or it refuses the connection and logs why",
		o.settings())
	certificate, elsewhere := (*tls.CertificateVerificationError)(nil), x509.HostnameError{}
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, new(tls.RecordHeaderError)), closedByPeer(err):
		return inTheClear
	case errors.As(err, &elsewhere):
		return fmt.Errorf("its certificate is for another host; "+
			"an empty ssl.endpoint.identification.algorithm in %s turns hostname verification off: %w", o.settings(), elsewhere)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("its certificate needs renewal, or a clock is wrong: %w", invalid)
	case errors.As(err, &certificate):
		return fmt.Errorf("its certificate is not trusted; ssl.truststore.location of %s names the trusted CAs: %w",
			o.settings(), certificate.Err)
	case isTLSAlert(err):
		return o.refusesCertificate(err)
	case timedOut(err):
		return inTheClear
	}
	return err
}

func (o Options) refusesCertificate(err error) error {
	return fmt.Errorf("it requires a different client certificate; ssl.keystore.location of %s names it: %w", o.settings(), err)
}

// explainFirstRequest explains why the ApiVersions request failed.
func (o Options) explainFirstRequest(err error) error {
	secured, notKafka := o.TLS != nil, (*notKafkaError)(nil)
	switch {
	case errors.As(err, &notKafka) && notKafka.http():
		return errors.New("a web server answers there: is this the port of Kafka's protocol?")
	case !secured && errors.As(err, &notKafka) && notKafka.tls(), !secured && closedByPeer(err):
		return fmt.Errorf("%w: %s needs security.protocol=SSL or SASL_SSL; or is this another port?", ErrNeedsTLS, o.settings())
	case isTLSAlert(err): // in TLS 1.3 a client certificate is rejected after the handshake
		return o.refusesCertificate(err)
	case timedOut(err):
		return fmt.Errorf("it accepts connections, but does not answer within %s: a node that starts does so until it has "+
			"recovered its logs and found a quorum, as its log tells; or is this not the port of Kafka's protocol?", diagnosisTimeout)
	}
	return err
}

// isTLSAlert reports whether the server has sent a TLS alert.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error"
}

// closedByPeer reports whether the server has closed the connection.
func closedByPeer(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errno.Is(err, syscall.ECONNRESET) ||
		errno.Is(err, syscall.EPIPE)
}

func timedOut(err error) bool {
	var late net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &late) && late.Timeout()
}
