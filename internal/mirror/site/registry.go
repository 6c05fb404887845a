package site

import (
	"context"

	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/schema/rest"
)

// SourceRegistry says where the source's schemas are, by the spec with which the Mirror was opened.
func (m *Mirror) SourceRegistry() schemacopy.From {
	switch spec := m.opened.Spec; {
	case spec.SchemaRegistry != "":
		return schemacopy.From{Registry: m.External}
	case spec.SchemaTopic != "":
		return schemacopy.From{Cluster: m.Client, Topic: spec.SchemaTopic}
	}
	return schemacopy.From{Registry: schemacopy.OfCluster(m.Source), OnlyExport: true}
}

// failing returns a transport whose requests all fail.
func failing(err error) rest.Transport {
	return func(context.Context, rest.Request) (rest.Response, error) { return rest.Response{}, err }
}
