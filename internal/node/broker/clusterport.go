package broker

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/platform/errno"
)

// bindCluster opens the cluster port. Addresses after the first are skipped if this machine does not have them.
func bindCluster(ctx context.Context, c *config.Cluster, listen listenFunc) (net.Listener, error) {
	var opened []net.Listener
	for i, address := range c.Bind {
		l, err := listen(ctx, address)
		if i > 0 && (errno.Is(err, syscall.EADDRNOTAVAIL) || errno.Is(err, syscall.EAFNOSUPPORT)) {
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
	return newMultiListener(opened), nil
}

// clusterAddress returns the address that other nodes are told to connect to: this node's entry in --peers, or else
// the bound address. If that is a wildcard, the host is the one advertised to clients.
func clusterAddress(ctx context.Context, c *config.Cluster, bound net.Listener, clients []meta.Endpoint) string {
	host, port, err := net.SplitHostPort(cmp.Or(c.Advertised, c.Bind[0]))
	if err != nil {
		return ""
	}
	if port == "0" && bound != nil {
		_, port, _ = net.SplitHostPort(bound.Addr().String()) // a TCP address always splits
	}
	switch wildcard := host == "" || net.ParseIP(host).IsUnspecified(); {
	case c.Derived, wildcard && len(clients) == 0:
		host = ownHost(ctx, host, c.Bind[0])
	case wildcard:
		host = clients[0].Host
	}
	return net.JoinHostPort(host, port)
}

// lookupTimeout bounds the lookup of a host name at the start.
const lookupTimeout = 2 * time.Second

// ownHost returns a host at which other machines reach a bound address: the preferred one, unless that leads elsewhere. In a
// container, names such as localhost or host.docker.internal do, since they are meant for a published port.
func ownHost(ctx context.Context, preferred, bind string) string {
	machine, _ := machineAddresses() // without any, the node could not start
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", preferred)
	isOwn := func(a netip.Addr) bool {
		return !a.IsLoopback() && slices.ContainsFunc(machine, func(p netip.Prefix) bool { return p.Addr() == a.Unmap() })
	}
	bound, _, _ := net.SplitHostPort(bind) // the configuration has checked it
	switch {
	case slices.ContainsFunc(found, isOwn), len(machine) == 0:
		return preferred
	case bound != "" && !net.ParseIP(bound).IsUnspecified():
		return bound
	case err != nil && preferred != "" && !strings.HasSuffix(preferred, ".internal"): // the name of a pod resolves only later
		return preferred
	}
	return defaultHost(machine)
}

// unboundClusterAddress is clusterAddress for a node that opens no ports.
func unboundClusterAddress(ctx context.Context, c *config.Config) string {
	var clients []meta.Endpoint
	if len(c.Listeners) > 0 && !c.Listeners[0].AdvertiseAuto {
		clients = append(clients, meta.Endpoint{Host: c.Listeners[0].AdvertisedHost})
	} else if machine, _ := machineAddresses(); len(machine) > 0 { // without any, the node could not start
		clients = append(clients, meta.Endpoint{Host: defaultHost(machine)})
	}
	return clusterAddress(ctx, c.Cluster, nil, clients)
}

// multiListener merges several listeners into one. It has a goroutine for each, which Close ends.
type multiListener struct {
	all      []net.Listener
	accepted chan acceptResult
	closed   chan struct{}
	close    sync.Once
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func newMultiListener(all []net.Listener) *multiListener {
	l := &multiListener{all: all, accepted: make(chan acceptResult), closed: make(chan struct{})}
	for _, one := range all {
		go l.serve(one)
	}
	return l
}

func (l *multiListener) serve(one net.Listener) {
	for {
		conn, err := one.Accept()
		select {
		case l.accepted <- acceptResult{conn, err}:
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
func (l *multiListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Addr implements net.Listener: it returns the first listener's address.
func (l *multiListener) Addr() net.Addr { return l.all[0].Addr() }

// Close implements net.Listener.
func (l *multiListener) Close() error {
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

// clusterTLS loads the proofs for connections between nodes. Certificates are reloaded when they change. It returns
// nil if TLS is off.
func clusterTLS(cluster *config.Cluster, stores *certificates) (_ *peer.TLS, err error) {
	if cluster.TLS == nil && cluster.Secrets == nil {
		return nil, nil
	}
	security := &peer.TLS{Optional: cluster.Open}
	if s := cluster.Secrets; s != nil {
		if security.Secrets, err = peer.NewSecrets(slices.Compact([]config.Secret{s.Present, s.Previous}), s.Others); err != nil {
			return nil, err
		}
	}
	if c := cluster.TLS; c != nil {
		store, err := stores.open("the cluster port", c.Options())
		if err != nil {
			return nil, err
		}
		security.AnyHost = c.AnyHost
		security.Current = func() ([]tls.Certificate, *x509.CertPool) {
			now := store.Current()
			return now.Certificates, now.ClientCAs
		}
		if c.Stores != nil {
			security.Admit = c.Stores.Admit
		}
	}
	return security, nil
}
