package schemas

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"github.com/chronik/chronik/internal/schema"
	"github.com/chronik/chronik/internal/schema/avro"
	"github.com/chronik/chronik/internal/schema/avro/avrotest"
	"github.com/chronik/chronik/internal/tools/nodes/command"
	"github.com/chronik/chronik/internal/tools/nodes/kafka"
	"github.com/chronik/chronik/test/interop/harness"
	"github.com/chronik/chronik/test/interop/harness/toolchain"
)

// avroPair is a question for test/clients/avro/Verdicts.java, with both answers to it.
type avroPair struct {
	Sources       [2]schema.Source
	java, chronik [2]avroAnswer
}

// avroAnswer is a schema's stored text, which is empty if it is invalid, whether it reads the other schema's data, and
// whether its defaults are valid.
type avroAnswer struct {
	Text                 string
	Reads, ValidDefaults bool
}

// InstallAvro installs Apache Avro's Java library.
func InstallAvro(ctx context.Context, t *toolchain.Tools) (err error) {
	t.Avro, err = kafka.InstallAvro(ctx, t.Place)
	return err
}

// RunAvro gives the same pairs of schemas to chronik and to Apache Avro's Java library. It needs no broker.
func RunAvro(s *harness.Suite) {
	pairs := make([]avroPair, 10_000)
	if s.Options.Long {
		pairs = make([]avroPair, 50_000)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range pairs {
		pairs[i].Sources[0], pairs[i].Sources[1] = avrotest.Pair(random.IntN)
	}
	for _, text := range append(unusualAvro(), avroDefaults()...) {
		pairs = append(pairs, avroPair{Sources: [2]schema.Source{{Text: text}, {Text: text}}})
	}
	if !s.Check("both answer", func(c *harness.Check) { askAvro(c, pairs) }) {
		return
	}
	s.Check("a reference written as an object is stored in the form that Java takes", checkReferenceAsObject)
	var invalid, compatible, incompatible int
	for _, p := range pairs {
		switch {
		case p.java[0].Text == "" || p.java[1].Text == "":
			invalid++
		case p.java[1].Reads:
			compatible++
		default:
			incompatible++
		}
	}
	s.Check(fmt.Sprintf("the same texts and verdicts, both ways, for %d pairs: %d backward compatible, %d not, %d invalid",
		len(pairs), compatible, incompatible, invalid), func(c *harness.Check) {
		for _, p := range pairs {
			if p.java != p.chronik {
				c.Failf("Java:    %+v\nchronik: %+v\nfor %+v", p.java, p.chronik, p.Sources)
			}
		}
		c.NoError(harness.ErrorUnless(min(compatible, incompatible) > len(pairs)/4, "one verdict is too rare"))
	})
}

// checkReferenceAsObject checks the one known difference. Java refuses {"type":"F"} for "F" from 1.12.2 on. chronik takes it,
// because released builds do.
func checkReferenceAsObject(c *harness.Check) {
	referringBy := func(reference string) schema.Source {
		return schema.Source{Text: `{"type":"record","name":"n.R","fields":[{"name":"a","type":{"type":"fixed","name":"F","size":1}},` +
			`{"name":"b","type":` + reference + `}]}`}
	}
	pairs := []avroPair{{Sources: [2]schema.Source{referringBy(`{"type":"F","p":1}`), referringBy(`"F"`)}}}
	askAvro(c, pairs)
	java, chronik := pairs[0].java, pairs[0].chronik
	c.Equal("Java's text of the object", java[0].Text, "")
	c.Equal("chronik's answer to the object", chronik[0], avroAnswer{Text: java[1].Text, Reads: true, ValidDefaults: true})
}

// unusualAvro returns schemas, valid and invalid, of kinds that are not generated.
func unusualAvro() []string {
	const fixed = `{"type":"fixed","name":"F","size":1}`
	all := []string{`/* a */ "int" // b`, `/* a */ "int"`, `"int" x`, `[]`, `{"type":"union"}`, `{"type":"error","name":"E","fields":[]}`,
		`{"type":"int","a":1,"b":2,"a":3,"size":4,"default":5,"c":[1e999,-0.0,1e22,123456789012345678901234567890]}`,
		`{"type":"fixed","name":"int","size":1}`, `{"type":"fixed","name":".F","size":-1}`, `{"type":"fixed","name":"F","size":1.0}`,
		`{"type":"enum","name":"E","namespace":null,"doc":1,"symbols":[],"default":1}`, `{"type":"enum","name":"𝒜","symbols":["A"]}`,
		`[{"type":"fixed","name":"map","size":1},{"type":"map","values":"int"}]`}
	for _, fields := range [][2]string{
		{`"F"`, fixed}, {`["null","F"]`, `{"type":"array","items":` + fixed + `}`},
		{fixed, `{"type":"fixed","name":"F","size":1,"doc":"x"}`}, {fixed, `{"type":"fixed","name":"F","size":1,"p":1}`},
		{`{"type":"fixed","name":"F","namespace":"","size":1}`, `"F"`}, {`{"type":"fixed","name":"F","namespace":"","size":1}`, `".F"`},
		{`{"type":"fixed","name":"long","size":1}`, `["long","n.long"]`}, {`{"type":"fixed","name":"enum","size":1}`, `"enum"`},
		{`"float","default":"NaN"`, `"double","default":"1e3"`}, {`"float","default":""`, `"int"`},
		{`"string","default":null`, `["null","int"],"default":"x"`}, {`"int","order":"Ignore","aliases":[]`, `"int","aliases":["-"]`},
		{`"int","order":null`, `"int"`}, {`"int","namespace":"x","logicalType":"date"`, `"R"`},
	} {
		all = append(all, `{"type":"record","name":"n.R","fields":[{"name":"a","type":`+fields[0]+`},{"name":"b","type":`+fields[1]+`}]}`)
	}
	return all
}

// avroDefaults returns records with each of some types and each of some defaults.
func avroDefaults() (all []string) {
	for _, typ := range []string{`"null"`, `"boolean"`, `"int"`, `"long"`, `"float"`, `"string"`, `["null","double"]`, `["string","int"]`,
		`{"type":"bytes","logicalType":"decimal","precision":4}`, `{"type":"long","logicalType":"timestamp-millis"}`,
		`{"type":"fixed","name":"F","size":1}`, `{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"array","items":["null","int"]}`,
		`{"type":"map","values":"int"}`,
		`{"type":"record","name":"I","fields":[{"name":"x","type":"int"},{"name":"y","type":"double","default":"NaN"}]}`} {
		for value := range strings.FieldsSeq(`null true 0 -0 1.0 1e3 2147483648 9223372036854775808 "" "A" "BC" "1" "NaN" "€" [] [null,1] [""] ` +
			`{} {"x":1} {"x":1,"z":1} {"x":1,"y":"NaN"} {"x":null} {"double":1}`) {
			all = append(all, `{"type":"record","name":"R","fields":[{"name":"a","type":`+typ+`,"default":`+value+`}]}`)
		}
	}
	return all
}

func askAvro(c *harness.Check, pairs []avroPair) {
	classes, err := c.Tools.Avro.Compile(c.Ctx, c.Tools.Place, filepath.Join(c.Tools.Sources, "avro"), "avro-classes")
	c.NoError(err)
	var questions strings.Builder
	for _, p := range pairs {
		c.NoError(json.NewEncoder(&questions).Encode(p))
	}
	out, err := command.Run(c.Ctx, command.Line{Name: "Verdicts", Args: append(c.Tools.Avro.Java("512m", classes), "Verdicts"),
		Stdin: questions.String()})
	c.NoError(err)
	if out.Code != 0 {
		c.Failf("the exit code is %d: %s", out.Code, out.Stderr)
	}
	var answers [][2]avroAnswer
	c.NoError(json.Unmarshal([]byte(out.Stdout), &answers))
	c.Equal("answers", len(answers), len(pairs))
	for i := range pairs {
		pairs[i].java, pairs[i].chronik = answers[i], answerAvro(c, pairs[i].Sources)
	}
}

func answerAvro(c *harness.Check, sources [2]schema.Source) (answers [2]avroAnswer) {
	var both []schema.Schema
	for i, source := range sources {
		if parsed, err := avro.Parse(c.Ctx, source); err == nil {
			answers[i].Text = parsed.Print(schema.Stored)
			answers[i].ValidDefaults = parsed.(schema.DefaultsChecker).CheckDefaults() == nil
			// Java's comparison does not look at logical types, and chronik's does.
			source.Text = strings.ReplaceAll(source.Text, "logicalType", "formerType")
			parsed, err = avro.Parse(c.Ctx, source)
			c.NoError(err)
			both = append(both, parsed)
		}
	}
	if len(both) < 2 {
		return answers
	}
	for i, reader := range both {
		reasons, err := reader.Incompatibilities(c.Ctx, both[1-i])
		c.NoError(err)
		answers[i].Reads = len(reasons) == 0
	}
	return answers
}
