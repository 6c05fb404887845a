package doctor

import (
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/doctor/host"
)

const (
	day = 24 * time.Hour
	// A certificate is found this long before its end. Short-lived ones are renewed by programs, at
	// two thirds of their life as a rule, so they are found only in their last quarter and tenth.
	expiresSoon, expiresNow = 30 * day, 7 * day
	// Kafka 2.1 has brought these versions. Kafka 4 supports no older clients (KIP-896).
	produceOldest, fetchOldest = 7, 10
)

func checkCertificates(f *Facts, out *findings) {
	eachHost(f, out, func(n *Node, out *findings) { checkValidity(f.Now, n.Host.Certificates, out) })
	for _, n := range f.Nodes {
		if n.HostErr != nil {
			checkValidity(f.Now, n.Certificates, out, n.ID)
		}
	}
}

func checkValidity(now time.Time, all []host.Certificate, out *findings, nodes ...int32) {
	for _, c := range all {
		left, life := c.NotAfter.Sub(now), c.NotAfter.Sub(c.NotBefore)
		status, verb, when := Critical, "expires at", c.NotAfter
		switch {
		case now.Before(c.NotBefore):
			verb, when = "is not valid before", c.NotBefore
		case left <= 0:
			verb = "has expired at"
		case left >= min(expiresSoon, life/4):
			continue
		case left >= min(expiresNow, life/10):
			status = Warning
		}
		finding := Finding{
			Status: status, What: fmt.Sprintf("the certificate %s of %s %s %s", c.Subject, c.Use, verb, when.UTC().Format(time.RFC3339)),
			Meaning:  "No new connection is made with a certificate that is not valid.",
			Remedy:   "Replace its file; chronik reads that without a restart. If chronik-server init has made it:",
			Commands: run("chronik-server init renew"),
		}
		if c.Authority {
			finding.Remedy, finding.Commands = "Replace the authority, and all that it has signed.", run("chronik-server init --help")
		}
		out.add(finding, nodes...)
	}
}

func checkClients(f *Facts, out *findings) {
	eachHost(f, out, func(n *Node, out *findings) {
		var refused, old []string
		for _, u := range n.Host.Unserved {
			if n.Host.Time.Sub(u.Time) <= recent {
				refused = append(refused, fmt.Sprintf("%q at %s (%s v%d)", u.ClientID, u.Host, u.API, u.Version))
			}
		}
		const remedy = "Upgrade the client's library, and take a fixed protocol version out of its settings. No command on the cluster mends this."
		if len(refused) > 0 {
			out.add(Finding{
				Status: Warning, What: "requests that are not served came in the last hour from " + some("client", refused),
				Meaning: "Such a client sees only that its connection is closed, and tries again.", Remedy: remedy,
			})
		}
		older := func(api string, than int16) {
			if v, ok := n.Host.OldestVersions[api]; ok && v < than {
				old = append(old, fmt.Sprintf("%s v%d", api, v))
			}
		}
		older("Produce", produceOldest)
		older("Fetch", fetchOldest)
		if len(old) > 0 {
			out.add(Finding{
				Status: Note, What: "clients have used the " + some("request", old) + ", from before Kafka 2.1",
				Meaning: "They are served, but they cannot write or read records that are compressed with zstd.", Remedy: remedy,
			})
		}
	})
}
