package telemetry

import (
	"fmt"
	"hash/crc32"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
)

const (
	// intervalMax is the interval of a client that no subscription gives a shorter one.
	intervalMax = 5 * time.Minute
	allMetrics  = "*"
)

// InstanceID identifies a client for its lifetime.
type InstanceID = model.UUID

// Client is who sends a request.
type Client struct {
	Instance                      InstanceID
	User, ID                      string
	SoftwareName, SoftwareVersion string
	Address                       netip.AddrPort
	// StarIsPrefix says that the client takes * for a prefix, and the empty prefix for all metrics.
	StarIsPrefix bool
	// Disconnected is closed when the request's connection has ended.
	Disconnected <-chan struct{}
}

// cleaned returns the client with its texts as labels.
func (c Client) cleaned() Client {
	c.User, c.ID, c.SoftwareName, c.SoftwareVersion = label(c.User), label(c.ID), label(c.SoftwareName), label(c.SoftwareVersion)
	return c
}

// Subscription is what all subscriptions that match a client ask of it.
type Subscription struct {
	ID       int32
	Metrics  []string // prefixes of names, sorted
	Interval time.Duration
}

func (s *Subscription) wants(name string) bool {
	return slices.ContainsFunc(s.Metrics, func(prefix string) bool { return prefix == allMetrics || strings.HasPrefix(name, prefix) })
}

// rules are the parsed subscriptions of one state of the metadata. They are immutable.
type rules struct {
	of  *meta.Subscriptions
	all []settings.SubscriptionValues
	// generation counts the changes of subscriptions that this node has seen.
	generation int
}

func parseRules(of *meta.Subscriptions, generation int) *rules {
	r := &rules{of: of, generation: generation}
	if of == nil {
		return r
	}
	for _, stored := range of.ByName {
		if v, err := settings.ParseSubscription(stored); err == nil { // or else it is of another release
			r.all = append(r.all, v)
		}
	}
	return r
}

func (r *rules) subscriptionOf(c *Client) Subscription {
	selected := [settings.SelectorsEnd]string{
		settings.ClientID: c.ID, settings.ClientInstanceID: c.Instance.String(),
		settings.ClientSoftwareName: c.SoftwareName, settings.ClientSoftwareVersion: c.SoftwareVersion,
		settings.ClientSourceAddress: c.Address.Addr().String(), settings.ClientSourcePort: strconv.Itoa(int(c.Address.Port())),
	}
	s := Subscription{Interval: intervalMax}
	for i := range r.all {
		if v := &r.all[i]; matches(v, &selected) {
			s.Metrics, s.Interval = append(s.Metrics, v.Metrics...), min(s.Interval, v.Interval)
		}
	}
	slices.Sort(s.Metrics)
	s.Metrics = slices.Compact(s.Metrics)
	if slices.Contains(s.Metrics, allMetrics) {
		s.Metrics = []string{allMetrics}
		if c.StarIsPrefix {
			s.Metrics[0] = ""
		}
	}
	s.ID = int32(crc32.ChecksumIEEE(fmt.Appendf(nil, "%x %d %q", c.Instance[:], s.Interval, s.Metrics)))
	return s
}

func matches(v *settings.SubscriptionValues, selected *[settings.SelectorsEnd]string) bool {
	for selector, expression := range v.Match {
		if expression != nil && !expression.MatchString(selected[selector]) {
			return false
		}
	}
	return true
}
