package bootstrap

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/objstore"
	"github.com/chronik/chronik/internal/platform/retry"
)

// Nodes that a recovery has left out may be a majority of the old voters, so it is not enough that the others refuse them. They have
// to find out before they form a quorum, without which no node registers or gets a lease (ADR 41).

const (
	// awayAfter is how long a node has to be without a leader to count as returning. An election takes less.
	awayAfter = 5 * time.Second
	// watchInterval is the pause between the rounds of WatchForRecovery.
	watchInterval = time.Second
	// storeTimeout bounds how long the object store can delay a returning node.
	storeTimeout = 2 * time.Second
	// noticeBytesMax is far more than a notice has.
	noticeBytesMax = 1 << 20
)

// contacts records when this node has last heard from others.
type contacts struct {
	changed chan struct{} // capacity 1; see MembersChanged

	turn   chan struct{} // capacity 1; held during a check, and guards the next two
	asked  time.Time     // when the last check began
	barred bool          // by the last check

	mu     sync.Mutex
	led    time.Time // the last contact with any node while there was a leader
	latest map[model.NodeID]time.Time
}

func (c *contacts) recent(node model.NodeID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.led) < awayAfter || time.Since(c.latest[node]) < awayAfter
}

func (c *contacts) note(node model.NodeID, led bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest[node] = time.Now()
	if led {
		c.led = c.latest[node]
	}
}

func (c *contacts) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.led = time.Time{}
	clear(c.latest)
}

// MayHear reports whether the quorum may be given a node's message. At the first contact after a start, or after a time without a
// leader, it waits until all other nodes were asked about a recovery, and about their metadata (mayTakePart). That takes seconds if one
// is absent.
func (n *Node) MayHear(from model.NodeID) bool {
	c := &n.contacts
	if n.quorum.Withdrawn() != nil {
		return false
	}
	if arrived := time.Now(); !c.recent(from) {
		c.turn <- struct{}{}
		defer func() { <-c.turn }()
		if !c.recent(from) && c.asked.Before(arrived) { // a check from before may have found the network still broken
			c.asked = time.Now()
			answers, all := n.askNodes(n.o.Stopping, true)
			if !all {
				n.compareWithStore(n.o.Stopping)
			}
			c.barred = !n.halted.Load() && !n.mayTakePart(n.o.Stopping, answers)
			if !c.barred && n.lacksWith(from) {
				_ = retry.Sleep(n.o.Stopping, surveyBackoff) // the two nodes make each other ask again
			}
		}
		if c.barred || n.lacksWith(from) || n.o.Stopping.Err() != nil { // the check may have been cut short
			return false
		}
	}
	led := n.quorum.Leader() != model.NoNode
	if led && from != n.o.Node {
		n.followed.Store(true)
	}
	c.note(from, led)
	return !n.halted.Load()
}

// WatchForRecovery keeps asking the nodes that are missing about a recovery, until ctx ends. After a recovery that shows the old
// nodes among the peers where to ask. In a complete cluster it waits for MembersChanged.
func (n *Node) WatchForRecovery(ctx context.Context) error {
	for {
		if retry.Sleep(ctx, watchInterval) != nil {
			return nil //nolint:nilerr // the end of ctx is no failure
		}
		image, leaderless := n.quorum.Applied(), n.quorum.Leader() == model.NoNode
		era, incomplete := quorum.EraOf(image.Index), leaderless
		for b := range image.Brokers.All() {
			incomplete = incomplete || b.Fenced
		}
		answered := true
		if incomplete || era > 0 {
			_, answered = n.askNodes(ctx, leaderless)
		}
		if incomplete && !answered || uint32(era) > n.storedEra.Load() {
			n.compareWithStore(ctx)
		}
		if !incomplete && era == 0 {
			select {
			case <-n.contacts.changed:
			case <-ctx.Done():
			}
		}
	}
}

// MembersChanged wakes WatchForRecovery after the quorum's leader or a broker has changed. It does not block.
func (n *Node) MembersChanged() {
	select {
	case n.contacts.changed <- struct{}{}:
	default:
	}
}

