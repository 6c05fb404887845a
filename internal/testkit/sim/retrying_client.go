package sim

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/coordinator/transaction"
)

// retryingClient sends one request at a time to the leader of a partition, usually a coordinator. It finds the leader,
// reconnects and retries.
type retryingClient struct {
	c    *cluster
	gone *bool // whether the simulated client has ended
	// holdTime is how long the server may hold a request on purpose. It is added to the timeout.
	holdTime  time.Duration
	partition int
	session   *session
	// attempt numbers the requests, so that responses and timeouts of earlier ones are ignored.
	attempt  int
	inFlight bool
	// unanswered has the processes to which a request has timed out. The request may still arrive.
	unanswered []*process
}

// handler is the server's side of a request.
type handler func(dst *process, answer func(any))

// send sends a request, and repeats it until the response is not a retriable error. The parameter what builds the request
// of each attempt, and done gets the final response.
func (k *retryingClient) send(what func(connection int64) handler, done func(answer any)) {
	c := k.c
	if *k.gone {
		return
	}
	if k.session == nil {
		k.session = c.connect(c.leaderKnownTo(c.w.rng.IntN(len(c.nodes)), k.partition))
	}
	k.attempt++
	k.inFlight = true
	s, attempt := k.session, k.attempt
	// once runs do unless this attempt is over.
	once := func(do func()) {
		if !*k.gone && k.attempt == attempt {
			k.attempt++
			do()
		}
	}
	again := func(reconnect bool) {
		if reconnect {
			s.abandon()
			k.session = nil
		}
		k.send(what, done)
	}
	request := what(s.number)
	sendOn(s, func(dst *process, taken func(), answer func(any)) {
		request(dst, answer)
		taken()
	}, func(answer any) {
		once(func() {
			code, _ := answer.(*kerr.Error)
			if code == nil || !retriable(code) {
				k.inFlight = false
				done(answer)
				return
			}
			attempt = k.attempt
			c.w.after(c.retryPause(), func() { once(func() { again(code.Retriable || code == transaction.ErrStaleConnection) }) })
		})
	})
	c.w.after(c.plan.requests.clientTimeout+k.holdTime, func() {
		once(func() {
			k.unanswered = append(k.unanswered, s.process)
			again(true)
		})
	})
}

// mayArriveUnnoticed reports whether a timed-out request may still reach a process that has served no later request of
// this client, and so cannot tell that it is stale. taken says whether the last request succeeded.
func (k *retryingClient) mayArriveUnnoticed(taken bool) bool {
	return slices.ContainsFunc(k.unanswered, func(p *process) bool { return !taken || p != k.session.process })
}

// retriable reports whether a client repeats a request after an error.
func retriable(code *kerr.Error) bool {
	return code.Retriable || code == kerr.ConcurrentTransactions || code == transaction.ErrStaleConnection
}

// abandon drops the request in flight, which may still arrive, and reports whether there was one.
func (k *retryingClient) abandon() bool {
	was := k.inFlight
	if was {
		k.attempt++
		k.inFlight = false
		k.session.abandon()
		k.session = nil
	}
	return was
}
