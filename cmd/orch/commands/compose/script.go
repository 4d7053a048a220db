package compose

import (
	"context"
	"io"
	"slices"
	"strconv"

	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy"
	"github.com/exitae337/orchestergo/cmd/orch/compose/deploy/deployview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// A script is what a command of docker compose means for orch.
type script struct {
	notes    []output.Message // printed first
	question string           // asked next, on a terminal; "" asks nothing
	deletes  []string         // the volumes that the steps remove
	steps    []step
	results  []string // printed once all steps have succeeded
}

func (sc *script) report() output.Reporter { return output.Collect(&sc.notes) }

// add adds a step like template for each group of names that is not empty.
func (sc *script) add(template stepTemplate, groups ...[]string) {
	for _, names := range groups {
		if len(names) > 0 {
			sc.steps = append(sc.steps, template.on(names))
		}
	}
}

// An action is one call of a library.
type action interface {
	run(context.Context, invocation) error
}

// A step is an action that may change something.
type step interface {
	action
	// commandLine returns the command of orch that does the same, for a dry run to show.
	commandLine() line
}

// A stepTemplate is a step that still lacks the names of its jobs, volumes or secrets.
type stepTemplate interface{ on(names []string) step }

// An invocation is what all actions get from the command line.
type invocation struct {
	session console.Session
	table   output.Options // for a table on stdout
	piped   []byte         // the Compose file "-"
}

// noResults is where changed jobs go, since docker compose prints nothing to stdout.
var noResults = output.NamesTo(io.Discard)

func (in invocation) changer() jobops.Changer {
	return jobops.Changer{Session: in.session, Results: noResults, Timeout: progress.Timeout{Limit: jobops.DefaultTimeout}}
}

func (in invocation) deployer() deploy.Deployer { return deployview.NewDeployer(in.session, noResults) }

// A line is a command line of orch, without the name of the program. It is only ever printed.
type line []string

// with returns l followed by words.
func (l line) with(words ...string) line { return slices.Concat(l, words) }

// flag returns l with the boolean flag of that name if set is true, and otherwise l.
func (l line) flag(name string, set bool) line {
	if !set {
		return l
	}
	return l.with("--" + name)
}

// value returns l with the flag of that name once for each of values that is not empty.
func (l line) value(name string, values ...string) line {
	for _, v := range values {
		if v != "" {
			l = l.with("--" + name + "=" + v)
		}
	}
	return l
}

// withIndex returns l with --index, unless index is 0.
func (l line) withIndex(index int) line {
	if index == 0 {
		return l
	}
	return l.value("index", strconv.Itoa(index))
}

// seconds returns l with the flag of that name, if a value was given.
func (l line) seconds(name string, s seconds) line {
	if !s.given {
		return l
	}
	return l.value(name, s.String())
}
