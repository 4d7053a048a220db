// Package commands has the table of the commands of orch, and runs command lines: [Execute] for the program, and [Run] for tests
// of whole clusters.
//
// The commands are in packages by subject, such as job and deploy, below this one. What they share is in cmd/orch/internal/cli.
package commands

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/commands/compose"
	"github.com/exitae337/orchestergo/cmd/orch/commands/lab"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A Call is a command line, with what a process would give it.
type Call struct {
	Args           []string      // without the name of the program
	Environ        []string      // each as KEY=VALUE
	Stdin          io.Reader     // nil is empty
	Stdout, Stderr io.Writer     // nil discards
	Dial           rest.DialFunc // connects to the API of a node, whichever address the command asks for; required
}

// Run runs a command line, and returns its exit code. The end of ctx stands for Ctrl-C. Several calls may run at once, also in
// virtual time. There is no shell completion.
//
// Files are real, and relative to the working directory of the process. So are the sockets and programs of commands whose job is
// this machine, such as start, install, ui, port-forward, and a deploy that builds images.
func Run(ctx context.Context, call Call) int {
	env := console.NewEnv(call.Environ)
	env.Stdin = cmp.Or(call.Stdin, env.Stdin)
	env.Stdout = cmp.Or(call.Stdout, env.Stdout)
	env.Stderr = cmp.Or(call.Stderr, env.Stderr)
	env.Connect = call.connect
	env.NoCompletion = true
	return Execute(ctx, env, call.Args)
}

// connect returns a client that reaches all endpoints through call.Dial.
func (call Call) connect(endpoints []string, token string) (console.Client, error) {
	if call.Dial == nil { // the client would dial a real socket
		return nil, errors.New("the call has no Dial")
	}
	dialers := map[string]rest.DialFunc{}
	for _, address := range endpoints {
		dialers[address] = call.Dial
	}
	c, err := rest.NewClientWithDialers(endpoints, token, dialers)
	if err != nil {
		return nil, err
	}

	c.LimitRequests(console.RequestTimeout)
	return c, nil
}

// Names lists all commands, such as "run", "node" and "node drain", with the hidden ones and without help.
func Names() []string { return namesBelow(newRoot(console.NewEnv(nil))) }

func namesBelow(parent *cobra.Command) []string {
	var names []string
	for _, cmd := range parent.Commands() {
		if cmd.Runnable() {
			names = append(names, strings.TrimPrefix(cmd.CommandPath(), "orch "))
		}
		names = append(names, namesBelow(cmd)...)
	}
	return names
}

// Execute runs a command line and returns its exit code.
func Execute(ctx context.Context, env *console.Env, args []string) int {
	defer env.Logout()
	root := newRoot(env)
	root.SetArgs(compose.SpellOut(root, joinFlagValues(append([]string{}, args...)))) // nil would mean os.Args
	cmd, err := root.ExecuteContextC(ctx)

	if refusal := env.OldServerError(); err != nil && refusal != nil {
		err = refusal // the command's own errors only follow from it
	}
	err = lab.PointToLab(ctx, env, cmd, err)
	code := report(ctx, env, cmd, err)
	if code != exit.Done {
		lab.WarnAfterFailure(env, cmd)
	}
	return code
}

// joinFlagValues returns args with "--api ADDRESS" and the like joined into "--api=ADDRESS", if the command is orch token rotate.
// Orch token has a boolean --api of its own, so cobra would take the address for a subcommand. Other command lines are returned
// unchanged.
func joinFlagValues(args []string) []string {
	var words []string // the commands
	joined := make([]string, 0, len(args))
	for i := 0; i < len(args); i++ {
		word := args[i]
		switch {
		case len(words) == 2:
		case (word == "--api" || word == "--color" || word == "--data-dir") && i+1 < len(args):
			i++
			word += "=" + args[i]
		case !strings.HasPrefix(word, "-"):
			words = append(words, word)
		}
		joined = append(joined, word)
	}
	if !slices.Equal(words, []string{"token", "rotate"}) {
		return args
	}
	return joined
}
