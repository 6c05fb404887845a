package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
)

// withCommittedImage returns a copy of the call with all the metadata that the cluster has committed.
func (c call) withCommittedImage(ctx context.Context) call {
	return c.withImage(c.h.committedImage(ctx))
}

// checkAuthorizer checks the request's rights again, by the ACLs of the call's image. Without an authorizer it answers SECURITY_DISABLED;
// without is Kafka's text for a broker that has no authorizer.
func (c call) checkAuthorizer(r kmsg.Request, without string) error {
	if c.h.Authorizer == nil {
		return wire.Errorf(kerr.SecurityDisabled, "%s", without)
	}
	return c.checkRequestRights(r)
}

// submitSecurity is submit that first checks the request's rights again, by the ACLs of the call's image.
func submitSecurity[R any](ctx context.Context, c call, r kmsg.Request, command controller.Command) (R, error) {
	if err := c.checkRequestRights(r); err != nil {
		var none R
		return none, err
	}
	return submit[R](ctx, c.h.Controller, command)
}

// itemError returns the error fields for the i-th item of a command: the command's error, or else the item's own.
func itemError(err error, errs []*wire.Error, i int) (code int16, text *string) {
	if err == nil && errs[i] != nil {
		err = errs[i]
	}
	return wireCode(err), errorMessage(err)
}

// storedName replaces the bytes of a name that are not UTF-8, as forwarding a command to another node does. A name is
// thus stored the same way whichever node is the controller.
func storedName(name string) string {
	return strings.Map(func(r rune) rune { return r }, name)
}

func storedNameOrNil(name *string) *string {
	if name == nil {
		return nil
	}
	return new(storedName(*name))
}
