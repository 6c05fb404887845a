package brokertest

import (
	"testing"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/kafka/model"
)

// mirrorIntervalMs is the interval of mirrors in tests, which wait for it.
const mirrorIntervalMs = 20

// Mirrors returns a client for the mirrors of the cluster at an address. It is closed with the test.
func Mirrors(t testing.TB, addrs ...string) mirrors.Client {
	t.Helper()
	cluster, err := client.New(client.Options{Servers: addrs})
	must(t, err)
	AtEnd(t, cluster.Close)
	return mirrors.Client{Cluster: cluster}
}

// Mirror creates a mirror of another cluster, which has its topics when this returns. The spec's source and interval may
// be left out.
func (b *Broker) Mirror(name string, source *Broker, spec model.MirrorSpec) mirrors.Client {
	b.T.Helper()
	if spec.Source == nil {
		spec.Source = []string{source.Addr}
	}
	if spec.IntervalMs == 0 {
		spec.IntervalMs = mirrorIntervalMs
	}
	mirrors := Mirrors(b.T, b.Addr)
	_, err := mirrors.Create(Context(b.T), name, mirrorjob.Create{Spec: spec}, nil)
	must(b.T, err)
	return mirrors
}
