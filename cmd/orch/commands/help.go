package commands

import (
	"cmp"
	"fmt"
	"reflect"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

const (
	defaultHelpWidth = 80 // without a terminal
	maxFlagColumn    = 30 // the description of a longer flag starts on the next line
)

// gettingStarted follows the lists of commands in the help of orch itself.
const gettingStarted = `  sudo orch start                 # create a single-node cluster on this host
  sudo orch join NODE             # add a host; first run orch token on NODE
  orch install root@HOST...       # or create a cluster and a context over SSH
  orch run --name web -n 3 nginx  # run three containers across the nodes
  orch deploy                     # deploy the compose.yaml in this directory

Nodes must reach each other on ports 7071 (TCP and UDP) and 7072 (TCP).
Commands connect to the local node, unless a context or --api selects another.`

const environmentText = `Environment variables that orch reads:

  ORCH_API         nodes to connect to, tried in order: host:port,host:port,
                   ssh://user@host or unix:///path (default 127.0.0.1:7070);
                   --api overrides it
  ORCH_CONTEXT     the context to use if ORCH_API is not set; --context
                   overrides it
  ORCH_TOKEN       the token for a remote API, or the join token; a context uses
                   its own token
  ORCH_TOKEN_FILE  the path of a file that contains the token; overrides
                   ORCH_TOKEN
  DOCKER_CONTEXT   and DOCKER_HOST do not select a cluster. If either refers to
                   another saved context or its host, commands such as compose
                   down and rm require --context or --api
  XDG_CONFIG_HOME  contexts are saved in orch/contexts.json in this directory
                   (default ~/.config)
  NO_COLOR         if set, disables colours
  TERM             if "dumb", disables colours and cursor movement

Each flag of orch start and orch join can also be set as a variable: ORCH_DATA_DIR for --data-dir.`

const formatsText = `Output formats of orch:

  -o table    human-readable; new columns are added last (truncated on a
              terminal: see --no-trunc)
  -o wide     a table with all columns
  -o json     the raw API response; errors are problem documents (RFC 9457) on
              stderr
  -o ndjson   the same, with one item per line
  -o csv      all columns under fixed names; times in RFC 3339, memory in bytes
  -o name     names only, like -q
  --format    a Go template for each item; or json (same as -o ndjson)

On a terminal that is too narrow for a table, long text wraps and minor columns are hidden; use -o wide
to see them. Output to a pipe or a file is never wrapped, and keeps its columns.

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
  4    the object already exists or was changed concurrently, or the request was
       refused
  5    accepted, but not everything is running (no capacity, or timed out); or a
       check was inconclusive
  6    a task, a job, a node or a check failed; or something needs attention
       (orch status)
  7    the API is unreachable, or the node is not ready
  8    permission denied: the token is missing or invalid
  9    orch logs could not read all lines of a current attempt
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
		Short:   "Show the full help for a command or topic",
		Example: `  orch help run
  orch help exit-codes
  orch help formats`,
		RunE: func(cmd *cobra.Command, args []string) error {
			topic, rest, err := cmd.Root().Find(args)
			if err != nil || topic == nil || len(rest) > 0 {
				return cli.NoSuchCommand(cmd.Root(), args)
			}
			topic.InitDefaultHelpFlag()
			_, err = fmt.Fprint(cmd.OutOrStdout(), helpText(topic, helpWidth(cmd), true))
			return err
		},
	})
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) { cmd.Print(helpText(cmd, helpWidth(cmd), false)) })
}

// helpWidth returns the width of the terminal that cmd prints to.
func helpWidth(cmd *cobra.Command) int {
	return cmp.Or(output.Width(cmd.OutOrStdout()), defaultHelpWidth)
}

// fieldsOf returns the row of orch help formats that lists the fields of T for templates, under the label name.
func fieldsOf[T any](name string) string {
	var fields []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if !f.Anonymous {
			fields = append(fields, "."+f.Name)
		}
	}
	lines := output.WrapAfter(fmt.Sprintf("  %-9s ", name), strings.Join(fields, " "), defaultHelpWidth)
	return strings.Join(lines, "\n") + "\n"
}

// helpText returns the help of a command or topic, wrapped to width.
//
// The full help is for orch help and the manual. The short help, for --help, omits the details: whatever follows the line "Details:" in
// the command's description, and the second line of a flag's description. A warning about data loss must not be among the details.
func helpText(cmd *cobra.Command, width int, full bool) string {
	if cmd.IsAdditionalHelpTopicCommand() {
		return strings.Join(wrapText(cmd.Long, width), "\n") + "\n"
	}

	summary := cmd.Short + "."
	description, details, hasDetails := strings.Cut(strings.TrimPrefix(cmd.Long, summary), "\nDetails:\n")
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { hasDetails = hasDetails || strings.Contains(f.Usage, "\n") })

	blocks := []string{strings.Join(wrapText(summary, width), "\n")}
	section := func(title string, lines []string) {
		if body := strings.Join(lines, "\n"); body != "" {
			blocks = append(blocks, title+"\n"+body)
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
	section("Examples:", []string{cmd.Example})

	for _, group := range cmd.Groups() {
		section(group.Title, commandLines(cmd, width, func(c *cobra.Command) bool { return c.IsAvailableCommand() && c.GroupID == group.ID }))
	}
	section("Commands:", commandLines(cmd, width, func(c *cobra.Command) bool { return c.IsAvailableCommand() && c.GroupID == "" }))
	section("Topics:", commandLines(cmd, width, (*cobra.Command).IsAdditionalHelpTopicCommand))
	if !cmd.HasParent() {
		section("Getting started:", wrapText(gettingStarted, width))
	}

	section("Description:", descriptionLines(description, width))
	if full {
		section("Details:", descriptionLines(details, width))
	}

	for _, group := range flagSections(cmd) {
		section(group.title, flagLines(group.flags, width, full))
	}
	section("Flags of all commands:", flagLines(cmd.InheritedFlags(), width, full))

	path := strings.TrimPrefix(cmd.CommandPath(), "orch")
	if cmd.HasAvailableSubCommands() {
		blocks = append(blocks, "For help on a command, run: orch"+path+" COMMAND --help")
	}
	if hasDetails && !full {
		blocks = append(blocks, "For more details, run: orch help"+path)
	}
	return strings.Join(blocks, "\n\n") + "\n"
}

// wrapText reflows the paragraphs of text to width. It leaves indented lines alone, so lists, tables and examples in help must be written
// to fit into defaultHelpWidth.
func wrapText(text string, width int) []string {
	var lines, paragraph []string
	endParagraph := func() {
		if len(paragraph) > 0 {
			lines = append(lines, output.WrapAfter("", strings.Join(paragraph, " "), width)...)
			paragraph = nil
		}
	}

	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\t", "  "), "\n") { // cobra indents with tabs
		if line != "" && !strings.HasPrefix(line, " ") {
			paragraph = append(paragraph, strings.Fields(line)...)
			continue
		}

		endParagraph()
		lines = append(lines, line)
	}
	endParagraph()
	return lines
}

func descriptionLines(text string, width int) []string {
	lines := wrapText(strings.TrimSpace(text), width-2)
	for i, line := range lines {
		lines[i] = strings.TrimRight("  "+line, " ")
	}
	return lines
}

func commandLines(cmd *cobra.Command, width int, wanted func(*cobra.Command) bool) []string {
	t := &output.Table{}
	for _, c := range cmd.Commands() {
		if wanted(c) {
			t.Add("  "+c.Name(), c.Short)
		}
	}
	return t.Fit(width)
}

func flagLines(flags *pflag.FlagSet, width int, full bool) []string {
	type row struct{ name, about string }
	var rows []row
	column := 0
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}

		value, usage := pflag.UnquoteUsage(f)
		name := "      --" + f.Name
		if f.Shorthand != "" {
			name = "  -" + f.Shorthand + ", --" + f.Name
		}
		name = strings.TrimRight(name+" "+value, " ")
		column = min(max(column, len(name)+2), maxFlagColumn)

		about, details, hasDetails := strings.Cut(usage, "\n")
		switch f.DefValue {
		case "", "0", "false", "[]", "0s":
		default:
			about += fmt.Sprintf(" (default %s)", strings.Trim(f.DefValue, "[]"))
		}
		if full && hasDetails {
			about += "; " + details
		}
		rows = append(rows, row{name, about})
	})

	var lines []string
	indent := strings.Repeat(" ", column)
	for _, r := range rows {
		label := fmt.Sprintf("%-*s  ", column-2, r.name)
		if len(label) > column {
			lines = append(lines, r.name)
			label = indent
		}
		lines = append(lines, output.WrapAfter(label, strings.Join(strings.Fields(r.about), " "), width)...)
	}
	return lines
}
