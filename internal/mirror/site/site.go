package site

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/mirror/fetch"
	"github.com/chronik/chronik/internal/schema/rest"
)

const (
	// requestTimeout bounds a request to the source, with its retries.
	requestTimeout = 10 * time.Second
	// metadataAge is the minimum time between the client's metadata refreshes. It is short, so that a new leader is
	// found quickly.
	metadataAge = 50 * time.Millisecond
)

// Cluster gives the active controller's loops and jobs access to this cluster.
type Cluster struct {
	Node  model.NodeID
	Image func() *meta.Image
	// AwaitImage returns the newest image once it satisfies until, or ctx ends.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// Newest returns an image that includes all committed metadata.
	Newest func(context.Context) (*meta.Image, error)
	// Submit executes a command, and returns once Image has its effect. It fails if this node is no longer the controller.
	Submit  func(context.Context, controller.Command) (any, error)
	Leaders *fetch.Service
	// Shorten is tiering.Copier.Shorten. It returns nil without an object store.
	Shorten func(context.Context, *meta.Image, *meta.Topic, model.Partition, model.Offset) (*model.RemoteLog, error)
	Groups  *Groups
	Audit   Auditor
	// Governing gives the settings that govern this cluster.
	Governing meta.ClusterSettings
	// Connect returns the options for a mirror's source.
	Connect func(*meta.Mirror) (client.Options, error)
	// Registry is the transport to this cluster's schema registry.
	Registry rest.Transport
	// ConnectRegistry returns the transport to the schema registry at the URL in a mirror's spec.
	ConnectRegistry func(*meta.Mirror) (rest.Transport, error)
	Logger          *slog.Logger
}

// Mirror is an open handle of one mirror, with access to both this cluster and the source. Its methods may be called
// concurrently.
type Mirror struct {
	*Cluster
	Name string
	// Source and Client are clients of the source. Each connects at its first request.
	Source *kgo.Client
	Client *client.Cluster
	// External is the transport to the source's schema registry. It is nil unless the spec has a registry URL.
	External rest.Transport
	// Filter has the patterns of the spec with which the Mirror was opened.
	Filter *Filter
	Logger *slog.Logger

	opened *meta.Mirror
	recent *recent
}

// Open returns a handle that uses the mirror's stored credentials. The mirror need not exist in the metadata, and no
// connection is opened yet. Unusable credentials fail each request to the source instead of Open, because a failover
// must work without the source.
func (c *Cluster) Open(mirror *meta.Mirror) (*Mirror, error) {
	o, loginErr := c.Connect(mirror)
	if loginErr != nil {
		o = client.Options{Servers: mirror.Spec.Source, Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, loginErr
		}}
	}
	m, err := c.OpenWith(mirror, o)
	if err == nil && mirror.Spec.SchemaRegistry != "" {
		var failure error
		if m.External, failure = c.ConnectRegistry(mirror); failure != nil {
			m.External = func(context.Context, rest.Request) (rest.Response, error) { return rest.Response{}, failure }
		}
	}
	return m, err
}

// OpenWith returns a handle that connects to the source with the given client options. It leaves External unset.
func (c *Cluster) OpenWith(mirror *meta.Mirror, o client.Options) (*Mirror, error) {
	filter, err := NewFilter(mirror.Spec)
	if err != nil {
		return nil, err
	}
	o.Timeout = requestTimeout
	o.Tuning = append(o.Tuning, kgo.DisableClientMetrics())
	m := &Mirror{Cluster: c, Name: mirror.Name, Filter: filter, Logger: c.Logger.With("mirror", mirror.Name), opened: mirror}
	m.recent = newRecent()
	if m.Client, err = client.New(o); err != nil {
		return nil, wire.Errorf(kerr.InvalidRequest, "--source: %s", err)
	}
	if m.Source, err = kgo.NewClient(append(o.Kafka(), kgo.MetadataMinAge(metadataAge), kgo.WithHooks(m.recent))...); err != nil {
		m.Client.Close()
		return nil, err
	}
	return m, nil
}

// Close closes the connections to the source.
func (m *Mirror) Close() {
	m.Source.Close()
	m.Client.Close()
}

// Meta returns the mirror's current metadata. If the mirror does not exist, it returns the metadata that was passed to
// Open.
func (m *Mirror) Meta() *meta.Mirror {
	if mirror := m.Image().Mirrors.ByName(m.Name); mirror != nil {
		return mirror
	}
	return m.opened
}

