package broker

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/node/config"
	"github.com/chronik/chronik/internal/node/server"
	"github.com/chronik/chronik/internal/platform/errno"
)

// listenFunc opens a listener at host:port.
type listenFunc func(ctx context.Context, address string) (net.Listener, error)

// orTCP returns f, or, if that is nil, a function that opens TCP listeners with lc.
func (f listenFunc) orTCP(lc net.ListenConfig) listenFunc {
	if f != nil {
		return f
	}
	return listenTCP(lc)
}

func listenTCP(lc net.ListenConfig) listenFunc {
	return func(ctx context.Context, address string) (net.Listener, error) { return lc.Listen(ctx, "tcp", address) }
}

// bindAll opens every address of every listener. secured holds the TLS configurations by listener name.
func bindAll(
	ctx context.Context, listeners []config.Listener, secured map[string]*tls.Config, listen listenFunc,
) (bound []server.Listen, err error) {
	defer func() {
		if err != nil {
			for _, b := range bound {
				err = errors.Join(err, b.Listener.Close())
			}
		}
	}()
	for _, l := range listeners {
		opened, err := bindEach(ctx, l.Binds, listen, "listener "+l.Name, "--kafka-port or listeners")
		for _, nl := range opened {
			bound = append(bound, server.Listen{
				Name: l.Name, Address: nl.Addr().String(), Protocol: l.Protocol, TLS: secured[l.Name], Proxies: l.Proxies, Listener: nl,
			})
		}
		if err != nil {
			return bound, err
		}
	}
	return bound, nil
}

// bindEach opens the addresses of one listener. The first must open; the others (::1 besides 127.0.0.1) are opened on
// the same port if the machine has them. With an error it returns those that are open.
func bindEach(ctx context.Context, binds []string, listen listenFunc, who, setting string) (opened []net.Listener, _ error) {
	port := ""
	for i, address := range binds {
		if i > 0 {
			host, _, err := net.SplitHostPort(address)
			if err != nil {
				return opened, fmt.Errorf("%s: %q is not host:port: %w", who, address, err)
			}
			address = net.JoinHostPort(host, port)
		}
		nl, err := listen(ctx, address)
		if i > 0 && (errno.Is(err, syscall.EADDRNOTAVAIL) || errno.Is(err, syscall.EAFNOSUPPORT)) {
			continue // this machine has no such address
		}
		if err != nil {
			return opened, addressError(who, address, err, setting)
		}
		if i == 0 {
			_, port, _ = net.SplitHostPort(nl.Addr().String())
		}
		opened = append(opened, nl)
	}
	return opened, nil
}

// loadListenerTLS loads the certificates of the TLS listeners, and returns their configurations by listener name. A node
// with data goes on without stores that do not open, because its dynamic settings may have others: see startDynamic.
func (b *Broker) loadListenerTLS() (map[string]*tls.Config, error) {
	all := make(map[string]*tls.Config)
	for _, l := range b.config.Listeners {
		if l.TLS == nil {
			continue
		}
		store, failure := b.certificates.openListener(*l.TLS)
		if failure != nil {
			if hasData, err := datadir.HasClusterID(b.fs, b.config.DataDir); err != nil || !hasData {
				return nil, failure
			}
			b.logger.Warn("The configured stores do not open; the node stops unless its dynamic settings have others", "error", failure)
		}
		all[l.Name] = store.Config()
	}
	return all, nil
}

// addressError names the setting to change, and leaves out Go's operation: this sentence is all that an operator
// sees if a port is in use.
func addressError(who, address string, err error, setting string) error {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		err = op.Err
	}
	return fmt.Errorf("%s cannot listen on %s: %w; choose another address with %s", who, address, err, setting)
}

// listenConfig applies socket.send.buffer.bytes and socket.receive.buffer.bytes,
// which accepted connections inherit; -1 leaves them to the system. So does an error, since the sizes only tune the throughput.
func listenConfig(s config.Sockets) net.ListenConfig {
	return net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		return conn.Control(func(fd uintptr) {
			if s.SendBufferBytes > 0 {
				_ = syscall.SetsockoptInt(socket(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF, s.SendBufferBytes)
			}
			if s.ReceiveBufferBytes > 0 {
				_ = syscall.SetsockoptInt(socket(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, s.ReceiveBufferBytes)
			}
		})
	}}
}
