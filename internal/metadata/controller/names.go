package controller

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/meta"
)

// topicNameMax is Kafka's limit. A partition's directory adds up to six characters to the topic's name, and file
// systems allow 255.
const topicNameMax = 249

// metadataTopic is the name of the metadata log in Kafka's tools.
const metadataTopic = "__cluster_metadata"

// isInternal reports whether only coordinators may write to a new topic of this name.
func isInternal(name string) bool {
	return name == "__consumer_offsets" || name == "__transaction_state" || name == "__share_group_state" || name == meta.SchemasTopic
}

// ValidTopicName reports whether a name is a valid topic name.
func ValidTopicName(name string) bool { return nameProblem(name) == "" }

func nameProblem(name string) string {
	switch {
	case name == "":
		return "the empty string is not allowed"
	case name == "." || name == "..":
		return "'.' or '..' is not allowed"
	case len(name) > topicNameMax:
		return "the length of the name is longer than the max allowed length 249"
	}
	for i := range len(name) {
		c := name[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		if !letter && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return "it contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
		}
	}
	return ""
}

// checkNewName rejects a name that is invalid or already taken.
func checkNewName(image *meta.Image, name string) *wire.Error {
	if problem := nameProblem(name); problem != "" {
		return wire.Errorf(kerr.InvalidTopicException, "topic name %q is invalid: %s", name, problem)
	}
	if name == metadataTopic {
		return wire.Errorf(kerr.InvalidRequest, "creation of internal topic %s is prohibited", name)
	}
	other := image.Topics.Colliding(name)
	switch {
	case other == nil:
		return nil
	case other.Name == name:
		return wire.Errorf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	return collisionError(name, other.Name)
}

// collisionError is Kafka's error for names that differ only in '.' and '_', which its metrics cannot distinguish.
func collisionError(name, other string) *wire.Error {
	return wire.Errorf(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
}
