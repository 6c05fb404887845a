package check

import (
	"context"
	"errors"
	"fmt"

	"github.com/chronik/chronik/internal/client/schemaclient"
	"github.com/chronik/chronik/internal/client/schemacopy"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
)

const (
	// usualSchemasTopic is where Confluent's registry, Karapace and Redpanda keep their state.
	usualSchemasTopic = "_schemas"
	// problemsMax is how many schemas a finding names.
	problemsMax = 1000
)

// compareSchemas compares the source's registry with this cluster's.
func (c *checker) compareSchemas(ctx context.Context) {
	if c.spec.NoSchemas {
		return
	}
	from := c.SourceRegistry()
	from.Progress = func(step string, done, total int64) {
		c.progress(mirrorjob.Progress{Step: "schemas: " + step, Done: done, Total: total})
	}
	theirs, err := schemacopy.Read(ctx, from)
	switch {
	case from.OnlyExport && schemacopy.Denied(err):
		c.add(mirrorjob.Warning, ofRights, "The login may not read schemas, so they do not come along",
			"grant it DESCRIBE_CONFIGS on the cluster at the source")
		return
	case err != nil && !errors.Is(err, schemaclient.ErrUnsupported):
		severity := mirrorjob.Problem
		if from.OnlyExport { // it may have none
			severity = mirrorjob.Warning
		}
		c.add(severity, ofSchemas, fmt.Sprintf("The source's schemas cannot be read (%.300s)", err),
			"check --schema-registry or --schema-topic, and the login in --source-config")
		return
	case err != nil || theirs.Versions() == 0:
		if c.hasSchemasTopic && c.spec.SchemaTopic != usualSchemasTopic {
			c.add(mirrorjob.Warning, ofSchemas, "The source has the topic of a schema registry, whose schemas would not be in this cluster's registry",
				"give --schema-topic "+usualSchemasTopic+" or --schema-registry URL; to keep that registry, give --no-schemas")
		}
		return
	}
	c.result.Schemas = theirs.Versions()
	for _, note := range theirs.Notes {
		c.add(mirrorjob.Warning, ofSchemas, "Not all of the source's registry can be read", "", note)
	}
	ours, err := schemacopy.Read(ctx, schemacopy.From{Registry: c.Registry, OnlyExport: true})
	if err != nil {
		c.add(mirrorjob.Warning, ofSchemas, fmt.Sprintf("This cluster's schemas cannot be read (%.300s)", err), "run the check again")
		return
	}
	if ours.Followed != "" {
		c.add(mirrorjob.Warning, ofSchemas, "This cluster's schema registry follows a mirror already, and can follow only one", "give --no-schemas")
		return
	}
	plan := schemacopy.Compare(theirs.Entries, ours.Entries, schemacopy.Import)
	if len(plan.Conflicts()) == 0 {
		c.add(mirrorjob.Note, ofSchemas, "This cluster's schema registry would follow the source's, and refuse writes until the promotion", "")
	}
	if err := plan.Write(ctx, schemacopy.Writing{Target: c.Registry, DryRun: true}); err != nil {
		c.add(mirrorjob.Problem, ofSchemas, fmt.Sprintf("This cluster's registry would not take the schemas (%.300s)", err), "")
	}
	for _, p := range plan.Problems[:min(len(plan.Problems), problemsMax)] {
		if p.Conflict {
			c.add(mirrorjob.Problem, ofSchemas, "This cluster's registry has other schemas with the source's ids or versions, so none would be copied",
				"delete those here permanently, or give --no-schemas", p.String())
		} else {
			c.add(mirrorjob.Problem, ofSchemas, "Some schemas cannot be copied", "correct them at the source", p.String())
		}
	}
}
