package broker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/chronik/chronik/internal/kafka/extension/nodeinfo"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/platform/retry"
)

// declareBackoff is the pause after the controller was lost while it had the declaration.
const declareBackoff = 100 * time.Millisecond

// startDeclaring declares the settings of this node's file (ADR 52), and then follows the metadata. It is called before the first
// heartbeat, so the controller has the settings before it lets the node serve.
func (b *Broker) startDeclaring(ctx context.Context, running *stages) error {
	if err := b.declareSettings(ctx); err != nil {
		return fmt.Errorf("declare this node's settings: %w", err)
	}
	running.start("declared settings", b.followClusterSettings)
	return nil
}

// mustDeclare reports whether an image could hold this node's settings, and lacks them. A single node does without, unless it
// has declared some as part of a cluster.
func (b *Broker) mustDeclare(image *meta.Image) bool {
	self := image.Brokers.ByID(b.config.NodeID)
	return image.Version >= meta.Version7 && self != nil && self.Incarnation == b.incarnation &&
		(b.config.Cluster != nil || image.Governed()) && !maps.Equal(self.Settings, b.declared)
}

func (b *Broker) declareSettings(ctx context.Context) error {
	for image := b.quorum.Image(); b.mustDeclare(image); image = b.quorum.Image() {
		self := image.Brokers.ByID(b.config.NodeID)
		_, err := b.router.Submit(ctx, controller.DeclareSettings{Node: self.ID, Epoch: self.Epoch, Settings: b.declared})
		if _, refused := errors.AsType[*wire.Error](err); refused || err == nil {
			return err
		}
		if err := retry.Sleep(ctx, declareBackoff); err != nil { // the command is idempotent
			return err
		}
	}
	return nil
}

// followClusterSettings declares the settings once the metadata version allows that, and logs the ones in which the cluster
// overrules this node's file, until ctx ends.
func (b *Broker) followClusterSettings(ctx context.Context) error {
	var logged []string
	for {
		image, err := b.quorum.Await(ctx, func(i *meta.Image) bool { return b.mustDeclare(i) || !slices.Equal(b.overruled(i), logged) })
		if err != nil {
			<-ctx.Done() // if the quorum has stopped, it says why
			return nil   //nolint:nilerr // the node is stopping
		}
		if err := b.declareSettings(ctx); err != nil { // the node has been replaced or removed, and its next heartbeat stops it
			b.logger.Debug("the node's settings are not declared", "error", err)
			<-ctx.Done()
			return nil
		}
		if logged = b.overruled(image); len(logged) > 0 {
			b.logger.Warn("Most brokers have other values of some settings than this node's file; the active controller applies theirs",
				"settings", logged)
		}
	}
}

// overruled returns the settings of this node's file that it would not apply as the active controller.
func (b *Broker) overruled(image *meta.Image) []string {
	names := image.Deviations(b.config.NodeID, settings.OwnedByCluster)
	names = slices.DeleteFunc(names, func(name string) bool { return name == settings.SessionTimeout }) // each node has its own
	return append(names, image.Deviations(b.config.NodeID, settings.OwnedByBrokers)...)
}

// lackedSettings returns the nodes whose files lack a value that they cannot take from the brokers. A dedicated controller needs
// the mirrors' key and an audit log only for mirrors.
func lackedSettings(image *meta.Image) (lacked []nodeinfo.LackedSettings) {
	for _, node := range image.Brokers.Sorted() {
		names := slices.DeleteFunc(image.Deviations(node.ID, settings.NeededByAll), func(name string) bool {
			return node.ControllerOnly() && image.Mirrors.Len() == 0 && (name == settings.MirrorSecretKey || name == settings.AuditDestination)
		})
		if len(names) > 0 {
			lacked = append(lacked, nodeinfo.LackedSettings{Node: int32(node.ID), Names: names})
		}
	}
	return lacked
}
