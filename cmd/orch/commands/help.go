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

const tagline = `orch: containers on your machines, with no master.`

// gettingStarted follows the lists of commands in the help of orch itself.
const gettingStarted = `  sudo orch start                            # create a single-node cluster on this host
  sudo orch join NODE                        # add another host; get the token with orch token on NODE
  orch install root@HOST...                  # or create a cluster over SSH, and save it as a context
  orch run --name web --replicas 3 nginx     # run three containers across the nodes
  orch deploy                                # deploy the compose.yaml in this directory

  Nodes must reach each other on ports 7071 (TCP and UDP) and 7072 (TCP).
  Commands connect to the local node, unless a context or --api selects another.`

const environmentText = `Environment variables that orch reads:

  ORCH_API         nodes to connect to, tried in order: host:port,host:port,
                   ssh://user@host or unix:///path (default 127.0.0.1:7070); --api overrides it
  ORCH_CONTEXT     the context to use if ORCH_API is not set; --context overrides it
  ORCH_TOKEN       the token for a remote API, or the join token; a context uses its own token
  ORCH_TOKEN_FILE  the path of a file that contains the token; overrides ORCH_TOKEN
  DOCKER_CONTEXT   and DOCKER_HOST do not select a cluster. If either refers to another saved context
                   or its host, commands such as compose down and rm require --context or --api
  XDG_CONFIG_HOME  contexts are saved in orch/contexts.json in this directory (default ~/.config)
  NO_COLOR         if set, disables colours
  TERM             if "dumb", disables colours and cursor movement

Each flag of orch start and orch join can also be set as a variable: ORCH_DATA_DIR for --data-dir.`

const formatsText = `Output formats of orch:

  -o table    human-readable; new columns are added last (truncated on a terminal: see --no-trunc)
  -o wide     a table with all columns
  -o json     the raw API response; errors are problem documents (RFC 9457) on stderr
  -o ndjson   the same, with one item per line
  -o csv      all columns under fixed names; times in RFC 3339, memory in bytes
  -o name     names only, like -q
  --format    a Go template for each item; or json (same as -o ndjson)

Only the result goes to stdout. Progress, warnings and errors go to stderr. On a terminal
progress is drawn in place; elsewhere each change is a timestamped line.

A template has the fields of the API under these names (\t is a tab, \n a new line;
functions: json, join, upper, lower). Start the template with the word table to print
tab-separated columns with headers:

FIELDS

For example:

  orch ps --format '{{.ID}}\t{{.NodeName}}\t{{.State}}'
  orch jobs --format '{{.Name}} {{.Status.Running}}/{{.Status.Wanted}}'
  orch nodes --format '{{.Name}} {{.Free.Memory}} {{join .Drivers ","}}'`

const exitCodesText = `Exit codes of orch:

  0    success
  1    any error not listed below
  2    invalid usage or specification; nothing was stored
  3    job, task, node, volume, secret, context or auction not found
  4    the object already exists or was changed concurrently, or the request was refused
  5    accepted, but not everything is running (no capacity, or timed out); or a check
       was inconclusive
  6    a task, a job, a node or a check failed; or something needs attention (orch status)
  7    the API is unreachable, or the node is not ready
  8    permission denied: the token is missing or invalid
  130  interrupted by Ctrl-C; accepted changes continue in the background

With codes 5, 6 and 130 the job is kept. Use orch explain JOB to see the cause, or orch rm JOB to remove it.

orch exec, and orch run with -i, -t, --rm or --like, return the exit code of the command
that they run, or:

  125  orch itself failed
  126  the command cannot be run
  127  the command is not found`

// addHelp adds the help command and the help topics.
func addHelp(root *cobra.Command) {
	fields := fieldsOf[api.Job]("a job") + fieldsOf[api.Task]("a task") + fieldsOf[api.Node]("a node") +
		fieldsOf[api.Status](".Status") + fieldsOf[api.Resources]("amounts") + fieldsOf[api.Port]("a port")
	root.AddCommand(
		&cobra.Command{Use: "exit-codes", Short: "What the exit codes mean", Long: exitCodesText, DisableFlagsInUseLine: true},
		&cobra.Command{Use: "formats", Short: "Output formats and template fields",
			Long: strings.Replace(formatsText, "FIELDS\n", fields, 1)},
		&cobra.Command{Use: "environment", Short: "Environment variables", Long: environmentText},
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
	if !cmd.HasParent() {
		section("Getting started:", []string{gettingStarted})
	}

	for _, group := range flagSections(cmd) {
		section(group.title, flagLines(group.flags))
	}
	section("Flags of all commands:", flagLines(cmd.InheritedFlags()))
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nFor more information on a command, run: %s COMMAND --help\n", cmd.CommandPath())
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
