package apply

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/platform/printable"
	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
	"github.com/chronik/chronik/internal/tools/cli/apply/plan"
)

// namesShown bounds the names in a line on standard error. The file's comment has all.
const namesShown = 100

func exportCommand(env *cli.Env) *cobra.Command {
	var sections []string
	for _, kind := range manifest.Kinds() {
		sections = append(sections, kind.Section())
	}
	var prefix string
	cmd := &cobra.Command{
		Use: "export [SECTION...]", Short: "Print the cluster's topics, users, ACLs and more as a file for apply",
		Long: `Print YAML for which "chronik plan" has no steps. The sections are ` + strings.Join(sections[:2], ", ") + ",\n" +
			strings.Join(sections[2:], ", ") + `; by default all that the cluster has.
Users come with their ACLs and quotas, and groups with their ACLs, since apply would remove those
that a file lacks. Subjects come with their versions and ids.

What the file leaves out, such as passwords and the settings of brokers, is named on standard error,
with the command that copies it. It never has records, groups' offsets, the nodes' own configuration,
or which node holds a replica. It is no backup: see "chronik backup".`,
		Example: "  chronik export\n  chronik export topics consumer_groups schemas --prefix payments.",
		Args:    cobra.OnlyValidArgs, ValidArgs: sections,
		RunE: func(cmd *cobra.Command, args []string) error {
			return export(cmd, env, args, prefix)
		},
	}
	cmd.Flags().StringVar(&prefix, "prefix", "", "only the topics, consumer groups, policies and subjects whose names begin with this `text`")
	env.AddRegistryFlag(cmd.Flags())
	return cmd
}

func export(cmd *cobra.Command, env *cli.Env, sections []string, prefix string) error {
	selection := plan.Selection{Prefix: prefix}
	for _, kind := range manifest.Kinds() {
		if slices.Contains(sections, kind.Section()) {
			selection.Kinds = append(selection.Kinds, kind)
		}
	}
	t, err := connect(cmd.Context(), env, selection.Has(manifest.Subject))
	if err != nil {
		return err
	}
	progress := env.Progress("reading", 0)
	defer progress.Done()
	exported, err := t.Export(cmd.Context(), selection)
	if err != nil {
		return fmt.Errorf("%w; to export the rest, name its sections", err)
	}
	progress.Done()
	for _, kind := range slices.Sorted(maps.Keys(exported.Unsupported)) {
		if slices.Contains(selection.Kinds, kind) {
			return fmt.Errorf("%s: %w", kind.Section(), exported.Unsupported[kind])
		} else if kind != manifest.ACLs { // a cluster without an authorizer is an ordinary one
			env.Notef("There are no %s: %v.", kind.Section(), exported.Unsupported[kind])
		}
	}
	if prefix != "" && len(exported.Objects.Of(manifest.User, manifest.Group, manifest.ACLs, manifest.Quota)) > 0 {
		env.Notef("Warning: --prefix does not select users, groups, acls and quotas, so the file has those of the whole cluster. "+
			"For a team's own file: %s", env.Suggest(printable.Command("chronik export topics consumer_groups schemas --prefix %s", prefix)))
	}
	var text bytes.Buffer
	for _, omission := range exported.Omissions {
		env.Notef("%s", omission.Line(namesShown))
		if !omission.Evident {
			fmt.Fprintf(&text, "# %s\n", omission.Line(len(omission.Names)))
		}
	}
	if err := manifest.Write(&text, exported.Objects); err != nil {
		return err
	}
	if text.Len() > manifest.FileBytesMax {
		env.Notef("Warning: apply takes files of up to %d MiB. Export by section or by --prefix.", manifest.FileBytesMax>>20)
	}
	if env.Format() == cli.JSON { // which is YAML too
		var document any
		if err := yaml.Unmarshal(text.Bytes(), &document); err != nil {
			return err
		}
		return env.Print(document, nil)
	}
	_, err = env.Out.Write(text.Bytes())
	return err
}
