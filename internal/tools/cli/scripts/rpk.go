package scripts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/chronik/chronik/internal/client"
	"github.com/chronik/chronik/internal/platform/host"
	"github.com/chronik/chronik/internal/platform/printable"
)

const rpkFlags = "brokers= api-urls|hosts= config-opt|X=* partitions|p= replicas|r= topic-config|c|config=* if-not-exists " +
	"exit-when-healthy|e watch|w verbose|v"

// rpk is Redpanda's command line. The image's script of that name takes `redpanda start` itself.
func (c *call) rpk(ctx context.Context) error {
	options := properties{}
	for _, pair := range c.values["config-opt"] {
		name, value, _ := strings.Cut(pair, "=")
		options[name] = value
		if name != "brokers" && name != "admin.hosts" {
			return unsupportedf("-X takes only brokers and admin.hosts: this rpk has neither TLS nor logins.")
		}
	}
	if os.Getenv("RPK_USER") != "" || os.Getenv("RPK_TLS_ENABLED") == "true" {
		return unsupportedf("RPK_USER or RPK_TLS_ENABLED is set, and this rpk has neither TLS nor logins.")
	}
	brokers := cmp.Or(c.value("brokers"), options["brokers"], os.Getenv("RPK_BROKERS"), os.Getenv("REDPANDA_BROKERS"),
		host.This().NodeAddress(), "localhost:9092")
	c.values["bootstrap-server"] = []string{brokers}
	words := min(2, len(c.words))
	command, topics := strings.Join(c.words[:words], " "), c.words[words:]
	if command == "cluster health" {
		return c.rpkHealth(ctx, cmp.Or(c.value("api-urls"), options["admin.hosts"], os.Getenv("RPK_ADMIN_HOSTS")), brokers)
	}
	run, exists := map[string]func(context.Context, []string) error{
		"cluster info": c.rpkInfo, "cluster metadata": c.rpkInfo, "cluster status": c.rpkInfo, "topic create": c.rpkCreate,
		"topic list": c.rpkList, "topic ls": c.rpkList, "topic describe": c.rpkDescribe,
	}[command]
	if !exists {
		return unsupportedf("The only commands are cluster health, cluster info, topic create, topic list and topic describe.")
	}
	if len(topics) == 0 && (command == "topic create" || command == "topic describe") {
		return fmt.Errorf("%s takes the names of topics", command)
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	return run(ctx, topics)
}

// table prints rows whose cells have tabs between them.
func (c *call) table(rows []string) {
	w := tabwriter.NewWriter(c.out, 6, 4, 2, ' ', 0)
	_, _ = io.WriteString(w, printable.Lines(strings.Join(rows, "\n"))+"\n") // c.out's Flush returns the error
	_ = w.Flush()
}

// rpkHealth asks the first admin address, or else the admin port of the first broker. It fails unless the cluster is healthy.
func (c *call) rpkHealth(ctx context.Context, admins, brokers string) error {
	address := append(client.SplitServers(cmp.Or(admins, brokers)), "localhost")[0]
	if name, _, err := net.SplitHostPort(address); admins == "" || err != nil {
		address = net.JoinHostPort(cmp.Or(name, address), "9644")
	}
	if admins == "" && brokers == host.This().NodeAddress() && !isOpen(ctx, address) {
		address = "localhost:19092" // the container has no command, so its node has the usual admin port
	}
	var h struct {
		Healthy         bool     `json:"is_healthy"`
		Reasons         []string `json:"unhealthy_reasons"`
		Controller      int      `json:"controller_id"`
		Nodes           []int    `json:"all_nodes"`
		Down            []int    `json:"nodes_down"`
		Leaderless      int      `json:"leaderless_count"`
		UnderReplicated int      `json:"under_replicated_count"`
	}
	ask := func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/v1/cluster/health_overview", nil)
		if err != nil {
			return err
		}
		answer, err := (&http.Client{Timeout: attemptTimeout}).Do(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		if err := json.NewDecoder(io.LimitReader(answer.Body, 1<<20)).Decode(&h); err != nil {
			return fmt.Errorf("%s answers with status %d, and without the cluster's health", address, answer.StatusCode)
		}
		if !h.Healthy {
			return errors.New("the cluster is not healthy")
		}
		return nil
	}
	var err error
	c.wait = defaultWait
	if c.has("exit-when-healthy") {
		err = c.keepTrying(ctx, address, ask)
	} else if c.has("watch") {
		return unsupportedf("--watch needs --exit-when-healthy.")
	} else {
		err = ask(ctx)
	}
	if h.Nodes != nil {
		c.printf("CLUSTER HEALTH OVERVIEW\n=======================")
		c.table([]string{fmt.Sprintf("Healthy:\t%t\nUnhealthy reasons:\t%v\nController ID:\t%d\nAll nodes:\t%v\nNodes down:\t%v\n"+
			"Leaderless partitions:\t%d\nUnder-replicated partitions:\t%d",
			h.Healthy, h.Reasons, h.Controller, h.Nodes, h.Down, h.Leaderless, h.UnderReplicated)})
	}
	return err
}

func isOpen(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: attemptTimeout}).DialContext(ctx, "tcp", address)
	return err == nil && conn.Close() == nil
}

