package localcluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	// nodesFile records the number of nodes in a directory's cluster. A different number would not match the cluster's metadata.
	nodesFile = "nodes"
	// nodeFile exists in the data directory of any chronik or Kafka node that has run. In chronik's it contains chronikMarker.
	nodeFile      = "meta.properties"
	chronikMarker = "software=chronik"
)

// Holds reports whether dir contains a cluster created by Run.
func Holds(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, nodesFile))
	return err == nil
}

// prepare creates the directory. It refuses one that holds a cluster of another size, or the data of Kafka, which does
// not start with unknown files in it. A single chronik node may share it: both commands have the same default directory,
// and each ignores the other's files.
func (p *Plan) prepare() error {
	if text, err := os.ReadFile(filepath.Join(p.DataDir, nodeFile)); err == nil &&
		!slices.Contains(strings.Fields(string(text)), chronikMarker) {
		return fmt.Errorf("%s is the data directory of another program, Kafka perhaps; choose another with --data-dir", p.DataDir)
	}
	path := filepath.Join(p.DataDir, nodesFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(p.DataDir, 0o755); err != nil {
			return fmt.Errorf("data directory %s (--data-dir) cannot be made: %w", p.DataDir, err)
		}
		return os.WriteFile(path, []byte(strconv.Itoa(p.Nodes)+"\n"), 0o644)
	}
	if err != nil {
		return err
	}
	held := strings.TrimSpace(string(text))
	if held == strconv.Itoa(p.Nodes) {
		return nil
	}
	if founders, err := strconv.Atoi(held); err == nil {
		if added := (&Plan{Nodes: founders, DataDir: p.DataDir}).addedByHand(); added != "" {
			return fmt.Errorf("dev runs only the %d nodes that it has created in %s; start them with --nodes %[1]d. %[3]s",
				founders, p.DataDir, added)
		}
	}
	return fmt.Errorf("%s holds a cluster of %s nodes; start it with --nodes %s, or choose another --data-dir", p.DataDir, held, held)
}

// addedByHand returns a sentence about the data directories of further nodes beside the plan's, or "" if there are none.
// Run cannot start those nodes, because it does not know their settings.
func (p *Plan) addedByHand() string {
	entries, _ := os.ReadDir(p.DataDir) // without them there is nothing to say
	var added []string
	for _, entry := range entries {
		number, named := strings.CutPrefix(entry.Name(), "node")
		if id, err := strconv.Atoi(number); named && err == nil && id > p.Nodes {
			if _, err := os.Stat(filepath.Join(p.dataDir(id), nodeFile)); err == nil {
				added = append(added, fmt.Sprintf("node %d (%s)", id, p.dataDir(id)))
			}
		}
	}
	if added == nil {
		return ""
	}
	return "Added by hand, and not run by dev: " + strings.Join(added, ", ") + ". Start such a node with your own command, as before."
}

// checkPorts fails if one of the nodes' ports is in use. It runs before any node is started.
func (p *Plan) checkPorts() error {
	for node := 1; node <= p.Nodes; node++ {
		for _, port := range [...]int{p.kafkaPort(node), p.raftPort(node)} {
			if err := checkPort(port); err != nil {
				return fmt.Errorf("port %d, which node %d would listen at, is not free; "+
					"stop what has it, or choose other ports with --kafka-port (%w)", port, node, err)
			}
		}
	}
	return nil
}
