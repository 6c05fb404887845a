package tiering

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/chronik/chronik/internal/cluster/tierpolicy"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/platform/objstore"
)

// A copy of the bucket has the marker too. So a node that wants to know whether the others see its store writes a new
// object, the probe. Its request is the probe's key, and the response is one of these words.
const (
	probeSeen    = "seen"
	probeMissing = "missing" // but the marker is there
	probeNoMark  = "no-marker"
	probeNoStore = "no-store"
)

// probeTimeout limits the wait for the other nodes.
const probeTimeout = 10 * time.Second

// ConfirmAll is Confirm, and also checks that the nodes which are not fenced agree on this node's store now; see judge. That
// takes a write, and one more request for each node.
func (f *Folder) ConfirmAll(ctx context.Context) error {
	if f.options.Image().Bucket.ID == "" {
		return nil
	}
	if err := f.confirmOwner(ctx); err != nil {
		return err
	}
	return f.nodesCheck.do(ctx)
}

func (f *Folder) checkNodes(ctx context.Context) error {
	image := f.options.Image()
	var others []model.NodeID
	for broker := range image.Brokers.All() {
		if !broker.Fenced && broker.ID != f.options.Node {
			others = append(others, broker.ID)
		}
	}
	if len(others) == 0 {
		f.probe = ""
	} else {
		if f.probe != "" { // so that a lasting failure does not fill the store with probes
			if err := f.askNodes(ctx, others); err != nil {
				return err
			}
			f.update(func() { f.mu.nodes, f.mu.isolated = nil, false }) // even if the store is too full for another probe
		}
		key := OwnerPrefix(image.Bucket.ID) + tierpolicy.ProbeName(image.Bucket.Generation, randomName())
		if err := putName(ctx, f.options.Store, key); err != nil {
			return err
		}
		f.probe = key
		if err := f.askNodes(ctx, others); err != nil {
			return err
		}
		f.probe = ""
	}
	f.update(func() { f.mu.nodes, f.mu.isolated, f.mu.agreed = nil, false, time.Now() })
	return nil
}

// judge decides on the other nodes' responses to a probe, counted by word. "" counts those that could not tell.
//
// A node without the store stops nobody else, since it keeps its own segments until it has confirmed their copy. But if half
// of the nodes lack the folder, this node may be the one with a private directory. A second store with the marker is a doubt
// for all, since either may be the copy.
func judge(counts map[string]int) (confirmed, differ bool) {
	with, without := counts[probeSeen]+1, counts[probeNoMark]+counts[probeNoStore]
	differ = counts[probeMissing] > 0 || without >= with
	return !differ && without+counts[""] <= with, differ
}

// askNodes has nodes read f.probe. It records a doubt if their stores differ.
func (f *Folder) askNodes(ctx context.Context, nodes []model.NodeID) error {
	responses, errs := f.askAll(ctx, nodes, f.probe)
	var failure error
	var problems []string
	counts := make(map[string]int)
	for i, node := range nodes {
		response := responses[i]
		switch {
		case errs[i] != nil:
			failure = cmp.Or(failure, fmt.Errorf("node %d does not confirm that it can read the object store: %w", node, errs[i]))
		case response == probeSeen:
		case response == probeNoStore:
			problems = append(problems, fmt.Sprintf("node %d has no remote.storage.url", node))
		case response == probeNoMark:
			problems = append(problems, fmt.Sprintf("the store of node %d lacks the cluster's owner file", node))
		default:
			response, problems = probeMissing, append(problems, fmt.Sprintf("node %d does not see what node %d writes", node, f.options.Node))
		}
		counts[response]++
	}
	if confirmed, differ := judge(counts); confirmed {
		return ctx.Err() // a node that had no time to respond is not without the store
	} else if !differ {
		return failure
	}
	if err := readName(ctx, f.options.Store, f.probe); err != nil { // it may have been trimmed, or a mount has changed
		f.probe = ""
		return fmt.Errorf("read back a probe: %w", err)
	}
	found := fmt.Errorf("%w: %s. Give all nodes the same remote.storage.url and remote.storage.endpoint, and mount the same file:// "+
		"directory on all, not a copy of it", ErrStoresDiffer, strings.Join(problems, ", "))
	f.update(func() { f.mu.nodes, f.mu.isolated = found, counts[probeMissing] > 0 && counts[probeSeen] == 0 })
	return found
}

// NodesToAvoid returns the nodes that cannot read the cluster's marker, if this node is one of them and some other is not.
func (f *Folder) NodesToAvoid(ctx context.Context) (without []model.NodeID) {
	image := f.options.Image()
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if marked, _ := hasName(limited, f.options.Store, MarkerKey(image.Bucket.ID)); marked || image.Bucket.ID == "" {
		return nil
	}
	var others []model.NodeID
	for broker := range image.Brokers.All() {
		if broker.ID != f.options.Node {
			others = append(others, broker.ID)
		}
	}
	responses, _ := f.askAll(ctx, others, OwnerPrefix(image.Bucket.ID)+randomName()) // missing, so the responses are about the marker
	if !slices.Contains(responses, probeMissing) {
		return nil
	}
	for i, node := range others {
		if responses[i] != probeMissing {
			without = append(without, node)
		}
	}
	return append(without, f.options.Node)
}

// askAll has nodes read a probe, and returns their responses, which are "" after an error.
func (f *Folder) askAll(ctx context.Context, nodes []model.NodeID, key string) ([]string, []error) {
	responses, errs := make([]string, len(nodes)), make([]error, len(nodes))
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			body, err := f.options.Ask(ctx, node, []byte(key))
			if err == nil {
				responses[i] = string(body)
			}
			errs[i] = err
		})
	}
	calls.Wait()
	return responses, errs
}

// Handle serves another node's request to read a probe. f is nil on a node without an object store.
func (f *Folder) Handle(ctx context.Context, body []byte) ([]byte, error) {
	if f == nil {
		return []byte(probeNoStore), nil
	}
	key := string(body)
	folder, _, _ := strings.Cut(key, "/") // this node's image may not have the folder yet
	if objstore.CheckKey(key) != nil || !strings.HasPrefix(key, OwnerPrefix(folder)) {
		return nil, errors.New("the request does not name a probe")
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	err := readName(ctx, f.options.Store, key)
	if errors.Is(err, objstore.ErrNotFound) { // one bad read proves nothing
		err = readName(ctx, f.options.Store, key)
	}
	switch {
	case err == nil:
		f.update(func() { f.mu.agreed = time.Now() })
		return []byte(probeSeen), nil
	case !errors.Is(err, objstore.ErrNotFound):
		return nil, err
	}
	f.checkSoon() // either node's store may be the wrong one
	if marked, err := hasName(ctx, f.options.Store, MarkerKey(folder)); !marked {
		return []byte(probeNoMark), err
	}
	return []byte(probeMissing), nil
}
