package job

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

type explainCommand struct {
	env     *console.Env
	format  string
	all     bool
	to      string
	without []string // a list, so that a second node is refused and not ignored
}

// NewExplainCommand returns the command orch explain.
func NewExplainCommand(env *console.Env) *cobra.Command {
	e := &explainCommand{env: env}
	cmd := &cobra.Command{
		Use:        "explain JOB|TASK",
		SuggestFor: []string{"why", "describe"},
		Short:      "Explain where tasks were placed, or why they are not running",
		Long: `Explain where tasks were placed, or why they are not running.

For a job, list each task with its node and the reason, and why nodes refused any pending
task. For a task, show the auction that placed it, or the last attempt to place it: the nodes
that were asked, their bids, and a breakdown of each score.

With --without and no name, predict what would happen if a node failed now: which tasks would
stay down for lack of capacity, a volume copy or an image, which would compete for capacity, and
which nodes would run out of memory, based on actual use. Nothing is changed.

With --to, check whether the job may connect to a service. The exit code is 4 if it may not.

Use -o ndjson to print auctions as lines of JSON. Add --all and omit the name to include all jobs.`,
		Example: `  orch explain web
  orch explain web.2
  orch explain web --to db.shop
  orch explain --without vps1
  orch explain --all -o ndjson >auctions.ndjson`,
		RunE: e.run,
	}
	cmd.Flags().BoolVar(&e.all, "all", false, "for a job, print the auction of every task; for a task, include earlier auctions")
	cmd.Flags().StringArrayVar(&e.without, "without", nil, "predict what would happen if `NODE` failed now")
	cmd.Flags().StringVar(&e.to, "to", "", "check whether the job may connect to `SERVICE`")
	return cli.WithOutput(cmd, &e.format)
}

func (e *explainCommand) run(cmd *cobra.Command, args []string) error {
	args = cli.ResolveFirstService(e.env, cmd, args)
	if cmd.Flags().Changed("to") {
		return e.runTo(cmd, args)
	}
	if len(e.without) > 0 {
		return e.runWithout(cmd, args)
	}
	name, what := "", "the auctions"
	everything := e.all && e.format == "ndjson"
	switch {
	case len(args) == 1:
		var err error
		name, err = cli.TaskOrJob(e.env, cmd, args[0])
		if err != nil {
			return err
		}
		what = args[0]
	case len(args) > 1 || !everything:
		return exit.Usagef("expected exactly one job or task; usage: %s JOB|TASK", cmd.CommandPath())
	}
	request := cli.WithTimeout
	if e.all { // --all may take many requests, so only each request has a timeout
		request = cli.WithClient
	}
	return request(e.env, cmd, func(ctx context.Context, c console.Client) error {
		var err error
		switch {
		case e.format == "ndjson":
			err = e.printAuctions(ctx, c, name)
		case e.format == "json":
			err = e.printJSON(ctx, c, name)
		case console.IsTask(name):
			err = e.explainTask(ctx, c, name)
		default:
			err = e.explainJob(ctx, c, name)
		}
		if err != nil {
			return fmt.Errorf("cannot explain %s: %w", what, err)
		}
		return nil
	})
}

func (e *explainCommand) printJSON(ctx context.Context, c console.Client, name string) error {
	path := rest.ExplainPath(name)
	if console.IsTask(name) {
		path = rest.AuctionPath(name, 0)
	}
	body, err := c.Raw(ctx, path)
	if err == nil {
		_, err = e.env.Stdout.Write(output.CleanJSON(body))
	}
	return err
}

// printAuctions prints auction records as lines of JSON: those of a task, of a job's tasks or, if name is "", of all tasks.
func (e *explainCommand) printAuctions(ctx context.Context, c console.Client, name string) error {
	ids := []string{name}
	if !console.IsTask(name) {
		tasks, err := c.Tasks(ctx, api.TaskFilter{Job: name})
		if err == nil {
			err = jobview.JobExists(ctx, c, name, len(tasks))
		}
		if err != nil {
			return err
		}
		ids = output.Texts(tasks, func(t api.Task) string { return t.ID })
	}
	return eachAuction(ctx, c, ids, e.all, func(s api.Sheet) error { return output.PrintJSON(e.env.Stdout, s) })
}

// eachAuction calls do with the record of the last auction of each task in ids and, if all is set, with the earlier ones too. An
// auction that placed several tasks is passed once. Auctions whose record no node has any more are skipped.
func eachAuction(ctx context.Context, c console.Client, ids []string, all bool, do func(api.Sheet) error) error {
	seen := map[string]bool{}
	for _, id := range ids {
		for back := 0; ; back++ {
			s, err := c.Auction(ctx, id, back)
			code := api.CodeOf(err)
			switch {
			case code == api.AuctionExpired || code == api.TaskNotFound:
			case err != nil:
				return err
			case !seen[s.ID]:
				seen[s.ID] = true
				if err := do(s); err != nil {
					return err
				}
			}
			if !all || err != nil && back > 0 {
				break
			}
		}
	}
	return nil
}

