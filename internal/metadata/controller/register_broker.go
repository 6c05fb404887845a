package controller

import (
	"net/netip"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// RegisterBroker registers one incarnation of a broker. It ends the leaderships of earlier incarnations, and elects
// the broker where it is the only candidate. A broker takes no role before it has
// applied its registration.
//
// A different or unknown directory id means an emptied disk. The broker is then marked lost in every ISR that contains
// it, but is not removed. Suppose the ISR is {1,2,3} and a record was committed by 1 and 3: if the emptied 3 left the
// ISR, 2 could be elected on its own answer, which is all that {1,2} needs, and the record would be lost.
//
// A registration also migrates metadata that is older than meta.Required, in the same entry of the log. So every image with
// an incarnation's registration has a version under which that incarnation can serve, whatever crashes. Brokers that are down
// do not hold the migration up: they need a release that knows the version when they return.
type RegisterBroker struct {
	Node        model.NodeID
	ClusterID   string // "" if the broker does not know it yet
	Incarnation model.Incarnation
	Directory   model.DirectoryID
	Endpoints   []meta.Endpoint // none for a dedicated controller
	// ClusterAddress is as in meta.Broker.
	ClusterAddress string `json:",omitempty"`
	Rack           string
	// Fenced registers the broker as fenced.
	Fenced bool
	// Previous is the epoch of the node's latest registration as far as the broker knows, or 0. The command replaces
	// only that registration, so a delayed or duplicate command of a dead incarnation cannot replace a later one.
	Previous model.BrokerEpoch
	// Unclean is set if the machine has crashed since the last registered incarnation started, without a clean
	// shutdown of the broker. Writes that were not fsynced are lost.
	Unclean bool
	Relaxed bool // as in meta.Broker
	// Supports is the range of metadata versions under which the incarnation can serve.
	Supports        meta.Range `json:",omitzero"`
	IgnoresCase     bool       `json:",omitzero"` // as in meta.Broker
	UserReplicasMax int32      `json:",omitzero"` // likewise
}

// RegisteredBroker is the result of RegisterBroker.
type RegisteredBroker struct {
	Epoch     model.BrokerEpoch
	ClusterID string
}

// Name implements Command.
func (RegisterBroker) Name() string { return "RegisterBroker" }

// Decide implements Command.
func (c RegisterBroker) Decide(image *meta.Image, env Env) ([]meta.Record, any, error) {
	if err := c.check(image); err != nil {
		return nil, nil, err
	}
	epoch := model.BrokerEpoch(env.Index)
	next := meta.Broker{
		ID: c.Node, Incarnation: c.Incarnation, Epoch: epoch, Directory: c.Directory,
		Endpoints: slices.Clone(c.Endpoints), Rack: c.Rack, Fenced: c.Fenced,
		Relaxed: c.Relaxed, UnsyncedSince: epoch, Supports: c.Supports, ClusterAddress: c.ClusterAddress,
		IgnoresCase: c.IgnoresCase, UserReplicasMax: max(c.UserReplicasMax, 0),
	}
	old := image.Brokers.ByID(c.Node)
	if old != nil {
		switch {
		case old.Incarnation == c.Incarnation:
			// A retry: the first response may have been lost.
			return nil, RegisteredBroker{Epoch: old.Epoch, ClusterID: image.ClusterID}, nil
		case old.Epoch != c.Previous:
			return nil, nil, wire.Errorf(kerr.DuplicateBrokerRegistration,
				"another run of node %d has registered, with epoch %d; if another process has this node.id, give each its own",
				c.Node, old.Epoch)
		}
		// Earlier incarnations may have left records that are not fsynced. That holds until this one has recovered its
		// logs, which its unfencing shows.
		next.UnsyncedSince, next.RelaxedBefore = old.UnsyncedSince, old.Relaxed || old.RelaxedBefore
	}
	records := append(migration(image), c.forgetAddresses(image, env)...)
	if len(records) > 0 {
		var err error
		if image, err = image.After(records, env.Index); err != nil {
			return nil, nil, wire.Errorf(kerr.UnknownServerError, "prepare the registration of node %d: %s", c.Node, err)
		}
	}
	records = append(records, &meta.RegisterBrokerRecord{Broker: next})
	records = append(records, c.partitionChanges(image, old)...)
	return records, RegisteredBroker{Epoch: epoch, ClusterID: image.ClusterID}, nil
}

// migration returns the records that raise the metadata to meta.Required, if it is older.
func migration(image *meta.Image) []meta.Record {
	if !image.Version.NeedsMigration() {
		return nil
	}
	return []meta.Record{&meta.VersionRecord{Version: meta.Required}}
}

func (c RegisterBroker) check(image *meta.Image) error {
	switch version := max(image.Version, meta.Required); {
	case c.Node < 0:
		return wire.Errorf(kerr.InvalidRegistration, "node id %d is negative", c.Node)
	case c.ClusterID != "" && c.ClusterID != image.ClusterID:
		return wire.Errorf(kerr.InconsistentClusterID, "node %d belongs to cluster %s, this is cluster %s",
			c.Node, c.ClusterID, image.ClusterID)
	case c.Incarnation.IsZero() || c.Directory.IsZero():
		return wire.Errorf(kerr.InvalidRegistration, "node %d registers without an incarnation or a directory id", c.Node)
	case !c.Supports.Contains(version):
		return wire.Errorf(kerr.UnsupportedVersion,
			"node %d knows %s, and %s is in force: start a build there that knows it, such as release %s",
			c.Node, c.Supports, version, version.Since())
	case len(c.Endpoints) == 0:
		return c.checkController(image)
	}
	if twice := repeated(c.Endpoints, func(e meta.Endpoint) string { return e.Listener }); len(twice) > 0 {
		return wire.Errorf(kerr.InvalidRegistration, "node %d registers a listener twice", c.Node)
	}
	invalid := func(p netip.Prefix) bool { return !p.IsValid() || p.Addr().Is4In6() }
	if slices.ContainsFunc(c.Endpoints, func(e meta.Endpoint) bool { return slices.ContainsFunc(e.Candidates, invalid) }) {
		return wire.Errorf(kerr.InvalidRegistration, "node %d registers an invalid address", c.Node)
	}
	return nil
}

// checkController admits a node without listeners. Its replicas would be out of the clients' reach, so it must have none.
func (c RegisterBroker) checkController(image *meta.Image) error {
	if c.ClusterAddress == "" {
		return wire.Errorf(kerr.InvalidRegistration, "node %d registers without a listener", c.Node)
	}
	if count, example := replicasOn(image, c.Node); count > 0 {
		return wire.Errorf(kerr.InvalidRegistration,
			"node %d cannot be a dedicated controller, since it has replicas of %d partitions, %s among them: start it with "+
				"process.roles=broker,controller and its listeners; to make it one later, run chronik node drain %[1]d first",
			c.Node, count, example)
	}
	return nil
}
