package cli

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/ssh"
)

// A command in a hint has to work when it is pasted: with the user's flags, and on the same cluster.

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// ShellWord returns word as one has to type it in a shell.
func ShellWord(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return ssh.Quote(word)
}

// CommandLine returns the command line of cmd with other arguments. It repeats the values of the flags, so these must not be secret.
func CommandLine(cmd *cobra.Command, args ...string) string {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		switch {
		case !f.Changed:
		case f.Value.Type() == "bool" && f.Value.String() == "true":
			args = append(args, "--"+f.Name)
		default:
			args = append(args, output.Texts(valuesOf(f), func(value string) string { return "--" + f.Name + "=" + value })...)
		}
	})
	return cmd.CommandPath() + " " + strings.Join(output.Texts(args, ShellWord), " ")
}

func valuesOf(f *pflag.Flag) []string {
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}

// KeepTargetInHints has each command that is named on stderr repeat the --context or --api of cmd. Hints come from many places, and also
// from nodes, which do not know how the user has chosen the cluster.
func KeepTargetInHints(env *console.Env, cmd *cobra.Command) {
	var flag string
	for _, name := range []string{"api", "context"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed && f == cmd.Root().PersistentFlags().Lookup(name) {
			flag = "--" + name + " " + ShellWord(strings.Join(valuesOf(f), ","))
		}
	}
	if flag == "" || isForThisMachine(cmd) {
		return
	}

	var names []string
	for _, c := range cmd.Root().Commands() {
		// Hints name these commands for use on a node, or without a cluster.
		isLocal := slices.Contains([]string{"check", "context", "help", "image", "install", "leave", "token", "version"}, c.Name())
		if !isLocal && !isForThisMachine(c) {
			names = append(names, c.Name())
		}
	}

	env.AddFlagToHints(flag, names)
}

// projectFlags are the flags of orch compose that select the project and its definition.
var projectFlags = []struct{ name, spelling string }{
	{"project-name", "-p"},
	{"file", "-f"},
	{"project-directory", "--project-directory"},
	{"node-directory", "--node-directory"},
	{"env-file", "--env-file"},
}

// KeepProjectInHints makes each orch compose command that is named on stderr repeat the project flags of cmd. Without them, a pasted
// hint would act on the default project of the directory.
func KeepProjectInHints(env *console.Env, cmd *cobra.Command) {
	compose := cmd.Parent()
	if compose == nil || compose.Name() != "compose" {
		return
	}

	var flags []string
	for _, flag := range projectFlags {
		given := compose.PersistentFlags().Lookup(flag.name)
		if !given.Changed {
			continue
		}
		for _, value := range valuesOf(given) {
			flags = append(flags, flag.spelling, ShellWord(value))
		}
	}
	if len(flags) == 0 {
		return
	}

	words := []string{"--profile"}
	for _, c := range compose.Commands() {
		if !c.Hidden { // hidden commands are unsupported, and are only named in their own error
			words = append(words, c.Name())
		}
	}
	env.AddComposeFlagsToHints(strings.Join(flags, " "), words)
}

// adviseOnContext replaces the hint of an error that is about the address or the token, if those come from a context.
func adviseOnContext(env *console.Env, cmd *cobra.Command, err error) error {
	if list, ok := errors.AsType[console.ErrorList](err); ok { // each is printed with its own hint
		for i, one := range list {
			list[i] = adviseOnContext(env, cmd, one)
		}
		return err
	}
	isUnreachable := errors.Is(err, rest.ErrUnreachable)
	if !isUnreachable && api.CodeOf(err) != api.Unauthorized {
		return err
	}
	t, _ := targetOf(env, cmd)
	if t.Context == nil {
		return err
	}
	hint := fmt.Sprintf("create a token with orch api-token create, then run: orch context update %s --token-file FILE", t.Context.Name)
	if isUnreachable {
		hint = fmt.Sprintf("the addresses come from %s; to change them: orch context update %s ADDRESS...; to list contexts: orch context ls",
			t.From, t.Context.Name)
	}
	return &exit.Fault{Err: err, Code: exit.Code(err), Hint: hint}
}
