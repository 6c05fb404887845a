package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// forbiddenTopic does not exist. An ACL forbids changes of its settings.
const forbiddenTopic = "forbidden"

// ErrACLIgnored reports that a request has got past an ACL.
var ErrACLIgnored = errors.New("a change of a topic's settings was not refused, although an ACL denies it")

// Forbid creates the ACL that TryForbidden relies on, and tries until ctx ends.
func (a *Admin) Forbid(ctx context.Context) error {
	acl := kadm.NewACLs().Topics(forbiddenTopic).ResourcePatternType(kadm.ACLPatternLiteral).Deny("User:*").Operations(kadm.OpAlterConfigs)
	err := withRetries(ctx, func(asked context.Context) error {
		created, err := a.admin.CreateACLs(asked, acl)
		for _, c := range created {
			err = errors.Join(err, c.Err)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("create an ACL: %w", err)
	}
	return nil
}

// TryForbidden asks for what Forbid has denied. It returns nil if the cluster refuses that.
func (a *Admin) TryForbidden(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := a.alter(ctx, kmsg.ConfigResourceTypeTopic, forbiddenTopic, map[string]string{"retention.ms": "1"})
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed):
		return nil
	case err == nil, errors.Is(err, kerr.UnknownTopicOrPartition):
		return ErrACLIgnored
	}
	return err
}
