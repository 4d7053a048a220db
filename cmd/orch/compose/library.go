package compose

import (
	"context"
	"fmt"
	"slices"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/schema"
)

// This file works around faults of compose-go.

// loadFiles calls load, a method of o, unless the variables of an included file cannot be read. It turns a panic into an error, since
// compose-go merges files before it checks their schema, and so meets values of any type. The schema then usually finds the wrong one.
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
