package controller

import (
	"maps"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// DeclareSettings stores the settings of a node's file, from which the cluster's values follow (meta.ClusterSettings). A node sends it
// between its registration and its first heartbeat, and when the metadata version is raised to meta.Version7.
type DeclareSettings struct {
	Node     model.NodeID
	Epoch    model.BrokerEpoch
	Settings map[string]string // as settings.Declare returns them
}

// Name implements Command.
func (DeclareSettings) Name() string { return "DeclareSettings" }

// Decide implements Command.
func (c DeclareSettings) Decide(image *meta.Image, _ Env) ([]meta.Record, any, error) {
	switch b := image.Brokers.ByID(c.Node); {
	case b == nil || b.Epoch != c.Epoch:
		return nil, nil, wire.Errorf(kerr.StaleBrokerEpoch, "node %d is not registered with epoch %d", c.Node, c.Epoch)
	case image.Version < meta.Version7:
		return nil, nil, wire.Errorf(kerr.UnsupportedVersion, "%s", &meta.VersionNeededError{Needed: meta.Version7, InForce: image.Version})
	case len(c.Settings) == 0:
		return nil, nil, wire.Errorf(kerr.InvalidRequest, "node %d declares no settings", c.Node)
	case maps.Equal(b.Settings, c.Settings):
		return nil, BrokerChanged{}, nil
	}
	return []meta.Record{&meta.BrokerSettingsRecord{ID: c.Node, Settings: maps.Clone(c.Settings)}}, BrokerChanged{}, nil
}

// followSettings replaces the timeouts of the controller's own file by those of the cluster.
func (s *Supervisor) followSettings(now time.Time) {
	if !s.image.Governed() {
		return
	}
	cluster := s.local.Settings.In(s.image)
	s.timing.Session = settings.Milliseconds(cluster.Integer(settings.SessionTimeout))
	if prefer := cluster.PreferAfter(); prefer != s.timing.Prefer {
		s.timing.Prefer, s.preferAt = prefer, time.Time{}
		if prefer > 0 {
			s.preferBy(now.Add(prefer))
		}
	}
}

// sessionOf returns a node's session timeout: the one that it has declared, or else the cluster's. It is no shorter than told, by which
// the node paces its heartbeats (Heartbeat.Session).
func (s *Supervisor) sessionOf(node model.NodeID, told time.Duration) time.Duration {
	if ms, err := strconv.ParseInt(s.image.Brokers.ByID(node).Settings[settings.SessionTimeout], 10, 32); err == nil {
		return max(told, settings.Milliseconds(ms))
	}
	return max(told, s.timing.Session)
}
