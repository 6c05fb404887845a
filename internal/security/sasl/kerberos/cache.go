package kerberos

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/jcmturner/gokrb5/v8/credentials"
)

// CacheFile returns the file of a ticket cache, which is named as in KRB5CCNAME. Without a name it is kinit's default.
func CacheFile(name string) (string, error) {
	kind, path, hasKind := strings.Cut(name, ":")
	switch {
	case name == "":
		return "/tmp/krb5cc_" + strconv.Itoa(os.Getuid()), nil
	case !hasKind || len(kind) == 1: // a drive
		return name, nil
	case kind == "FILE":
		return path, nil
	}
	return "", fmt.Errorf("the ticket cache %s is no file; set KRB5CCNAME=FILE:PATH, and run kinit", name)
}

// readCache returns the tickets that kinit has stored for the cache's client, the last to end first. There is at least
// one.
func readCache(path string) ([]*ticket, error) {
	content, err := readFile(path)
	if err != nil {
		return nil, fmt.Errorf("there is no ticket cache: %w; run kinit, with KRB5CCNAME=FILE:PATH "+
			"if klist shows a cache that is no file, or give a keytab and its principal", err)
	}
	tickets, err := parseCache(content)
	if err != nil || len(tickets) == 0 {
		return nil, fmt.Errorf("%s is no ticket cache, or has no ticket with an %s session key; run kinit", path, aesName())
	}
	slices.SortStableFunc(tickets, func(a, b *ticket) int { return b.ends.Compare(a.ends) })
	return tickets, nil
}

func parseCache(content []byte) (tickets []*ticket, err error) {
	defer catch(&err)
	var cache credentials.CCache
	if err := cache.Unmarshal(slices.Clip(content)); err != nil {
		return nil, err
	}
	owner := nameOf(cache.DefaultPrincipal.PrincipalName, cache.DefaultPrincipal.Realm)
	for _, c := range cache.GetEntries() {
		t := &ticket{client: nameOf(c.Client.PrincipalName, c.Client.Realm), key: c.Key, ends: c.EndTime, renewTill: c.RenewTill}
		if t.Unmarshal(c.Ticket) == nil && len(t.SName.NameString) == 2 && t.client.is(owner) && slices.Contains(aesTypes(), t.key.KeyType) {
			tickets = append(tickets, t)
		}
	}
	return tickets, nil
}

// find returns the first ticket for a service, or nil.
func find(tickets []*ticket, service ...string) *ticket {
	for _, t := range tickets {
		if slices.EqualFunc(t.SName.NameString, service, strings.EqualFold) {
			return t
		}
	}
	return nil
}
