package console

import (
	"net/http"
	"net/netip"

	"github.com/chronik/chronik/internal/gateway/console/endpoint"
)

func Routes() []endpoint.Route { return routes() }

func (c *Console) SetRoutes(all ...endpoint.Route) {
	c.routes = func() []endpoint.Route { return all }
}

func (c *Console) SetHasHostACLs(has func(string) bool) { c.options.HasHostACLs = has }

func (c *Console) BrowserOf(r *http.Request) (netip.Addr, bool) { return c.browserOf(r) }

func (c *Console) SetClaimedFailuresMax(n int) { c.claimed.FailuresMax = n }
