package differential

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/rawkafka"
)

// brokerConn is a connection to one of the two compared brokers, with what a scenario has learned from it. Only one
// goroutine uses it at a time.
type brokerConn struct {
	addr   string
	ranges map[int16]versions

	conn    net.Conn
	answers map[string]kmsg.Response // by the names that steps give them
	waiting map[string]*pending
	topics  map[string][16]byte // ids by names
}

// versions are those of an API that are served.
type versions struct{ min, max int16 }

// pending is a request that is answered later, on a connection of its own.
type pending struct {
	conn    net.Conn
	request kmsg.Request
}

// openBrokerConn connects to a broker, and asks for its API versions.
func openBrokerConn(addr string) (*brokerConn, error) {
	p := &brokerConn{addr: addr, ranges: make(map[int16]versions)}
	p.reset()
	response, err := p.ask(rawkafka.APIVersionsRequest())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	for _, k := range response.(*kmsg.ApiVersionsResponse).ApiKeys {
		p.ranges[k.ApiKey] = versions{k.MinVersion, k.MaxVersion}
	}
	return p, nil
}

// fresh returns a new state for the same broker, with only its API versions.
func (p *brokerConn) fresh() *brokerConn {
	a := &brokerConn{addr: p.addr, ranges: p.ranges}
	a.reset()
	return a
}

// reset closes pending requests, and clears the scenario's state.
func (p *brokerConn) reset() {
	for _, w := range p.waiting {
		w.conn.Close()
	}
	p.answers, p.waiting, p.topics = map[string]kmsg.Response{}, map[string]*pending{}, map[string][16]byte{}
}

func (p *brokerConn) close() {
	p.reset()
	if p.conn != nil {
		p.conn.Close()
	}
}

// ask sends a request on the scenario's connection. One that was closed is opened anew.
func (p *brokerConn) ask(request kmsg.Request) (kmsg.Response, error) {
	if p.conn == nil {
		conn, err := net.Dial("tcp", p.addr)
		if err != nil {
			return nil, err
		}
		p.conn = conn
	}
	response, err := rawkafka.Exchange(p.conn, request)
	if err != nil {
		p.conn.Close()
		p.conn = nil
	}
	return response, err
}

// begin sends a request on a new connection. await reads the response.
func (p *brokerConn) begin(name string, request kmsg.Request) error {
	conn, err := net.Dial("tcp", p.addr)
	if err != nil {
		return err
	}
	p.waiting[name] = &pending{conn, request}
	return rawkafka.Send(conn, request)
}

func (p *brokerConn) await(name string) (kmsg.Response, error) {
	w := p.waiting[name]
	if w == nil {
		return nil, fmt.Errorf("nothing was sent that is called %s", name)
	}
	delete(p.waiting, name)
	defer w.conn.Close()
	return rawkafka.Receive(w.conn, w.request)
}

// CreateTopic creates a topic, and waits until the broker leads all of its partitions.
func (p *brokerConn) createTopic(f *requestBuilder, s step) error {
	create, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	topic.NumPartitions, topic.ReplicationFactor = 1, 1
	create.Version, create.TimeoutMillis = 7, int32(rawkafka.ResponseTimeout.Milliseconds())
	create.Topics = append(create.Topics, topic)
	if err := f.fillTopic(&create.Topics[0], s); err != nil {
		return err
	}
	name := create.Topics[0].Topic
	response, err := p.ask(create)
	if err != nil {
		return err
	}
	made := response.(*kmsg.CreateTopicsResponse).Topics[0]
	if made.ErrorCode != 0 {
		return fmt.Errorf("%s: %s", name, rawkafka.ErrorName(made.ErrorCode))
	}
	p.topics[name] = made.TopicID
	for began := time.Now(); time.Since(began) < rawkafka.ResponseTimeout; time.Sleep(time.Millisecond) {
		response, err := p.ask(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}})
		if err != nil {
			return err
		}
		known := response.(*kmsg.MetadataResponse).Topics[0]
		if known.ErrorCode == 0 && !slices.ContainsFunc(known.Partitions,
			func(p kmsg.MetadataResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
			return nil
		}
	}
	return fmt.Errorf("%s has no leader", name)
}

// awaitCoordinator returns when the broker coordinates groups.
func (p *brokerConn) awaitCoordinator() error {
	find, ask := kmsg.NewPtrFindCoordinatorRequest(), kmsg.NewPtrHeartbeatRequest()
	find.Version, find.CoordinatorKey, ask.Version, ask.Group = 3, "g", 4, "g"
	for began := time.Now(); time.Since(began) < harness.StartTimeout; time.Sleep(10 * time.Millisecond) {
		if _, err := p.ask(find); err != nil {
			return err
		}
		response, err := p.ask(ask)
		if err != nil {
			return err
		}
		if rawkafka.ErrorName(response.(*kmsg.HeartbeatResponse).ErrorCode) == "UNKNOWN_MEMBER_ID" {
			return nil
		}
	}
	return errors.New("no coordinator of groups")
}
