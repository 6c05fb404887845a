// Package access reads and changes a cluster's ACLs, SCRAM users, their groups and quotas, for the command line and the console.
package access

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
)

// withMessage replaces the generic description of a Kafka error code by the broker's own message.
func withMessage(err error, message *string) error {
	code, ok := errors.AsType[*kerr.Error](err)
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return client.Explain(err, "the cluster checks no ACLs: set authorizer.class.name on all nodes")
	case ok && message != nil && *message != "":
		return client.Explain(err, code.Message+": "+*message)
	}
	return err
}
