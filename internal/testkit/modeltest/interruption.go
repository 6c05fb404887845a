package modeltest

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/testkit/inprocess"
)

// Values of kill, beside 0: who dies in the middle of one of the operator's commands.
const (
	killController = 1 + iota
	killNodes
	killCommand
	killEverything // all nodes, and the command
)

// restartDelay is how long a node stays down that was killed during a command.
const restartDelay = 300 * time.Millisecond

// interruptible returns an operation in which the first command that changes something may be interrupted. That happens just
// before the controller's nth write to its disk, since each step of a command begins or ends with one. With side=1 the nodes
// are those of the cluster that clients use. With after-fence=1 the writes count only while a topic is fenced: how many come
// before that differs between runs.
func interruptible(o *operation, sides ...int) *operation {
	parameters := slices.Concat(o.parameters, []parameter{
		oneOf("kill", 0, 0, 0, 0, killController, killNodes, killCommand, killEverything), oneOf("side", sides...),
		oneOf("nth", 1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 13, 15, 17, 20, 23, 27, 32), oneOf("after-fence", 0, 0, 0, 0, 0, 1),
	})
	return row(o.name, o.share, o.weight, func(w *world, a arguments) bool {
		w.mirror.interruption = nil
		if a["kill"] != 0 {
			w.mirror.interruption = a
		}
		defer func() { w.mirror.interruption = nil }()
		return o.run(w, a)
	}, parameters...)
}

// operate runs a command on the operator's machine. If it changes something, it meets the interruption that is planned.
func (w *world) operate(changes bool, timeout time.Duration, run func(context.Context, *inprocess.Host) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	host, a := w.network.Attach(operatorMachine), w.mirror.interruption
	if meanwhile := w.mirror.meanwhile; meanwhile != nil {
		w.mirror.meanwhile = nil
		done := make(chan error, 1)
		go func() { done <- run(ctx, host) }()
		meanwhile()
		return <-done
	}
	if !changes || a == nil {
		return run(ctx, host)
	}
	w.mirror.interruption = nil
	at := []*site{w.mirror.standby, w.site}[a["side"]]
	controller := w.controllerOf(at)
	if controller == nil {
		return run(ctx, host)
	}
	struck, done := make(chan struct{}), make(chan error, 1)
	plan := w.planKill(a, at, controller)
	plan.then = func() {
		if a["kill"] >= killCommand {
			host.Detach(false)
			cancel()
		}
		close(struck)
	}
	controller.planned.Store(plan)
	go func() { done <- run(ctx, host) }()
	select {
	case <-struck:
	case err := <-done:
		done <- err
	}
	controller.planned.CompareAndSwap(plan, nil)
	w.quiesce()
	if closed(struck) {
		w.tracef("    kill %d strikes before write %d", a["kill"], a["nth"])
		w.count(commandInterrupted)
		w.mirror.interrupted, at.calm = true, false
		time.Sleep(restartDelay)
		w.restartCrashed()
		w.onStandby(w.restartCrashed)
	}
	return <-done
}

func (w *world) planKill(a arguments, at *site, controller *process) *plannedCrash {
	plan := &plannedCrash{power: a["nth"]%3 == 0, seed: w.nextNumber()}
	plan.left.Store(int64(a["nth"]))
	if a["after-fence"] == 1 {
		plan.counts = watchFences(slices.Concat(w.nodes, w.mirror.standby.nodes))
	}
	for _, n := range at.members() {
		if a["kill"] != killCommand && (a["kill"] != killController || n.process == controller) {
			plan.victims = append(plan.victims, n.process)
		}
	}
	return plan
}

// controllerOf returns the process of a cluster's active controller, or nil if none is known.
func (w *world) controllerOf(s *site) *process {
	for _, n := range s.nodes {
		resp, err := ask[*kmsg.DescribeQuorumResponse](w, n, 1, &kmsg.DescribeQuorumRequest{
			Topics: []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}},
		})
		if err != nil {
			continue
		}
		if active := s.member(resp.Topics[0].Partitions[0].LeaderID); active == n || slices.Contains(s.controllers, active) {
			return active.process
		}
	}
	return nil
}
