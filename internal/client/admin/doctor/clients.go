package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/client/admin/survey"
)

// These are the Produce and Fetch versions of Kafka 2.1. They brought zstd.
const produceOldest, fetchOldest = 7, 10

// checkClients reports clients that use unsupported or very old API versions.
func checkClients(f *Facts, out *findings) {
	eachHost(f, out, func(n *Node, out *findings) {
		const remedy = "Upgrade the client's library, and remove any fixed protocol version from its settings. " +
			"Nothing on the cluster fixes this."
		refused := make(map[string][]string) // by advice, which may be ""
		for _, u := range n.Host.Unserved {
			if n.Host.Time.Sub(u.Time) <= recent {
				request := strings.TrimSuffix(fmt.Sprintf("%s v%d, %s", u.API, u.Version, u.Software), ", ")
				refused[u.Advice] = append(refused[u.Advice], fmt.Sprintf("%q at %s (%s)", u.ClientID, u.Host, request))
			}
		}
		for _, advice := range slices.Sorted(maps.Keys(refused)) {
			found := Finding{
				Status: Warning, What: "unsupported requests came in the last hour from " + survey.Named("client", refused[advice]),
				Meaning: "Such a client sees only an error code or that its connection is closed, and tries again.", Remedy: remedy,
			}
			if advice != "" {
				found.Remedy = strings.ToUpper(advice[:1]) + advice[1:] + "."
			}
			out.add(found)
		}
		var old []string
		older := func(api string, than int16) {
			if v, ok := n.Host.OldestVersions[api]; ok && v < than {
				old = append(old, fmt.Sprintf("%s v%d", api, v))
			}
		}
		older("Produce", produceOldest)
		older("Fetch", fetchOldest)
		if len(old) > 0 {
			out.add(Finding{
				Status: Note, What: "clients have used the " + survey.Named("request", old) + ", from before Kafka 2.1",
				Meaning: "They are served, but they cannot produce or consume records that are compressed with zstd.", Remedy: remedy,
			})
		}
	})
}
