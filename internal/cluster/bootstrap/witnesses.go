package bootstrap

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/cluster/membership"
	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
)

// witnessTimeout bounds the questions to one address.
const witnessTimeout = 5 * time.Second

// Witness is another node of the cluster, as a recovery has found it.
type Witness struct {
	Node      model.NodeID
	Addresses []string
	// Survives is set if the node has answered, and belongs to this cluster. Otherwise Absence says what was found.
	Survives bool
	Absence  string
	// Withdrawn is set if it survives with damaged or outdated metadata, of which it tells nothing.
	Withdrawn bool

	declaredGone bool  // by the operator
	doubt        error // why it can count neither as left nor as gone
	directory    model.DirectoryID
	last, term   uint64 // of its metadata log
	applied      uint64
	leads        bool
}

// askWitnesses asks all other nodes that the image or the options name, at the same time. It uses only requests that every
// release answers without a quorum.
func askWitnesses(ctx context.Context, o Options, image *meta.Image, voters, gone []model.NodeID) []Witness {
	book := addressBook{node: o.Node, address: o.Address(), brokers: image.Brokers, peers: o.Peers}
	addresses := make(map[model.NodeID][]string)
	for _, node := range slices.AppendSeq(slices.Clone(voters), maps.Keys(o.Peers)) {
		addresses[node] = book.of(node)
	}
	for b := range image.Brokers.All() {
		addresses[b.ID] = book.of(b.ID)
	}
	delete(addresses, o.Node)
	self := image.Brokers.ByID(o.Node)
	hello := peer.Hello{
		ClusterID: image.ClusterID, Directory: o.Dir.ID(), Incarnation: self.Incarnation, Voters: voters,
		Era: uint32(quorum.EraOf(image.Index)),
	}
	all := make([]Witness, len(addresses))
	var asking sync.WaitGroup
	for i, node := range slices.Sorted(maps.Keys(addresses)) {
		w := &all[i]
		*w = Witness{Node: node, Addresses: addresses[node], Absence: "its address is not known", declaredGone: slices.Contains(gone, node)}
		hello := hello
		hello.Registered = registeredIn(image, o.Node, node)
		asking.Go(func() {
			for _, address := range w.Addresses {
				w.ask(ctx, o, hello, address)
				if w.Survives || w.doubt != nil {
					return
				}
			}
		})
	}
	asking.Wait()
	return all
}

// ask asks for the node at one address.
func (w *Witness) ask(ctx context.Context, o Options, hello peer.Hello, address string) {
	ctx, cancel := context.WithTimeout(ctx, witnessTimeout)
	defer cancel()
	var listens atomic.Bool
	var theirs atomic.Pointer[peer.Hello]
	network := peer.New(peer.Options{
		Node: o.Node, TLS: o.TLS, Logger: o.Logger,
		Addresses: func(model.NodeID) []string { return []string{address} }, Hello: func() peer.Hello { return hello },
		CheckPeer: func(h peer.Hello) *peer.Rejection { theirs.Store(&h); return nil },
		Dial: func(ctx context.Context, address string) (conn net.Conn, err error) {
			if o.Dial != nil {
				conn, err = o.Dial(ctx, address)
			} else {
				conn, err = new(net.Dialer).DialContext(ctx, "tcp", address)
			}
			listens.Store(err == nil)
			return conn, err
		},
	})
	running, stop := context.WithCancel(context.Background())
	var ended sync.WaitGroup
	ended.Go(func() { _ = network.Run(running) }) // it has no listener that could fail
	defer func() { stop(); ended.Wait() }()

	err := w.question(ctx, network, &theirs)
	rejection, rejected := errors.AsType[*peer.Rejection](err)
	switch {
	case err == nil:
	case rejected && isLeftOut(rejection):
		w.doubt = fmt.Errorf("node %d at %s says that %s", w.Node, address, o.Syntax.translate(rejection.Reason))
	case rejected && isStranger(rejection):
		w.Absence = "another node answers there: " + rejection.Reason
	case listens.Load() && w.declaredGone:
		w.Absence = "no node answers there: " + err.Error()
	case listens.Load():
		w.doubt = fmt.Errorf("something listens at %s, the address of node %d, and does not answer (%w): if that node is left, "+
			"restart it, and give this command the usual settings; otherwise add --gone %[2]d", address, w.Node, err)
	default:
		w.Absence = "no connection: " + err.Error()
	}
}

// isStranger reports whether a rejection comes from a node with another id, or of another cluster. Rejections have no codes.
func isStranger(r *peer.Rejection) bool {
	return slices.ContainsFunc([]string{" listens there, not node ", otherClusterText, " begin a cluster, and node ", givesWayText},
		func(text string) bool { return strings.Contains(r.Reason, text) })
}

// question asks the node for the end of its metadata log. theirs has its Hello once it has answered.
func (w *Witness) question(ctx context.Context, network *peer.Network, theirs *atomic.Pointer[peer.Hello]) error {
	answer, err := network.Request(ctx, w.Node, membership.KindQuorum, nil)
	var status quorum.Status
	if err == nil {
		err = json.Unmarshal(answer, &status)
	}
	if err != nil {
		return err
	}
	hello := theirs.Load()
	if hello.ClusterID == "" {
		w.Absence = "it runs with an empty data directory"
		return nil
	}
	w.Withdrawn, w.applied = len(hello.Voters) == 0, hello.Applied
	w.Survives, w.directory, w.last, w.term, w.leads = true, hello.Directory, status.Commit, status.Term, status.Leader == w.Node
	for _, r := range slices.Concat(status.Voters, status.Learners) {
		if r.Node == w.Node && r.LogEnd > 0 {
			w.last = uint64(r.LogEnd) - 1
		}
	}
	return nil
}
