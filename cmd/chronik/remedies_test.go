package main

import (
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/kafka/model"
	"github.com/chronik/chronik/internal/kafka/record"
	"github.com/chronik/chronik/internal/platform/release"
	"github.com/chronik/chronik/internal/platform/vfs"
	"github.com/chronik/chronik/internal/testkit/kafkadir"
	"github.com/chronik/chronik/internal/testkit/require"
	"github.com/chronik/chronik/internal/tools/cli"
)

// scriptRemedy is "remedy OWNER COMMAND [NAME=value...]". It takes the command that begins with these words from the last standard
// output, fills in the words in capitals, and runs it. OWNER is the package whose message that is, for TestRemedies.
// What runs on a node's machine needs NODE=ID. "! remedy" demands that the command is not suggested.
func scriptRemedy(ts *testscript.TestScript, negated bool, args []string) {
	if len(args) < 2 {
		ts.Fatalf("remedy takes an owner and a command")
	}
	said := ts.ReadFile("stdout")
	found := regexp.MustCompile(`(?m)(` + regexp.QuoteMeta(args[1]) + `.*?)(\.?$|[.,;] |",)`).FindStringSubmatch(said)
	if (found == nil) != negated {
		ts.Fatalf("%s is suggested: %t", args[1], negated)
	} else if negated {
		return
	}
	command, node := found[1], ""
	for _, arg := range args[2:] {
		name, value, _ := strings.Cut(arg, "=")
		if name == "NODE" {
			node = value
		}
		command = strings.ReplaceAll(command, name, value)
	}
	ts.Logf("running %s", command)
	setting, sets := strings.CutPrefix(command, "chronik-server -o ")
	switch {
	case command == "systemctl start chronik":
		scriptNode(ts, []string{"start", node})
	case command == "journalctl -u chronik":
		ts.Check(ts.Exec("cat", "node"+node+".log"))
	case sets:
		scriptNode(ts, []string{"stop", node})
		scriptNode(ts, []string{"start", node, setting})
	case strings.HasPrefix(command, "chronik-server "):
		ts.Check(ts.Exec("sh", "-c", command))
	case strings.HasPrefix(command, "chronik doctor"):
		_ = ts.Exec("sh", "-c", command) // its exit code depends on the machine
	case command == "chronik cluster verify":
		if ts.Exec("sh", "-c", command) == nil {
			ts.Fatalf("%s finds no damage", command)
		}
	default:
		ts.Check(ts.Exec("sh", "-c", command+" --yes"))
	}
}

// scriptDamage is "damage FILE TEXT". It flips a bit where the file has that text, or in its middle if TEXT is empty.
func scriptDamage(ts *testscript.TestScript, args []string) {
	data := []byte(ts.ReadFile(args[0]))
	at := strings.Index(string(data), args[1])
	if args[1] == "" {
		at = len(data) / 2
	}
	if at < 0 || len(data) == 0 {
		ts.Fatalf("%s lacks %q", args[0], args[1])
	}
	data[at] ^= 0x40
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), data, 0o600))
}

// scriptKafkaDir is "kafkadir DIR". It writes the directory of Kafka's only broker, with three records in the topic orders.
func scriptKafkaDir(ts *testscript.TestScript, args []string) {
	b, dir := kafkadir.Broker{T: ts.Value(testKey{}).(testing.TB), FS: vfs.OS(), ID: 1}, ts.MkAbs(args[0])
	topic := kafkadir.Topic{ID: model.UUID{1}, Name: "orders", Partitions: []kafkadir.Partition{{Replicas: []int32{1}, ISR: []int32{1}}}}
	batch := record.Batch(client.Batch(3, 1))
	batch.SetLeaderEpoch(0)
	b.WriteLogDir(dir)
	b.WriteMetadata(dir, topic)
	b.WriteLog(dir, topic, 0, kafkadir.Segment{Batches: []record.Batch{batch}})
}

type testKey struct{}

// scriptRelease is "release DIGIT". Nodes that start from now on run a copy of the server whose release begins with that digit.
func scriptRelease(ts *testscript.TestScript, args []string) {
	c := ts.Value(clusterKey{}).(*testCluster)
	program := strings.ReplaceAll(ts.ReadFile(c.server), release.Version, args[0]+release.Version[1:])
	c.server = ts.MkAbs("chronik-server")
	syscall.ForkLock.RLock() // a child that inherited the open file would keep it from being run
	defer syscall.ForkLock.RUnlock()
	ts.Check(os.WriteFile(c.server, []byte(program), 0o700))
}

// remedySources has the files below internal whose messages are about health, disks and members, by the name that scripts give them.
func remedySources() map[string][]string {
	return map[string][]string{
		"health": {"client/admin/health/*.go"},
		"doctor": {
			"client/admin/doctor/disks.go", "client/admin/doctor/members.go", "client/admin/doctor/partitions.go", "client/admin/doctor/verdict.go",
		},
		"verify": {"tools/cli/logfile/inspect/*.go"},
		"node": {
			"cluster/partition/alarms.go", "cluster/partition/set_aside.go", "cluster/partition/replace.go", "cluster/partition/scrub.go",
			"cluster/bootstrap/repair.go", "log/datadir/*.go", "log/journal/*.go", "log/segment/*.go", "log/storage/*.go",
			"metadata/quorum/*.go", "node/broker/*.go",
		},
	}
}

// Each command that a message about health, disks or members suggests is taken from such a message by a script, and run.
// If only root can make the state, the test beside the message's file does that, with a call of runRemedy.
func TestRemedies(t *testing.T) {
	scripts := readAll(t, "testdata/script/*.txtar")
	for owner, patterns := range remedySources() {
		for _, pattern := range patterns {
			files, _ := filepath.Glob("../../internal/" + pattern)
			for _, file := range files {
				for _, command := range suggestedIn(t, file) {
					line := "remedy " + owner + " '" + command
					beside, _ := os.ReadFile(strings.TrimSuffix(file, ".go") + "_test.go") // there may be none
					if !strings.Contains(scripts, "\n"+line) && !strings.Contains(string(beside), `runRemedy(t, "`+command+`"`) {
						t.Errorf("%s suggests %q; a script needs the line %s' in that state", file, command, line)
					}
				}
			}
		}
	}
}

// suggestedIn returns the commands in the strings of a Go file, without their arguments.
func suggestedIn(t *testing.T, file string) (commands []string) {
	if strings.HasSuffix(file, "_test.go") {
		return nil
	}
	source, err := os.ReadFile(file)
	require.NoError(t, err)
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile(file, -1, len(source)), source, nil, 0)
	ours := regexp.MustCompile(`\bchronik((?: [a-z][a-z-]*)+)( --unclean)?`)
	others := regexp.MustCompile(`\bchronik-server [a-z-]+|\b(systemctl|journalctl|findmnt) [a-z-]+`)
	for _, kind, text := s.Scan(); kind != token.EOF; _, kind, text = s.Scan() {
		if kind != token.STRING {
			continue
		}
		text = strings.NewReplacer("terminal of chronik-server dev", "", "for chronik-server dev", "").Replace(text) // places, not suggestions
		commands = append(commands, others.FindAllString(text, -1)...)
		for _, found := range ours.FindAllStringSubmatch(text, -1) {
			if c, _, err := newRoot(&cli.Env{}).Find(strings.Fields(found[1])); err == nil && !c.HasSubCommands() {
				commands = append(commands, c.CommandPath()+found[2])
			}
		}
	}
	return commands
}
