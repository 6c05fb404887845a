package monitoring

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/chronik/chronik/internal/tools/nodes/cluster"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// InstallPrometheus uses the machine's Prometheus, or unpacks Debian's package. Installing the package would start a
// service.
func InstallPrometheus(ctx context.Context, t *toolchain.Tools) error {
	if path, err := exec.LookPath("prometheus"); err == nil {
		t.Prometheus = filepath.Dir(path)
		return nil
	}
	dir, err := t.Unpacked(ctx, "prometheus", filepath.Join(t.Sources, "prometheus", "debian.txt"))
	t.Prometheus = filepath.Join(dir, "usr", "bin")
	return err
}

// monitoringFile is the path of one of the files for Prometheus that come with chronik.
func monitoringFile(t *toolchain.Tools, name string) string {
	return filepath.Join(t.Checkout(), "monitoring", name)
}

// scrapeTimeout is how long a check waits for later scrapes to show something.
const scrapeTimeout = 45 * time.Second

// namings are the values of /metrics?names=. Each is scraped by a job of that name.
func namings() []string { return []string{"jmx", "strimzi", "reporter"} }

// prometheus is the address of a running Prometheus.
type prometheus string

// startPrometheus has admin listeners scraped every second. Its jobs are copies of the example's,
// so that the labels that users are given are those that are tested.
func startPrometheus(c *harness.Check, programs *cluster.Cluster, admins []string, jobs ...string) prometheus {
	_, job, _ := strings.Cut(c.ReadFile(monitoringFile(c.Tools, "prometheus.yml")), "scrape_configs:\n")
	const targets = `"localhost:19092", "localhost:19093", "localhost:19094"`
	c.Matches(job, `targets: \[`+targets+`\]`)
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\nscrape_configs:\n",
		monitoringFile(c.Tools, "alerts.yml"))
	for _, names := range jobs {
		config += strings.NewReplacer("job_name: chronik", "job_name: "+names, "[strimzi]", "["+names+"]",
			targets, `"`+strings.Join(admins, `", "`)+`"`).Replace(job)
	}
	dir := filepath.Join(programs.Dir, "prometheus-"+strings.Join(jobs, "-"))
	file, addr := dir+".yml", c.FreeAddress("127.0.0.1")
	c.WriteFile(file, config)
	server := programs.AddProgram(addr, nil, filepath.Join(c.Tools.Prometheus, "prometheus"), "--config.file", file,
		"--web.listen-address", addr, "--storage.tsdb.path", dir)
	c.NoError(server.Start())
	return prometheus(addr)
}

// get decodes the data of an answer of Prometheus's API.
func (p prometheus) get(ctx context.Context, path string, data any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+string(p)+"/api/v1/"+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := struct {
		Data  any
		Error string
	}{Data: data}
	err = json.NewDecoder(response.Body).Decode(&answer)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s", path, response.Status, answer.Error)
	}
	return err
}

// query returns the labels of each series of an expression.
func (p prometheus) query(ctx context.Context, expression string) (series []map[string]string, err error) {
	var data struct {
		Result []struct{ Metric map[string]string }
	}
	err = p.get(ctx, "query?query="+url.QueryEscape(expression), &data)
	for _, r := range data.Result {
		series = append(series, r.Metric)
	}
	return series, err
}

// finds waits until an expression has a series in each of the jobs.
func (p prometheus) finds(c *harness.Check, expression string, jobs ...string) {
	c.Within(scrapeTimeout, 200*time.Millisecond, func() error {
		series, err := p.query(c.Ctx, expression)
		if err != nil {
			return err
		}
		for _, job := range jobs {
			if !slices.ContainsFunc(series, func(labels map[string]string) bool { return labels["job"] == job }) {
				return fmt.Errorf("names=%s has no series of %s", job, expression)
			}
		}
		return nil
	})
}
