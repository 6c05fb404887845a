package schemas

import (
	"context"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/clientproc"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// The programs in test/clients/schemas are clientProcesses with these commands, whose words are separated by tabs:
//
//	encode FORMAT TOPIC WAYS JSON  serializes an order, and answers with a record
//	decode FORMAT TOPIC RECORD     deserializes one, and answers with JSON
//	send TOPIC RECORD              produces it, and waits for the acknowledgement; not JavaScript
//	register SUBJECT AVRO          answers with the id
//	checks                         answers with the names of the program's own checks
//	check NAME                     runs one
//	login URL CA USER SUBJECT      registers over TLS; only Python
//
// A record is its value and its header with the schema's GUID, in hexadecimal digits, with a comma between them. WAYS are
// joined by +. The serializer registers its schema (auto), looks it up (lookup), or takes the subject's (latest, id). It may
// normalize it, and put the GUID into a header. Python's may name the subject by another strategy (record, topicrecord).
// FORMAT may also be the full name of a Protobuf message, which then takes the order's place.
const python, javaScript, java = "Python", "JavaScript", "Java"

const guidHeader = "__value_schema_id"

// Install installs the Schema Registry clients and serializers.
func Install(ctx context.Context, t *toolchain.Tools) error {
	p, sources := &t.Schemas, filepath.Join(t.Sources, "schemas")
	var errs [3]error
	p.Python, errs[0] = t.PythonFor(ctx, "schemas/python")
	p.NodeModules, errs[1] = t.Npm(ctx, "schemas/js")
	p.Java, errs[2] = kafka.InstallSchemaClient(ctx, t.Place)
	p.Generated = filepath.Join(t.Cache, "schemas", "generated")
	err := errors.Join(errors.Join(errs[:]...), t.Need(ctx, "openssl", "openssl"), os.MkdirAll(p.Generated, 0o755))
	if err != nil {
		return err
	}
	if p.Classes, err = p.Java.Compile(ctx, t.Place, filepath.Join(sources, "java"), "schemas/classes"); err != nil {
		return err
	}
	// The files of google/type come with Python's package of them.
	const script = `"$1" -m grpc_tools.protoc -I . -I "${1%/bin/*}"/lib/*/site-packages --python_out="$2" \
		--descriptor_set_out="$2/shop.pb" --include_imports shop/*.proto`
	return command.Succeed(ctx, command.Line{Dir: sources, Limit: command.InstallMax,
		Args: []string{"sh", "-c", script, "sh", p.Python, p.Generated}})
}

// startClients starts the programs, each of which prefers another node.
func (r *registryCluster) startClients(c *harness.Check) {
	p, sources := c.Tools.Schemas, filepath.Join(c.Tools.Sources, "schemas")
	urls := func(first int) string { return strings.Join(slices.Concat(r.urls[first:], r.urls[:first]), ",") }
	env := []string{"no_proxy=*", "PYTHONUTF8=1", "PYTHONPATH=" + p.Generated, "NODE_PATH=" + p.NodeModules}
	for name, args := range map[string][]string{
		python:     {p.Python, "-B", filepath.Join(sources, "python", "client.py"), urls(0), r.Bootstrap()},
		javaScript: {"node", filepath.Join(sources, "js", "client.js"), urls(1), filepath.Join(p.Generated, "shop.pb")},
		java:       append(p.Java.Java("256m", p.Classes), "Schemas", urls(2), r.Bootstrap()),
	} {
		process, err := clientproc.Start(c.Ctx, name, command.Line{Args: args, Env: env}, filepath.Join(r.Dir, name+".log"))
		c.NoError(err)
		r.clients[name] = process
	}
}

// ask sends a command to a program.
func (r *registryCluster) ask(client string, words ...string) (string, error) {
	return r.clients[client].Ask("%s", strings.Join(words, "\t"))
}

// must is ask for a command that has to succeed.
func (r *registryCluster) must(c *harness.Check, client string, words ...string) string {
	answer, err := r.ask(client, words...)
	c.NoError(err)
	return answer
}

func packRecord(record *kgo.Record) string {
	var packed strings.Builder
	packed.WriteString(hex.EncodeToString(record.Value) + ",")
	for _, header := range record.Headers {
		packed.WriteString(hex.EncodeToString(header.Value))
	}
	return packed.String()
}

func unpackRecord(c *harness.Check, topic, packed string) *kgo.Record {
	valueDigits, guidDigits, _ := strings.Cut(packed, ",")
	value, err := hex.DecodeString(valueDigits)
	c.NoError(err)
	guid, err := hex.DecodeString(guidDigits)
	c.NoError(err)
	record := &kgo.Record{Topic: topic, Value: value}
	if len(guid) > 0 {
		record.Headers = []kgo.RecordHeader{{Key: guidHeader, Value: guid}}
	}
	return record
}
