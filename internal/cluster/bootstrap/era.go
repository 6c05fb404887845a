package bootstrap

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/cluster/peer"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/metadata/quorum"
	"github.com/chronik/chronik/internal/platform/vfs"
)

const (
	// leftOutText begins the rejection of a node that a recovery has left out. Other releases match it: do not change it.
	leftOutText = "the cluster was recovered without "
	// leftOutFile, in the data directory, has that rejection, or the error of LeaveSecondCluster. The node then does not start, even if the
	// cluster is out of reach.
	leftOutFile     = "left-out"
	leftOutBytesMax = 64 << 10
)

// checkEra rejects a node that has the cluster's metadata from before a recovery, unless it is one of the survivors. Those
// are registered with their data directories, and get the new metadata like any member that is behind.
//
// A node of a later era decides by itself, in the same handshake.
func checkEra(image *meta.Image, h peer.Hello, confirmed bool) *peer.Rejection {
	registered := image.Brokers.ByID(h.Node)
	if quorum.Era(h.Era) >= quorum.EraOf(image.Index) || h.ClusterID != image.ClusterID ||
		registered != nil && registered.Directory == h.Directory {
		return nil
	}
	// An image that lags may lack a new member, but no survivor. And a new member never has metadata of an earlier era.
	return &peer.Rejection{Final: confirmed || len(h.Voters) > 0, Reason: leftOutReason(h.Node)}
}

func leftOutReason(node model.NodeID) string {
	return fmt.Sprintf(leftOutText+"node %d, after most of its voters were lost: "+
		"keep this data directory, which may have records that the cluster lacks, and start the node with an empty one, "+
		"without --bootstrap, and with peers that names a node of the recovered cluster", node)
}

// StopIfLeftOut stops this node if another one says that the cluster was recovered without it, and reports whether it has. Unlike
// other rejections this one counts at any address and at any time: nodes that were left out may have a majority among themselves.
func (n *Node) StopIfLeftOut(node model.NodeID, r *peer.Rejection) bool {
	if !r.Final || !isLeftOut(r) {
		return false
	}
	n.stopLeftOut(n.rejectedBy(node, r))
	return true
}

func (n *Node) stopLeftOut(why error) {
	if n.halted.CompareAndSwap(false, true) {
		n.o.Fail(markLeftOut(n.o.FS, n.o.Dir.Path, why))
	}
}

// markLeftOut writes leftOutFile, and returns why together with any error.
func markLeftOut(fsys vfs.FS, dir string, why error) error {
	return errors.Join(why, vfs.WriteFileAtomically(fsys, filepath.Join(dir, leftOutFile), []byte(why.Error())))
}

// CheckNotLeftOut refuses a data directory that StopIfLeftOut or LeaveSecondCluster has marked.
func CheckNotLeftOut(fsys vfs.FS, dir string) error {
	path := filepath.Join(dir, leftOutFile)
	why, err := vfs.ReadFile(fsys, path, leftOutBytesMax)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%s says that %s", path, why)
}

func isLeftOut(r *peer.Rejection) bool { return strings.HasPrefix(r.Reason, leftOutText) }
