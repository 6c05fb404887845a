package httpapi

import (
	"net/http"

	"github.com/chronik/chronik/internal/node/httpserver"
	"github.com/chronik/chronik/internal/schema/rest"
)

// refuseWebPages refuses what a page makes a browser send, which may have the browser's password or certificate, or reach
// a port that needs none. Browsers name the origin of every request that can change something, also after DNS rebinding,
// and this listener has no page of its own. A person may still open a URL.
func refuseWebPages(r *http.Request) error {
	site := r.Header.Get("Sec-Fetch-Site")
	embedded := site != "" && site != "none" && r.Header.Get("Sec-Fetch-Dest") != "document"
	if embedded || r.Header.Get("Origin") != "" {
		return rest.Errorf(rest.Forbidden, "Requests from web pages are refused. Send it from a server, without the header Origin.")
	}
	return nil
}

// refuseForeignHost keeps a page from reading through DNS rebinding, at a port on loopback that needs no login.
func refuseForeignHost(r *http.Request) error {
	host := httpserver.ForeignHost(r, nil)
	if host == "" {
		return nil
	}
	return rest.Errorf(rest.Forbidden, "http.addr is on loopback, so it does not answer for the host %.100q without a login. "+
		"Use localhost, or have the proxy send that as Host.", host)
}

// refuseOthers refuses a service that the port does not have.
func (p Port) refuseOthers(service int) error {
	asked := Schemas
	if service == forRecords {
		asked = Records
	}
	if p.Only == "" || p.Only == asked {
		return nil
	}
	return rest.Errorf(http.StatusNotFound, "This port serves only %s. For %[2]s, use an address of http.addr that serves them, "+
		"or add one as %[2]s://host:port.", p.Only, asked)
}
