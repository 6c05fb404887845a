package server

import (
	"errors"
	"net"
	"net/netip"
	"time"
)

// Forward gives the connection the address of the client for which a trusted gateway has opened it. The limits by
// address then apply to that address. The port stays, since it tells connections apart. Only Start may call it, and
// must return its error.
func (r *Request) Forward(client netip.Addr) error {
	c := r.conn
	if client == c.ip {
		return nil
	}
	if !c.server.changeAddress(c, client) {
		return &endError{RefusedPerIP, errors.New(client.String() + " has too many connections (max.connections.per.ip)")}
	}
	info := *c.info
	gateway, _ := netip.ParseAddrPort(info.Remote.String()) // without one, the port is 0
	info.IP, info.Remote = client, net.TCPAddrFromAddrPort(netip.AddrPortFrom(client, gateway.Port()))
	c.info = &info
	if end := c.throttleCreation(); end != nil {
		return end
	}
	return nil
}

// changeAddress counts a connection for another address, unless that one has too many. It has to be admitted again.
func (s *Server) changeAddress(c *conn, to netip.Addr) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ok, _ := s.hasRoomLocked(scope{ip: to}, c.listener); !ok || !c.counted {
		return false
	}
	s.uncountLocked(c)
	c.ip, c.hasUser, c.registered = to, false, time.Now()
	s.countLocked(c)
	return true
}
