package api

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/server"
)

// Clients choose their ids, so these bound what is kept of them.
const (
	unservedMax        = 32
	unservedIDBytesMax = 128
)

// Unserved is a request of an API or a version that is not served. Its client sees only a closed
// connection, so the operator has to learn of it here.
type Unserved struct {
	Key, Version   int16
	ClientID, Host string
	Time           time.Time
}

// unserved has the latest such request of each client, oldest first.
type unserved struct {
	mu     sync.Mutex
	latest []Unserved
}

func (u *unserved) note(req *server.Request) {
	id := strings.Clone(req.ClientID[:min(len(req.ClientID), unservedIDBytesMax)])
	next := Unserved{Key: req.Key, Version: req.Version, ClientID: id, Host: req.Conn.IP.String(), Time: req.Received}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.latest = slices.DeleteFunc(u.latest, func(e Unserved) bool { return e.ClientID == id && e.Host == next.Host })
	if len(u.latest) == unservedMax {
		u.latest = slices.Delete(u.latest, 0, 1)
	}
	u.latest = append(u.latest, next)
}

// Unserved lists the latest clients that were refused for an API or a version.
func (h *Handler) Unserved() []Unserved {
	h.unserved.mu.Lock()
	defer h.unserved.mu.Unlock()
	return slices.Clone(h.unserved.latest)
}
