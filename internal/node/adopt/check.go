package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/log/datadir"
	"github.com/chronik/chronik/internal/log/storage"
	"github.com/chronik/chronik/internal/metadata/kraft"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/adopt/firststart"
	"github.com/chronik/chronik/internal/platform/vfs"
)

// Report describes what is adopted on this machine.
type Report struct {
	// Adopted is set if an earlier run has completed the adoption. The other fields are then empty.
	Adopted bool
	// Interrupted is set if an earlier Run or Undo has stopped halfway.
	Interrupted bool
	ClusterID   string
	Metadata    *kraft.Cluster // nil if it cannot be read
	Directories []string
	Replicas    int
	Bytes       int64
	// LeftBehind lists what is not adopted, or will behave differently, as lines for the operator.
	LeftBehind []string
}

// inspection is the result of the checks: the operator's report, and the replicas to link.
type inspection struct {
	Report
	replicas []*replica
}

// Check is a dry run: it reports what Run would do, and changes nothing. If Run would refuse, the error has the type
// Refusals, and the report contains as much as could be determined.
func Check(o Options) (*Report, error) {
	m := newMachine(o)
	defer m.unlock()
	return &m.runChecks().Report, m.refused()
}

// runChecks inspects the directories, Kafka's metadata and the configuration, and adds each problem to m.refusals. It
// continues after a problem where possible, so that the operator sees all problems at once.
func (m *machine) runChecks() *inspection {
	s := new(inspection)
	if runtime.GOOS == "windows" {
		m.refuse("Kafka's directories cannot be adopted on Windows: copy the topics with `chronik mirror`")
	}
	if len(m.refusals) > 0 {
		return s
	}
	m.lock(false)
	if !m.readStages() {
		return s
	}
	if m.dataDir().Stage == datadir.Adopted {
		s.Adopted = true
		m.refusals = nil // the directories may be locked by the running node
		return s
	}
	m.checkUser()
	listings := make(map[*directory]listing)
	for _, d := range m.allDirs {
		s.Directories = append(s.Directories, absolute(d.path))
		s.Interrupted = s.Interrupted || d.Stage != datadir.Kafka
		var err error
		if listings[d], err = m.listKafkaEntries(d); err != nil {
			m.refuseError(err)
			return s
		}
		m.checkClusterID(s, d)
	}
	m.readMetadata(s, listings[m.allDirs[0]])
	if m.refuseIfController(s, listings[m.dataDir()]) {
		return s
	}
	m.checkConfig(s)
	for _, d := range m.logDirs {
		m.findReplicas(s, d, listings[d])
	}
	m.checkMissing(s)
	m.inspectReplicas(s)
	return s
}

// listing holds Kafka's files and subdirectories of one directory, by name. Depending on the stage, each is in the
// directory itself or in .kafka.
type listing map[string]entry

type entry struct {
	vfs.Info
	parent string
}

func (e entry) path() string { return filepath.Join(e.parent, e.Name) }

// listKafkaEntries finds Kafka's entries of a directory, and adds a refusal if one of them cannot be moved.
func (m *machine) listKafkaEntries(d *directory) (listing, error) {
	parents := []string{d.kafkaPath("")}
	switch d.Stage {
	case datadir.Kafka:
		parents[0] = d.path
		if m.hasLogs(d.kafkaPath("")) {
			return nil, fmt.Errorf("%s has the logs of an earlier adoption: move it elsewhere", d.kafkaPath(""))
		}
	case datadir.Moving:
		parents = append(parents, d.path)
	default:
	}
	found := make(listing)
	for _, parent := range parents {
		entries, err := m.brokerEntries(parent)
		if errors.Is(err, fs.ErrNotExist) {
			return nil, errFinished(d)
		}
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			found[e.Name] = entry{e, parent}
		}
	}
	for _, e := range found {
		if err := m.checkMovable(e); err != nil {
			m.refuseError(err)
			break // other entries probably fail for the same reason
		}
	}
	return found, nil
}

func errFinished(d *directory) error {
	//nolint:staticcheck // the message begins with a name
	return fmt.Errorf("Kafka's files are gone from %s: the adoption was finished and cannot be undone; "+
		"to return to Kafka, use `chronik mirror`", d.kafkaPath(""))
}

// checkMovable returns an error if an entry cannot be renamed into .kafka, or its files cannot be hard-linked from
// there.
func (m *machine) checkMovable(e entry) error {
	if !e.IsDir && !e.Symlink {
		return nil
	}
	if e.Symlink || vfs.IsMountPoint(m.FS, e.path()) {
		return fmt.Errorf("%s is a symbolic link or a mount point, and hard links stay within a file system: "+
			"move it into a directory of log.dirs", e.path())
	}
	return vfs.CheckAccess(m.FS, e.path())
}

