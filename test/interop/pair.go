package interop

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

// pair is both brokers as one run of a scenario sees them.
type pair struct {
	*differential
	kafka, chronik *peer
	unique         string // what the names of this run begin with
	assigns        bool   // the scenario has groups that the broker assigns
	logins         map[*peer]*userLogins
}

// patience is how long an answer that may still change is asked for again: Kafka says that a
// topic is made before its broker knows it.
const patience = 4 * time.Second

// scenario runs once, each API in its lowest version and as many above that as level says.
func (d *differential) scenario(ctx context.Context, s scenario, level int, unique string) error {
	p := &pair{d, d.kafka.another(), d.chronik.another(), unique, slices.ContainsFunc(s.steps, step.isOfAssignedGroup), map[*peer]*userLogins{}}
	for i, one := range []*peer{p.kafka, p.chronik} {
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
		return d.both(func(p *peer) error {
			f := &filler{p, d.unique}
			if err := p.makeTopic(f, s); err != nil || !d.assigns {
				return err
			}
			return p.awaitAssignable(f.named(s.topic))
		})
	case s.acls != nil:
		acls := slices.Clone(s.acls)
		for i := range acls {
			acls[i].Name = (&filler{unique: d.unique}).named(acls[i].Name)
		}
		return d.both(func(p *peer) error { return p.makeACLs(acls) })
	case s.await != "":
		answers := d.exchange(func(p *peer) (kmsg.Response, error) { return p.await(s.await) })
		d.judge(s.at, answers.differences(answers.api()))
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

// requests has a user send each of a step's alternatives and oddities.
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
		for odd := range count {
			if _, err := d.request(s, user, version, body, odd); err != nil {
				return err
			}
		}
	}
	return nil
}

// request sends one request, or its odd-th oddity, of which it returns the number.
func (d *pair) request(s step, user string, version int16, body any, odd int) (oddCount int, err error) {
	requests := map[*peer]kmsg.Request{}
	var oddity string
	for _, p := range []*peer{d.kafka, d.chronik} {
		request, err := (&filler{p, d.unique}).request(s.api, version, body)
		if err != nil {
			return 0, err
		}
		requests[p] = request
		if !s.odd {
			continue
		}
		all := oddities(request, d.unique)
		oddCount = len(all)
		if odd < 0 {
			continue
		}
		oddity = all[odd].name
		plain := string(request.AppendTo(nil))
		all[odd].do()
		if plain == string(request.AppendTo(nil)) || slices.Contains(s.without, oddity) {
			return 0, nil // this version does not have the field, or nobody wants to know
		}
	}
	d.count()
	if s.later {
		return 0, d.both(func(p *peer) error { return p.begin(s.answer, requests[p]) })
	}
	// A login that both refuse must not pass for an answer that they agree on.
	if err := d.both(func(p *peer) error { return d.logins[p].open(user) }); err != nil {
		return 0, err
	}
	answers := d.settled(s.api, func(p *peer) (kmsg.Response, error) { return d.askUntil(p, user, requests[p], s.until) })
	if !answers[0].fields.meet(s.until) {
		return 0, fmt.Errorf("no answer of Kafka's has %s; the last is %v", s.until, answers[0].fields)
	}
	if odd < 0 && s.answer != "" {
		d.kafka.answers[s.answer], d.chronik.answers[s.answer] = answers[0].response, answers[1].response
	}
	d.judge(strings.TrimSpace(fmt.Sprintf("v%d %s %s", version, s.at, oddity)), answers.differences(s.api))
	return oddCount, nil
}

// settled asks until there is no surprise that may pass.
func (d *pair) settled(api int16, ask func(*peer) (kmsg.Response, error)) answers {
	both := d.exchange(ask)
	for began := time.Now(); d.surprising(both.differences(api)) && time.Since(began) < patience; time.Sleep(5 * time.Millisecond) {
		switch {
		case onlyAsks(api):
			both = d.exchange(ask)
		case both.tooEarly():
			both[0] = answerOf(d.kafka, d.unique, ask)
		default:
			return both
		}
	}
	return both
}

// answered is what one of the brokers has said.
type answered struct {
	response kmsg.Response
	fields   fields
}

// answers are Kafka's and chronik's, in this order.
type answers [2]answered

func (a answers) differences(api int16) []differs {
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
func (d *pair) exchange(ask func(*peer) (kmsg.Response, error)) answers {
	var both answers
	var asked sync.WaitGroup
	for i, p := range []*peer{d.kafka, d.chronik} {
		asked.Go(func() { both[i] = answerOf(p, d.unique, ask) })
	}
	asked.Wait()
	return both
}

func answerOf(p *peer, unique string, ask func(*peer) (kmsg.Response, error)) answered {
	response, err := ask(p)
	if err != nil {
		response = nil
	}
	return answered{response, (&reader{p, unique}).fields(response, err)}
}

func (d *pair) both(do func(*peer) error) error {
	return errors.Join(do(d.kafka), do(d.chronik))
}

// askUntil asks again until the answer meets a step's condition. As clients do, it also asks again
// while the broker is busy with the transaction before, or does not coordinate yet.
func (d *pair) askUntil(p *peer, user string, request kmsg.Request, condition string) (kmsg.Response, error) {
	began := time.Now()
	for {
		response, err := d.logins[p].ask(user, request)
		got := answered{response, (&reader{p, d.unique}).fields(response, err)}
		if err != nil || time.Since(began) > patience || !got.says(notYet()...) && got.fields.meet(condition) {
			return response, err
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// onlyAsks reports whether a request changes nothing, and so can be sent again.
func onlyAsks(api int16) bool {
	name := kmsg.NameForKey(api)
	return strings.Contains(name, "Describe") || slices.ContainsFunc([]string{"List", "Metadata", "Fetch", "OffsetFetch", "FindCoordinator", "OffsetForLeaderEpoch"},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// tooEarly reports whether Kafka alone has refused something that it may not know yet.
func (a answers) tooEarly() bool {
	alone := answered{fields: maps.Clone(a[0].fields)}
	maps.DeleteFunc(alone.fields, func(path, value string) bool { return a[1].fields[path] == value })
	return alone.says("UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID", "LEADER_NOT_AVAILABLE", "NOT_LEADER_FOR_PARTITION") || alone.says(notYet()...)
}

// notYet are the errors of a coordinator after which the same request is sent again.
func notYet() []string {
	return []string{"CONCURRENT_TRANSACTIONS", "COORDINATOR_NOT_AVAILABLE", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR"}
}

// says reports whether one of its errors is among some.
func (a answered) says(errors ...string) bool {
	for path, value := range a.fields {
		if strings.HasSuffix(path, "ErrorCode") && slices.Contains(errors, value) {
			return true
		}
	}
	return false
}
