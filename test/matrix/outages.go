package matrix

import (
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
)

// outageEvents returns the events in which brokers lack their dedicated controllers, or groups their coordinator.
func outageEvents() []event {
	return []event{
		{name: "controllers-away", what: "All three dedicated controllers are stopped for at least 15 s. Clients must go on meanwhile.",
			run: controllersAway, dedicated: true},
		{name: "transactions-controllers-away", what: "Like `controllers-away`, with transactional producers.",
			run: controllersAway, dedicated: true, transactions: true},
		{name: "start-in-outage", what: "Consumers start while all dedicated controllers are down, and again while their coordinator and " +
			"another broker are down. librdkafka's consumers call `assign`.", run: startInOutage, dedicated: true, assigns: true},
	}
}

func controllersAway(t *trial) {
	t.begin()
	t.stop(t.ControllerIDs()...)
	t.pass(3 * time.Second) // chronik's nodes notice
	t.flowMeanwhile("without controllers")
	t.pass(12 * time.Second) // longer than the nodes' sessions in both systems
	t.flowMeanwhile("after a session without controllers")
	t.start(t.ControllerIDs()...)
	t.pass(3 * time.Second) // the new controller judges the brokers
}

// startInOutage keeps the second outage shorter than Kafka's session, in which Kafka still names the dead coordinator.
func startInOutage(t *trial) {
	t.send(load{})
	t.flow("at the start")
	t.signal((*cluster.Node).Kill, t.ControllerIDs()...)
	t.pass(3 * time.Second)
	t.consume()
	t.flowMeanwhile("without controllers")
	t.start(t.ControllerIDs()...)
	t.flow("with the controllers back")
	t.leave()

	t.placeCoordinator()
	t.signal((*cluster.Node).Kill, 1, 2)
	t.pass(3 * time.Second)
	t.consume()
	t.pass(3 * time.Second)
	t.start(1, 2)
}
