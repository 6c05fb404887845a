package broker

import (
	"context"
	"crypto/tls"
	"maps"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/mirror"
	"github.com/chronik/chronik/internal/mirror/check"
	"github.com/chronik/chronik/internal/mirror/site"
	"github.com/chronik/chronik/internal/mirror/source"
	"github.com/chronik/chronik/internal/node/api"
	"github.com/chronik/chronik/internal/node/metrics"
	"github.com/chronik/chronik/internal/security/sasl"
)

// newMirrors builds the node's mirror service. The coordinators must be built first.
func (b *Broker) newMirrors() *mirror.Service {
	createOffsetsTopic := func(ctx context.Context) error {
		return b.createInternalTopic(ctx, new(b.offsetsTopic(b.settings.In(b.quorum.Image()))))
	}
	return mirror.New(mirror.Options{
		Relay: b.relay, FreeBytes: b.freeBytesOf, Submit: b.router.Submit, SubmitHere: b.quorum.Submit,
		Groups:   site.NewGroups(b.relay, b.groups, b.shares.states, createOffsetsTopic),
		Registry: b.registry.Transport,
		Settings: b.settings, SecretKey: string(b.config.MirrorSecretKey),
		Allowed: source.Allowed{TokenURLs: b.config.MirrorTokenURLs, RegistryURLs: b.config.MirrorRegistryURLs},
		Audit:   api.MirrorAuditor{Handler: func() *api.Handler { return b.handler }}, Logins: b.logins,
		FS: b.fs, Dir: b.dir.Path, Dial: b.dialSource, Logger: b.logger,
	})
}

// logins says which users this node's listeners can authenticate.
func (b *Broker) logins() (all check.Logins) {
	if told := b.brokerLogins.Load(); told != nil {
		return *told
	}
	all.Claims = b.config.Authorizer != nil && b.config.Authorizer.ReadsClaims
	for _, l := range b.config.Listeners {
		if l.SASL == nil {
			certificates := l.TLS != nil && l.TLS.ClientAuth != tls.NoClientCert
			all.Anonymous = all.Anonymous || !certificates || l.TLS.ClientAuth != tls.RequireAndVerifyClientCert
			all.Subjects = all.Subjects || certificates
			all.AnyName = all.AnyName || (certificates && l.MappingRules != nil)
			continue
		}
		for _, mechanism := range b.authenticators[l.Name].Mechanisms() {
			switch {
			case mechanism == sasl.Plain:
				all.Plain = slices.AppendSeq(all.Plain, maps.Keys(l.SASL.Plain))
			case strings.HasPrefix(mechanism, "SCRAM-"):
				all.SCRAM = true
			default:
				all.AnyName = true
			}
		}
	}
	return all
}

// mirrorMetrics collects the metrics of the mirrored partitions that this node leads and, on the active controller,
// those of each mirror as a whole.
func (b *Broker) mirrorMetrics() metrics.Mirrors {
	if image := b.quorum.Image(); image == nil || image.Mirrors.Len() == 0 {
		return metrics.Mirrors{}
	}
	return metrics.Mirrors{Led: b.mirrors.Leaders.Local(), Watched: b.mirrors.Statuses()}
}
