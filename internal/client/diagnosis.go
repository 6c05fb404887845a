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

// diagnose explains what is wrong with each server after a connection has failed. If a server works now, it returns failure.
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
	var all []string
	for i, err := range found {
		switch {
		case err == nil:
			return failure
		case len(found) == 1, errors.As(err, new(loginError)):
			return err
		}
		all = append(all, fmt.Sprintf("%s: %s", o.Servers[i], err))
	}
	return errors.New(strings.Join(all, "; "))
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
				return errors.Join(append([]error{explainHandshake(err)}, o.Dropped...)...)
			}
			return explainHandshake(err)
		}
		conn = secured
	}
	until, _ := ctx.Deadline()
	served, err := ask[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest(), until)
	if err != nil {
		return explainFirstRequest(err, o.TLS != nil)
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
func explainHandshake(err error) error {
	const inTheClear = "it does not speak TLS: is this the port of a listener without? security.protocol in --command-config is " +
		"PLAINTEXT or SASL_PLAINTEXT for that"
	certificate, elsewhere := (*tls.CertificateVerificationError)(nil), x509.HostnameError{}
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, new(tls.RecordHeaderError)), closedByPeer(err):
		return errors.New(inTheClear)
	case errors.As(err, &elsewhere):
		return fmt.Errorf("its certificate is for another host; "+
			"an empty ssl.endpoint.identification.algorithm in --command-config turns hostname verification off: %w", elsewhere)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return fmt.Errorf("its certificate needs renewal, or a clock is wrong: %w", invalid)
	case errors.As(err, &certificate):
		return fmt.Errorf("its certificate is not trusted; ssl.truststore.location of --command-config names the trusted CAs: %w",
			certificate.Err)
	case isTLSAlert(err):
		return refusesCertificate(err)
	case timedOut(err):
		return errors.New(inTheClear)
	}
	return err
}

func refusesCertificate(err error) error {
	return fmt.Errorf("it requires a different client certificate; ssl.keystore.location of --command-config names it: %w", err)
}

// explainFirstRequest explains why the ApiVersions request failed.
func explainFirstRequest(err error, secured bool) error {
	notKafka := (*notKafkaError)(nil)
	switch {
	case errors.As(err, &notKafka) && notKafka.http():
		return errors.New("a web server answers there: is this the port of Kafka's protocol?")
	case !secured && errors.As(err, &notKafka) && notKafka.tls(), !secured && closedByPeer(err):
		return errors.New("it closes connections that do not use TLS: " +
			"say so with --command-config, and security.protocol=SSL or SASL_SSL in the file; or is this another port?")
	case isTLSAlert(err): // in TLS 1.3 a client certificate is rejected after the handshake
		return refusesCertificate(err)
	case timedOut(err):
		return fmt.Errorf("it accepts connections, but does not answer within %s: a node that starts does so until it has "+
			"recovered its logs and found a quorum, as its log tells; or is this not the port of Kafka's protocol?", diagnosisTimeout)
	}
	return err
}

// isTLSAlert reports whether the server has sent a TLS alert.
func isTLSAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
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
