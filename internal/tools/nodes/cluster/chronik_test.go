package cluster

import "testing"

func TestChronikCommandLines(t *testing.T) {
	voters := []Spec{
		{ID: 1, Host: "a", Inside: []string{"nsenter", "-n"}, Port: 1, ClusterPort: 2, DataDir: "d"},
		{ID: 2, Port: 3, ClusterPort: 4},
	}
	Connect(voters)
	for _, test := range []struct {
		spec Spec
		want string
	}{
		{Spec{ID: 1, Port: 1, DataDir: "d", Settings: []string{"a=b"}}, "server -x --kafka-port 1 --data-dir d -o a=b"},
		{Spec{ID: 4, Port: 1, DataDir: "d", Flags: []string{"-y"}}, "server -x --node-id 4 --kafka-port 1 --data-dir d -y"},
		{voters[0], "nsenter -n server -x --node-id 1 --advertised-addr a --kafka-port 1 --data-dir d " +
			"raft-cluster --raft-addr a:2 --peers 2@localhost:4 --bootstrap"},
	} {
		n := ChronikNode("server", test.spec)
		n.Configure("-x")
		if got := n.CommandLine(); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
