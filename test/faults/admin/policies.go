package admin

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/kafka/extension"
)

// ErrPolicyIgnored reports that a topic was created against an acknowledged policy.
var ErrPolicyIgnored = errors.New("a topic was created although its policy allows no partition")

// TryPolicies changes a principal group, and a policy that counts the partitions of all topics. It then gives a new prefix a
// policy that allows nothing, and tries to create a topic there. n makes the names unique.
func (a *Admin) TryPolicies(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	const rule = "partitions.total.max"
	name := "bounded-" + strconv.Itoa(n)
	err := errors.Join(
		a.alter(ctx, extension.PrincipalGroupResource, "team", map[string]string{"User:" + name: extension.MemberValue}),
		a.alter(ctx, extension.TopicPolicyResource, "*", map[string]string{rule: strconv.Itoa(10_000 + n)}),
		a.alter(ctx, extension.TopicPolicyResource, name, map[string]string{rule: "0"}))
	if err != nil {
		return err
	}
	switch _, err = a.admin.CreateTopic(ctx, 1, 1, nil, name); {
	case err == nil:
		return ErrPolicyIgnored
	case errors.Is(err, kerr.PolicyViolation):
		return nil
	}
	return err
}