// askNodes stops this node if another says that it was left out. It returns the answers, and whether all nodes could tell. Unless all is
// set, it skips the brokers that are known to be up.
func (n *Node) askNodes(ctx context.Context, all bool) (answers map[model.NodeID]peer.Hello, complete bool) {
	answers, complete = make(map[model.NodeID]peer.Hello), true
	if n.clusterID() == "" || len(n.voters()) == 0 { // it has no vote from any era
		return answers, complete
	}
	var asking sync.WaitGroup
	var mu sync.Mutex
	for node := range n.Others() {
		b := n.quorum.Applied().Brokers.ByID(node)
		for _, address := range n.Addresses(node) {
			if !all && b != nil && !b.Fenced && b.ClusterAddress == address {
				continue
			}
			asking.Go(func() {
				h, err := n.askNode(ctx, node, address)
				mu.Lock()
				defer mu.Unlock()
				complete = complete && err == nil && len(h.Voters) > 0
				if err == nil {
					answers[node] = h
				}
			})
		}
	}
	asking.Wait()
	return answers, complete
}

func (n *Node) askNode(ctx context.Context, node model.NodeID, address string) (peer.Hello, error) {
	h, err := n.network.Check(ctx, node, address)
	switch r, rejected := errors.AsType[*peer.Rejection](err); {
	case err == nil:
		n.learnAddress(h)
		_ = n.giveWay(n.identity(), h) // the check is over, so there is nothing to reject
	case rejected && !n.StopIfLeftOut(node, r) && isOutdated(r) && !n.registered.Load():
		n.Rejected(node, r)
	}
	return h, err
}

// answerCheck is CheckPeer for the handshake of askNodes, once checkEra has passed. term is as in rejectOutdated.
func (n *Node) answerCheck(h peer.Hello, term uint64) *peer.Rejection {
	if h.ClusterID != n.clusterID() {
		return &peer.Rejection{Reason: fmt.Sprintf("node %d has no metadata of cluster %s", n.o.Node, h.ClusterID)}
	}
	go n.MayHear(h.Node) // so that two returning nodes wait for a silent one at the same time
	if h.State != peer.StateStarting {
		return nil
	}
	return rejectOutdated(h, n.quorum.Applied().Brokers.ByID(h.Node), term)
}

// encodeNotice returns the object <folder>/recovered, which reaches old nodes that share only the object store with the cluster. It is
// text: a checksum of the rest, the era, and the ids of the members' data directories, which include those of the survivors.
func encodeNotice(image *meta.Image) []byte {
	var text strings.Builder
	text.WriteString(fmt.Sprintln(quorum.EraOf(image.Index)))
	for _, b := range image.Brokers.Sorted() {
		text.WriteString(fmt.Sprintln(b.Directory))
	}
	return []byte(checksumOf(text.String()) + "\n" + text.String())
}

// decodeNotice returns era 0 for a notice that is empty or damaged.
func decodeNotice(data []byte) (_ quorum.Era, directories []string) {
	sum, text, _ := strings.Cut(string(data), "\n")
	first, rest, _ := strings.Cut(text, "\n")
	era, err := strconv.ParseUint(first, 10, 32)
	if err != nil || sum != checksumOf(text) {
		return 0, nil
	}
	return quorum.Era(era), strings.Fields(rest)
}

func checksumOf(text string) string { return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(text))) }

// compareWithStore stops this node if the store's notice leaves it out, and writes the notice if this node's era is later.
// A store that fails decides nothing: the cluster has to work without it.
func (n *Node) compareWithStore(ctx context.Context) {
	image, store := n.quorum.Applied(), n.o.Store()
	if store == nil || image.Bucket.ID == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	key, own := image.Bucket.ID+"/recovered", quorum.EraOf(image.Index)
	data, err := store.GetAll(ctx, key, noticeBytesMax)
	if err != nil && !errors.Is(err, objstore.ErrNotFound) {
		return
	}
	switch era, directories := decodeNotice(data); {
	case era > own && !slices.Contains(directories, n.o.Dir.ID().String()):
		n.stopLeftOut(fmt.Errorf("%s in the object store shows that %s", key, n.o.Syntax.translate(leftOutReason(n.o.Node))))
	case era < own:
		if err := store.Put(ctx, key, encodeNotice(image)); err != nil {
			return
		}
	}
	n.storedEra.Store(uint32(own))
}
