package interop

func runKafkaTools(s *suiteRun) {
	s.check("class data for the JVMs", func(c *check) { c.NoError(c.tools.kafka.MakeArchive(c.Ctx, c.broker.addr)) })
	clusterChecks(s)
	topicChecks(s)
	configChecks(s)
	recordChecks(s)
	offsetChecks(s)
	groupChecks(s)
	loadChecks(s)
	seedDumpLog(s)
}
