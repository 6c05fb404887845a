package localcluster

import (
	"bytes"
	"slices"
	"testing"

	"github.com/chronik/chronik/internal/platform/printable"
)

func TestLinesAreNamed(t *testing.T) {
	var out bytes.Buffer
	s := &screen{lines: &out}
	s.line(2, []byte("x"))
	if want := "node 2 | x\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
	out.Reset()
	s.colors = true
	s.line(1, []byte("x"))
	if want := "\x1b[36mnode 1 | \x1b[0mx\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestEachNodeIsToldOfTheOthers(t *testing.T) {
	p := Plan{Nodes: 3, KafkaPort: 9092, DataDir: "./my data", Arguments: []string{"--override", "a=it's"}}
	want := `chronik-server --node-id 2 --advertised-addr localhost --kafka-port 9093 --data-dir 'my data/node2' --override $'a=it\047s'` +
		` raft-cluster --raft-addr localhost:9193 --bootstrap --peers 1@localhost:9192,3@localhost:9194`
	if got := "chronik-server " + printable.Command("%s", p.arguments(2)); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	p = Plan{Nodes: 1, KafkaPort: 9092, DataDir: "d"}
	if got := p.arguments(1); slices.Contains(got, "--peers") {
		t.Errorf("one node has peers: %q", got)
	}
}
