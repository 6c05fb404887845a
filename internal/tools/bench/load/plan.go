package load

import (
	"errors"
	"fmt"
	"time"

	"github.com/chronik/chronik/internal/tools/bench/payload"
)

// Mode says whether a run produces, consumes or does both.
type Mode string

// Modes. Produce is the default.
const (
	Produce  Mode = "produce"
	Consume  Mode = "consume"    // from the topic's start to the end that it had when the run began
	EndToEnd Mode = "end-to-end" // from when a record is due until it has been read
	Mixed    Mode = "mixed"      // produce, and read from the topic's start meanwhile
	CatchUp  Mode = "catch-up"   // produce, and after the warm-up read as Consume does; the run ends with the reading
)

// sizeMax bounds records and batches. It is below the clients' maximum request size of 100 MiB.
const sizeMax = 64 << 20

// Plan describes the load of a run. Check validates it.
type Plan struct {
	Mode     Mode
	WarmUp   time.Duration
	Duration time.Duration
	// Records, if not 0, ends a run in Produce mode early: after so many records, or when a record has failed.
	Records int64
	// Bytes, if not 0, ends a run with the second in which the measured time has had so many bytes.
	Bytes int64
	// ArrivalTimeout is how long the consumer of EndToEnd may make no progress after the last acknowledgement. 0 means 10 s.
	ArrivalTimeout time.Duration

	// Concurrency is the number of synchronous senders.
	Concurrency int
	// Rate is the total number of records per second that are produced, or consumed in Consume mode. 0 means unlimited.
	Rate float64
	// Async makes each of Clients send without waiting, with up to Buffered records in flight.
	Async    bool
	Clients  int
	Buffered int
	// Consumers is the number of consumers beside the producers, each of which reads the whole topic. 0 means 1.
	Consumers int
	// CountBatches counts batches and requests, which costs the client a goroutine for each request.
	CountBatches bool

	Transactional      bool
	TransactionRecords int // of each transaction

	Acks            int  // as in Kafka's protocol: -1, 0 or 1
	Idempotent      bool // implied by Transactional
	InFlight        int  // requests per broker, if not idempotent
	DeliveryTimeout time.Duration
	Linger          time.Duration
	BatchBytes      int // 0: the client's own limits
	Compression     string
	Partitioner     string

	Shape payload.Shape
	Keys  payload.Keys
}

// Unlimited is the duration of a run that something else ends.
const Unlimited = 24 * time.Hour

// AsyncPlan returns the plan of one asynchronous, idempotent sender with acks=all and up to buffered records in flight, which sends
// random values of the given size until the run is ended.
func AsyncPlan(valueBytes, buffered int) Plan {
	return Plan{
		Mode: Produce, Duration: Unlimited, Async: true, Concurrency: 1, Clients: 1, Buffered: buffered,
		Acks: -1, Idempotent: true, InFlight: 1, DeliveryTimeout: time.Minute,
		Compression: "none", Partitioner: "sticky",
		Shape: payload.Shape{Size: valueBytes, Pattern: payload.Random},
	}
}

// Produces reports whether the plan's mode writes.
func (p *Plan) Produces() bool { return p.Mode != Consume }

// ReadsBacklog reports whether the plan's mode reads what the topic had when the run began, and then ends.
func (p *Plan) ReadsBacklog() bool { return p.Mode == Consume || p.Mode == CatchUp }

// Check validates the plan. Its errors name the command's flags.
func (p *Plan) Check() error {
	switch p.Mode {
	case Produce, Consume, EndToEnd, Mixed, CatchUp:
	default:
		return fmt.Errorf("--mode %s: it is one of produce, consume, end-to-end, mixed and catch-up", p.Mode)
	}
	switch {
	case p.Duration <= 0:
		return fmt.Errorf("--duration %s: must be greater than 0", p.Duration)
	case p.WarmUp < 0:
		return fmt.Errorf("--warm-up %s: must not be negative", p.WarmUp)
	case p.Concurrency < 1:
		return fmt.Errorf("--concurrency %d: must be at least 1", p.Concurrency)
	case p.Clients < 1:
		return fmt.Errorf("--clients %d: must be at least 1", p.Clients)
	case p.Records < 0 || p.Records > 0 && p.Mode != Produce && p.Mode != EndToEnd:
		return fmt.Errorf("--records %d: it is 0 or more, and needs --mode produce or end-to-end", p.Records)
	case p.Consumers < 0:
		return fmt.Errorf("--consumers %d: must be at least 1", p.Consumers)
	case p.Consumers > 1 && len(p.Mode.Sides()) == 1:
		return fmt.Errorf("--consumers %d needs --mode end-to-end, mixed or catch-up", p.Consumers)
	case p.Rate < 0:
		return fmt.Errorf("--rate %g: must not be negative; 0 means unlimited", p.Rate)
	case p.Buffered < 1:
		return fmt.Errorf("--buffered %d: a client needs room for one record at least", p.Buffered)
	case p.Linger < 0 || p.Linger > time.Minute:
		return fmt.Errorf("--linger %s: it is 0s to 1m", p.Linger)
	case p.BatchBytes < 0 || p.BatchBytes > sizeMax:
		return fmt.Errorf("--batch-size %d: it is 0, for the client's own, to %d", p.BatchBytes, sizeMax)
	case p.DeliveryTimeout < time.Second:
		return fmt.Errorf("--delivery-timeout %s: it is 1s or more", p.DeliveryTimeout)
	}
	if err := p.checkRecords(); err != nil {
		return err
	}
	return p.checkGuarantees()
}

// checkRecords validates size, compression and partitioning.
func (p *Plan) checkRecords() error {
	switch {
	case p.Shape.Size < 1:
		return fmt.Errorf("--message-size %d: a value has one byte at least", p.Shape.Size)
	case p.Shape.Size > sizeMax:
		return fmt.Errorf("--message-size %d: it is %d at most", p.Shape.Size, sizeMax)
	case p.Mode == EndToEnd && p.Shape.Size < payload.StampBytes:
		return fmt.Errorf("--mode end-to-end needs --message-size %d or more: values carry the time", payload.StampBytes)
	case p.Shape.Compressibility < 0 || p.Shape.Compressibility > 1:
		return fmt.Errorf("--compressibility %g: it is a share, 0 to 1", p.Shape.Compressibility)
	}
	if _, err := codec(p.Compression); err != nil {
		return err
	}
	_, err := p.partitioner()
	return err
}

// checkGuarantees validates acks, idempotence and transactions.
func (p *Plan) checkGuarantees() error {
	switch {
	case p.Acks < -1 || p.Acks > 1:
		return fmt.Errorf("--acks %d: it is -1, 0 or 1", p.Acks)
	case (p.Idempotent || p.Transactional) && p.Acks != -1:
		return errors.New("--idempotent and --transactional need --acks -1")
	case p.InFlight < 1:
		return fmt.Errorf("--max-in-flight %d: must be at least 1", p.InFlight)
	case !p.Transactional:
		return nil
	case p.TransactionRecords < 1:
		return fmt.Errorf("--transaction-records %d: must be at least 1", p.TransactionRecords)
	case p.Async || !p.Produces():
		return errors.New("--transactional goes neither with --async nor with --mode consume: leave one out")
	}
	return nil
}
