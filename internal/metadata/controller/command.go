// Package controller decides changes of the cluster's metadata. A Command and the current image yield records and a
// result. The Supervisor tracks broker liveness, runs leader elections and advances reassignments, by issuing
// commands.
//
// The package is pure: no clock, disk, socket, goroutine or lock. The time and the source of ids are in Env. Commands
// are plain values that can be serialised. Package quorum makes the records durable; this package knows nothing of it.
package controller

import (
	"time"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// Command is a requested change of the metadata.
type Command interface {
	// Name is the command's name in log messages and in the metadata log.
	Name() string
	// Decide returns the records that carry the command out, and the result to return once they are committed. It
	// modifies nothing. The records fit the image, leave it consistent, and are applied atomically. An error is a
	// *wire.Error and rejects the whole command; errors of single items are in the result.
	Decide(image *meta.Image, env Env) (records []meta.Record, result any, err error)
}

// Env is what a decision may look at besides the image.
type Env struct {
	// Node is the active controller, which decides.
	Node model.NodeID
	Now  time.Time
	// Index is the index that the records will have in the metadata log.
	Index uint64
	// NewID generates the ids of topics and tokens, and the seed of meta.Users. They must be unguessable.
	NewID func() model.UUID
	// Settings gives the settings that govern the cluster.
	Settings meta.ClusterSettings
	// UserReplicasMax is the controller's own max.replicas.per.user; 0 means no limit.
	UserReplicasMax int32
	// Grace returns delete.topic.grace.ms. If it is nil, topics are deleted at once.
	Grace func(*meta.Image) time.Duration
	// Voters lists the voters of the metadata quorum.
	Voters []model.NodeID
	// MovedFrom is the controller's registered address, if it has left all registered addresses behind; see forgetAddresses.
	MovedFrom string
	// Verdicts says which replicas are not fit to lead (Supervisor.Verdicts).
	Verdicts Verdicts
}
