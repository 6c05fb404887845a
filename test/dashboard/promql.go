package main

import (
	"fmt"
	"strings"
)

// chosenTopics matches the topics of the menu. It leaves out the series without a topic, which is the sum of all.
const chosenTopics = `topic=~"$topic"`

// controller begins the names of the metrics about the whole cluster.
const controller = "kafka_controller_kafkacontroller_"

// series selects a metric of the chosen cluster. As for the alert rules, a cluster is the nodes with the same job and
// namespace. A name with a question mark is a regular expression, for a metric that /metrics?names= renames.
func series(name string, matchers ...string) string {
	labels := strings.Join(append([]string{`job="$job"`, `namespace="$namespace"`}, matchers...), ", ")
	if strings.Contains(name, "?") {
		return fmt.Sprintf("{__name__=~%q, %s}", name, labels)
	}
	return name + "{" + labels + "}"
}

func rate(name string, matchers ...string) string {
	return "rate(" + series(name, matchers...) + "[$__rate_interval])"
}

// topicRate is the rate of one of Kafka's meters for topics.
func topicRate(meter, matcher string) string {
	return rate("kafka_server_brokertopicmetrics_"+meter+"(persec)?_total", matcher)
}

// aggregate applies an operator such as sum, and keeps the given labels.
func aggregate(operator, expression, by string) string {
	if by == "" {
		return operator + "(" + expression + ")"
	}
	return operator + " by (" + by + ") (" + expression + ")"
}

// activeController is 1 on the active controller, and 0 on the other nodes.
func activeController() string {
	return series(controller + "activecontrollercount")
}

// ofController is a figure of the whole cluster, as the active controller has it. Every node reports such figures, but
// those of a node without a quorum stand still, and would show a broken cluster as healthy.
func ofController(figure string) string {
	return "max(" + series(controller+figure) + " and on (instance) " + activeController() + " == 1)"
}

// inTouch has a series for each node that knows the active controller.
func inTouch() string { return series("kafka_server_raft_?metrics_current_leader") + " >= 0" }

// current leaves out the nodes that are cut off. They still report the partitions and groups that others have taken over.
func current(expression string) string { return expression + " and on (instance) " + inTouch() }

// whole has no value unless all nodes that serve are scraped, since a part of a total or of a list would pass for all of it.
func whole(expression string) string {
	return expression + "\nand on () count(" + inTouch() + ") >= " + ofController("activebrokercount")
}

// total adds up what each node counts for itself.
func total(expression, by string) string { return whole(aggregate("sum", expression, by)) }

// ofLeaders adds up what only a partition's leader reports.
func ofLeaders(expression, by string) string { return total(current(expression), by) }

// notScraped counts the targets that fail, or the registered nodes that do not answer if those are more. Kubernetes
// removes the target of a deleted pod.
func notScraped() string {
	answering := "sum(" + series("up") + ")"
	return fmt.Sprintf("max(count(%s) - %s\nor label_replace(max(%s + %s) - %[2]s, \"of\", \"registered\", \"\", \"\"))",
		series("up"), answering, series(controller+"activebrokercount"), series(controller+"fencedbrokercount"))
}

// quantile is computed from the buckets, because the quantiles of several nodes cannot be combined.
func quantile(share float64, histogram, by string, matchers ...string) string {
	return fmt.Sprintf("histogram_quantile(%v, %s)", share,
		aggregate("sum", rate(histogram+"_bucket", matchers...), strings.TrimSuffix("le, "+by, ", ")))
}
