package main

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/chronik/chronik/internal/testkit/embedded"
)

const requestForms = `  {"op":"create-topic","topic":"orders","partitions":1}
  {"op":"leader","topic":"orders","partition":0}
  {"op":"kill","nodes":[2]}, and likewise restart and partition
  {"op":"heal"}
  {"op":"warnings"}`

// requestBytesMax bounds a line of input, with its line end.
const requestBytesMax = 4096

// request is a line of input to "dev --test". Each operation needs exactly the fields that it uses.
type request struct {
	Op         string `json:"op"`
	Topic      string `json:"topic"`
	Partitions int32  `json:"partitions"`
	Partition  int32  `json:"partition"`
	Nodes      []int  `json:"nodes"`
}

// response is a line of output.
type response map[string]any

// readLines passes on each line until the input ends or fails. Of a line that is too long, it passes on the beginning.
func readLines(input io.Reader, each func([]byte)) {
	for r := bufio.NewReaderSize(input, requestBytesMax+1); ; {
		line, err := r.ReadSlice('\n')
		if len(line) > 0 {
			each(slices.Clone(line))
		}
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = r.ReadSlice('\n')
		}
		if err != nil {
			return
		}
	}
}

func parseRequest(line []byte) (r request, _ error) {
	if len(line) > requestBytesMax {
		return r, fmt.Errorf("a request may have at most %d bytes", requestBytesMax)
	}
	var given map[string]any
	if json.Unmarshal(line, &given) != nil {
		return r, errors.New(`a request is a JSON object on one line, such as {"op":"heal"}`)
	}
	if wrong, ok := errors.AsType[*json.SemanticError](json.Unmarshal(line, &r)); ok {
		return r, fmt.Errorf("the value of %s does not fit: op and topic are strings, partitions and partition 32-bit integers, "+
			"and nodes is a list of integers", strings.TrimPrefix(string(wrong.JSONPointer), "/"))
	}
	fields, known := map[string][]string{
		"create-topic": {"op", "topic", "partitions"}, "leader": {"op", "topic", "partition"},
		"kill": {"op", "nodes"}, "restart": {"op", "nodes"}, "partition": {"op", "nodes"}, "heal": {"op"}, "warnings": {"op"},
	}[r.Op]
	switch {
	case !known:
		return r, fmt.Errorf("unknown op %q; use create-topic, leader, kill, restart, partition, heal or warnings", r.Op)
	case len(given) != len(fields) || slices.ContainsFunc(fields, func(name string) bool { return given[name] == nil }):
		return r, fmt.Errorf("%s takes exactly the fields %q", r.Op, fields)
	case given["nodes"] != nil && len(r.Nodes) == 0:
		return r, fmt.Errorf("%s needs the id of at least one node", r.Op)
	}
	return r, nil
}

// carryOut does what a line asks for.
func carryOut(ctx context.Context, line []byte, c *embedded.Cluster, warnings *embedded.Tail) (response, error) {
	r, err := parseRequest(line)
	if err != nil {
		return nil, err
	}
	switch r.Op {
	case "create-topic":
		return nil, c.CreateTopic(ctx, r.Topic, r.Partitions)
	case "leader":
		leader, err := c.Leader(ctx, r.Topic, r.Partition)
		return response{"leader": leader}, err
	case "kill":
		return nil, c.Kill(r.Nodes...)
	case "restart":
		return nil, c.Restart(ctx, r.Nodes...)
	case "partition", "heal":
		return nil, c.Partition(r.Nodes...)
	}
	return response{"warnings": warnings.Take()}, nil
}
