package kafkatools

import "github.com/chronik/chronik/test/interop/harness"

// Run checks the tools of the newest Kafka release, and leaves the data that RunDumpLog and RunRestart examine.
func Run(s *harness.Suite) {
	s.Check("class data for the JVMs", func(c *harness.Check) { c.NoError(c.Tools.Kafka.MakeArchive(c.Ctx, c.Broker.Addr)) })
	clusterChecks(s)
	topicChecks(s)
	configChecks(s)
	recordChecks(s)
	offsetChecks(s)
	groupChecks(s)
	loadChecks(s)
	seedDumpLog(s)
}
