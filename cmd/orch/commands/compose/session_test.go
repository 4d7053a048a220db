package compose

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
)

func TestANSIDecidesOnColourAndRedraw(t *testing.T) {
	for _, tt := range []struct {
		flag, variable           string
		terminal, colour, redraw bool
	}{
		{terminal: true, colour: true, redraw: true},
		{flag: "never", terminal: true},
		{variable: "never", terminal: true},
		{flag: "always", variable: "never", colour: true},
		{flag: "auto"},
	} {
		env := console.NewEnv([]string{"COMPOSE_ANSI=" + tt.variable})
		env.Stdout = new(strings.Builder)
		env.IsTerminal = func(any) bool { return tt.terminal }

		s, cmd := &session{env: env}, &cobra.Command{}
		cmd.Flags().String("color", "auto", "")
		s.register(cmd.Flags())
		testkit.Must(t, cmd.Flags().Set("ansi", tt.flag))
		testkit.Must(t, s.begin(cmd))

		in := s.invocation(cmd)
		colour, redraw := in.table.Colour, console.CanRedraw(in.session.Env, env.Stderr)
		if colour != tt.colour || redraw != tt.redraw {
			t.Errorf("got colour %t and redraw %t, want %+v", colour, redraw, tt)
		}
	}
}
