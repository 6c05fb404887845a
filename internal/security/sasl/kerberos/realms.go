package kerberos

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
)

// referralsMax bounds the realms on the way to a service.
const referralsMax = 8

// realmsOf yields the realms that may have a host: the one of [domain_realm], if there is one. Otherwise the client's
// own comes first, as in MIT Kerberos; then the default realm, as in Java; and last the realm that is named after the
// host's domain, which is MIT's fallback.
func (c *Conf) realmsOf(ctx context.Context, host, own string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if mapped := c.realmOf(host); mapped != "" {
			yield(mapped)
			return
		}
		if !yield(own) || c.DefaultRealm != "" && c.DefaultRealm != own && !yield(c.DefaultRealm) {
			return
		}
		_, domain, _ := strings.Cut(strings.ToUpper(host), ".")
		if !slices.Contains([]string{"", own, c.DefaultRealm}, domain) && len(c.kdcsOf(ctx, domain)) > 0 {
			yield(domain)
		}
	}
}

// serviceTicket gets a ticket for a service on a host.
func (c *Conf) serviceTicket(ctx context.Context, granting *ticket, service, host string) (*ticket, error) {
	var failure error
	for realm := range c.realmsOf(ctx, host, granting.grants()) {
		t, err := c.reach(ctx, granting, realm)
		if err == nil {
			if t, err = c.followReferrals(ctx, t, []string{service, host}); err == nil {
				return t, nil
			}
		}
		if failure == nil {
			failure = err
		} else {
			failure = fmt.Errorf("%w (and in the realm %.200q: %w)", failure, realm, err)
		}
	}
	return nil, failure
}

// followReferrals asks the realm of a ticket-granting ticket for a service, and then each realm that it is referred to
// (RFC 6806, section 8).
func (c *Conf) followReferrals(ctx context.Context, granting *ticket, service []string) (*ticket, error) {
	for range referralsMax {
		t, err := c.exchange(ctx, granting, service, orReferral)
		if errors.Is(err, errForeignAnswer) || isRefusal(err) && !isRefusal(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			// Some KDCs refuse that option, or take it as a licence to rename the service.
			if plain, again := c.exchange(ctx, granting, service, asNamed); again == nil {
				t, err = plain, nil
			}
		}
		if err != nil || t.SName.NameString[0] != grantingService {
			return t, err
		}
		granting = t
	}
	return nil, errTooManyRealms
}

var errTooManyRealms = fmt.Errorf("more than %d realms refer to each other", referralsMax)

// reach gets a ticket-granting ticket for a realm. A KDC that has none may give one for a realm on the way. If it does
// not, it is asked for those that [capaths] names, the farthest first.
func (c *Conf) reach(ctx context.Context, granting *ticket, realm string) (*ticket, error) {
	path := c.Paths[granting.grants()+" "+realm]
	for range referralsMax {
		if granting.grants() == realm {
			return granting, nil
		}
		next, err := c.exchange(ctx, granting, []string{grantingService, realm}, asNamed)
		for _, nearer := range slices.Backward(path[slices.Index(path, granting.grants())+1:]) {
			if isRefusal(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
				next, err = c.exchange(ctx, granting, []string{grantingService, nearer}, asNamed)
			}
		}
		if isRefusal(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			return nil, fmt.Errorf("the KDC of %.200q knows no way to the realm %.200q; check the trust between them, and "+
				"[domain_realm] and [capaths] in krb5.conf", granting.grants(), realm)
		}
		if err != nil {
			return nil, err
		}
		granting = next
	}
	return nil, errTooManyRealms
}

// isRefusal reports whether a KDC has refused a request: with one of the codes, if any are given.
func isRefusal(err error, codes ...int32) bool {
	refusal, ok := errors.AsType[*kdcError](err)
	return ok && (codes == nil || slices.Contains(codes, refusal.ErrorCode))
}
