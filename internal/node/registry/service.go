package registry

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/chronik/chronik/internal/cluster/relay"
	store "github.com/chronik/chronik/internal/coordinator/registry"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/audit"
	"github.com/chronik/chronik/internal/node/change"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/platform/turns"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/security/acl"
)

const (
	// requestTimeout covers an election. Clients of Kafka's protocol give up after ten seconds.
	requestTimeout = 8 * time.Second
	// forwardsMax bounds the requests that wait for the leader, so that the link to it has room for heartbeats.
	forwardsMax = 32
	// slowForwardsMax of them may be slow, so that look-ups by id always pass.
	slowForwardsMax = 24
	// attemptsInDoubtMax bounds the attempts at a write that end with an unknown outcome. Each is in the audit log.
	attemptsInDoubtMax = 3
	// listsMax bounds the lists that are built at a time. Each holds up all other requests while it reads the state.
	listsMax = 2
	// delayedBytesMax is the largest response that stays in memory while its caller is throttled.
	delayedBytesMax = 64 << 10
)

// Caller is who sends a request. Without a Principal it is the node itself, which has all rights and no quota.
type Caller struct {
	Principal model.Principal
	Claim     acl.Claim
	Address   netip.AddrPort
	// Listener and ClientID are for the audit log. Quotas may also depend on ClientID.
	Listener, ClientID string
}

func (c Caller) isNode() bool { return c.Principal == model.Principal{} }

// Access is what all of a node's APIs share: ACLs, quotas, the audit log and the list of changes. *api.Handler
// implements it. No method blocks.
type Access interface {
	Allows(image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string) bool
	Reveals(image *meta.Image, who acl.Subject, topic string) bool
	Refusal(image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string) acl.Refusal
	RecordDenial(origin func() audit.Event, image *meta.Image, who acl.Subject, op acl.Operation, on acl.ResourceType, name string)
	RecordChange(origin audit.Event, e change.Event)
	ChargeRequest(user model.Principal, clientID string, work time.Duration) (wait time.Duration)
}

// Options configure a Service.
type Options struct {
	Relay *relay.Relay
	Store *store.Registry
	// CreateTopic creates store.Topic.
	CreateTopic func(context.Context) error
	// Access is not called before the first request, since the handler that it returns needs the Service.
	Access func() Access
	// SubjectRights gives subjects ACLs of their own (schema.subject.rights).
	SubjectRights bool
	// ListBytesMax bounds the response to GET /schemas; 0 is rest.ResponseBytesMax.
	ListBytesMax int
}

// Service answers requests to the registry. All methods may be called concurrently.
type Service struct {
	Options
	routes              []route
	forwards            *semaphore.Weighted
	slowForwards, lists *turns.Limit[model.Principal]
	detour              atomic.Pointer[detour] // the last one, or nil

	succeeded, refused, denied, failed atomic.Int64
}

// New returns a Service.
func New(o Options) *Service {
	return &Service{
		Options: o, routes: routes(), forwards: semaphore.NewWeighted(forwardsMax),
		slowForwards: turns.New[model.Principal](slowForwardsMax), lists: turns.New[model.Principal](listsMax),
	}
}

// Serve answers a request within requestTimeout, and then delays the answer as the caller's quota demands. A large answer
// is built again after the delay, so that it takes no memory meanwhile.
func (s *Service) Serve(ctx context.Context, caller Caller, r rest.Request) rest.Response {
	q, err := s.parse(caller, r)
	var a answer
	if err != nil {
		a.Response = refusal(err)
	} else {
		a = s.dispatch(ctx, q)
	}
	if caller.isNode() {
		return a.Response
	}
	s.count(a.Status)
	wait := s.Access().ChargeRequest(caller.Principal, caller.ClientID, a.work)
	if wait <= 0 || err != nil || len(a.Body) <= delayedBytesMax || q.route.needs == needsWrite {
		_ = retry.Sleep(ctx, wait)
		return a.Response
	}
	_ = retry.Sleep(ctx, wait)
	a = s.dispatch(ctx, q)
	s.Access().ChargeRequest(caller.Principal, caller.ClientID, a.work) // the next request waits for this
	return a.Response
}

// Transport is a rest.Transport for the node itself.
func (s *Service) Transport(ctx context.Context, r rest.Request) (rest.Response, error) {
	return s.Serve(ctx, Caller{}, r), nil
}

// answer is a response, and how long the leader has worked on it.
type answer struct {
	rest.Response
	work time.Duration
}

// errUncertain is wrapped by the failure of a write that may have been carried out.
var errUncertain = errors.New("the leader has not confirmed it")

// dispatch takes a request to the leader, until there is an answer or time runs out.
func (s *Service) dispatch(ctx context.Context, q *request) (a answer) {
	if q.route.needs == needsNoState {
		c := call{request: q, s: s, ctx: ctx, image: s.Relay.Image()}
		return answer{Response: respond(q.route.handle(&c))}
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var failure error
	inDoubt, inDoubtMax := 0, attemptsInDoubtMax
	if q.Method == "DELETE" { //nolint:usestdlibvars // net/http is not imported here
		inDoubtMax = 1 // "latest" may be another version by then
	}
	s.Relay.Retry(ctx, func(image *meta.Image) bool {
		var err error
		if to, exists := leaderIn(image); !exists || to.Leader == s.Relay.Node {
			a, err = s.lead(ctx, image, q)
		} else {
			a, err = s.reachLeader(ctx, image, to, q)
		}
		if err == nil || failure == nil || ctx.Err() == nil { // an earlier cause says more than the deadline
			failure = err
		}
		if errors.Is(err, errUncertain) {
			inDoubt++
		}
		return err == nil || inDoubt == inDoubtMax
	})
	switch {
	case failure == nil:
	case inDoubt > 0:
		a.Response = refusal(rest.Errorf(rest.TimedOut, "The change may or may not have been made: %v. Read the state, and repeat the "+
			"request if necessary; `chronik doctor` shows whether %s has its replicas.", failure, store.Topic))
	default:
		a.Response = refusal(rest.Errorf(rest.NoLeader, "The schema registry is not available: %v. It needs the leader of %s, and a "+
			"majority of the voters. Try again; chronik doctor finds a lasting cause.", failure, store.Topic))
	}
	return a
}

// leaderIn returns the leader of the registry's topic. A user's topic of that name does not count.
func leaderIn(image *meta.Image) (_ relay.Target, exists bool) {
	topic := image.Topics.ByName(store.Topic)
	if topic == nil || !topic.HoldsSchemas() {
		return relay.Target{}, false
	}
	return relay.TargetIn(image, topic.ID, 0), true
}

func errBusy(cause error) error { return fmt.Errorf("too many requests are waiting: %w", cause) }

// Stats counts the requests that clients have sent to this node, by their outcome.
type Stats struct{ Succeeded, Refused, Denied, Failed int64 }

// Stats returns the counts since the start.
func (s *Service) Stats() Stats {
	return Stats{s.succeeded.Load(), s.refused.Load(), s.denied.Load(), s.failed.Load()}
}

func (s *Service) count(status int) {
	switch {
	case status < 400:
		s.succeeded.Add(1)
	case status == statusForbidden:
		s.denied.Add(1)
	case status < 500:
		s.refused.Add(1)
	default:
		s.failed.Add(1)
	}
}
