package site

import (
	"context"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema/rest"
)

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

// failingTransport returns a transport whose requests all fail.
func failingTransport(err error) rest.Transport {
	return func(context.Context, rest.Request) (rest.Response, error) { return rest.Response{}, err }
}