// explainTask prints what is known of a task, and its last auction.
func (e *explainCommand) explainTask(ctx context.Context, c console.Client, id string) error {
	story, err := c.Explain(ctx, id)
	if err != nil {
		return err
	}
	if len(story.Tasks) != 1 {
		return fmt.Errorf("unexpected response: got %s, expected 1", output.Count(len(story.Tasks), "task"))
	}
	t := story.Tasks[0]
	lines := []string{taskLine(t.Task, t.Because, e.env.Now())}
	lines = append(lines, finishingNotes(t.Task)...)
	last, err := c.Auction(ctx, id, 0)
	code := api.CodeOf(err)
	switch {
	case err == nil:
		lines = append(lines, jobview.AuctionLines(last, t.Task.Index, e.width())...)
	case code == api.AuctionExpired:
		lines = append(lines, err.Error())
	default:
		return err
	}
	if len(t.History) > 1 || t.Task.Restarts > 0 && len(t.History) > 0 {
		lines = appendHistory(lines, historyText(t.History, e.env.Now()), e.width())
	}
	lines = append(lines, jobview.AuctionLegend(last, t.Task.Index)...)
	lines = append(lines, e.isolationLines(story)...)
	if err := e.printLines(lines); err != nil || !e.all {
		return err
	}
	return eachAuction(ctx, c, []string{id}, true, func(s api.Sheet) error {
		if s.ID == last.ID {
			return nil
		}
		return e.printLines(append([]string{""}, jobview.AuctionLines(s, t.Task.Index, e.width())...))
	})
}

func (e *explainCommand) width() int { return output.Width(e.env.Stdout) }

