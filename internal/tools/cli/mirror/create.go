package mirror

import (
	"github.com/spf13/cobra"

	"github.com/chronik/chronik/internal/client/admin/mirrors"
	"github.com/chronik/chronik/internal/kafka/extension/mirrorjob"
	"github.com/chronik/chronik/internal/tools/cli"
)

const createDescription = `Start to copy a source's topics, with the same names, offsets and settings. They can be read
here, and refuse writes until they are promoted. A pattern must match a whole name.

--source-config takes the file of any client of the source: TLS, PLAIN, SCRAM, OAUTHBEARER or
AWS_MSK_IAM. Its keystores and keys are read here and sent to the cluster, which stores them
encrypted with its mirror.secret.key.

This cluster's schema registry follows the source's, and refuses writes until the promotion. A
chronik source needs no flag for that. For another, give --schema-topic, or the registry's URL by
--schema-registry or schema.registry.url; the file has its login, as for a serializer.`

func createCommand(env *cli.Env) *cobra.Command {
	c := &cobra.Command{
		Use: "create NAME", Short: "Start to copy another cluster", Long: createDescription,
		Example: "  chronik mirror create old --source $KAFKA --topics 'orders.*' --rate 50MB\n" +
			"  chronik mirror create cloud --source-config cloud.properties --exclude-topics 'test-.*'",
		Args: named, ValidArgsFunction: cobra.NoFileCompletions,
	}
	flags := addSpecFlags(c).addRunning()
	c.RunE = func(cmd *cobra.Command, args []string) error {
		spec, login, err := flags.parseNew()
		if err != nil {
			return err
		}
		created, err := run(cmd, env, func(c mirrors.Client) (*mirrorjob.CreateResult, error) {
			return c.Create(cmd.Context(), args[0], mirrorjob.Create{Spec: spec}, login)
		})
		if err != nil {
			return err
		}
		return env.Print(created, func(p *cli.Page) {
			p.Line("Created mirror %s. Topics: %d, partitions: %d.", args[0], created.Topics, created.Partitions)
			leftOutLines(p, created.LeftOut)
			if created.Topics == 0 {
				p.Line("%s", cli.Warn("No topic is copied yet. Do the patterns match, and may the login describe the source's topics?"))
			}
			p.Line("chronik mirror status %s shows how far it is.", args[0])
		})
	}
	return c
}
