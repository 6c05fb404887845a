package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/controller"
	"github.com/chronik/chronik/internal/wire"
)

// newest is the same request, answered from all that the cluster has committed. ACLs may have come
// into force with that.
func (c call) newest(ctx context.Context) call {
	c.image = c.h.caughtUp(ctx)
	c.guarded = c.h.enforcesACLs(c.image)
	return c
}

// checkSecurity refuses a cluster whose metadata version has no ACLs, credentials, quotas and
// tokens. It also checks the request's rights again: it may have arrived before that version was
// raised, when everybody had all of them.
func (c call) checkSecurity(r kmsg.Request) error {
	if err := controller.CheckSecurity(c.image.Version); err != nil {
		return err
	}
	return c.checkWhole(r)
}

// checkAuthorizer is checkSecurity that answers SECURITY_DISABLED where no ACL would be enforced.
// without is Kafka's text for a broker that has no authorizer.
func (c call) checkAuthorizer(r kmsg.Request, without string) error {
	if c.h.Authorizer == nil {
		return wire.Errorf(kerr.SecurityDisabled, "%s", without)
	}
	err := c.checkSecurity(r)
	if !c.image.Version.HasSecurity() {
		return wire.Errorf(kerr.SecurityDisabled, "ACLs are not enforced: %s", *message(err))
	}
	return err
}

// submitSecurity is submit for a command that the controller of an earlier release would not know.
func submitSecurity[R any](ctx context.Context, c call, r kmsg.Request, command controller.Command) (R, error) {
	if err := c.checkSecurity(r); err != nil {
		var none R
		return none, err
	}
	return submit[R](ctx, c.h.Controller, command)
}

// itemOutcome is what became of an item of a command: the error of the whole, or its own.
func itemOutcome(err error, errs []*wire.Error, i int) (code int16, text *string) {
	if err == nil && errs[i] != nil {
		err = errs[i]
	}
	return wireCode(err), message(err)
}

// storedName replaces the bytes of a name that are not UTF-8, as the way to another node does. So
// a name means the same whichever node is the controller.
func storedName(name string) string {
	return strings.Map(func(r rune) rune { return r }, name)
}

func storedNameOrNil(name *string) *string {
	if name == nil {
		return nil
	}
	return new(storedName(*name))
}
