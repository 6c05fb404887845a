package site

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/client"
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
	// metadataAge is how soon the client asks again for a leader that has changed.
	metadataAge = 50 * time.Millisecond
)

// Cluster is this cluster, as its active controller sees it.
type Cluster struct {
	Node  model.NodeID
	Image func() *meta.Image
	// AwaitImage returns the newest image once it satisfies until, or ctx ends.
	AwaitImage func(ctx context.Context, until func(*meta.Image) bool) (*meta.Image, error)
	// Newest returns an image with all that is committed.
	Newest func(context.Context) (*meta.Image, error)
	// Submit executes a command, and returns once Image has its effect. It fails if this node is no longer the controller.
	Submit  func(context.Context, controller.Command) (any, error)
	Leaders *fetch.Service
	Groups  *Groups
	// Static has this node's settings.
	Static map[string]string
	// Connect returns the options for a mirror's source.
	Connect func(*meta.Mirror) (client.Options, error)
	// Registry reaches this cluster's schema registry. ConnectRegistry returns what reaches that at a mirror's URL.
	Registry        rest.Transport
	ConnectRegistry func(*meta.Mirror) (rest.Transport, error)
	Logger          *slog.Logger
}

// Mirror is one mirror with a client of its source. Its methods may be called concurrently.
type Mirror struct {
	*Cluster
	Name string
	// Source and Client are clients of the source. Each connects at its first request.
	Source *kgo.Client
	Client *client.Cluster
	// External reaches the registry at the spec's URL, if it has one.
	External rest.Transport
	// Filter is that of the spec with which the Mirror was opened.
	Filter *Filter
	Logger *slog.Logger

	opened *meta.Mirror
}

// Open returns the Mirror for a mirror, which need not exist in the metadata. It opens no connection. If the login cannot
// be used, each request to the source says so: a failover needs no source.
func (c *Cluster) Open(mirror *meta.Mirror) (*Mirror, error) {
	o, unopened := c.Connect(mirror)
	if unopened != nil {
		o = client.Options{Servers: mirror.Spec.Source, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, unopened }}
	}
	m, err := c.OpenWith(mirror, o)
	if err == nil && mirror.Spec.SchemaRegistry != "" {
		var unusable error
		if m.External, unusable = c.ConnectRegistry(mirror); unusable != nil {
			m.External = failing(unusable)
		}
	}
	return m, err
}

