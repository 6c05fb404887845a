// Command golang is the transactional clients of Go, franz-go and Sarama, each of which does
// what the lines of its input say; test/interop/harness/clientproc/process.go has the list.
//
//	golang franz|sarama HOST:PORT,...
package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
)

// recordsMax is how many records a transaction of copy has at most.
const recordsMax = 10

// transactor is one of the clients.
type transactor interface {
	open(id string, timeoutMillis int) error
	begin() error
	send(topic string, partition, first, last int) error
	commit() error
	abort() error
	// copy runs until it is stopped. It hangs in transaction number hangAt.
	copy(j copyJob) error
	read(topic string, partitions int) (values [][]string, err error)
}

// copyJob describes a call of copy.
type copyJob struct {
	group, from, to string
	hangAt          int
	stop            <-chan struct{}
}

// hang reports that a transaction is open, and waits to be killed.
func hang() {
	fmt.Println("ok")
	select {}
}

func main() {
	brokers := strings.Split(os.Args[2], ",")
	var t transactor = &franz{brokers: brokers}
	if os.Args[1] == "sarama" {
		t = newSarama(brokers)
	}
	lines := make(chan string)
	go func() {
		for in := bufio.NewScanner(os.Stdin); in.Scan(); {
			lines <- in.Text()
		}
		os.Exit(0) // whatever a client still waits for
	}()
	for line := range lines {
		details, err := act(t, strings.Fields(line), lines)
		switch {
		case err == nil:
			fmt.Println("ok", details)
		case isFenced(err):
			fmt.Println("fenced", strings.ReplaceAll(err.Error(), "\n", " "))
		default:
			fmt.Println("failed", strings.ReplaceAll(err.Error(), "\n", " "))
		}
	}
}

func isFenced(err error) bool {
	return errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) ||
		errors.Is(err, sarama.ErrProducerFenced) || errors.Is(err, sarama.ErrInvalidProducerEpoch)
}

func act(t transactor, words []string, lines <-chan string) (string, error) {
	number := func(i int) int {
		n, err := strconv.Atoi(words[i])
		if err != nil {
			panic(err) // the driver's mistake
		}
		return n
	}
	switch words[0] {
	case "open":
		return "", t.open(words[1], number(2))
	case "begin":
		return "", t.begin()
	case "send":
		return "", t.send(words[1], number(2), number(3), number(4))
	case "commit":
		return "", t.commit()
	case "abort":
		return "", t.abort()
	case "copy":
		stop, ended := make(chan struct{}), make(chan error, 1)
		go func() { ended <- t.copy(copyJob{words[1], words[2], words[3], number(4), stop}) }()
		select {
		case err := <-ended:
			return "", err
		case <-lines:
			close(stop)
			return "", <-ended
		}
	case "read":
		values, err := t.read(words[1], number(2))
		var all []string
		for _, of := range values {
			all = append(all, strings.Join(of, ","))
		}
		return strings.Join(all, " "), err
	default:
		return "", errors.New("what is " + words[0])
	}
}

// ended reports whether each partition has its last value.
func ended(values [][]string) bool {
	for _, of := range values {
		if len(of) == 0 || of[len(of)-1] != "0" {
			return false
		}
	}
	return true
}
