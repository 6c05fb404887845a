package broker

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/chronik/chronik/internal/kafka/settings"
	"github.com/chronik/chronik/internal/metadata/meta"
	"github.com/chronik/chronik/internal/node/config"
)

// dynamicRetryInterval is how often settings that could not be applied are tried again. A file may have come since.
const dynamicRetryInterval = 10 * time.Second

// dynamic applies the dynamic broker settings that components do not read from the metadata themselves.
//
// Invariant: each part has either all of its stored settings, or what it had before and a problem.
type dynamic struct {
	config *config.Config
	logger *slog.Logger
	image  func() *meta.Image
	await  func(context.Context, func(*meta.Image) bool) (*meta.Image, error)

	problems atomic.Pointer[[]string]

	mu    sync.Mutex // held while files are read
	parts []*part
	// ignored has the stored settings without effect that the node has warned of.
	ignored config.Dynamic
}

// part is a piece of the node whose settings change together.
type part struct {
	name string
	// of selects its settings.
	of func(config.Dynamic) config.Dynamic
	// prepare reads all that the settings need, and changes nothing.
	prepare func(config.Dynamic) (replacement, error)

	applied config.Dynamic
	problem string
}

// replacement is a part's prepared configuration.
type replacement struct {
	// admit, if not nil, has the checks that apply only to a request, and not to what is already stored.
	admit func() error
	apply func()
}

// stored returns this node's dynamic settings.
func (d *dynamic) stored(image *meta.Image) config.Dynamic {
	return effective(settings.Layers{
		Broker:        image.Configs.Of(meta.Resource{Type: meta.BrokerResource, Name: strconv.Itoa(int(d.config.NodeID))}),
		BrokerDefault: image.Configs.Of(meta.Resource{Type: meta.BrokerResource}),
	})
}

func effective(l settings.Layers) config.Dynamic {
	all := make(config.Dynamic, len(l.Broker)+len(l.BrokerDefault))
	maps.Copy(all, l.BrokerDefault)
	maps.Copy(all, l.Broker)
	return all
}

func (p *part) readsAny(names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return len(p.of(config.Dynamic{name: ""})) > 0 })
}

// Check implements api.DynamicSettings.
func (d *dynamic) Check(after settings.Layers, names []string) error {
	all := effective(after)
	for _, name := range names {
		if text, set := after.Broker[name]; set && settings.IsPerBroker(name) {
			if err := d.config.CheckDynamic(name, text); err != nil {
				return err
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	removesOnly := !slices.ContainsFunc(names, func(name string) bool { _, set := all[name]; return set })
	for _, p := range d.parts {
		if !p.readsAny(names) || removesOnly && p.problem != "" { // what does not work can always be removed
			continue
		}
		next, err := p.prepare(p.of(all))
		if err == nil && next.admit != nil {
			err = next.admit()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
	}
	return nil
}

// Refresh implements api.DynamicSettings.
func (d *dynamic) Refresh(names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := d.stored(d.image())
	d.warnOfIgnoredLocked(all)
	var problems []string
	for _, p := range d.parts {
		if own := p.of(all); p.problem != "" || !maps.Equal(own, p.applied) || p.readsAny(names) {
			d.applyLocked(p, own)
		}
		if p.problem != "" {
			problems = append(problems, p.name+": "+p.problem)
		}
	}
	d.problems.Store(&problems)
}

// warnOfIgnoredLocked logs each setting without effect that is new or has a new value.
func (d *dynamic) warnOfIgnoredLocked(all config.Dynamic) {
	ignored := make(config.Dynamic)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if setting, ok := settings.LookupNoEffect(name); ok {
			ignored[name] = all[name]
			if value, warned := d.ignored[name]; !warned || value != all[name] {
				d.logger.Warn("A dynamic setting has no effect", "setting", name, "reason", setting.Doc)
			}
		}
	}
	d.ignored = ignored
}

func (d *dynamic) applyLocked(p *part, own config.Dynamic) {
	next, err := p.prepare(own)
	names := slices.Sorted(maps.Keys(own))
	if err == nil {
		next.apply()
		p.applied, p.problem = own, ""
		d.logger.Info("Applied dynamic settings", "to", p.name, "settings", names)
		return
	}
	if p.problem != err.Error() {
		d.logger.Error("Cannot apply dynamic settings; the previous ones stay in use", "to", p.name, "settings", names, "error", err)
	}
	p.problem = err.Error()
}

// unapplied says for each part why it does not have its stored settings.
func (d *dynamic) unapplied() []string {
	if problems := d.problems.Load(); problems != nil {
		return *problems
	}
	return nil
}

// checkApplied stops a starting node that lacks some of its stored settings. Those of its start may have a password or a CA
// that has been revoked since.
func (d *dynamic) checkApplied() error {
	problems := d.unapplied()
	if len(problems) == 0 || !d.config.FollowsDynamic() {
		return nil
	}
	return fmt.Errorf("settings that were set at run time cannot be applied: %s; correct that, or start with "+
		"dynamic.listener.config.enable=false, remove them with chronik cluster config unset NAME, and restart without that setting. "+
		"The command needs --node for what was set on one node",
		strings.Join(problems, "; "))
}

// run applies the settings whenever they change, until ctx ends.
func (d *dynamic) run(ctx context.Context) error {
	for ctx.Err() == nil {
		seen := d.stored(d.image())
		d.Refresh(nil)
		waiting, cancel := ctx, func() {}
		if len(d.unapplied()) > 0 {
			waiting, cancel = context.WithTimeout(ctx, dynamicRetryInterval)
		}
		if _, err := d.await(waiting, func(image *meta.Image) bool { return !maps.Equal(d.stored(image), seen) }); err != nil {
			<-waiting.Done() // if the quorum has stopped, it says why
		}
		cancel()
	}
	return nil
}
