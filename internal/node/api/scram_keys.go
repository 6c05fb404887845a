package api

import (
	"encoding/json"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/kafka/extension"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/kafka/wire"
	"github.com/chronik/chronik/internal/metadata/controller"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/security/acl"
)

// exportKeys adds the keys of the users in a response to it (extension.SCRAMKeysTag), and records that like a change. Only a
// super user gets any. A request that matches no user needs just the right to import keys, and tells a client that this node can.
func (c call) exportKeys(resp *kmsg.DescribeUserSCRAMCredentialsResponse) error {
	if err := c.require(acl.Alter, acl.Cluster, acl.ClusterName); err != nil {
		return err
	}
	all, users := []model.SCRAMKeys{}, 0
	for _, u := range resp.Results {
		users += min(len(u.CredentialInfos), 1)
		for _, m := range meta.Mechanisms() {
			if found, ok := c.image.Users.Credential(storedName(u.User), m); ok && u.ErrorCode == 0 {
				all = append(all, model.SCRAMKeys{
					User: u.User, Mechanism: int8(m), Iterations: int32(found.Iterations),
					Salt: found.Salt, StoredKey: found.StoredKey, ServerKey: found.ServerKey,
				})
			}
		}
	}
	if users > 0 {
		if !c.maySeeKeys() {
			return c.refuseKeys()
		}
		whose := "*"
		if users == 1 {
			whose = all[0].User
		}
		tracker := changeTracker{h: c.h, req: c.Request}
		tracker.record("Credentials exported", changed, change.User.Named(whose), change.Number("users", users))
	}
	text, err := json.Marshal(all)
	resp.UnknownTags.Set(extension.SCRAMKeysTag, text)
	return err
}

// maySeeKeys reports whether the client may have the login keys of others: it has logged in, and is a super user. Without an
// authorizer nobody is, since any client could give itself a super user's name.
func (c call) maySeeKeys() bool {
	return c.aclsEnforced && c.Conn.Principal != model.AnonymousPrincipal() && c.h.authorizer().IsSuperUser(new(withGroups(c.image, c.subject())))
}

// refuseKeys records that the client gets no keys, and returns the error for it.
func (c call) refuseKeys() error {
	const reason = "Only a super user who has logged in gets the users' keys. " +
		"Log in as one of super.users, on nodes that have authorizer.class.name=" + settings.StandardAuthorizer
	e := c.origin()
	e.Result, e.Reason = audit.Denied, reason
	c.h.Audit.Record(e)
	if c.h.denials.logsDenial(c.subject(), right{acl.All, acl.Cluster}, acl.ClusterName) {
		c.h.Logger.Info("Access denied", "principal", change.Truncate(e.Principal), "reason", reason)
	}
	return wire.Errorf(kerr.ClusterAuthorizationFailed, reason)
}

// importKeys fills in a change from the value of extension.SCRAMKeysTag. It leaves out keys that do not fit the mechanism, so
// that the controller refuses the change.
func importKeys(to *controller.CredentialChange, text []byte) {
	var keys model.SCRAMKeys
	if json.Unmarshal(text, &keys) != nil || !slices.Contains(meta.Mechanisms(), to.Mechanism) {
		return
	}
	to.Iterations = keys.Iterations
	if size := to.Mechanism.NewHash().Size(); len(keys.StoredKey) == size && len(keys.ServerKey) == size {
		to.Salt, to.StoredKey, to.ServerKey = keys.Salt, keys.StoredKey, keys.ServerKey
	}
}
