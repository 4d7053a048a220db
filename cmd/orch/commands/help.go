package commands

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const firstScreen = `orch: containers on your machines, with no master.

Every node runs the same program. Give a job to any of them: the nodes bid for its
tasks, and if a node dies, the others replace the tasks that it had.

  sudo orch start                            # make this machine a node: a cluster of one
  sudo orch join FIRST                       # on the next machine; asks for what orch token prints on FIRST
  orch run --name web --replicas 3 nginx     # any node takes it, and they share the tasks
  orch deploy                                # run the compose.yaml of this directory
  orch ps -w                                 # where its tasks are; pull a plug and watch it heal
  orch status                                # what needs attention, and the command that helps
  orch explain web.2                         # who was asked, what each bid, why this one

The machines must reach each other on ports 7071 (TCP and UDP) and 7072 (TCP).
The commands have docker's names and habits. They ask the node on this machine. From a
laptop, orch install root@HOST... makes a cluster, and orch context remembers it.`

const environmentText = `Environment variables that orch reads:

  ORCH_API         the nodes to ask, each in turn until one answers: host:port,host:port,
                   ssh://user@host or unix:///path (default 127.0.0.1:7070); --api overrides it
  ORCH_CONTEXT     the context to use if ORCH_API is not set; --context overrides it
  ORCH_TOKEN       the token for an API on another machine, or to join with; a context has its own
  ORCH_TOKEN_FILE  the name of a file with the token; overrides ORCH_TOKEN
  DOCKER_CONTEXT   and DOCKER_HOST choose no cluster. If one names another saved context or its
                   machine, commands such as compose down and rm need --context or --api
  XDG_CONFIG_HOME  contexts are in orch/contexts.json below it (default ~/.config)
  NO_COLOR         if set, orch prints no colours
  TERM             if it is "dumb", orch prints no colours and does not move the cursor

Each flag of orch start and orch join is also a variable: ORCH_DATA_DIR for --data-dir.`

const formatsText = `Output formats of orch:

  -o table    for people; new columns go to the end (on a terminal long texts are cut: --no-trunc)
  -o wide     a table with all columns
  -o json     the answer of the API as it is; errors are problems (RFC 9457) on stderr
  -o ndjson   the same, with one item a line
  -o csv      all columns under fixed names; times in RFC 3339, memory in bytes
  -o name     names only, like -q
  --format    a Go template for each item; or json, which is ndjson

Only the answer goes to stdout. Progress, warnings and errors go to stderr. On a terminal
progress is drawn in place; elsewhere each change is a line with its time.

A template has the fields of the API under these names (\t is a tab, \n a new line;
functions: json, join, upper, lower). After the word table, tabs separate columns with
headers:

FIELDS

For example:

  orch ps --format '{{.ID}}\t{{.NodeName}}\t{{.State}}'
  orch jobs --format '{{.Name}} {{.Status.Running}}/{{.Status.Wanted}}'
  orch nodes --format '{{.Name}} {{.Free.Memory}} {{join .Drivers ","}}'`

const exitCodesText = `Exit codes of orch:

  0    done
  1    an error that is none of the following
  2    wrong usage or an invalid specification; nothing was stored
  3    there is no such job, task, node, volume, secret, context or auction
  4    it exists already, somebody else changed it first, or the request was refused
  5    accepted, but not all is running (no room, or the wait ran out); or a check
       could not make sure
  6    a task, a job, a node or a check failed; or something needs attention (orch status)
  7    no API can be reached, or the node is not ready
  8    not allowed: the token is missing or wrong
  130  ended by Ctrl-C; what was accepted goes on

With codes 5, 6 and 130 the job is kept: orch explain JOB says why, orch rm JOB removes it.

orch exec, and orch run with -i, -t, --rm or --like, end with the exit code of the command
that they run, or with:

  125  an error of orch, whichever it is
  126  the command cannot be run
  127  the command is not found`

