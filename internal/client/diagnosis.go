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
)

// lookMax is how long it may take to find out what is wrong.
const lookMax = 3 * time.Second

// kafkaPort is that of an address without one.
const kafkaPort = "9092"

// diagnose says what is wrong with each server after none has answered; failure, where
// nothing is any more.
func (o Options) diagnose(ctx context.Context, failure error) error {
	if o.Dial != nil || errors.As(failure, new(loginError)) { // there is no address, or no token, to try with
		return failure
	}
	ctx, cancel := context.WithTimeout(ctx, lookMax)
	defer cancel()
	found := make([]error, len(o.Servers))
	var looking sync.WaitGroup
	for i, server := range o.Servers {
		looking.Go(func() { found[i] = o.look(ctx, server) })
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

// look does what a client does first, one step at a time, and says which of them fails.
func (o Options) look(ctx context.Context, server string) error {
	host, _, err := net.SplitHostPort(server)
	if err != nil {
		host, server = server, net.JoinHostPort(server, kafkaPort)
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", server)
	if err != nil {
		return unconnected(err)
	}
	defer conn.Close()
	if o.TLS != nil {
		config := o.TLS.Clone()
		if config.ServerName == "" {
			config.ServerName = host
		}
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			return unsecured(err)
		}
		conn = secured
	}
	until, _ := ctx.Deadline()
	served, err := ask[*kmsg.ApiVersionsResponse](conn, kmsg.NewPtrApiVersionsRequest(), until)
	if err != nil {
		return unanswered(err, o.TLS != nil)
	}
	return o.lookAtLogin(ctx, conn, served)
}

// unconnected explains why there is no connection.
func unconnected(err error) error {
	unknown := (*net.DNSError)(nil)
	switch {
	case errors.As(err, &unknown) && unknown.IsNotFound:
		return fmt.Errorf("there is no host %s", unknown.Name)
	case errors.Is(err, syscall.ECONNREFUSED):
		return errors.New("connection refused: nothing listens there; is the broker running, and is this its port?")
	case timedOut(err):
		return fmt.Errorf("no connection within %s: the host is down, or a firewall is between", lookMax)
	}
	return err
}

// unsecured explains why a TLS handshake has failed.
func unsecured(err error) error {
	const inTheClear = "it does not speak TLS: is this the port of a listener without? security.protocol in --command-config is PLAINTEXT or SASL_PLAINTEXT for that"
	certificate, elsewhere := (*tls.CertificateVerificationError)(nil), x509.HostnameError{}
	switch {
	case errors.As(err, new(tls.RecordHeaderError)), hungUp(err):
		return errors.New(inTheClear)
	case errors.As(err, &elsewhere):
		return fmt.Errorf("its certificate is for another host; an empty ssl.endpoint.identification.algorithm in --command-config has hosts not checked: %w", elsewhere)
	case errors.As(err, &certificate):
		return fmt.Errorf("its certificate does not count; ssl.truststore.location of --command-config names those who may sign it: %w", certificate.Err)
	case alerted(err):
		return refusesCertificate(err)
	case timedOut(err):
		return errors.New(inTheClear)
	}
	return err
}

func refusesCertificate(err error) error {
	return fmt.Errorf("it wants another certificate of clients; ssl.keystore.location of --command-config names it: %w", err)
}

// unanswered explains why the first request has no answer.
func unanswered(err error, secured bool) error {
	strange := (*strangeAnswerError)(nil)
	switch {
	case errors.As(err, &strange) && strange.http():
		return errors.New("a web server answers there: is this the port of Kafka's protocol?")
	case !secured && errors.As(err, &strange) && strange.tls(), !secured && hungUp(err):
		return errors.New("it hangs up on who does not speak TLS: say so with --command-config, and security.protocol=SSL or SASL_SSL in the file; or is this another port?")
	case alerted(err): // by TLS 1.3 that comes after the handshake
		return refusesCertificate(err)
	case timedOut(err):
		return fmt.Errorf("it accepts connections, but does not answer within %s: is this the port of Kafka's protocol?", lookMax)
	}
	return err
}

// alerted reports whether the other side has refused something by TLS.
func alerted(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// hungUp reports whether the other side has ended a connection.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func timedOut(err error) bool {
	var late net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, &late) && late.Timeout()
}