// checkClusterID reads the cluster id from Kafka's meta.properties, and checks that all directories have the same id.
func (m *machine) checkClusterID(s *inspection, d *directory) {
	var err error
	owner := d.Owner
	if d.Stage != datadir.Kafka {
		owner, err = datadir.ReadOwner(m.FS, d.kafkaPath(""))
	}
	switch {
	case err != nil:
		m.refuseError(err)
	case owner.Cluster == "":
		m.refuse("Kafka's %s in %s has no cluster.id: restore that file", datadir.MetaFile, d.path)
	case s.ClusterID == "":
		s.ClusterID = owner.Cluster
	case s.ClusterID != owner.Cluster:
		m.refuse("%s belongs to cluster %s, and %s to cluster %s: correct log.dirs",
			m.allDirs[0].path, s.ClusterID, d.path, owner.Cluster)
	}
}

// readMetadata reads this broker's copy of KRaft's metadata log into s.Metadata. If Options.Metadata names a
// controller's copy that is newer, it uses that copy.
func (m *machine) readMetadata(s *inspection, found listing) {
	m.progress("reading Kafka's metadata", 0, 0)
	e, ok := found[kraft.DirName]
	if !ok {
		m.refuse("%s has no %s: set metadata.log.dir and log.dirs as in Kafka's configuration, in the same order",
			m.allDirs[0].path, kraft.DirName)
		return
	}
	var err error
	if s.Metadata, err = kraft.Read(m.FS, e.path()); err != nil {
		m.refuseError(err)
		return
	}
	if m.Metadata != "" {
		if other, err := m.readControllerMetadata(s.ClusterID); err != nil {
			m.refuseError(fmt.Errorf("--metadata: %w", err))
		} else if other.Position.Compare(s.Metadata.Position) > 0 {
			s.Metadata = other
		}
	}
	m.refusals = append(m.refusals, s.Metadata.Refusals...)
	s.LeftBehind = append(s.LeftBehind, s.Metadata.LeftBehind...)
}

// readControllerMetadata reads the metadata log in Options.Metadata, which must belong to the given cluster.
func (m *machine) readControllerMetadata(cluster string) (*kraft.Cluster, error) {
	owner, err := datadir.ReadOwner(m.FS, m.Metadata)
	switch {
	case err != nil:
		return nil, err
	case owner.Stage != datadir.Kafka:
		return nil, fmt.Errorf("%s is not a controller's directory: give the one that has Kafka's %s and %s",
			m.Metadata, datadir.MetaFile, kraft.DirName)
	case owner.Cluster != cluster:
		return nil, fmt.Errorf("%s belongs to cluster %s, and this broker to %s: give a controller of this cluster",
			m.Metadata, owner.Cluster, cluster)
	}
	return kraft.Read(m.FS, filepath.Join(m.Metadata, kraft.DirName))
}

// refuseIfController reports whether the node was a dedicated controller, and adds a refusal if so. Such a node is not
// registered as a broker, and has no file of recovery points, which only brokers write.
func (m *machine) refuseIfController(s *inspection, found listing) bool {
	_, isBroker := found[storage.RecoveryPointFile]
	isSelf := func(b kraft.Broker) bool { return b.ID == m.Config.NodeID }
	if isBroker || s.Metadata == nil || slices.ContainsFunc(s.Metadata.Brokers, isSelf) {
		return false
	}
	m.refuse("node %d is a dedicated controller, and only brokers can be adopted: leave it stopped and its directory as it is, "+
		"and adopt the brokers. One of them can take a copy of this directory with --metadata", m.Config.NodeID)
	return true
}

// checkConfig refuses settings with which the node would not start.
func (m *machine) checkConfig(s *inspection) {
	c := m.Config
	if s.Metadata != nil {
		var err error
		if c, err = firststart.CheckConfig(c, s.Metadata); err != nil {
			m.refuseError(err)
			return
		}
	}
	m.refusals = append(m.refusals, c.Refusals...)
	if err := c.Check(slog.New(slog.DiscardHandler)); err != nil && len(c.Refusals) == 0 {
		m.refuseError(err)
	}
	for _, i := range c.Ignored {
		s.LeftBehind = append(s.LeftBehind, fmt.Sprintf("settings %s: %s", strings.Join(i.Names, ", "), i.Reason))
	}
	s.LeftBehind = append(s.LeftBehind, c.Warnings...)
	if s.Metadata != nil {
		s.LeftBehind = append(s.LeftBehind, differences(c, s.Metadata)...)
		hasACLs := slices.ContainsFunc(s.Metadata.Records, func(r meta.Record) bool { return r.Type() == meta.ACLType })
		if hasACLs && c.Authorizer == nil && len(c.Listeners) > 0 {
			m.refuse("the cluster has ACLs, and without an authorizer every client could do everything: set authorizer.class.name=%s and super.users",
				settings.StandardAuthorizer)
		}
	}
}

// topicID looks up the id of a partition's topic in Kafka's metadata.
func (s *inspection) topicID(tp model.TopicPartition) (id model.TopicID, ok bool) {
	if s.Metadata == nil {
		return id, false
	}
	topics := s.Metadata.Topics
	at, ok := slices.BinarySearchFunc(topics, tp.Topic, func(t kraft.Topic, name string) int { return strings.Compare(t.Name, name) })
	if !ok {
		return id, false
	}
	return topics[at].ID, true
}
