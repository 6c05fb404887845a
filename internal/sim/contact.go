package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/transaction"
)

// contact is a coordinator as a client knows it: whoever leads a partition.
type contact struct {
	c    *cluster
	gone *bool // its client has ended
	// parks is how long the coordinator may keep a request on purpose.
	parks     time.Duration
	partition int
	session   *session
	// attempt counts requests: what was awaited before does not count.
	attempt int
	asking  bool
	// unanswered are the processes that have not answered a request in time. It may still arrive.
	unanswered []*process
}

// service is what a node does for a request.
type service func(dst *process, answer func(any))

// ask sends a request, and again until there is an answer that is not for the moment only.
func (k *contact) ask(what func(connection int64) service, done func(answer any)) {
	c := k.c
	if *k.gone {
		return
	}
	if k.session == nil {
		k.session = c.connect(c.leaderAsToldBy(c.w.rng.IntN(len(c.nodes)), k.partition))
	}
	k.attempt++
	k.asking = true
	s, attempt := k.session, k.attempt
	// once does something unless the client has gone on since.
	once := func(do func()) {
		if !*k.gone && k.attempt == attempt {
			k.attempt++
			do()
		}
	}
	again := func(reconnect bool) {
		if reconnect {
			s.leave()
			k.session = nil
		}
		k.ask(what, done)
	}
	request := what(s.number)
	ask(s, func(dst *process, taken func(), answer func(any)) {
		request(dst, answer)
		taken()
	}, func(answer any) {
		once(func() {
			code, _ := answer.(*kerr.Error)
			if code == nil || !passes(code) {
				k.asking = false
				done(answer)
				return
			}
			attempt = k.attempt
			c.w.after(c.retryPause(), func() { once(func() { again(code.Retriable || code == transaction.ErrOvertaken) }) })
		})
	})
	c.w.after(c.plan.requests.patience+k.parks, func() {
		once(func() {
			k.unanswered = append(k.unanswered, s.run)
			again(true)
		})
	})
}

// mayArriveUnnoticed reports whether an unanswered request may reach a process that has taken none
// of the client's since, and so cannot know that it is late. taken: the last request was.
func (k *contact) mayArriveUnnoticed(taken bool) bool {
	return slices.ContainsFunc(k.unanswered, func(p *process) bool { return !taken || p != k.session.run })
}

// passes reports whether a client asks again after an error.
func passes(code *kerr.Error) bool {
	return code.Retriable || code == kerr.ConcurrentTransactions || code == transaction.ErrOvertaken
}

// abandon gives up what is asked for, if anything is. It may still arrive.
func (k *contact) abandon() bool {
	was := k.asking
	if was {
		k.attempt++
		k.asking = false
		k.session.leave()
		k.session = nil
	}
	return was
}
