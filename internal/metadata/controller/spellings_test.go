package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ignoreCase restarts node 2 on a disk that ignores case, or on one that does not.
func (c *cluster) ignoreCase(ignores bool) {
	old := c.image.Brokers.ByID(2)
	r := register(2, old.Incarnation[0]+1)
	r.IgnoresCase, r.Previous = ignores, old.Epoch
	must[RegisteredBroker](c, r)
}

func TestOneDiskThatIgnoresCaseLimitsTheNamesOfTheCluster(t *testing.T) {
	c := softDeletingCluster(t)
	created := func(names ...string) {
		t.Helper()
		for _, name := range names {
			if err := c.create(topicOf(name, 1, 1))[0].Err; err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	created("orders", "pair", "Pair", "__Transaction_State")
	gone := c.deleted("gone", nil)
	c.ignoreCase(true)

	for _, validateOnly := range []bool{true, false} {
		r := must[CreateTopicsResult](c, CreateTopics{ValidateOnly: validateOnly, Topics: []CreateTopic{
			topicOf("Orders", 1, 1), topicOf("NEW", 0, 1), topicOf("new", 1, 1), topicOf("New", 1, 1), topicOf("Pair", 1, 1),
			topicOf("__Consumer_Offsets", 1, 1),
		}}).Topics
		fails(t, r[0].Err, kerr.InvalidTopicException, "topic: orders; the disk of node 2 ignores case")
		fails(t, r[3].Err, kerr.InvalidTopicException, "topic: new;")
		fails(t, r[4].Err, kerr.TopicAlreadyExists, "Pair")
		fails(t, r[5].Err, kerr.InvalidTopicException, "topic: __consumer_offsets;")
	}
	created("__transaction_state", "Gone")
	c.wantRefused(gone, kerr.InvalidTopicException, "topic: Gone;")

	must[MirrorChanged](c, CreateMirror{Mirror: "m"})
	source := MirrorTopic{Name: "ORDERS", Partitions: 1, ReplicationFactor: 1}
	mirrored := must[TopicsMirrored](c, MirrorTopics{Mirror: "m", Topics: []MirrorTopic{source}})
	fails(t, mirrored.Errors[0], kerr.InvalidTopicException, "ignores case")

	c.ignoreCase(false)
	created("Orders")
	must[CreateTopicsResult](c, gone)
}
