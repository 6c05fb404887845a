package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/platform/retry"
	"github.com/chronik/chronik/internal/schema/rest"
	"github.com/chronik/chronik/internal/schema/stored"
)

// The statuses of HTTP that a copy tells apart.
const (
	statusUnauthorized   = 401
	statusForbidden      = 403
	statusNotFound       = 404
	statusTooMany        = 429
	statusNotImplemented = 501
)

const (
	// bytesMax bounds what is read of a registry. It is what all users of ours may hold together.
	bytesMax = 1 << 30
	// entryBytes is about what an entry needs besides its texts.
	entryBytes = 256
	// retryPauseMax ends the attempts of a request that a busy registry refuses: the pause doubles until it is above this.
	retryPause, retryPauseMax = 100 * time.Millisecond, 4 * time.Second
)

var errTooLarge = fmt.Errorf("the registry has more than %d MiB of schemas", bytesMax>>20)

// State is what a registry holds. It shares memory with its Reader, and must not be changed.
type State struct {
	// Entries is in the order of an export.
	Entries []stored.Entry
	// Followed is the reason why a chronik registry takes no writes, if it is a mirror's copy.
	Followed string
	// IDRange is that of a chronik registry's export.
	IDRange int
	// Notes says what could not be read.
	Notes []string
	// Partial is set if the export has left subjects out. So what the State lacks may still exist.
	Partial bool

	revision string
}

// Versions counts the versions of all subjects.
func (s *State) Versions() (n int) {
	for _, e := range s.Entries {
		if e.Schema != nil {
			n++
		}
	}
	return n
}

// From says where a registry is: at Registry, or else in a Topic of a Cluster.
type From struct {
	Registry rest.Transport
	// OnlyExport is for a chronik registry of which a part will not do: its other routes hide what the login may not read.
	OnlyExport bool
	// Partial accepts an export without the subjects that the login may not describe.
	Partial bool
	Cluster *client.Cluster
	Topic   string
	// Progress, if set, is told how far a step is, also from other goroutines. A total of 0 is unknown.
	Progress func(step string, done, total int64)
}

func (f From) report(step string, done, total int) {
	if f.Progress != nil {
		f.Progress(step, int64(done), int64(total))
	}
}

// Reader reads one registry, one call at a time. It remembers what it has read, so that the next Read costs less. That one
// may miss what Confluent's API shows only subject by subject, such as a changed config; a new Reader misses nothing. The
// zero value is ready.
type Reader struct {
	last *State
	// lacksExport is set once the registry has had to be read by Confluent's API.
	lacksExport bool
	api         apiMemory
	topic       topicMemory
}

// Read is the first Read of a new Reader.
func Read(ctx context.Context, from From) (*State, error) { return new(Reader).Read(ctx, from) }

// Read returns the registry's state. It has all versions that were acknowledged before the call. If nothing has changed, it is
// the pointer that the last Read has returned.
func (r *Reader) Read(ctx context.Context, from From) (state *State, err error) {
	switch {
	case from.Registry == nil:
		state, err = r.readTopic(ctx, from)
	case !r.lacksExport:
		state, err = r.readExport(ctx, from)
		r.lacksExport = !from.OnlyExport && lacks(err)
		if r.lacksExport {
			r.api.filtered = Denied(err)
			return r.Read(ctx, from)
		}
	default:
		state, err = r.readAPI(ctx, from)
	}
	if err == nil {
		r.last = state
	}
	return state, err
}

func (r *Reader) readExport(ctx context.Context, from From) (*State, error) {
	state, size, query := new(State), 0, url.Values{}
	if r.last != nil {
		query.Set("revision", r.last.revision)
	}
	for first := true; ; first = false {
		if from.Partial {
			query.Set("partial", "true")
		}
		page, err := get[stored.Page](ctx, from.Registry, "/chronik/export?"+query.Encode())
		switch {
		case err != nil:
			return nil, err
		case page.Revision == "":
			return nil, rest.Errorf(statusNotFound, "the registry has no export")
		case page.Unchanged && r.last != nil:
			return r.last, nil
		case first: // if a later page has another revision, the next Read starts over
			state.revision, state.Followed, state.IDRange = page.Revision, FollowedIn(page), page.IDRange
		}
		if page.Withheld > 0 {
			state.Partial = true
			state.Notes = []string{fmt.Sprintf("the login may not describe %d subjects, so they are missing", page.Withheld)}
		}
		for _, e := range page.Entries {
			size += sizeOf(e)
		}
		if size > bytesMax {
			return nil, errTooLarge
		}
		state.Entries = append(state.Entries, page.Entries...)
		from.report("Entries read", len(state.Entries), 0)
		if page.Next == "" || len(page.Entries) == 0 {
			return state, nil
		}
		query = url.Values{"after": {page.Next}}
	}
}

// FollowedIn returns why the whole registry takes no writes, from the first page of its export; or "".
func FollowedIn(page stored.Page) string {
	if i := slices.IndexFunc(page.Followed, func(e stored.Entry) bool { return e.Subject == "" }); i >= 0 {
		return page.Followed[i].Followed
	}
	return ""
}

func sizeOf(e stored.Entry) int {
	size := entryBytes + len(e.Subject)
	if s := e.Schema; s != nil {
		size += len(s.Text) + len(s.Metadata) + len(s.RuleSet) + entryBytes*len(s.References)
	}
	return size
}

// get is rest.Get with further attempts while the registry is busy, or has no leader.
func get[T any](ctx context.Context, t rest.Transport, target string) (T, error) {
	for pause := retryPause; ; pause *= 2 {
		result, err := rest.Get[T](ctx, t, target)
		if status := rest.StatusOf(err); status != statusTooMany && status <= statusNotImplemented || pause > retryPauseMax {
			return result, err
		}
		if retry.Sleep(ctx, pause) != nil {
			return result, err
		}
	}
}

// lacks reports whether an error says that a registry has no such route or thing, at least for this login.
func lacks(err error) bool {
	status := rest.StatusOf(err)
	return status == statusNotImplemented || status/100 == 4 && status != statusUnauthorized && status != statusTooMany
}

// Denied reports whether a registry has refused a request for lack of a right.
func Denied(err error) bool { return rest.StatusOf(err) == statusForbidden }

// OfCluster is schemaclient.Over for a cluster that may be any: whichever way it turns the request down, the error is
// schemaclient.ErrUnsupported.
func OfCluster(cluster kmsg.Requestor) rest.Transport {
	over := schemaclient.Over(cluster)
	return func(ctx context.Context, r rest.Request) (rest.Response, error) {
		response, err := over(ctx, r)
		if err == nil || errors.Is(err, schemaclient.ErrUnsupported) {
			return response, err
		}
		if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.UnsupportedVersion) || errors.Is(err, kerr.InvalidRequest) ||
			lacksCarrier(ctx, cluster) {
			err = schemaclient.ErrUnsupported
		}
		return response, err
	}
}

func lacksCarrier(ctx context.Context, cluster kmsg.Requestor) bool {
	r := kmsg.NewPtrApiVersionsRequest()
	r.ClientSoftwareName, r.ClientSoftwareVersion = "chronik", "unknown"
	served, err := r.RequestWith(ctx, cluster)
	return err == nil && served.ErrorCode == 0 && !slices.ContainsFunc(served.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.DescribeCluster.Int16()
	})
}
