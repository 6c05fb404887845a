package apply

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/chronik/chronik/internal/tools/cli"
	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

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
that a file lacks. The file has no passwords, only the latest version of each subject, and no topic
that this user may not describe. It is no backup: see "chronik backup".`,
		Example: "  chronik export\n  chronik export topics schemas --prefix payments.",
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
	asked := func(kind manifest.Kind) bool { return len(sections) == 0 || slices.Contains(sections, kind.Section()) }
	kinds := slices.DeleteFunc(manifest.Kinds(), func(kind manifest.Kind) bool {
		ofUsers, ofGroups := kind == manifest.ACLs || kind == manifest.Quota, kind == manifest.ACLs
		return !asked(kind) && (!ofUsers || !asked(manifest.User)) && (!ofGroups || !asked(manifest.Group))
	})
	t, err := connect(cmd.Context(), env, asked(manifest.Subject))
	if err != nil {
		return err
	}
	progress := env.Progress("reading", 0)
	defer progress.Done()
	all, unsupported, err := t.Export(cmd.Context(), kinds)
	if err != nil {
		return fmt.Errorf("%w; to export the rest, name its sections", err)
	}
	progress.Done()
	for _, kind := range slices.Sorted(maps.Keys(unsupported)) {
		if slices.Contains(sections, kind.Section()) {
			return fmt.Errorf("%s: %w", kind.Section(), unsupported[kind])
		}
		env.Notef("There are no %s: %v.", kind.Section(), unsupported[kind])
	}
	maps.DeleteFunc(all, func(key manifest.Key, o *manifest.Object) bool {
		switch key.Kind {
		case manifest.Topic, manifest.ConsumerGroup, manifest.Policy, manifest.Subject:
			return !strings.HasPrefix(key.Name, prefix)
		default:
			return !asked(key.Kind) && all[o.Owner()] == nil
		}
	})
	for _, topic := range all.Of(manifest.Topic) {
		if topic.Replicas == 0 {
			env.Notef("The partitions of topic %s have different numbers of replicas, so the file gives none.", topic.Name)
		}
	}
	var text bytes.Buffer
	if err := manifest.Write(&text, all); err != nil {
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
