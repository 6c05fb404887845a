package acceptance

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
)

const (
	// perSecond is the producer's rate. It is low, so that a node can be killed in the middle.
	perSecond = 20
	// producerTimeout bounds the wait for a producer that is stuck.
	producerTimeout = 90 * time.Second
)

// producer is Kafka's verifiable producer, running in the background. Its values count from 0. It retries without limit, as
// producers do by default.
type producer struct {
	process *exec.Cmd
	stderr  bytes.Buffer
	ended   chan struct{} // closed when it has ended

	mu struct {
		sync.Mutex
		acked  map[string]int64 // offset by value
		failed []string
	}
}

// startProducing starts to produce records to a topic with one partition.
func (c *check) startProducing(topic string, records int) *producer {
	settings := filepath.Join(c.cluster.Dir, "producer.properties")
	c.NoError(os.WriteFile(settings, []byte("retries=2147483647\nenable.idempotence=true\n"), 0o600))
	line := c.tools.Line(c.cluster.Bootstrap(), kafka.Tool{Name: "verifiable-producer", Args: []string{"--topic", topic,
		"--max-messages", fmt.Sprint(records), "--throughput", fmt.Sprint(perSecond), "--acks", "-1", "--command-config", settings}})
	c.Note("$ " + line.Title())
	p := &producer{process: exec.Command(line.Args[0], line.Args[1:]...), ended: make(chan struct{})}
	p.mu.acked = map[string]int64{}
	p.process.Stderr = &p.stderr
	p.process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := p.process.StdoutPipe()
	c.NoError(err)
	c.NoError(p.process.Start())
	go p.listen(out)
	return p
}

func (p *producer) listen(out io.Reader) {
	defer close(p.ended)
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		var event struct {
			Name, Value, Message string
			Offset               int64
		}
		if err := json.Unmarshal(lines.Bytes(), &event); err != nil {
			continue // not an event
		}
		p.mu.Lock()
		switch event.Name {
		case "producer_send_success":
			p.mu.acked[event.Value] = event.Offset
		case "producer_send_error":
			p.mu.failed = append(p.mu.failed, lines.Text())
		}
		p.mu.Unlock()
	}
	p.process.Wait() //nolint:errcheck // the acknowledgements decide, not the exit code
}

// awaitAcked returns when so many records have been acknowledged.
func (p *producer) awaitAcked(c *check, records int) {
	deadline := time.NewTimer(producerTimeout)
	defer deadline.Stop()
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for {
		acked, failed := p.progress()
		if acked >= records {
			return
		}
		select {
		case <-again.C:
		case <-p.ended:
			if acked, _ := p.progress(); acked >= records {
				return
			}
			c.Failf("the producer ended with %d of %d records acknowledged\n%v\n%s", acked,
				records, failed, command.Tail(p.stderr.String()))
		case <-deadline.C:
			p.kill()
			c.Failf("%d of %d records are acknowledged after %s\n%v", acked, records, producerTimeout, failed)
		case <-c.Ctx.Done():
			p.kill()
			c.NoError(c.Ctx.Err())
		}
	}
}

func (p *producer) progress() (acked int, failed []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.mu.acked), p.mu.failed
}

// finish waits for the producer to exit, and checks that all records were acknowledged. It returns their offsets by value.
func (p *producer) finish(c *check, records int) map[string]int64 {
	p.awaitAcked(c, records)
	select {
	case <-p.ended:
	case <-time.After(producerTimeout):
		p.kill()
		c.Failf("the producer does not end")
	}
	acked, failed := p.progress()
	c.Equal("records acknowledged", acked, records)
	c.Equal("records failed", failed, []string(nil))
	return p.mu.acked
}

// kill kills the producer and waits for its exit.
func (p *producer) kill() {
	p.process.Process.Kill() //nolint:errcheck // it may have ended just now
	<-p.ended
}
