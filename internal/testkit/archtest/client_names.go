package archtest

import (
	"go/ast"
	"regexp"
	"slices"
)

const habitsFile = "internal/node/api/habits.go"

var (
	// answering lists the directories that decide what clients are answered.
	answering = []string{"internal/node/api", "internal/node/server", "internal/node/telemetry", "internal/coordinator", "internal/cluster"}
	// softwareReaders lists the files that may read a client's software, to show it.
	softwareReaders = []string{"internal/node/api/71_get_telemetry_subscriptions.go", "internal/node/api/unserved.go"}
	// clientName matches a string that is one word, and the name of a client library or the client id of one of chronik's programs.
	clientName = regexp.MustCompile(
		`^"[\w.-]*(rdkafka|confluent|kafka-java|kgo|sarama|kafkajs|kafka-go|kafka-python|aiokafka|chronik-(console|http|mirror))[\w.-]*"$`)
	// clientTest matches the identifiers with which code tests for a certain client.
	clientTest = regexp.MustCompile(`(?i)rdkafka|sarama|kafkajs|kafkago|ownreader`)
)

// ClientNames finds code outside of tests that tells clients by their names, apart from the one table of their habits (ADR 48).
func ClientNames(t *Tree) []Problem {
	var found []Problem
	for _, f := range t.Go {
		if f.Test || f.Path == habitsFile || !anyCovers(answering, f.Path) {
			continue
		}
		for n := range ast.Preorder(f.Syntax) {
			if name := clientNamedBy(n, slices.Contains(softwareReaders, f.Path)); name != "" {
				found = append(found, Problem{Path: f.Path, Line: t.line(n.Pos()), What: "uses " + name + ": add a habit to " + habitsFile})
			}
		}
	}
	return found
}

// clientNamedBy returns the text with which a node of the syntax tells a client, or "".
func clientNamedBy(n ast.Node, mayReadSoftware bool) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		return clientName.FindString(n.Value)
	case *ast.Ident:
		if clientTest.MatchString(n.Name) {
			return n.Name
		}
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Software" && !mayReadSoftware {
			return "Software()"
		}
	}
	return ""
}
