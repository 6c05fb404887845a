package differential

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pair is the state of one run of a scenario on both brokers.
type pair struct {
	*differential
	kafka, chronik *brokerConn
	unique         string // what the names of this run begin with
	assigns        bool   // the scenario has groups that the broker assigns
	logins         map[*brokerConn]*userLogins
}

// settleTimeout is how long a request is retried while its response may still change: Kafka confirms a new topic before its
// broker knows it.
const settleTimeout = 4 * time.Second

// scenario runs a scenario once. Each API is sent in its lowest version plus level, or in its highest if that is less.
func (d *differential) scenario(ctx context.Context, s scenario, level int, unique string) error {
	p := &pair{d, d.kafka.fresh(), d.chronik.fresh(), unique, slices.ContainsFunc(s.steps, step.isOfAssignedGroup),
		map[*brokerConn]*userLogins{}}
	for i, one := range []*brokerConn{p.kafka, p.chronik} {
		p.logins[one] = &userLogins{one, d.loginAddrs[i], map[string]net.Conn{}}
		defer p.logins[one].close()
	}
	for _, step := range s.steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.step(step, level); err != nil {
			return fmt.Errorf("%s: %w", step.at, err)
		}
	}
	return nil
}

// step sends a step's requests to both, one after the other.
func (d *pair) step(s step, level int) error {
	switch {
	case s.topic != "":
		return d.both(func(p *brokerConn) error {
			f := &requestBuilder{p, d.unique}
			if err := p.createTopic(f, s); err != nil || !d.assigns {
				return err
			}
			return p.awaitAssignable(f.named(s.topic))
		})
	case s.acls != nil:
		acls := slices.Clone(s.acls)
		for i := range acls {
			acls[i].Name = (&requestBuilder{unique: d.unique}).named(acls[i].Name)
		}
		return d.both(func(p *brokerConn) error { return p.createACLs(acls) })
	case s.await != "":
		answers := d.exchange(func(p *brokerConn) (kmsg.Response, error) { return p.await(s.await) })
		d.record(s.at, answers.differences(answers.api()))
		return nil
	}
	served := d.served(s.api)
	version := min(served.min+int16(level), served.max)
	if s.pinned >= 0 {
		version = int16(s.pinned)
	}
	for _, user := range s.users {
		if err := d.requests(s, user, version); err != nil {
			return err
		}
	}
	return nil
}

// requests has a user send each of a step's alternatives and mutations.
func (d *pair) requests(s step, user string, version int16) error {
	at := s.at
	if user != "" {
		at += " as " + user
	}
	for nth := range choices(s.body) {
		selected := selection{nth: nth}
		body := selected.chosen(s.body)
		s.at = strings.Join(append([]string{at}, selected.picked...), " ")
		count, err := d.request(s, user, version, body, -1)
		if err != nil {
			return err
		}
		for index := range count {
			if _, err := d.request(s, user, version, body, index); err != nil {
				return err
			}
		}
	}
	return nil
}

// request sends one request to both brokers, with mutation number odd unless that is negative. It returns the number
// of mutations.
func (d *pair) request(s step, user string, version int16, body any, index int) (mutationCount int, err error) {
	requests := map[*brokerConn]kmsg.Request{}
	var mutationName string
	for _, p := range []*brokerConn{d.kafka, d.chronik} {
		request, err := (&requestBuilder{p, d.unique}).request(s.api, version, body)
		if err != nil {
			return 0, err
		}
		requests[p] = request
		if !s.mutate {
			continue
		}
		all := mutations(request, d.unique)
		mutationCount = len(all)
		if index < 0 {
			continue
		}
		mutationName = all[index].name
		plain := string(request.AppendTo(nil))
		all[index].do()
		if plain == string(request.AppendTo(nil)) || slices.Contains(s.without, mutationName) {
			return 0, nil // this version does not have the field, or nobody wants to know
		}
	}
	d.count()
	if s.later {
		return 0, d.both(func(p *brokerConn) error { return p.begin(s.answer, requests[p]) })
	}
	// Log in first: a login that both brokers refuse must not count as agreement.
	if err := d.both(func(p *brokerConn) error { return d.logins[p].open(user) }); err != nil {
		return 0, err
	}
	answers := d.settled(s.api, func(p *brokerConn) (kmsg.Response, error) { return d.askUntil(p, user, requests[p], s.until) })
	if !answers[0].fields.meet(s.until) {
		return 0, fmt.Errorf("no answer of Kafka's has %s; the last is %v", s.until, answers[0].fields)
	}
	if index < 0 && s.answer != "" {
		d.kafka.answers[s.answer], d.chronik.answers[s.answer] = answers[0].response, answers[1].response
	}
	d.record(strings.TrimSpace(fmt.Sprintf("v%d %s %s", version, s.at, mutationName)), answers.differences(s.api))
	return mutationCount, nil
}

