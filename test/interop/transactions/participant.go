package transactions

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
	"github.com/chronik/chronik/test/interop/harness/workload"
)

// participant is a transactional client under test: two processes, which may use the same transactional id, and a
// ledger of their transactions.
type participant struct {
	client string
	run    command.Line
	dir    string // for logs
	ctx    context.Context

	first, second *clientproc.Process
	ledger        workload.Ledger
	commits       atomic.Int32
	failed        atomic.Bool
	next          int               // number to be sent
	read          workload.Contents // what the neighbour has read
}

// transactionalClients are those that have transactions, each with its program.
func transactionalClients(s *harness.Suite) map[string]command.Line {
	sources, address := filepath.Join(s.Tools.Sources, "transactors"), s.Broker.Addr
	java := func(tools *kafka.Tools) command.Line {
		return command.Line{Args: append(tools.Java("128m", s.Tools.Built.Transactor), "Transactor", address)}
	}
	python := func(name string) command.Line {
		return command.Line{Args: []string{s.Tools.Python, "-u", filepath.Join(sources, "python", name+"_transactor.py"), address}}
	}
	return map[string]command.Line{
		"java":       java(s.Tools.Kafka),
		"java-3.9":   java(s.Tools.OlderKafka[toolchain.Kafka39]),
		"librdkafka": python("confluent"),
		"aiokafka":   python("aiokafka"),
		"kafkajs": {
			Env:  []string{"NODE_PATH=" + s.Tools.NodeModules, "KAFKAJS_NO_PARTITIONER_WARNING=1"},
			Args: []string{"node", filepath.Join(sources, "kafkajs", "transactor.js"), address},
		},
		"franz-go": {Args: []string{s.Tools.Built.TransactorGolang, "franz", address}},
		"sarama":   {Args: []string{s.Tools.Built.TransactorGolang, "sarama", address}},
	}
}

func (p *participant) start() (err error) {
	if p.first, err = p.process("first"); err != nil {
		return err
	}
	p.second, err = p.process("second")
	return err
}

func (p *participant) process(name string) (*clientproc.Process, error) {
	return clientproc.Start(p.ctx, p.client, p.run, filepath.Join(p.dir, p.client+"-"+name+".log"))
}

// restart kills the second process, and starts it anew.
func (p *participant) restart() (err error) {
	p.second.Kill()
	p.second, err = p.process("second")
	return err
}

func (p *participant) end() {
	for _, t := range []*clientproc.Process{p.first, p.second} {
		if t != nil {
			t.Kill()
		}
	}
}

// nextWrites assigns the next few numbers to each of the partitions.
func (p *participant) nextWrites(to ...workload.Write) []workload.Write {
	const size = 3
	for i := range to {
		to[i].First, to[i].Last = p.next+1, p.next+size
		p.next += size
	}
	return to
}

// beginWrites has a client begin a transaction and write to it.
func beginWrites(t *clientproc.Process, writes []workload.Write) error {
	if _, err := t.Ask("begin"); err != nil {
		return err
	}
	for _, s := range writes {
		if _, err := t.Ask("send %s %d %d %d", s.Topic, s.Partition, s.First, s.Last); err != nil {
			return err
		}
	}
	return nil
}

// commitWrites has a client write one transaction and commit it.
func commitWrites(t *clientproc.Process, writes []workload.Write) error {
	if err := beginWrites(t, writes); err != nil {
		return err
	}
	_, err := t.Ask("commit")
	return err
}

// transact writes and commits a transaction, and records it in the ledger.
func (p *participant) transact(t *clientproc.Process, writes ...workload.Write) error {
	if err := commitWrites(t, writes); err != nil {
		return err
	}
	p.record(workload.Committed, writes)
	return nil
}

// leaveOpen writes a transaction without ending it, and records that it must end up aborted.
func (p *participant) leaveOpen(t *clientproc.Process, to workload.Write) error {
	writes := p.nextWrites(to)
	if err := beginWrites(t, writes); err != nil {
		return err
	}
	p.record(workload.Aborted, writes)
	return nil
}

func (p *participant) record(o workload.Outcome, writes []workload.Write) {
	p.ledger.Transactions = append(p.ledger.Transactions, workload.Transaction{Outcome: o, Writes: writes})
}

// reopenMax is how long an application tries to get its id back, after an error.
const reopenMax = 60 * time.Second

// transactUnderFaults runs one transaction while nodes are being killed. After an error it aborts. If that fails too, or if a
// commit's outcome is unknown, it creates a new producer.
func (p *participant) transactUnderFaults(id, end string, writes []workload.Write) error {
	t := workload.Transaction{Outcome: workload.Aborted, Writes: writes}
	err := beginWrites(p.first, writes)
	switch {
	case err != nil:
		_, err = p.first.Ask("abort")
	case end == "commit":
		if _, err = p.first.Ask("commit"); err == nil {
			t.Outcome = workload.Committed
			p.commits.Add(1)
		} else {
			t.Outcome = workload.Unknown
		}
	default:
		_, err = p.first.Ask("abort")
	}
	p.ledger.Transactions = append(p.ledger.Transactions, t)
	for began := time.Now(); err != nil; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > reopenMax {
			return fmt.Errorf("no new producer within %s: %w", reopenMax, err)
		}
		if _, again := p.first.Ask("open %s 60000", id); again == nil {
			return nil
		} else if errors.Is(again, clientproc.ErrFenced) {
			return again // nobody else has the id
		} else {
			err = again
		}
	}
	return nil
}
