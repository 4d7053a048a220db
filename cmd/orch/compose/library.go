package compose

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/schema"
	"github.com/compose-spec/compose-go/v2/tree"
	"go.yaml.in/yaml/v4"
)

// This file works around faults of compose-go. Version 2.18 needs neither allowQuotedModes nor warnOfResets, but requires Go 1.26.11.

// loadFiles calls load, a method of o, unless the variables of an included file cannot be read. It turns a panic into an error: compose-go
// merges files before it checks their schema, and panics on many values of the wrong type. The schema then usually finds the value.
func loadFiles[T any](ctx context.Context, p *Project, o *cli.ProjectOptions, load func(context.Context) (T, error)) (loaded T, err error) {
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}

		err = fmt.Errorf("cannot read the Compose files; check them for a value of the wrong type (%v)", cause)
		for _, f := range p.allDocuments(slices.Concat(o.ConfigPaths, sorted(p.others))) {
			var model map[string]any
			if f.root.Decode(&model) != nil {
				continue
			}
			if invalid := schema.Validate(model); invalid != nil {
				err = fmt.Errorf("validating %s: %w", f.name, invalid)
				return
			}
		}
	}()

	// compose-go takes very long to give up on an anchor that merges itself.
	for _, name := range o.ConfigPaths {
		if _, err := p.documents(name); err != nil {
			return loaded, err
		}
	}

	if err := p.checkIncluded(o); err != nil {
		return loaded, err
	}

	err = withPipes(o, func() error {
		loaded, err = load(ctx)
		return err
	})
	return loaded, err
}

// allowQuotedModes is an option of compose-go that reads a quoted mode of a tmpfs as octal, as Docker does.
func allowQuotedModes(o *loader.Options) {
	if o.Interpolate == nil { // the files are not read yet
		return
	}
	for _, container := range []tree.Path{"services.*", "jobs.*", "services.*.pre_start.*"} {
		o.Interpolate.TypeCastMapping[container+".volumes.[].tmpfs.mode"] = func(text string) (any, error) {
			mode, err := strconv.ParseUint(strings.TrimPrefix(text, "0o"), 8, 12)
			if err != nil {
				return nil, fmt.Errorf("%q is not an octal file mode, such as 1777", text)
			}
			return int(mode), nil
		}
	}
}

// warnOfResets warns of each variable or label that survived its !reset, which compose-go does not apply to lists. The value stays, as
// with docker compose, so that an unchanged project does not restart. It must run before env_file and label_file add their values.
func (p *Project) warnOfResets() {
	const warning = "%s:%d: !reset does not remove %s, because the earlier %s is a list or merged from several files; " +
		"use \"%[4]s: !override\" with the entries to keep"
	docs := p.allDocuments(p.ComposeFiles)
	for _, name := range p.ServiceNames() {
		s := p.Services[name]
		kept := map[string][]string{"environment": sorted(s.Environment), "labels": sorted(s.Labels), "sysctls": sorted(s.Sysctls)}
		for _, key := range sorted(kept) {
			var later []*yaml.Node // which may set the entry again
			for _, f := range slices.Backward(docs) {
				_, written, depth := p.find(f, []string{"services", name, key})
				if depth < 3 {
					continue
				}
				eachEntry(resolved(written), func(entry, value *yaml.Node) {
					sets := func(n *yaml.Node) bool {
						_, found := child(n, entry.Value)
						return found != nil
					}
					if value.Tag == "!reset" && slices.Contains(kept[key], entry.Value) && !slices.ContainsFunc(later, sets) {
						p.warnOnce(fmt.Sprintf(warning, f.name, entry.Line, entry.Value, key))
					}
				})
				later = append(later, written)
			}
		}
	}
}
