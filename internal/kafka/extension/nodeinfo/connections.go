package nodeinfo

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"
)

const (
	// ConnectionsMax bounds the connections in one report.
	ConnectionsMax = 10_000
	// FilterBytesMax bounds each text of a ConnectionQuery, so that the question is not too long.
	FilterBytesMax = 256
)

// Connection is a client's open connection to a node. The client chooses ClientID and the software.
type Connection struct {
	Node int32 `json:"node"`
	// Number tells the connections of a node apart.
	Number   int64  `json:"number"`
	ClientID string `json:"client_id"`
	// User is empty while a client has yet to log in. Mechanism is its SASL mechanism, if any.
	User            string         `json:"user"`
	Mechanism       string         `json:"mechanism"`
	Address         netip.AddrPort `json:"address"`
	Listener        string         `json:"listener"`
	SoftwareName    string         `json:"software_name"`
	SoftwareVersion string         `json:"software_version"`
	// Since is when it was opened, and Active when it last got a response.
	Since  int64 `json:"since"`
	Active int64 `json:"active"`
	// These count from Since on. In is towards the node.
	Requests int64 `json:"requests"`
	BytesIn  int64 `json:"bytes_in"`
	BytesOut int64 `json:"bytes_out"`
}

// Software is the name and the version of the client's library, or "".
func (c *Connection) Software() string {
	return strings.TrimSpace(c.SoftwareName + " " + c.SoftwareVersion)
}

// Connections is the answer to a ConnectionQuery.
type Connections struct {
	// Total counts all connections, and Matching those that pass the filters. Listed are the first of these.
	Total    int          `json:"total"`
	Matching int          `json:"matching"`
	Listed   []Connection `json:"listed"`
}

// ConnectionQuery selects connections. The node filters and sorts, so that the answer is small however many there are.
type ConnectionQuery struct {
	// A connection has to contain each of these texts in that field, in any case. Search may be in any of them, or in
	// the address.
	ClientID string `json:"client_id,omitempty"`
	User     string `json:"user,omitempty"`
	Listener string `json:"listener,omitempty"`
	Software string `json:"software,omitempty"`
	Search   string `json:"search,omitempty"`
	// From is the network of the clients, if it is valid.
	From netip.Prefix `json:"from,omitzero"`
	// Sort is one of ConnectionOrders; any other counts as the first.
	Sort    string `json:"sort,omitempty"`
	Reverse bool   `json:"reverse,omitempty"`
	Limit   int    `json:"limit"`
}

// ConnectionOrders lists what connections can be sorted by. Texts ascend; the largest counts and the latest times come first.
func ConnectionOrders() []string {
	return []string{"client-id", "user", "address", "listener", "software", "node", "since", "active", "requests", "in", "out"}
}

// Bound is the most connections that the answer lists.
func (q *ConnectionQuery) Bound() int { return min(max(q.Limit, 0), ConnectionsMax) }

// Select answers the query. It holds at most twice as many connections as it lists.
func (q *ConnectionQuery) Select(all iter.Seq[Connection]) *Connections {
	found, limit, matches := &Connections{Listed: []Connection{}}, q.Bound(), q.filter()
	var last *Connection // of the list, once that has been full
	cut := func() {
		slices.SortFunc(found.Listed, q.compare)
		found.Listed = found.Listed[:min(len(found.Listed), limit)]
	}
	for c := range all {
		found.Total++
		if !matches(c) {
			continue
		}
		found.Matching++
		if limit == 0 || last != nil && q.compare(c, *last) > 0 {
			continue
		}
		found.Listed = append(found.Listed, c)
		if len(found.Listed) == 2*limit {
			cut()
			last = new(found.Listed[limit-1])
		}
	}
	cut()
	return found
}

// Merge joins the answers of several nodes to the query.
func (q *ConnectionQuery) Merge(answers []*Connections) *Connections {
	merged := &Connections{Listed: []Connection{}}
	for _, a := range answers {
		merged.Total, merged.Matching, merged.Listed = merged.Total+a.Total, merged.Matching+a.Matching, append(merged.Listed, a.Listed...)
	}
	slices.SortFunc(merged.Listed, q.compare)
	merged.Listed = merged.Listed[:min(len(merged.Listed), q.Bound())]
	return merged
}

func (q *ConnectionQuery) filter() func(Connection) bool {
	lower := strings.ToLower
	id, user, listener, software, search := lower(q.ClientID), lower(q.User), lower(q.Listener), lower(q.Software), lower(q.Search)
	has := func(field, text string) bool { return text == "" || strings.Contains(lower(field), text) }
	return func(c Connection) bool {
		return has(c.ClientID, id) && has(c.User, user) && has(c.Listener, listener) && (software == "" || has(c.Software(), software)) &&
			(!q.From.IsValid() || q.From.Contains(c.Address.Addr().WithZone(""))) &&
			(has(c.ClientID, search) || has(c.User, search) || has(c.Listener, search) || has(c.Software(), search) ||
				has(c.Address.String(), search))
	}
}

func (q *ConnectionQuery) compare(a, b Connection) (order int) {
	switch q.Sort {
	case "user":
		order = strings.Compare(a.User, b.User)
	case "address":
		order = a.Address.Compare(b.Address)
	case "listener":
		order = strings.Compare(a.Listener, b.Listener)
	case "software":
		order = cmp.Or(strings.Compare(a.SoftwareName, b.SoftwareName), CompareVersions(a.SoftwareVersion, b.SoftwareVersion))
	case "node":
		order = cmp.Compare(a.Node, b.Node)
	case "since":
		order = cmp.Compare(b.Since, a.Since)
	case "active":
		order = cmp.Compare(b.Active, a.Active)
	case "requests":
		order = cmp.Compare(b.Requests, a.Requests)
	case "in":
		order = cmp.Compare(b.BytesIn, a.BytesIn)
	case "out":
		order = cmp.Compare(b.BytesOut, a.BytesOut)
	}
	if order == 0 {
		order = cmp.Or(strings.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Number, b.Number))
	}
	if q.Reverse {
		return -order
	}
	return order
}

// CompareVersions compares part by part, the shorter part first, so that 2.9 comes before 2.10.
func CompareVersions(a, b string) (order int) {
	for order == 0 && a != b {
		var x, y string
		x, a, _ = strings.Cut(a, ".")
		y, b, _ = strings.Cut(b, ".")
		order = cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y))
	}
	return order
}