// addHelp adds the help command and the help topics.
func addHelp(root *cobra.Command) {
	fields := fieldsOf[api.Job]("a job") + fieldsOf[api.Task]("a task") + fieldsOf[api.Node]("a node") +
		fieldsOf[api.Status](".Status") + fieldsOf[api.Resources]("amounts") + fieldsOf[api.Port]("a port")
	root.AddCommand(
		&cobra.Command{Use: "exit-codes", Short: "What the exit codes mean", Long: exitCodesText, DisableFlagsInUseLine: true},
		&cobra.Command{Use: "formats", Short: "The formats in which commands print",
			Long: strings.Replace(formatsText, "FIELDS\n", fields, 1)},
		&cobra.Command{Use: "environment", Short: "The variables that orch reads", Long: environmentText},
	)
	root.SetHelpCommand(&cobra.Command{
		GroupID: "orch",
		Use:     "help [COMMAND|TOPIC]",
		Short:   "Help about a command or topic",
		Example: `  orch help run
  orch help exit-codes
  orch help formats`,
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, rest, err := cmd.Root().Find(args)
			if err != nil || topic == nil || len(rest) > 0 {
				return cli.NoSuchCommand(cmd.Root(), args)
			}
			topic.InitDefaultHelpFlag()
			return topic.Help()
		},
	})
	root.SetUsageFunc(printUsage)
}

// fieldsOf returns the lines of orch help formats that list the fields of T for templates, under the label name.
func fieldsOf[T any](name string) string {
	var b strings.Builder
	line := fmt.Sprintf("  %-9s ", name)
	for _, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if f.Anonymous {
			continue
		}
		if len(line)+len(f.Name) > 85 {
			b.WriteString(line + "\n")
			line = strings.Repeat(" ", 12)
		}
		line += "." + f.Name + " "
	}
	return strings.ReplaceAll(b.String()+line+"\n", " \n", "\n")
}

// printUsage prints what follows the description of a command in its help: the usage
// line, examples, subcommands and flags.
func printUsage(cmd *cobra.Command) error {
	var b strings.Builder
	section := func(title string, lines []string) {
		if len(lines) > 0 {
			fmt.Fprintf(&b, "\n%s\n%s\n", title, strings.Join(lines, "\n"))
		}
	}
	usage := []string{"  " + cmd.UseLine()}
	if cmd.HasAvailableSubCommands() {
		usage = []string{"  " + cmd.CommandPath() + " COMMAND"}
	}
	for _, alias := range cmd.Aliases {
		usage = append(usage, "  "+strings.TrimSuffix(cmd.CommandPath(), cmd.Name())+alias)
	}
	section("Usage:", usage)
	if cmd.Example != "" {
		section("Examples:", []string{cmd.Example})
	}
	for _, group := range cmd.Groups() {
		section(group.Title, commandLines(cmd, func(c *cobra.Command) bool { return c.IsAvailableCommand() && c.GroupID == group.ID }))
	}
	section("Commands:", commandLines(cmd, func(c *cobra.Command) bool { return c.IsAvailableCommand() && c.GroupID == "" }))
	section("Topics:", commandLines(cmd, (*cobra.Command).IsAdditionalHelpTopicCommand))
	section("Flags:", flagLines(cmd.LocalFlags()))
	section("Flags of all commands:", flagLines(cmd.InheritedFlags()))
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\n%s COMMAND --help tells more.\n", cmd.CommandPath())
	}
	_, err := fmt.Fprint(cmd.OutOrStderr(), strings.TrimPrefix(b.String(), "\n"))
	return err
}

func commandLines(cmd *cobra.Command, wanted func(*cobra.Command) bool) []string {
	t := &output.Table{}
	for _, c := range cmd.Commands() {
		if wanted(c) {
			t.Add("  "+c.Name(), c.Short)
		}
	}
	return t.Lines()
}

func flagLines(flags *pflag.FlagSet) []string {
	t := &output.Table{}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, about := pflag.UnquoteUsage(f)
		name := "      --" + f.Name
		if f.Shorthand != "" {
			name = "  -" + f.Shorthand + ", --" + f.Name
		}
		switch f.DefValue {
		case "", "0", "false", "[]", "0s":
		default:
			about += fmt.Sprintf(" (default %s)", strings.Trim(f.DefValue, "[]"))
		}
		t.Add(strings.TrimRight(name+" "+value, " "), about)
	})
	return t.Lines()
}
