package kerberos

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/platform/printable"
)

// ticketReuseMax is how long a service's ticket is used before the KDC is asked again, so that a client follows a
// change of the service's key. While no KDC answers, a ticket is used until it ends.
const ticketReuseMax = 5 * time.Minute

// Initiator is the client side. It gets tickets when a connection needs one, and may be used concurrently. Its exported
// fields do not change after the first use.
type Initiator struct {
	Conf    Conf
	Service string
	// Client is the principal. With a ticket cache it may be nil, for whoever has run kinit.
	Client *Name
	// Keys returns the client's keys, the newest first, and the file Cache has kinit's tickets. One may be missing. As in
	// Java, the keys are used if the cache is of no use. Both are read anew for each ticket.
	Keys  func() ([]Key, error)
	Cache string

	mu struct {
		sync.Mutex
		byHost map[string]heldTicket
		// granting is the ticket-granting ticket from Cache, or its latest renewal.
		granting *ticket
		renewal  *time.Timer
	}
}

type heldTicket struct {
	*ticket
	since time.Time
}

// Start begins an exchange with a host, and returns the first message. The host's name is not looked up in DNS, whose
// answer could be forged.
func (i *Initiator) Start(ctx context.Context, host string) (_ *Initiated, token []byte, err error) {
	defer catch(&err)
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	t, err := i.ticketFor(ctx, host)
	if err != nil {
		return nil, nil, fmt.Errorf("get a Kerberos ticket for %s/%s: %w", i.Service, host, err)
	}
	return initiate(t)
}

func (i *Initiator) ticketFor(ctx context.Context, host string) (*ticket, error) {
	i.mu.Lock()
	held := i.mu.byHost[host]
	i.mu.Unlock()
	if held.isValid() && time.Since(held.since) < min(ticketReuseMax, held.ends.Sub(held.since)/2) {
		return held.ticket, nil
	}
	t, err := i.fetch(ctx, host)
	if err != nil {
		if !held.isValid() {
			return nil, err
		}
		t = held.ticket
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.mu.byHost == nil {
		i.mu.byHost = map[string]heldTicket{}
	}
	i.mu.byHost[host] = heldTicket{t, time.Now()}
	return t, nil
}

func (i *Initiator) fetch(ctx context.Context, host string) (*ticket, error) {
	if i.Cache == "" {
		return i.fetchByKeys(ctx, host)
	}
	t, noTicket := i.fetchByCache(ctx, host)
	if noTicket == nil || i.Keys == nil {
		return t, noTicket
	}
	t, err := i.fetchByKeys(ctx, host)
	if err != nil && err.Error() != noTicket.Error() {
		err = fmt.Errorf("%w (and before that: %w)", err, noTicket)
	}
	return t, err
}

func (i *Initiator) fetchByKeys(ctx context.Context, host string) (*ticket, error) {
	keys, err := i.Keys()
	if err != nil {
		return nil, err
	}
	granting, err := i.Conf.logIn(ctx, *i.Client, keys)
	if err != nil {
		return nil, fmt.Errorf("log in as %s: %w", i.Client, err)
	}
	return i.Conf.serviceTicket(ctx, granting, i.Service, host)
}

func (i *Initiator) fetchByCache(ctx context.Context, host string) (*ticket, error) {
	tickets, err := readCache(i.Cache)
	if err != nil {
		return nil, err
	}
	client := tickets[0].client
	if i.Client != nil && !i.Client.is(client) {
		return nil, fmt.Errorf("the ticket cache %s is that of %s; run %s", i.Cache, client, printable.Command("kinit %s", i.Client))
	}
	granting := find(tickets, grantingService, client.Realm)
	if granting != nil {
		granting = i.keepRenewed(granting)
	}
	if t := find(tickets, i.Service, host); t.isValid() {
		return t, nil
	}
	if !granting.isValid() {
		return nil, fmt.Errorf("the tickets of %s in %s have expired; run kinit", client, i.Cache)
	}
	return i.Conf.serviceTicket(ctx, granting, i.Service, host)
}

// keepRenewed returns a ticket-granting ticket, or its renewal if that ends later. A renewable ticket is renewed, in
// memory, whenever half of its remaining time has passed, since it cannot be once it has ended.
func (i *Initiator) keepRenewed(t *ticket) *ticket {
	i.mu.Lock()
	defer i.mu.Unlock()
	if kept := i.mu.granting; kept != nil && kept.client.is(t.client) && kept.ends.After(t.ends) {
		return kept
	}
	if i.mu.renewal != nil {
		i.mu.renewal.Stop()
	}
	i.mu.granting = t
	if left := time.Until(t.ends); left > time.Second && t.renewTill.After(t.ends) {
		i.mu.renewal = time.AfterFunc(left/2, func() {
			renewed, err := i.renew(t)
			if err != nil {
				renewed = t // it is tried again; in the end a login says that the tickets have expired
			}
			i.keepRenewed(renewed)
		})
	}
	return t
}

func (i *Initiator) renew(t *ticket) (_ *ticket, err error) {
	defer catch(&err)
	return i.Conf.exchange(context.Background(), t, t.SName.NameString, renewal)
}