func (e *explainCommand) printLines(lines []string) error {
	for _, line := range lines {
		if _, err := fmt.Fprintln(e.env.Stdout, output.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}

// taskLine returns the first line of orch explain TASK: where t is, since when, and why. Because is the reason for which its last
// auction was held.
func taskLine(t api.Task, because string, now time.Time) string {
	line := t.Attempt
	if t.State != api.Running || t.Node == "" {
		line += " " + string(t.State)
	}
	if t.Node != "" {
		line += " on " + cmp.Or(t.NodeName, t.Node.Short())
	}
	if at := changedAt(t); !at.IsZero() {
		line += fmt.Sprintf(" since %s (%s)", at.In(now.Location()).Format(output.ClockFormat(now, at)), output.Since(now, at))
	}
	if because == "" || t.Node == "" {
		if t.Reason != "" {
			line += ": " + t.Reason
		}
		return line
	}

	reason := reasonBesides(t, because)
	more := reason != "" && !strings.HasSuffix(because, reason)
	if t.Epoch == 1 && (t.Stays != "" || t.State != api.Lost && !more) {
		line += ", " + because // "first placement"
	} else {
		line += ", " + why(t, because)
	}
	switch {
	case t.Stays != "":
		line += "; it " + t.Stays
	case more:
		line += " (" + reason + ")"
	}
	return line
}

// reasonBesides returns the task's reason, for printing next to the cause of its auction. For a lost task, both report that the node
// has failed, so that part is left out of the reason.
func reasonBesides(t api.Task, because string) string {
	failed := t.NodeName + " failed"
	if t.State != api.Lost || !strings.HasPrefix(because, failed) {
		return t.Reason
	}

	first, rest, _ := strings.Cut(t.Reason, "; ")
	if first != "node "+failed {
		return t.Reason
	}
	return rest
}

// why words because, the reason for the last auction of t, as a clause: "placed because ..." if t is live on a node, "because ..."
// if it has to be placed again, and unchanged for a first placement or a spare.
func why(t api.Task, because string) string {
	switch {
	case t.Epoch <= 1 && t.State.Live():
		return because // "first placement"
	case strings.HasPrefix(because, "started as a spare"):
		return because // it has its own "because"
	case t.State.Live():
		return "placed because " + because
	}
	return "because " + because
}

// historyText formats the attempts of a task on one line, such as "history: @1 n2 16:12–18:39 failed: out of memory · @2 n1 18:40–".
func historyText(attempts []api.Attempt, now time.Time) string {
	clock := func(t time.Time) string {
		return t.In(now.Location()).Format(strings.TrimSuffix(output.ClockFormat(now, t), ":05"))
	}
	var parts []string
	for _, a := range attempts {
		part := fmt.Sprintf("@%d %s %s–", a.Epoch, cmp.Or(a.NodeName, a.Node.Short()), clock(a.From))
		if a.Until != nil {
			part += clock(*a.Until)
		}
		how := a.Ended
		if a.Reason != "" && (how == "" || how == string(api.Failed)) { // why it failed, or was started again
			how = strings.TrimPrefix(how+": "+a.Reason, ": ")
		}
		parts = append(parts, strings.TrimSpace(part+" "+how))
	}
	return "history: " + strings.Join(parts, " · ")
}

// appendHistory adds the history of a task to the lines about its auction: beside the last line if that is a short "not asked:"
// line and both fit into width, and otherwise as a line of its own.
func appendHistory(lines []string, history string, width int) []string {
	const column = 53
	last := len(lines) - 1
	tooWide := width > 0 && column+output.TextWidth(history) > width
	if !strings.HasPrefix(lines[last], jobview.NotAskedLabel) || len(lines[last]) >= column || tooWide {
		return append(lines, history)
	}
	lines[last] = fmt.Sprintf("%-*s%s", column, lines[last], history)
	return lines
}

func (e *explainCommand) explainJob(ctx context.Context, c console.Client, name string) error {
	story, err := c.Explain(ctx, name)
	if err != nil {
		return err
	}
	if err := e.printTasks(story); err != nil {
		return err
	}
	if !e.all {
		return e.printRefusals(story)
	}
	ids := output.Texts(story.Tasks, func(t api.TaskStory) string { return t.Task.ID })
	return eachAuction(ctx, c, ids, false, func(s api.Sheet) error {
		return e.printLines(append([]string{""}, jobview.AuctionLines(s, -1, e.width())...))
	})
}

// printTasks prints a line for the job and one for each task.
func (e *explainCommand) printTasks(s api.Explanation) error {
	head := fmt.Sprintf("%s  %s  %s", s.Job.Name, s.Job.Type, jobview.ProgramText(s.Job))
	if st := s.Job.Status; st != nil {
		head += fmt.Sprintf("  %s  %s", jobview.RunningText(s.Job), jobview.StateWord(s.Job))
		if st.Reason != "" {
			head += ": " + st.Reason
		}
	}
	if err := e.printLines([]string{head}); err != nil {
		return err
	}
	t := &output.Table{Header: []string{"TASK", "NODE", "STATE", "SINCE", "WHY"}}
	for _, one := range s.Tasks {
		task := one.Task
		t.Add(task.Attempt, cmp.Or(task.NodeName, task.Node.Short(), "-"), string(task.State),
			output.Since(e.env.Now(), changedAt(task)), whyText(one))
	}
	if err := t.Print(e.env.Stdout); err != nil {
		return err
	}

	var lines []string
	if s.Omitted > 0 {
		lines = append(lines, "… and "+output.Count(s.Omitted, "further task"))
	}
	if one := s.Service; one != nil && one.Reason != "" && s.Job.Status != nil && s.Job.Status.Running > 0 {
		lines = append(lines, "", "service "+one.FullName()+": "+one.Reason)
	}
	return e.printLines(slices.Concat(lines, jobview.AutoscalingLines(s, e.env.Now()), e.isolationLines(s)))
}

// whyText returns the WHY cell for a task in orch explain JOB: the reason for its state, how its node won the auction, and why the
// auction was held.
func whyText(s api.TaskStory) string {
	var parts []string
	for _, reason := range []string{s.Task.Stays, s.Task.Reason} {
		if reason != "" {
			parts = append(parts, reason)
		}
	}
	parts = append(parts, finishingNotes(s.Task)...)
	if a := s.Award; a != nil {
		won := strings.TrimSpace(a.Win() + " " + a.Reason) // an accepted award has a reason if it has preempted
		parts = append(parts, "won "+won+" (auction "+s.Task.Auction+")")
	}

	// The reason of a lost task already reports that its node has failed.
	repeatsReason := s.Because == s.Task.Reason || s.Task.State == api.Lost
	if s.Because != "" && s.Task.Node != "" && !repeatsReason {
		parts = append(parts, why(s.Task, s.Because))
	}
	return strings.Join(parts, "; ")
}

// printRefusals prints why nodes do not take the tasks that are pending.
func (e *explainCommand) printRefusals(s api.Explanation) error {
	if len(s.Refusals) == 0 {
		return nil
	}
	t := &output.Table{Header: []string{"TASKS", "ANSWER", "NODES", "WHY"}}
	for _, g := range s.Refusals {
		answer, why := "not asked", api.NodeStatus(g.Reason).Word()
		if g.Asked {
			answer = "refused"
			why = why + jobview.RetryText(api.Refusal{Retry: g.Retry, After: g.After})
		}
		t.Add(s.Job.Name+"."+progress.Indexes(g.Slots), answer, strings.Join(g.Nodes, ", "), why)
	}
	fmt.Fprintln(e.env.Stdout)
	return t.Print(e.env.Stdout)
}
