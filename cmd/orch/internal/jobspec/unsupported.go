package jobspec

import (
	"fmt"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// registerUnsupported adds the flags of docker run that orch ignores or refuses, hidden from the help.
func (f *Flags) registerUnsupported() {
	for name := range unsupported {
		if unsupportedDefaults[name] == "false" {
			f.define(name, "", "", new(false))
		} else {
			f.define(name, "", "", new(""))
		}
	}
}

// checkUnsupported warns of the flags that are ignored, and fails for one that is refused.
func (f *Flags) checkUnsupported(*api.Job) error {
	for _, name := range slices.Sorted(maps.Keys(unsupported)) {
		if f.isHarmless(name) || !f.Given(name) {
			continue
		}
		if err := f.unsupportedLike("--"+name, unsupported[name]); err != nil {
			return exit.Usagef("%s", err)
		}
	}
	return nil
}

// isHarmless reports whether an unsupported flag has the value that changes nothing.
func (f *Flags) isHarmless(name string) bool {
	if on, isBool := f.values[name].(*bool); isBool {
		return !*on
	}
	return valueOf[string](f, name) == unsupportedDefaults[name]
}

// unsupportedLike treats an unsupported flag or option, which the user wrote as given, as orch deploy treats that key of a service: it
// notes a warning if the key is ignored, and fails if it is refused.
func (f *Flags) unsupportedLike(given, key string) error {
	text, refused := compose.Unsupported(key)
	if refused {
		return fmt.Errorf("%s: %s", given, text)
	}
	f.warn(given, text)
	return nil
}

func (f *Flags) warn(given, text string) {
	if line := given + ": " + text; !slices.Contains(f.warnings, line) {
		f.warnings = append(f.warnings, line)
	}
}

// Warnings returns a line for each flag or option that [Flags.Job] and [Flags.Change] have ignored, and for doubtful lines of
// --env-file.
func (f *Flags) Warnings() []string { return f.warnings }

// BatchWarnings returns a line for each given flag that does not do what it seems to, if job is a batch job.
func (f *Flags) BatchWarnings(job api.Job) (lines []string) {
	if job.Type != api.BatchJob {
		return nil
	}

	if f.Given("max-parallel") {
		lines = append(lines, "--max-parallel applies only to updates: a batch job runs as many tasks at once as fit. "+
			"Limit them with --max-per-node or --cpus")
	}
	return lines
}
