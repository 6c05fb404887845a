package broker

import (
	"context"

	"github.com/chronik/chronik/internal/mirror"
	"github.com/chronik/chronik/internal/mirror/site"
)

// newMirrors builds the node's mirror service. The coordinators and the table of internal topics must be built first.
func (b *Broker) newMirrors() *mirror.Service {
	createOffsetsTopic := func(ctx context.Context) error { return b.createInternalTopic(ctx, &b.internal[0]) }
	return mirror.New(mirror.Options{
		Relay: b.relay, FreeBytes: b.freeBytesOf, Submit: b.router.Submit, SubmitHere: b.quorum.Submit,
		Groups:   site.NewGroups(b.relay, b.groups, b.shares.states, createOffsetsTopic),
		Registry: b.registry.Transport,
		Static:   b.config.Static, SecretKey: string(b.config.MirrorSecretKey),
		FS: b.fs, Dir: b.dir.Path, Dial: b.dialSource, Logger: b.logger,
	})
}
