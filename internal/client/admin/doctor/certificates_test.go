package doctor

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chronik/chronik/internal/client/admin/survey"
	"github.com/chronik/chronik/internal/platform/host"
)

const day = 24 * time.Hour

func TestCertificatesAreFoundWhereverTheyShow(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	f := func(n Node, status Status, want string) {
		t.Helper()
		var found findings
		n.Node = cmp.Or(n.Node, new(survey.Node))
		checkCertificates(&Facts{Now: now, Nodes: []Node{n}}, &found)
		if len(found) == 0 || found[len(found)-1].Status != status || !strings.Contains(found[len(found)-1].What, want) {
			t.Errorf("%+v, want %s", found, want)
		}
	}
	expired := fmt.Errorf("no handshake: %w", x509.CertificateInvalidError{Reason: x509.Expired, Cert: &x509.Certificate{NotAfter: now.Add(-day)}})
	f(Node{Node: &survey.Node{Err: expired}, HostErr: errors.New("not reached")}, Critical, "of the listener has expired")
	for _, facts := range []Facts{{Now: now, Err: expired}, {Now: now, State: new(survey.State), Nodes: []Node{{Node: &survey.Node{Err: expired}}}}} {
		var found findings
		checkAddresses(&facts, &found)
		if len(found) != 1 || !slices.Equal(found[0].Commands, run("chronik-server init renew")) {
			t.Errorf("the address is blamed: %+v", found)
		}
	}
	f(Node{HostErr: expired}, Critical, "of the admin listener has expired")
	f(Node{Host: host.Page{Certificates: []host.Certificate{{Authority: true, Optional: true, NotAfter: now.Add(day)}}}}, Warning, "expires at")
}
