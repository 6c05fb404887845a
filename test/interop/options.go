package interop

// options holds the flags of a run.
type options struct {
	broker     string   // the address of an external broker; empty to start one
	server     string   // the path of chronik-server
	dataDir    string   // the data directory of a stopped external broker
	cache      string   // the directory into which tools are installed
	suites     []string // the names of the suites to run; empty for all
	keep       bool     // keep the nodes' directories and logs
	long       bool     // run the long form of the suites that have one
	ci         bool     // run the selection and the short forms that CI runs
	kafka      int      // the number of Apache Kafka nodes to test instead of chronik, or 0
	dashboards string   // a directory with Grafana dashboards to check, or empty
}
