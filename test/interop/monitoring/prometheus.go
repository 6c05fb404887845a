package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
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

// startPrometheus has admin listeners scraped by one job for each naming.
func startPrometheus(c *harness.Check, programs *cluster.Cluster, admins []string, namings ...string) prometheus {
	var jobs strings.Builder
	for _, names := range namings {
		jobs.WriteString(exampleJob(c, admins, "job_name: chronik", "job_name: "+names, "[strimzi]", "["+names+"]"))
	}
	return startJobs(c, programs, jobs.String())
}

// exampleJob is the job of monitoring/prometheus.yml with other targets, and with pairs of texts replaced. So the
// labels that users are given are those that are tested.
func exampleJob(c *harness.Check, admins []string, replaced ...string) string {
	_, job, _ := strings.Cut(c.ReadFile(monitoringFile(c.Tools, "prometheus.yml")), "scrape_configs:\n")
	const targets = `"localhost:19092", "localhost:19093", "localhost:19094"`
	c.Matches(job, `targets: \[`+targets+`\]`)
	return strings.NewReplacer(append(replaced, targets, `"`+strings.Join(admins, `", "`)+`"`)...).Replace(job)
}

// startJobs starts a Prometheus that has the alert rules, and scrapes every second.
func startJobs(c *harness.Check, programs *cluster.Cluster, jobs string) prometheus {
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\nscrape_configs:\n%s",
		monitoringFile(c.Tools, "alerts.yml"), jobs)
	return startConfigured(c, programs, c.WriteFile(filepath.Join(programs.Dir, fmt.Sprint("prometheus", len(programs.Nodes), ".yml")), config))
}

func startConfigured(c *harness.Check, programs *cluster.Cluster, file string) prometheus {
	addr := c.FreeAddress("127.0.0.1")
	server := programs.AddProgram(addr, nil, filepath.Join(c.Tools.Prometheus, "prometheus"), "--config.file", file,
		"--web.listen-address", addr, "--storage.tsdb.path", fmt.Sprint("samples", len(programs.Nodes)))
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

// sample is the present value of a series.
type sample struct {
	labels map[string]string
	value  float64
}

// query returns the series of an expression.
func (p prometheus) query(ctx context.Context, expression string) (series []sample, err error) {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any // the time, and the value as text
		}
	}
	if err := p.get(ctx, "query?query="+url.QueryEscape(expression), &data); err != nil {
		return nil, err
	}
	for _, r := range data.Result {
		value, err := strconv.ParseFloat(fmt.Sprint(r.Value[1]), 64)
		if err != nil {
			return nil, err
		}
		series = append(series, sample{r.Metric, value})
	}
	return series, nil
}

// awaits waits until an expression has a series, for as long as a busy machine may need.
func (p prometheus) awaits(c *harness.Check, expression string) {
	c.Within(harness.SettleTimeout, 200*time.Millisecond, func() error {
		series, err := p.query(c.Ctx, expression)
		return errors.Join(err, harness.ErrorUnless(len(series) > 0, "no series of %s", expression))
	})
}

// finds waits until an expression has a series in each of the jobs.
func (p prometheus) finds(c *harness.Check, expression string, jobs ...string) {
	c.Within(scrapeTimeout, 200*time.Millisecond, func() error {
		series, err := p.query(c.Ctx, expression)
		if err != nil {
			return err
		}
		for _, job := range jobs {
			if !slices.ContainsFunc(series, func(s sample) bool { return s.labels["job"] == job }) {
				return fmt.Errorf("names=%s has no series of %s", job, expression)
			}
		}
		return nil
	})
}
