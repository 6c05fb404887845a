package source

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/schema/rest"
)

// Allowed has the URLs that a node's settings let mirrors call. No redirect is followed, so no other URL is reached.
type Allowed struct {
	// TokenURLs is org.apache.kafka.sasl.oauthbearer.allowed.urls. As in Kafka, an entry must match exactly, and an empty
	// list allows nothing.
	TokenURLs []string
	// RegistryURLs is mirror.schema.registry.allowed.urls. It allows all if it is nil, and nothing if it is empty.
	RegistryURLs []string
}

// CheckLogin fails if a login names a token endpoint that is not allowed.
func (a Allowed) CheckLogin(login mirrorjob.Login) error {
	if endpoint := login.TokenURL(); endpoint != "" && !slices.Contains(a.TokenURLs, endpoint) {
		return fmt.Errorf("the token endpoint %.200q is not allowed: add its exact URL to "+
			"org.apache.kafka.sasl.oauthbearer.allowed.urls on all nodes", login.TokenURLToShow())
	}
	return nil
}

// CheckRegistry fails if one of a schema registry's URLs, which are separated by commas, is not allowed.
func (a Allowed) CheckRegistry(addresses string) error {
	for address := range strings.SplitSeq(addresses, ",") {
		address = strings.TrimSuffix(strings.TrimSpace(address), "/")
		if a.RegistryURLs != nil && !slices.Contains(a.RegistryURLs, address) && !slices.Contains(a.RegistryURLs, address+"/") {
			return fmt.Errorf("%.200q is not allowed: add it to mirror.schema.registry.allowed.urls on all nodes", address)
		}
	}
	return nil
}

// WithoutForeignAnswers returns a transport that drops the body of each refusal that is not a schema registry's. Errors
// quote such a body, which would let a client read other services through the node.
func WithoutForeignAnswers(next rest.Transport) rest.Transport {
	const firstRefusal = 300
	return func(ctx context.Context, r rest.Request) (rest.Response, error) {
		response, err := next(ctx, r)
		var refusal rest.Error
		if response.Status >= firstRefusal &&
			(json.Unmarshal(response.Body, &refusal) != nil || refusal.Status() != response.Status || refusal.Message == "") {
			response.Body = nil
		}
		return response, err
	}
}
