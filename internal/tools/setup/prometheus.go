package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// PrometheusFile is the configuration that scrapes the nodes, relative to the directory.
const PrometheusFile = prometheusDir + "/prometheus.yml"

const prometheusDir = "prometheus"

// prometheusConfig names its files by relative paths, which Prometheus resolves against the file's own folder. So the
// folder can be copied to any place.
const prometheusConfig = `# Scrapes the nodes that "chronik-server init" has set up. This folder has all that it needs.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

# To get alerts, copy chronik's monitoring/alerts.yml into this folder.
rule_files: ["alerts*.yml"]

scrape_configs:
  - job_name: chronik
    scheme: https
    tls_config:
      ca_file: ` + NodesCAFile + `
    authorization:
      credentials_file: ` + TokenFile + `
    # One file for each node. "init node" adds one. Delete that of a node that you remove.
    file_sd_configs:
      - files: ["node*.yml"]
`

// addPrometheus creates the folder for Prometheus, without targets.
func (d *Directory) addPrometheus() error {
	if err := os.Mkdir(filepath.Join(d.path, prometheusDir), dirMode); err != nil {
		return err
	}
	return errors.Join(writeFile(filepath.Join(d.path, PrometheusFile), prometheusConfig),
		d.writeForPrometheus(TokenFile, d.state.AdminToken+"\n"), d.writePrometheusTrust())
}

// addTarget has Prometheus scrape a node.
func (d *Directory) addTarget(id int) error {
	return d.writeForPrometheus(d.node(id).Name+".yml", fmt.Sprintf("- targets: [%q]\n", d.state.Plan.Address(id, AdminPort)))
}

func (d *Directory) writePrometheusTrust() error {
	nodes, _ := d.trusted()
	return d.writeForPrometheus(NodesCAFile, nodes)
}

// writeForPrometheus writes a file into the folder for Prometheus, unless there is none: an earlier release made the
// directory, or the operator has moved the folder away.
func (d *Directory) writeForPrometheus(name, text string) error {
	dir := filepath.Join(d.path, prometheusDir)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return writeFile(filepath.Join(dir, name), text)
}