func (c *call) rpkInfo(context.Context, []string) error {
	c.printf("CLUSTER\n=======\n%s\n\nBROKERS\n=======", textOrNull(c.metadata.ClusterID))
	rows := []string{"ID\tHOST\tPORT"}
	for _, b := range c.metadata.Brokers {
		id := fmt.Sprint(b.NodeID)
		if b.NodeID == c.metadata.ControllerID {
			id += "*"
		}
		rows = append(rows, fmt.Sprintf("%s\t%s\t%d", id, b.Host, b.Port))
	}
	c.table(rows)
	return nil
}

func (c *call) rpkCreate(ctx context.Context, topics []string) (failed error) {
	spec, err := c.topicSpec("topic-config", "replicas")
	if err != nil {
		return err
	}
	rows := []string{"TOPIC\tSTATUS"}
	for _, name := range topics {
		status, err := "OK", c.create(ctx, name, spec)
		if errors.Is(err, kerr.TopicAlreadyExists) && c.has("if-not-exists") {
			status = "OK (topic already exists)"
		} else if err != nil {
			status, failed = cmp.Or[error](errorOf(err), err).Error(), err
		}
		rows = append(rows, name+"\t"+status)
	}
	c.table(rows)
	return failed
}

// errorOf returns the error of Kafka's protocol behind an error, or nil. Scripts search rpk's output for its name.
func errorOf(err error) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return code
	}
	return nil
}

func (c *call) rpkList(ctx context.Context, topics []string) error {
	all, err := c.cluster.ListTopics(ctx)
	if err != nil {
		return err
	}
	rows := []string{"NAME\tPARTITIONS\tREPLICAS"}
	for _, t := range all.Sorted() {
		if len(topics) == 0 || slices.Contains(topics, t.Topic) {
			rows = append(rows, fmt.Sprintf("%s\t%d\t%d", t.Topic, len(t.Partitions), t.Partitions.NumReplicas()))
		}
	}
	c.table(rows)
	return nil
}

// rpkDescribe prints only rpk's summary. Scripts call it to learn whether a topic exists.
func (c *call) rpkDescribe(ctx context.Context, topics []string) error {
	all, err := c.cluster.Metadata(ctx)
	if err != nil {
		return err
	}
	for _, name := range topics {
		t, exists := all.Topics[name]
		if !exists {
			return fmt.Errorf("%s: %w", name, kerr.UnknownTopicOrPartition)
		}
		c.printf("SUMMARY\n=======")
		c.table([]string{fmt.Sprintf("NAME\t%s\nPARTITIONS\t%d\nREPLICAS\t%d", name, len(t.Partitions), t.Partitions.NumReplicas())})
	}
	return nil
}
