package plan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/chronik/chronik/internal/tools/cli/apply/manifest"
)

const asAdministrator = "Export as an administrator."

// readSelected reads the selected kinds, and those that their objects own. A team has no right on the cluster, so with a prefix a
// kind that the user may not list is left out. Without one, the whole cluster is wanted, and that is an error.
func (e *exporter) readSelected(ctx context.Context) error {
	denied := map[manifest.Kind]bool{}
	for _, kind := range manifest.Kinds() {
		var err error
		owned := kind == manifest.ACLs && e.Has(manifest.Group) || (kind == manifest.ACLs || kind == manifest.Quota) && e.Has(manifest.User)
		switch {
		case !e.Has(kind) && !owned:
		case kind == manifest.Topic:
			err = e.readDescribableTopics(ctx)
		default:
			err = e.read(ctx, kind, nil)
		}
		if e.Prefix != "" && errors.Is(err, kerr.ClusterAuthorizationFailed) {
			denied[kind], err = true, nil
		}
		if denied[kind] && kind == manifest.ConsumerGroup {
			err = e.readListedGroups(ctx)
		} else if denied[kind] {
			e.omit("sections that this user may not describe", asAdministrator, kind.Section())
		}
		if err != nil {
			return err
		}
	}
	maps.DeleteFunc(e.objects, func(key manifest.Key, _ *manifest.Object) bool {
		incomplete := key.Kind == manifest.User && (denied[manifest.ACLs] || denied[manifest.Quota]) ||
			key.Kind == manifest.Group && denied[manifest.ACLs]
		if incomplete { // a file with it would remove what could not be read
			e.omit(key.Kind.Section()+", whose ACLs or quotas this user may not describe", asAdministrator)
		}
		return incomplete
	})
	return nil
}

// readDescribableTopics reads the selected topics whose settings the user may see. A consumer sees a topic, but not those.
func (e *exporter) readDescribableTopics(ctx context.Context) error {
	response, err := (&kmsg.MetadataRequest{IncludeTopicAuthorizedOperations: true}).RequestWith(ctx, e.node)
	if err != nil {
		return fmt.Errorf("list the topics: %w", err)
	}
	var names []string
	for _, t := range response.Topics {
		switch {
		case t.Topic == nil || !strings.HasPrefix(*t.Topic, e.Prefix):
		case t.ErrorCode != 0 || allows(t.AuthorizedOperations, kmsg.ACLOperationDescribeConfigs):
			names = append(names, *t.Topic)
		default:
			e.omit("topics whose settings this user may not describe", asAdministrator, *t.Topic)
		}
	}
	switch len(names) {
	case 0:
		return nil
	case len(response.Topics):
		names = nil // which is all, and has no limit
	}
	return e.read(ctx, manifest.Topic, names)
}

// readListedGroups reads the settings of the consumer groups that their coordinators list for the user.
func (e *exporter) readListedGroups(ctx context.Context) error {
	e.omit("the settings of consumer groups that have neither members nor offsets, or that this user may not describe, if there are any",
		asAdministrator)
	listed, err := e.Cluster.ListGroups(ctx)
	if err != nil {
		e.omit("consumer groups that could not be listed", "Export while all nodes run.", err.Error())
	}
	for _, name := range listed.Groups() {
		if !strings.HasPrefix(name, e.Prefix) {
			continue
		}
		err := e.read(ctx, manifest.ConsumerGroup, []string{name})
		if errors.Is(err, kerr.GroupAuthorizationFailed) {
			e.omit("consumer groups whose settings this user may not describe", asAdministrator, strconv.Quote(name))
		} else if err != nil {
			return err
		}
	}
	return nil
}
