package access

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/wire"
)

// Users is what a cluster tells of its SCRAM users.
type Users struct {
	Names []string
	// Keys is nil if the node does not give them out, as Apache Kafka does not.
	Keys []model.SCRAMKeys
}

// ExportUsers returns the named users that exist, or all, with their keys. Only a super user gets keys.
func ExportUsers(ctx context.Context, c kmsg.Requestor, names ...string) (users Users, _ error) {
	request := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, name := range names {
		request.Users = append(request.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: name})
	}
	request.UnknownTags.Set(extension.SCRAMKeysTag, nil)
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return users, err
	}
	if response.ErrorCode != 0 {
		return users, withMessage(kerr.ErrorForCode(response.ErrorCode), response.ErrorMessage)
	}
	for _, u := range response.Results {
		switch u.ErrorCode {
		case 0:
			users.Names = append(users.Names, u.User)
		case kerr.ResourceNotFound.Code:
		default:
			return users, fmt.Errorf("user %q: %w", u.User, withMessage(kerr.ErrorForCode(u.ErrorCode), u.ErrorMessage))
		}
	}
	if text, ok := wire.Tagged(&response.UnknownTags, extension.SCRAMKeysTag); ok {
		err = json.Unmarshal(text, &users.Keys)
	}
	return users, err
}

// ImportKeys sets credentials, at most one of each user. A cluster that gives out no keys refuses them.
func ImportKeys(ctx context.Context, c kmsg.Requestor, all []model.SCRAMKeys) error {
	request := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, keys := range all {
		text, err := json.Marshal(keys)
		if err != nil {
			return err
		}
		u := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: keys.User, Mechanism: keys.Mechanism}
		u.UnknownTags.Set(extension.SCRAMKeysTag, text)
		request.Upsertions = append(request.Upsertions, u)
	}
	response, err := request.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, r := range response.Results {
		if r.ErrorCode != 0 {
			return fmt.Errorf("user %q: %w", r.User, withMessage(kerr.ErrorForCode(r.ErrorCode), r.ErrorMessage))
		}
	}
	return nil
}