// Opened returns the metadata with which the Mirror was opened.
func (m *Mirror) Opened() *meta.Mirror { return m.opened }

// Interval is how often group offsets are copied and a checkpoint is taken.
func (m *Mirror) Interval() time.Duration {
	if ms := m.Meta().Spec.IntervalMs; ms > 0 {
		return time.Duration(ms) * time.Millisecond
	}
	return time.Second
}

// ErrResigned is the cause that ends the context of loops and jobs when the node is no longer the controller, or stops.
var ErrResigned = errors.New("this node is not the active controller")

// ErrOtherCluster means that the source's address leads to another cluster than at the mirror's creation.
var ErrOtherCluster = errors.New("another cluster answers at the source's address")

// DescribeOwn requests the source's metadata, and returns ErrOtherCluster if the responding cluster is not the one for
// which the mirror was created.
func (m *Mirror) DescribeOwn(ctx context.Context) (*Description, error) {
	d, err := m.Describe(ctx)
	if id := m.Meta().SourceID; err == nil && id != "" && d.ClusterID != "" && d.ClusterID != id {
		err = fmt.Errorf("%w: its id is %.64q, not %.64q; correct the address with chronik mirror update, or fail over",
			ErrOtherCluster, d.ClusterID, id)
	}
	return d, err
}

// LogOutcome logs that copying something begins to fail, or works again.
func (m *Mirror) LogOutcome(what string, before, now error) {
	if now != nil && before == nil {
		m.Logger.Warn("A mirror cannot follow its source, and keeps trying", "what", what, "error", now)
	} else if now == nil && before != nil {
		m.Logger.Info("A mirror follows its source again", "what", what)
	}
}

// SourceRegistry returns where to read the source's schemas: from a registry's URL, from a topic, or from the built-in
// registry of a chronik source. It uses the spec with which the Mirror was opened.
func (m *Mirror) SourceRegistry() schemacopy.From {
	switch spec := m.opened.Spec; {
	case spec.SchemaRegistry != "":
		return schemacopy.From{Registry: m.External, Partial: true}
	case spec.SchemaTopic != "":
		return schemacopy.From{Cluster: m.Client, Topic: spec.SchemaTopic}
	}
	return schemacopy.From{Registry: schemacopy.OfCluster(m.Source), OnlyExport: true, Partial: true}
}

// Filter says which of the source's topics and groups a mirror copies.
type Filter struct{ topics, excludedTopics, groups, excludedGroups []*regexp.Regexp }

// NewFilter compiles a spec's patterns.
func NewFilter(spec model.MirrorSpec) (*Filter, error) {
	f := new(Filter)
	for _, list := range []struct {
		flag     string
		patterns []string
		into     *[]*regexp.Regexp
	}{
		{"--topics", spec.Topics, &f.topics}, {"--exclude-topics", spec.ExcludedTopics, &f.excludedTopics},
		{"--groups", spec.Groups, &f.groups}, {"--exclude-groups", spec.ExcludedGroups, &f.excludedGroups},
	} {
		for _, pattern := range list.patterns {
			compiled, err := regexp.Compile(pattern) // alone, so that it cannot close the parenthesis below
			if err == nil {
				compiled, err = regexp.Compile("^(?:" + pattern + ")$")
			}
			if err != nil {
				return nil, wire.Errorf(kerr.InvalidRequest, "%s takes regular expressions, such as 'orders.*': %.200s",
					list.flag, err)
			}
			*list.into = append(*list.into, compiled)
		}
	}
	return f, nil
}

// internalTopics belong to the source's brokers, although not every source marks them as internal.
var internalTopics = []string{
	"__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata", "__amazon_msk_canary",
}

// Topic reports whether a topic is copied. Internal topics never are.
func (f *Filter) Topic(t Topic) bool {
	return !t.Internal && !slices.Contains(internalTopics, t.Name) && selects(f.topics, f.excludedTopics, t.Name)
}

// Group reports whether a group's offsets are copied.
func (f *Filter) Group(id string) bool { return selects(f.groups, f.excludedGroups, id) }

func selects(included, excluded []*regexp.Regexp, name string) bool {
	matches := func(r *regexp.Regexp) bool { return r.MatchString(name) }
	isIncluded := len(included) == 0 || slices.ContainsFunc(included, matches)
	return isIncluded && !slices.ContainsFunc(excluded, matches)
}
