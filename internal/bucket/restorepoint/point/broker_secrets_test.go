package point

import (
	"maps"
	"testing"

	"github.com/chronik/chronik/internal/metadata/meta"
)

func TestPointHasNoSecretSettingsOfBrokers(t *testing.T) {
	node := meta.Resource{Type: meta.BrokerResource, Name: "1"}
	p := emptyPoint(t, 1, &meta.ConfigRecord{Resource: node, Name: "max.connections", Value: "5"},
		&meta.ConfigRecord{Resource: node, Name: "listener.name.a.ssl.keystore.password", Value: "sesame"},
		&meta.ConfigRecord{Resource: node, Name: "of.a.later.release", Value: "sesame"})
	data, err := p.Encode("")
	must(t, err)
	read, err := Decode(p.Key, data)
	must(t, err)
	if got := read.Image.Configs.Of(node); !maps.Equal(got, map[string]string{"max.connections": "5"}) || len(p.Image.Configs.Of(node)) != 3 {
		t.Errorf("the point has %v, and the node's image %v", got, p.Image.Configs.Of(node))
	}
}
