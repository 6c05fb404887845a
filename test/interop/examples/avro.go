package examples

const (
	avroProducer = ".venv/bin/python avro_producer.py"
	avroConsumer = ".venv/bin/python avro_consumer.py"
)

func (t *trial) usesAvro() {
	t.chronik("", "topic", "create", "payments", "-c", "value.schema.validation=payload")
	t.grant("--producer --consumer --topic payments --group accounting")
	t.Equal("the producer's output", t.Exec(t.line(avroProducer)), "partition 0, offset 0\n")
	t.SameLines(t.records("payments", "--decode"), `{"customer":"alice","cents":1999}`)

	consumer := t.start(avroConsumer)
	t.awaitCommits(consumer, "accounting", 1)
	t.shown("applications/schema-registry.md", t.interrupt(consumer, `\{.*`))
}
