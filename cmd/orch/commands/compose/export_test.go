package compose

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

// NewRecordingCommand returns orch compose, which runs no action, and instead passes the matching command of orch to record.
func NewRecordingCommand(env *console.Env, record func(words []string)) *cobra.Command {
	perform := func(_ context.Context, a action, _ invocation) error {
		switch a := a.(type) {
		case step:
			record(a.commandLine())
		case statsAction:
			record(line{"stats"}.flag("no-stream", a.once).with(a.jobs...))
		case logsAction:
			o := a.options
			record(line{"logs"}.value("tail", o.Tail).value("since", o.Since).value("until", o.Until).
				flag("timestamps", o.Timestamps).flag("no-prefix", o.NoPrefix).flag("follow", o.Follow).with(a.names...))
		default:
			return fmt.Errorf("unexpected action %T", a)
		}
		return nil
	}
	return newCommand(&session{env: env, perform: perform})
}
