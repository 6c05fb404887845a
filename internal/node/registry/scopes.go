package registry

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/chronik/chronik/internal/coordinator"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/schema/stored"
	"github.com/chronik/chronik/internal/security/acl"
)

// scopeFor returns the subject, the context or the registry ("") whose config or mode the path names. The caller needs a
// right on it. For reading, DESCRIBE will do, since serializers have no more.
func (c *call) scopeFor(op acl.Operation) (string, error) {
	scope := c.qualify(c.arguments[0])
	if op == acl.DescribeConfigs && c.has(c.onScope(acl.Describe, scope)) {
		return scope, nil
	}
	return scope, c.require(c.onScope(op, scope))
}

// inherits reports whether a scope without a config or a mode of its own answers with the one in force.
func (c *call) inherits() bool { return c.arguments[0] == "" || c.flag("defaultToGlobal") }

// alter is write for a config, a mode or a context. These may succeed without a record, which proves nothing, and a DELETE
// cannot be run again. So the leader is confirmed beforehand.
func (c *call) alter(action, scope string, do func(context.Context) error, details ...change.Detail) error {
	newest, err := c.s.Relay.Newest(c.ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", errNotConfirmed, err)
	}
	before, _ := leaderIn(c.image)
	if now, _ := leaderIn(newest); now != before {
		return coordinator.ErrNotLeader
	}
	e := change.Event{Action: action, Resource: c.resource(scope), Details: details, OfConfig: true}
	return c.write(e, func(ctx context.Context, _ *change.Event) error { return do(ctx) })
}

func (c *call) getConfig() (any, error) {
	scope, err := c.scopeFor(acl.DescribeConfigs)
	if err != nil {
		return nil, err
	}
	return c.store.Config(c.ctx, scope, c.inherits())
}

// configUpdate is the body of a PUT and of its response, where the level has another name than in a GET.
type configUpdate struct {
	Compatibility stored.Level `json:"compatibility,omitempty"`
	stored.Config
}

func (c *call) setConfig() (any, error) {
	scope, err := c.scopeFor(acl.AlterConfigs)
	if err != nil {
		return nil, err
	}
	update, err := decode[configUpdate](c.request)
	if err == nil && update.Alias != "" { // others' writes and deletes will go there
		err = c.require(c.onScope(acl.AlterConfigs, stored.Qualify(scope, update.Alias)))
	}
	if err != nil {
		return nil, err
	}
	config := update.Config
	config.Level = stored.Level(strings.ToUpper(string(cmp.Or(update.Compatibility, update.Level))))
	update.Compatibility, update.Level = config.Level, ""
	set := func(ctx context.Context) error { return c.store.SetConfig(ctx, scope, config) }
	return update, c.alter("Schema config altered", scope, set, change.Text("new", string(respond(update, nil).Body)))
}

func (c *call) deleteConfig() (any, error) {
	scope, err := c.scopeFor(acl.AlterConfigs)
	if err != nil {
		return nil, err
	}
	var old stored.Config
	err = c.alter("Schema config deleted", scope, func(ctx context.Context) (err error) {
		old, err = c.store.DeleteConfig(ctx, scope)
		return err
	})
	return old, err
}

type modeBody struct {
	Mode stored.Mode `json:"mode"`
}

func (c *call) getMode() (any, error) {
	scope, err := c.scopeFor(acl.DescribeConfigs)
	if err != nil {
		return nil, err
	}
	mode, err := c.store.Mode(c.ctx, scope, c.inherits())
	return modeBody{mode}, err
}

func (c *call) setMode() (any, error) {
	scope, err := c.scopeFor(acl.AlterConfigs)
	if err != nil {
		return nil, err
	}
	body, err := decode[modeBody](c.request)
	body.Mode = stored.Mode(strings.ToUpper(string(body.Mode)))
	if err == nil && body.Mode == stored.Importing {
		err = c.require(onCluster(acl.Alter))
	}
	if err != nil {
		return nil, err
	}
	set := func(ctx context.Context) error { return c.store.SetMode(ctx, scope, body.Mode, c.flag("force")) }
	return body, c.alter("Schema mode altered", scope, set, change.Text("new", string(body.Mode)))
}

func (c *call) deleteMode() (any, error) {
	scope, err := c.scopeFor(acl.AlterConfigs)
	if err != nil {
		return nil, err
	}
	var old modeBody
	err = c.alter("Schema mode deleted", scope, func(ctx context.Context) (err error) {
		old.Mode, err = c.store.DeleteMode(ctx, scope)
		return err
	})
	return old, err
}

func (c *call) listContexts() (any, error) {
	if err := c.require(onCluster(acl.Describe)); err != nil {
		return nil, err
	}
	contexts, err := c.store.Contexts(c.ctx)
	return page(c.request, contexts, err)
}

func (c *call) deleteContext() (any, error) {
	if err := c.require(onCluster(acl.Alter)); err != nil {
		return nil, err
	}
	name := contextNamed(c.arguments[0])
	return verbatim(""), c.alter("Schema context deleted", stored.Join(name, ""), func(ctx context.Context) error {
		return c.store.DeleteContext(ctx, name)
	})
}
