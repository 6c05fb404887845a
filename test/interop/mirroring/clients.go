package mirroring

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/test/checks"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/sites"
)

// mover is a program of test/clients/movers: an idempotent producer, and a member of a group. Its topic has one partition,
// and the name of the group. It takes these commands:
//
//	send FIRST LAST  sends numbers, and does not wait
//	flush            waits until all are acknowledged
//	read LAST        reads up to that number, commits, and answers with all that it has read
//	leave            leaves the group
type mover struct {
	*clientproc.Process
	topic   string
	program []string
}

// movers are one for each client library.
type movers []*mover

// newMovers creates the topics, and starts the clients with a bootstrap address.
func (m *mirrored) newMovers(c *harness.Check, prefix, address string) (all movers) {
	t := c.Tools
	for name, program := range map[string][]string{
		"java":       append(t.Kafka.Java("128m", t.Built.Mover), "Mover"),
		"librdkafka": {t.Python, "-u", filepath.Join(t.Sources, "movers", "python", "confluent_mover.py")},
		"franz-go":   {t.Built.MoverGolang},
	} {
		all = append(all, &mover{topic: prefix + "-" + name, program: program})
		m.create(c, prefix+"-"+name, 1)
	}
	m.startMovers(c, all, address)
	return all
}

func (m *mirrored) startMovers(c *harness.Check, all movers, address string) {
	for _, one := range all {
		process, err := clientproc.Start(c.Ctx, one.topic, command.Line{Args: append(one.program, address, one.topic)},
			filepath.Join(m.Programs.Dir, one.topic+".log"))
		c.NoError(err)
		one.Process, m.CleanUps = process, append(m.CleanUps, process.Kill)
	}
}

func (all movers) topics() (names []string) {
	for _, one := range all {
		names = append(names, one.topic)
	}
	return names
}

// each runs do for all movers at the same time.
func (all movers) each(c *harness.Check, do func(*mover) error) {
	var running errgroup.Group
	for _, one := range all {
		running.Go(func() error { return do(one) })
	}
	c.NoError(running.Wait())
}

// run has all movers carry out the commands.
func (all movers) run(c *harness.Check, commands ...string) {
	all.each(c, func(one *mover) error {
		for _, command := range commands {
			if _, err := one.Ask("%s", command); err != nil {
				return err
			}
		}
		return nil
	})
}

// read checks that each mover reads the numbers from first to last. A member that has to join again repeats what it has not
// committed; it never skips a number, or goes back before first.
func (all movers) read(c *harness.Check, first, last int) {
	all.each(c, func(one *mover) error {
		answer, err := one.Ask("read %d", last)
		next := first
		for word := range strings.FieldsSeq(answer) {
			n, _ := strconv.Atoi(word) // 0 is never expected
			if n != next && n != first {
				return fmt.Errorf("%s has read %s in place of %d: %s", one.topic, word, next, answer)
			}
			next = n + 1
		}
		return err
	})
}

// wroteOnce checks that each mover's topic has the numbers up to last, and nothing else.
func (all movers) wroteOnce(c *harness.Check, s *sites.Site, last int) {
	for _, topic := range all.topics() {
		c.Await(func() error {
			logs, err := s.Logs(c.Ctx, topic)
			if err != nil {
				return err
			}
			var values []string
			for _, record := range logs[0].Records {
				values = append(values, strings.Trim(strings.Fields(record)[2], `"`))
			}
			return sites.FirstDifference("record of "+topic, values, checks.Numbers(1, last))
		})
	}
}

// startsClients has all clients write 200 numbers to Kafka, and read and commit the first 100.
func (m *mirrored) startsClients(c *harness.Check) {
	m.restarted = m.newMovers(c, "restarted", m.Kafka.Bootstrap())
	m.running = m.newMovers(c, "running", m.Kafka.Forwarder.Addr())
	all := slices.Concat(m.restarted, m.running)
	all.run(c, "send 1 100", "flush")
	all.read(c, 1, 100)
	all.run(c, "send 101 200", "flush")
}

// movesRunningClients lets Kafka's address change sides while acknowledgements are outstanding. The producers send those
// records again, to chronik, which has them already.
func (m *mirrored) movesRunningClients(c *harness.Check) {
	m.Kafka.Forwarder.Mute()
	m.running.run(c, "send 201 210")
	// A producer that has lost its connection cannot write without answers, so this only waits a while.
	_ = cluster.Await(c.Ctx, 5*time.Second, 20*time.Millisecond, func(context.Context) error {
		for _, topic := range m.running.topics() {
			if ends, err := m.Kafka.EndOffsets(c.Ctx, topic); err != nil || ends[0] == 200 {
				return errors.Join(errors.New("nothing has arrived"), err)
			}
		}
		return nil
	})
	m.Kafka.Forwarder.PointTo("")
	m.running.run(c, "send 211 250")
	m.mirror(c, "promote "+mirrorName, "--topics", strings.Join(m.running.topics(), ","))
	m.Kafka.Forwarder.PointTo(m.Chronik.Nodes[0].Addr)
	m.running.run(c, "send 251 300", "flush")
	m.running.read(c, 101, 300)
	m.running.wroteOnce(c, m.Chronik, 300)
}

func (m *mirrored) restartsClients(c *harness.Check) {
	for _, one := range m.restarted {
		one.Kill()
	}
	m.startMovers(c, m.restarted, m.Chronik.Bootstrap())
	m.restarted.run(c, "send 301 400", "flush")
	m.restarted.read(c, 201, 400)
	m.restarted.wroteOnce(c, m.Chronik, 400)
}