// OpenWith is Open with given options.
func (c *Cluster) OpenWith(mirror *meta.Mirror, o client.Options) (*Mirror, error) {
	filter, err := NewFilter(mirror.Spec)
	if err != nil {
		return nil, err
	}
	o.Timeout = requestTimeout
	o.Tuning = append(o.Tuning, kgo.DisableClientMetrics())
	m := &Mirror{Cluster: c, Name: mirror.Name, Filter: filter, Logger: c.Logger.With("mirror", mirror.Name), opened: mirror}
	if m.Client, err = client.New(o); err != nil {
		return nil, wire.Errorf(kerr.InvalidRequest, "--source: %s", err)
	}
	if m.Source, err = kgo.NewClient(append(o.Kafka(), kgo.MetadataMinAge(metadataAge))...); err != nil {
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

// Meta returns the mirror's present metadata or, if there is none, that with which it was opened.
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

// In reports whether a topic, which may be nil, belongs to a mirror and is in one of the phases.
func In(t *meta.Topic, mirror string, phases ...model.MirrorPhase) bool {
	return t != nil && t.MirroredBy(mirror) && slices.Contains(phases, t.Mirror.Phase)
}

// Topics returns the mirror's topics that are in one of the phases, sorted by name.
func (m *Mirror) Topics(phases ...model.MirrorPhase) []*meta.Topic {
	return slices.DeleteFunc(m.Image().Topics.OfMirror(m.Name), func(t *meta.Topic) bool { return !In(t, m.Name, phases...) })
}

// Partitions returns the partitions of topics, in order.
func Partitions(topics []*meta.Topic) (all []model.TopicPartition) {
	for _, t := range topics {
		for p := range t.Partitions {
			all = append(all, model.TopicPartition{Topic: t.Name, Partition: model.Partition(p)})
		}
	}
	return all
}

// Note sets notes of the mirror; an empty value removes one. It submits nothing if they are set already.
func (m *Mirror) Note(ctx context.Context, notes map[string]string) error {
	had, changed := m.Meta().Notes, make(map[string]string)
	for key, value := range notes {
		if had[key] != value {
			changed[key] = value
		}
	}
	if len(changed) == 0 {
		return nil
	}
	_, err := m.Submit(ctx, controller.NoteMirror{Mirror: m.Name, Notes: changed})
	return err
}

// promotedNote begins the key of the note that says that a topic with a name was promoted.
const promotedNote = "promoted/"

// WasPromoted reports whether a topic that no longer exists here had been promoted. It must not be mirrored anew.
func WasPromoted(mirror *meta.Mirror, topic string) bool {
	return mirror.Notes[promotedNote+topic] != ""
}

// AnyPromoted reports whether one of the mirror's topics was promoted, even if it has been deleted since, or the mirror
// was promoted without topics.
func AnyPromoted(mirror *meta.Mirror) bool {
	for key := range mirror.Notes {
		if strings.HasPrefix(key, promotedNote) {
			return true
		}
	}
	return false
}

// SetPhase changes the phase of topics, of all or none. ends, if not nil, has the ends of their logs for a promotion.
func (m *Mirror) SetPhase(ctx context.Context, phase model.MirrorPhase, topics []*meta.Topic, ends Offsets) error {
	command := controller.SetMirrorPhase{Mirror: m.Name, Phase: phase, Topics: make([]controller.PhasedTopic, len(topics))}
	promoted, others := make(map[string]string), make(map[string]string)
	for i, t := range topics {
		if phase == model.MirrorPromoted {
			promoted[promotedNote+t.Name] = "1"
		} else {
			others[promotedNote+t.Name] = ""
		}
		command.Topics[i].ID = t.ID
		for p := 0; ends != nil && p < len(t.Partitions); p++ {
			command.Topics[i].Ends = append(command.Topics[i].Ends, ends[model.TopicPartition{Topic: t.Name, Partition: model.Partition(p)}])
		}
	}
	if phase == model.MirrorPromoted && len(topics) == 0 {
		promoted[promotedNote] = "1"
	}
	if err := m.Note(ctx, promoted); err != nil {
		return err
	}
	if _, err := m.Submit(ctx, command); err != nil {
		return err
	}
	return m.Note(ctx, others)
}

// AlterLogs changes mirrored partitions, whoever leads them, and returns the first refusal.
func (m *Mirror) AlterLogs(ctx context.Context, changes []controller.MirroredLogChange) error {
	if len(changes) == 0 {
		return nil
	}
	result, err := m.Submit(ctx, controller.AlterMirroredLogs{Node: model.NoNode, Changes: changes})
	if err != nil {
		return err
	}
	for _, refusal := range result.(controller.TopicsMirrored).Errors {
		if refusal != nil {
			return refusal
		}
	}
	return nil
}

// ErrResigned is the cause that ends the context of loops and jobs when the node is no longer the controller, or stops.
var ErrResigned = errors.New("this node is not the active controller")

// ErrOtherCluster means that the source's address leads to another cluster than at the mirror's creation.
var ErrOtherCluster = errors.New("another cluster answers at the source's address")

// CheckIdentity returns an ErrOtherCluster unless the description is of the mirror's source.
func (m *Mirror) CheckIdentity(d *Description) error {
	if id := m.Meta().SourceID; id != "" && d.ClusterID != "" && d.ClusterID != id {
		return fmt.Errorf("%w: its id is %.64q, not %.64q; correct the address with chronik mirror update, or fail over", ErrOtherCluster, d.ClusterID, id)
	}
	return nil
}

// DescribeOwn is Describe, but fails unless the mirror's own source answers.
func (m *Mirror) DescribeOwn(ctx context.Context) (*Description, error) {
	d, err := m.Describe(ctx)
	if err != nil {
		return nil, err
	}
	return d, m.CheckIdentity(d)
}
