// Command golang runs the Go clients with a login by SCRAM over TLS;
// test/interop/security/clients.go describes the errand.
//
//	golang franz-go|Sarama|kafka-go ERRAND
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
)

// errand is what a client has to do, and with which credentials.
type errand struct {
	Task                      string
	Brokers                   []string
	CA                        string
	Mechanism, User, Password string
	Topic, Group              string
	Count                     int

	tls *tls.Config
}

const sha512 = "SCRAM-SHA-512"

func main() {
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(client, text string) error {
	e := errand{tls: &tls.Config{RootCAs: x509.NewCertPool()}}
	if err := json.Unmarshal([]byte(text), &e); err != nil {
		return err
	}
	ca, err := os.ReadFile(e.CA)
	if err != nil {
		return err
	}
	e.tls.RootCAs.AppendCertsFromPEM(ca)
	tasks := map[string]map[string]func(context.Context, errand) error{
		"franz-go": {"produce": franzProduce, "consume": franzConsume},
		"Sarama":   {"produce": saramaProduce, "consume": saramaConsume},
		"kafka-go": {"produce": kafkaGoProduce, "consume": kafkaGoConsume},
	}
	return tasks[client][e.Task](context.Background(), e)
}

func (e errand) values() [][]byte {
	var all [][]byte
	for n := range e.Count {
		all = append(all, []byte(strconv.Itoa(n+1)))
	}
	return all
}

func report(value []byte) { fmt.Printf("record %s\n", value) }
