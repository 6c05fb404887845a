package api

import (
	"errors"

	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/security/acl"
	"github.com/chronik/chronik/internal/security/quota"
)

// MirrorAuditor records the ACLs and quotas that mirrors change, with the principal Mirror:NAME. It implements
// site.Auditor.
type MirrorAuditor struct {
	// Handler is a function, because the mirrors are built before the handler.
	Handler func() *Handler
}

// ACL records that a mirror has created or deleted an ACL.
func (a MirrorAuditor) ACL(mirror string, b acl.Binding, created bool, err error) {
	e := change.Event{Action: "ACL deleted", Resource: change.OfACL(b), Details: aclDetails(b)}
	if created {
		e.Action = "ACL created"
	}
	a.record(mirror, e, err)
}

// Quota records that a mirror has set or removed a quota.
func (a MirrorAuditor) Quota(mirror string, parts []controller.EntityPart, key string, old, now quota.Limit, err error) {
	if entity, invalid := controller.EntityOf(parts); invalid == nil {
		a.record(mirror, quotaAltered(entity, key, old, now), err)
	}
}

func (a MirrorAuditor) record(mirror string, e change.Event, err error) {
	if _, refused := errors.AsType[*wire.Error](err); !refused {
		e.OutcomeUnknown = err != nil
		a.Handler().RecordChange(audit.Event{Principal: "Mirror:" + mirror}, e)
	}
}
