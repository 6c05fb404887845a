package harness

// Options holds the flags of a run.
type Options struct {
	Broker     string   // the address of an external broker; empty to start one
	Server     string   // the path of chronik-server
	DataDir    string   // the data directory of a stopped external broker
	Cache      string   // the directory into which tools are installed
	Suites     []string // the names of the suites to run; empty for all
	Keep       bool     // keep the nodes' directories and logs
	Long       bool     // run the long form of the suites that have one
	CI         bool     // run the selection and the short forms that CI runs
	Kafka      int      // the number of Apache Kafka nodes to test instead of chronik, or 0
	Dashboards string   // a directory with Grafana dashboards to check, or empty
}