// settled sends a request to both brokers, and retries while an unlisted difference may be temporary.
func (d *pair) settled(api int16, ask func(*brokerConn) (kmsg.Response, error)) answers {
	both := d.exchange(ask)
	for began := time.Now(); d.hasNewDifference(both.differences(api)) &&
		time.Since(began) < settleTimeout; time.Sleep(5 * time.Millisecond) {
		switch {
		case isReadOnly(api):
			both = d.exchange(ask)
		case both.tooEarly():
			both[0] = answerOf(d.kafka, d.unique, ask)
		default:
			return both
		}
	}
	return both
}

// brokerResponse is one broker's response.
type brokerResponse struct {
	response kmsg.Response
	fields   fields
}

// answers are Kafka's and chronik's, in this order.
type answers [2]brokerResponse

func (a answers) differences(api int16) []difference {
	return compare(api, a[0].fields, a[1].fields)
}

// api is that of the request, if anybody has answered it.
func (a answers) api() int16 {
	for _, one := range a {
		if one.response != nil {
			return one.response.Key()
		}
	}
	return 0
}

// exchange asks both at the same time.
func (d *pair) exchange(ask func(*brokerConn) (kmsg.Response, error)) answers {
	var both answers
	var asked sync.WaitGroup
	for i, p := range []*brokerConn{d.kafka, d.chronik} {
		asked.Go(func() { both[i] = answerOf(p, d.unique, ask) })
	}
	asked.Wait()
	return both
}

func answerOf(p *brokerConn, unique string, ask func(*brokerConn) (kmsg.Response, error)) brokerResponse {
	response, err := ask(p)
	if err != nil {
		response = nil
	}
	return brokerResponse{response, (&flattener{p, unique}).fields(response, err)}
}

func (d *pair) both(do func(*brokerConn) error) error {
	return errors.Join(do(d.kafka), do(d.chronik))
}

// askUntil asks again until the answer meets a step's condition. As clients do, it also asks again
// while the broker is busy with the transaction before, or does not coordinate yet.
func (d *pair) askUntil(p *brokerConn, user string, request kmsg.Request, condition string) (kmsg.Response, error) {
	began := time.Now()
	for {
		response, err := d.logins[p].ask(user, request)
		got := brokerResponse{response, (&flattener{p, d.unique}).fields(response, err)}
		if err != nil || time.Since(began) > settleTimeout || !got.hasError(retriableErrors()...) && got.fields.meet(condition) {
			return response, err
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// isReadOnly reports whether a request changes nothing, and so can be sent again.
func isReadOnly(api int16) bool {
	name := kmsg.NameForKey(api)
	return strings.Contains(name, "Describe") ||
		slices.ContainsFunc([]string{"List", "Metadata", "Fetch", "OffsetFetch", "FindCoordinator", "OffsetForLeaderEpoch"},
			func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// tooEarly reports whether only Kafka has returned an error that a delay of its metadata may explain.
func (a answers) tooEarly() bool {
	alone := brokerResponse{fields: maps.Clone(a[0].fields)}
	maps.DeleteFunc(alone.fields, func(path, value string) bool { return a[1].fields[path] == value })
	return alone.hasError("UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "LEADER_NOT_AVAILABLE", "NOT_LEADER_FOR_PARTITION") ||
		alone.hasError(retriableErrors()...)
}

// retriableErrors lists the coordinator errors after which a request is retried.
func retriableErrors() []string {
	return []string{"CONCURRENT_TRANSACTIONS", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR"}
}

// hasError reports whether the response has one of these errors.
func (a brokerResponse) hasError(errors ...string) bool {
	for path, value := range a.fields {
		if strings.HasSuffix(path, "ErrorCode") && slices.Contains(errors, value) {
			return true
		}
	}
	return false
}
