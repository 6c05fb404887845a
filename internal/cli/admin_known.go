package cli

import (
	"context"
	"encoding/json"
	"fmt"
)

// KnownNode is a node whose settings the caller has read.
type KnownNode struct {
	ID       int32
	Host     string // where clients reach it
	Settings map[string]string
}

// AdminOf decodes a page as Admin does, but asks no broker for the address, so that one that hangs
// cannot hide the pages of the others. An address in --admin that names no node counts for any:
// the caller has to check whose page it got.
func (e *Env) AdminOf(ctx context.Context, node KnownNode, path string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, e.Timeout())
	defer cancel()
	t, err := e.target()
	if err != nil {
		return err
	}
	at, err := node.admin(ctx, t)
	if err != nil {
		return err
	}
	page, err := e.get(ctx, t, at, path)
	if err == nil {
		err = json.Unmarshal(page, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", at.url, err)
	}
	return nil
}

func (n KnownNode) admin(ctx context.Context, t target) (adminAddress, error) {
	given, err := parseAdmins(t.Admin)
	for _, id := range []int32{n.ID, onlyNode} {
		if at, ok := given[id]; ok || err != nil {
			return at, err
		}
	}
	if len(n.Settings) == 0 {
		return adminAddress{}, fmt.Errorf("%w: %s was not read; --admin names an address", ErrNoAdmin, adminSetting)
	}
	return reachAdmin(n.Settings[adminSetting], n.Host, func(host string) bool { return isThisMachine(ctx, host) })
}
