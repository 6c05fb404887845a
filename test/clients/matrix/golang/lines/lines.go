// Package lines is the line protocol of the client matrix for programs in Go. test/clients/matrix/README.md describes it.
package lines

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Options are a program's arguments.
type Options struct {
	Brokers            []string
	Rack               string
	Idempotent         bool
	TransactionalID    string
	TransactionTimeout time.Duration // 0: the library's default
	ReadCommitted      bool
	ConsumerProtocol   bool // KIP-848
}

// Library is what a program does with its library. The consumers run until ctx ends, and close before they return.
type Library interface {
	NewProducer() (Producer, error)
	Consume(ctx context.Context, topic, group string)
	Read(ctx context.Context, topic string, partition int32)
}

// Producer is a library's producer.
type Producer interface {
	// Send hands a record over, and calls Sent once the library knows the outcome.
	Send(topic string, partition int32, key, value string)
	Close() error
}

// Transactor is a Producer of a library that has transactions.
type Transactor interface {
	Begin() error
	Commit() error
	Abort() error
}

// say prints one line. Goroutines may call it at once, since a write to a file holds its lock.
func say(words ...any) { fmt.Println(strings.Join(strings.Fields(fmt.Sprintln(words...)), " ")) }

// Sent reports the outcome of a send.
func Sent(value string, err error) {
	if err != nil {
		say("failed", value, err)
		return
	}
	say("acked", value)
}

// Record reports a consumed record.
func Record(partition int32, offset int64, value []byte) {
	say("record", partition, offset, string(value))
}

// Error reports an error that the library has shown, unless it is nil.
func Error(err error) {
	if err != nil {
		say("error", err)
	}
}

// Fatal reports that the library has given up for good.
func Fatal(err error) { say("fatal", err) }

// pause is the wait after a failed call, so that a call that fails at once does not spin.
const pause = 250 * time.Millisecond

// Repeat calls step until ctx ends, and reports its errors.
func Repeat(ctx context.Context, step func() error) {
	for ctx.Err() == nil {
		if err := step(); err != nil && ctx.Err() == nil {
			Error(err)
			time.Sleep(pause)
		}
	}
}

// Main runs the commands of the standard input until it ends.
func Main(open func(Options) Library) {
	options, err := parse(os.Args[1:])
	exitOn(err)
	p := &program{library: open(options)}
	say("ready")
	input := bufio.NewScanner(os.Stdin)
	input.Buffer(nil, 1<<24)
	for input.Scan() {
		exitOn(p.run(strings.Fields(input.Text())))
	}
	exitOn(input.Err())
}

// exitOn ends the program after a mistake of its caller.
func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}

func parse(args []string) (Options, error) {
	if len(args) == 0 {
		return Options{}, errors.New("usage: BOOTSTRAP [NAME=VALUE...]")
	}
	o := Options{Brokers: strings.Split(args[0], ",")}
	for _, arg := range args[1:] {
		switch name, value, _ := strings.Cut(arg, "="); name {
		case "rack":
			o.Rack = value
		case "idempotent":
			o.Idempotent = value == "true"
		case "transactional":
			o.TransactionalID = value
		case "transaction.timeout.ms":
			millis, err := strconv.Atoi(value)
			if err != nil {
				return o, err
			}
			o.TransactionTimeout = time.Duration(millis) * time.Millisecond
		case "isolation":
			o.ReadCommitted = value == "read_committed"
		case "protocol":
			o.ConsumerProtocol = value == "consumer"
		default:
			return o, fmt.Errorf("unknown option %q", arg)
		}
	}
	return o, nil
}

// program is the state between commands.
type program struct {
	library   Library
	producer  Producer // nil until a command needs it
	consumers sync.WaitGroup
	stops     []context.CancelFunc
}

func (p *program) run(words []string) error {
	is := func(name string, arguments int) bool { return len(words) == 1+arguments && words[0] == name }
	switch {
	case is("send", 4):
		partition, err := strconv.ParseInt(words[2], 10, 32)
		if err != nil {
			return err
		}
		p.send(words[1], int32(partition), words[3], words[4])
	case is("consume", 2):
		p.start(func(ctx context.Context) { p.library.Consume(ctx, words[1], words[2]) })
	case is("read", 2):
		partition, err := strconv.ParseInt(words[2], 10, 32)
		if err != nil {
			return err
		}
		p.start(func(ctx context.Context) { p.library.Read(ctx, words[1], int32(partition)) })
	case is("leave", 0):
		p.leave()
	case is("begin", 0):
		p.transact("begin", Transactor.Begin)
	case is("commit", 0):
		p.transact("commit", Transactor.Commit)
	case is("abort", 0):
		p.transact("abort", Transactor.Abort)
	case is("reopen", 0):
		p.reopen()
	default:
		return fmt.Errorf("unknown command %q", words)
	}
	return nil
}

func (p *program) open() error {
	if p.producer != nil {
		return nil
	}
	producer, err := p.library.NewProducer()
	if err == nil {
		p.producer = producer
	}
	return err
}

func (p *program) send(topic string, partition int32, key, value string) {
	if err := p.open(); err != nil {
		Sent(value, err)
		return
	}
	p.producer.Send(topic, partition, key, value)
}

func (p *program) transact(name string, step func(Transactor) error) {
	err := p.open()
	if transactor, ok := p.producer.(Transactor); ok {
		err = step(transactor)
	} else if err == nil {
		err = errors.ErrUnsupported
	}
	if err != nil {
		say("refused", name, err)
		return
	}
	say("done", name)
}

func (p *program) reopen() {
	if p.producer != nil {
		Error(p.producer.Close())
		p.producer = nil
	}
	Error(p.open())
	say("done reopen")
}

func (p *program) start(consume func(context.Context)) {
	ctx, stop := context.WithCancel(context.Background())
	p.stops = append(p.stops, stop)
	p.consumers.Go(func() { consume(ctx) })
}

func (p *program) leave() {
	for _, stop := range p.stops {
		stop()
	}
	p.stops = nil
	p.consumers.Wait()
	say("left")
}
