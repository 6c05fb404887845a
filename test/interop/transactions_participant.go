package interop

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

// participant is a transactional client under test: two processes, which may use the same transactional id, and a
// ledger of their transactions.
type participant struct {
	client string
	run    line
	dir    string // for logs
	ctx    context.Context

	first, second *clientProcess
	ledger        ledger
	commits       atomic.Int32
	failed        atomic.Bool
	next          int      // number to be sent
	read          contents // what the neighbour has read
}

// transactionalClients are those that have transactions, each with its program.
func transactionalClients(s *suiteRun) map[string]line {
	sources, address := filepath.Join(s.tools.Sources, "transactors"), s.broker.addr
	java := func(tools *kafka.Tools) line {
		return line{Args: append(tools.Java("128m", s.tools.built.transactor), "Transactor", address)}
	}
	python := func(name string) line {
		return line{Args: []string{s.tools.python, "-u", filepath.Join(sources, "python", name+"_transactor.py"), address}}
	}
	return map[string]line{
		"java":       java(s.tools.kafka),
		"java-3.9":   java(s.tools.olderKafka[kafka39]),
		"librdkafka": python("confluent"),
		"aiokafka":   python("aiokafka"),
		"kafkajs": {
			Env:  []string{"NODE_PATH=" + s.tools.nodeModules, "KAFKAJS_NO_PARTITIONER_WARNING=1"},
			Args: []string{"node", filepath.Join(sources, "kafkajs", "transactor.js"), address},
		},
		"franz-go": {Args: []string{s.tools.built.golang, "franz", address}},
		"sarama":   {Args: []string{s.tools.built.golang, "sarama", address}},
	}
}

func (p *participant) start() (err error) {
	if p.first, err = p.process("first"); err != nil {
		return err
	}
	p.second, err = p.process("second")
	return err
}

func (p *participant) process(name string) (*clientProcess, error) {
	return startClientProcess(p.ctx, p.client, p.run, filepath.Join(p.dir, p.client+"-"+name+".log"))
}

// restart kills the second process, and starts it anew.
func (p *participant) restart() (err error) {
	p.second.kill()
	p.second, err = p.process("second")
	return err
}

func (p *participant) end() {
	for _, t := range []*clientProcess{p.first, p.second} {
		if t != nil {
			t.kill()
		}
	}
}

// nextWrites assigns the next few numbers to each of the partitions.
func (p *participant) nextWrites(to ...write) []write {
	const size = 3
	for i := range to {
		to[i].first, to[i].last = p.next+1, p.next+size
		p.next += size
	}
	return to
}

// beginWrites has a client begin a transaction and write to it.
func beginWrites(t *clientProcess, writes []write) error {
	if _, err := t.ask("begin"); err != nil {
		return err
	}
	for _, s := range writes {
		if _, err := t.ask("send %s %d %d %d", s.topic, s.partition, s.first, s.last); err != nil {
			return err
		}
	}
	return nil
}

// commitWrites has a client write one transaction and commit it.
func commitWrites(t *clientProcess, writes []write) error {
	if err := beginWrites(t, writes); err != nil {
		return err
	}
	_, err := t.ask("commit")
	return err
}

// transact writes and commits a transaction, and records it in the ledger.
func (p *participant) transact(t *clientProcess, writes ...write) error {
	if err := commitWrites(t, writes); err != nil {
		return err
	}
	p.record(committed, writes)
	return nil
}

// leaveOpen writes a transaction without ending it, and records that it must end up aborted.
func (p *participant) leaveOpen(t *clientProcess, to write) error {
	writes := p.nextWrites(to)
	if err := beginWrites(t, writes); err != nil {
		return err
	}
	p.record(aborted, writes)
	return nil
}

func (p *participant) record(o outcome, writes []write) {
	p.ledger.transactions = append(p.ledger.transactions, transaction{outcome: o, writes: writes})
}

// reopenMax is how long an application tries to get its id back, after an error.
const reopenMax = 60 * time.Second

// transactUnderFaults runs one transaction while nodes are being killed. After an error it aborts. If that fails too, or if a
// commit's outcome is unknown, it creates a new producer.
func (p *participant) transactUnderFaults(id, end string, writes []write) error {
	t := transaction{outcome: aborted, writes: writes}
	err := beginWrites(p.first, writes)
	switch {
	case err != nil:
		_, err = p.first.ask("abort")
	case end == "commit":
		if _, err = p.first.ask("commit"); err == nil {
			t.outcome = committed
			p.commits.Add(1)
		} else {
			t.outcome = unknown
		}
	default:
		_, err = p.first.ask("abort")
	}
	p.ledger.transactions = append(p.ledger.transactions, t)
	for began := time.Now(); err != nil; time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > reopenMax {
			return fmt.Errorf("no new producer within %s: %w", reopenMax, err)
		}
		if _, again := p.first.ask("open %s 60000", id); again == nil {
			return nil
		} else if errors.Is(again, errFenced) {
			return again // nobody else has the id
		} else {
			err = again
		}
	}
	return nil
}
