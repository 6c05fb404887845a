package broker

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"

	"github.com/chronik/chronik/internal/certificate"
	"github.com/chronik/chronik/internal/config"
	"github.com/chronik/chronik/internal/peer"
)

// bindCluster opens the cluster port, on the addresses after the first where this
// machine has them.
func bindCluster(ctx context.Context, c *config.Cluster) (net.Listener, error) {
	var opened []net.Listener
	for i, address := range c.Bind {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
		if i > 0 && (errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT)) {
			continue
		}
		if err != nil {
			for _, l := range opened {
				err = errors.Join(err, l.Close())
			}
			return nil, addressError("the cluster port", address, err, c.Option("raft.addr"))
		}
		opened = append(opened, l)
	}
	if len(opened) == 1 {
		return opened[0], nil
	}
	return newListeners(opened), nil
}

// listeners are several as one. Closing it ends its goroutines, one for each.
type listeners struct {
	all      []net.Listener
	accepted chan acceptance
	closed   chan struct{}
	close    sync.Once
}

type acceptance struct {
	conn net.Conn
	err  error
}

func newListeners(all []net.Listener) *listeners {
	l := &listeners{all: all, accepted: make(chan acceptance), closed: make(chan struct{})}
	for _, one := range all {
		go l.serve(one)
	}
	return l
}

func (l *listeners) serve(one net.Listener) {
	for {
		conn, err := one.Accept()
		select {
		case l.accepted <- acceptance{conn, err}:
		case <-l.closed:
			if err == nil {
				_ = conn.Close() // nobody wants it any more
			}
			return
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
	}
}

// Accept implements net.Listener.
func (l *listeners) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener: the first's.
func (l *listeners) Addr() net.Addr { return l.all[0].Addr() }

// Close implements net.Listener.
func (l *listeners) Close() error {
	err := net.ErrClosed
	l.close.Do(func() {
		close(l.closed)
		err = nil
		for _, one := range l.all {
			err = errors.Join(err, one.Close())
		}
	})
	return err
}

// clusterTLS reads the certificates by which nodes know each other, and again when they change;
// nil: none.
func clusterTLS(c *config.ClusterTLS, log *slog.Logger) (*peer.TLS, error) {
	if c == nil {
		return nil, nil
	}
	secrets := &peer.TLS{Optional: c.Optional}
	options := certificate.Options{
		Listener: "between nodes", ClientAuth: tls.RequireAndVerifyClientCert,
		Identity: certificate.Identity{
			Chain: certificate.Source{Setting: "cluster.ssl.certificate.file", File: c.CertificateFile,
				PasswordSetting: "cluster.ssl.keystore.password", StorePassword: c.StorePassword},
			Key:      certificate.Source{Setting: "cluster.ssl.key.file", File: c.KeyFile},
			Password: certificate.Source{Setting: "cluster.ssl.key.password", Text: c.KeyPassword},
		},
		Trust: c.Trust(),
	}
	if c.Stores != nil {
		options.Identity, options.Trust, secrets.Admit = c.Stores.Identity, c.Stores.Trust, c.Stores.Admit
	}
	store, err := certificate.Open(options, log)
	if err != nil {
		return nil, err
	}
	if c.Optional {
		log.Warn("the cluster port lets in whoever comes without TLS", "advice", "leave cluster.ssl.required=false out once every node has its certificate")
	}
	secrets.Current = func() ([]tls.Certificate, *x509.CertPool) {
		now := store.Current()
		return now.Certificates, now.ClientCAs
	}
	return secrets, nil
}
