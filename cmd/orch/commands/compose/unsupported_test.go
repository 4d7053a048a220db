package compose

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// ignoredFlags has the flags that orch accepts without acting on them, as COMMAND:FLAG, by the reason why the result is the same.
var ignoredFlags = map[string]string{
	"it only changes what is printed": `compose:no-ansi compose:verbose up:no-color up:menu logs:no-color pull:quiet stats:no-trunc
		stats:all`,
	"it only tunes speed, memory or disk space": `compose:parallel build:parallel build:compress build:force-rm build:no-rm build:memory
		pull:parallel pull:no-parallel down:rmi`,
	"orch always does that":                                 `up:yes rm:force pull:ignore-buildable exec:tty run:tty`,
	"Docker Compose ignores it too":                         `rm:all`,
	"it changes container names, which orch chooses anyway": `compose:compatibility`,
	"only a pushed image has it, and --push refuses it":     `build:provenance build:sbom`,
	"the command acts on it, although the help leaves it out": `compose:all-resources up:quiet-pull up:quiet-build build:quiet run:quiet
		run:quiet-build run:quiet-pull`,
}

// A flag that changes the result under Docker Compose has to work or be refused. All flags without an effect are hidden.
func TestIgnoredFlagsHaveAReason(t *testing.T) {
	var got []string
	root := NewCommand(console.NewEnv(nil))
	for _, cmd := range append([]*cobra.Command{root}, root.Commands()...) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden && f.Annotations[refusedBecause] == nil {
				got = append(got, cmd.Name()+":"+f.Name)
			}
		})
	}

	want := strings.Fields(strings.Join(slices.Collect(maps.Values(ignoredFlags)), " "))
	for _, flag := range got {
		if !slices.Contains(want, flag) {
			t.Errorf("%s is ignored without a reason: support it, refuse it, or add it to ignoredFlags", flag)
		}
	}
	for _, flag := range want {
		if !slices.Contains(got, flag) {
			t.Errorf("%s is in ignoredFlags, but is not ignored", flag)
		}
	}
}
