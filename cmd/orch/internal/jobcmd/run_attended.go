package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// attended reports whether the program gets the user's terminal or standard streams, as with docker run without -d.
func (r *runCommand) attended() bool {
	asked := r.stdin || r.tty || r.remove || r.like != ""
	return asked && !r.detach && !r.dryRun
}

// jobLike returns the job for orch run --like: it runs the command in words once, with the image, variables, mounts and networks of the
// job r.like, but without its ports, schedule and volume replicas.
func (r *runCommand) jobLike(cmd *cobra.Command, words []string) (api.Job, error) {
	job, err := r.findLike(cmd)
	if err != nil {
		return job, err
	}
	name := job.Name
	like := job
	like.Volumes = slices.Clone(job.Volumes)
	usual := api.NewJob()
	job.Name = jobspec.DefaultName(api.Job{Image: job.Name + "-run"}, randomLetters(4))
	// The service itself keeps its ports and names.
	job.Ports = usual.Ports
	job.Domains = nil
	job.Aliases = nil
	job.Hostname = ""
	job.Schedule = ""
	job.TimeZone = ""
	job.Copies = 0
	job.Priority = 0
	job.MaxPerNode = 0
	job.SpreadOver = ""
	job.Update = usual.Update
	runOnce(&job)
	job.Resources = api.Resources{CPUs: api.Core / 100, Memory: 16 << 20}
	job.Env = maps.Clone(job.Env)
	job.Labels = maps.Clone(job.Labels)
	if cmd.Flags().Changed("name") {
		job.Name = cmd.Flag("name").Value.String()
	}
	if len(words) > 0 {
		job.Command = words
	}
	if err := r.spec.Change(&job); err != nil {
		return job, err
	}
	if len(like.AnonymousVolumes()) > 0 { // as with docker compose run, the command gets new ones
		job.Labels = withLabel(job.Labels, api.LabelLike, cmp.Or(like.Labels[api.LabelLike], name))
	}
	for _, v := range like.Volumes { // -v and --mount add to them, as with docker compose run
		if !slices.ContainsFunc(job.Volumes, func(own api.Volume) bool { return own.Target == v.Target }) {
			job.Volumes = append(job.Volumes, v)
		}
	}
	ownProgram := len(words) > 0 || cmd.Flags().Changed("entrypoint")
	if data := writtenByBoth(like, job); data != "" && !ownProgram && mayRun(like) {
		return job, &exit.UsageError{
			Text: fmt.Sprintf("without a command, the program of %s would run a second time on %s", name, data),
			Hint: fmt.Sprintf("name a command: orch run --like %s -- COMMAND", name),
		}
	}
	if !cmd.Flags().Changed("constraint") && sharesData(like, job) {
		err = r.followData(cmd, like, &job)
	}
	return job, err
}

// withLabel returns labels, which may be nil, with one more.
func withLabel(labels map[string]string, key, value string) map[string]string {
	all := map[string]string{key: value}
	maps.Copy(all, labels)
	return all
}

// runOnce makes job a one-off command: a single task that runs at most once, without the checks and the signal of the image's own program.
func runOnce(job *api.Job) {
	job.Type = api.BatchJob
	job.Replicas = 1
	job.Restart = api.Restart{Policy: "no"}
	job.Healthcheck = api.Healthcheck{}
	if job.Driver == "docker" {
		job.Healthcheck.Disable, job.StopSignal = true, "SIGTERM"
	}
}

// mayRun reports whether the program of j may be running: j is a service that has neither stopped nor ended, or a batch job in a run.
func mayRun(j api.Job) bool {
	switch {
	case j.Status == nil:
		return true
	case j.Type == api.BatchJob:
		return j.Status.Running > 0
	}
	return j.Status.State != api.JobStopped && j.Status.State != api.JobComplete && !j.Status.Over
}

// writtenByBoth returns a volume or directory that the first tasks of both jobs write to and that is no scratch, or "".
func writtenByBoth(a, b api.Job) string {
	for _, v := range a.NamedVolumes(0) {
		writes := func(o api.Volume) bool { return o.Source == v.Source && !o.ReadOnly }
		if !v.ReadOnly && !slices.Contains(a.Scratch, v.Target) && slices.ContainsFunc(b.NamedVolumes(0), writes) {
			return "volume " + v.Source
		}
	}
	return firstCommon(a.Data(), b.Data())
}

// sharesData reports whether the same volume or directory binds the first tasks of both jobs.
func sharesData(a, b api.Job) bool {
	return firstCommon(a.BindingVolumes(0), b.BindingVolumes(0)) != "" || firstCommon(a.Data(), b.Data()) != ""
}

// firstCommon returns the first of a that is in b, or "".
func firstCommon(a, b []string) string {
	if i := slices.IndexFunc(a, func(s string) bool { return slices.Contains(b, s) }); i >= 0 {
		return a[i]
	}
	return ""
}

// followData has job run where the data of the first task of like are, whatever the constraints of like say. Volumes
// take it there by themselves, but directories bind only the job that has written them.
func (r *runCommand) followData(cmd *cobra.Command, like api.Job, job *api.Job) error {
	var t api.Task
	err := cli.WithTimeout(r.env, cmd, func(ctx context.Context, c cli.Client) (err error) {
		t, err = c.Task(ctx, api.TaskID{Job: like.Name}.Slot())
		return err
	})
	if err != nil && api.CodeOf(err) != api.TaskNotFound {
		return fmt.Errorf("cannot find out where the data of %s are: %w", like.Name, err)
	}
	if t.Home == "" { // a job that has never run has no task, or no home
		return nil
	}

	// The home may be that of other data: of anonymous volumes, which a one-off command does not get, or of a mount that the Compose file
	// has replaced since the deploy. Earlier releases list no storage.
	isMounted := func(s api.Storage) bool {
		return s.Kind != api.StorageAnonymous && slices.ContainsFunc(job.Storage(0), func(own api.Storage) bool { return own.Source == s.Source })
	}
	if len(t.Storage) > 0 && !slices.ContainsFunc(t.Storage, isMounted) {
		return nil
	}

	job.Constraints = nil
	if len(job.Data()) > 0 {
		job.Constraints = []string{"node.id==" + string(t.Home)}
	}
	return nil
}

// attend runs job as a single task that is attached to the user's standard streams, and removes the job afterwards. It returns the
// program's exit code as an error unless that is 0.
func (r *runCommand) attend(cmd *cobra.Command, job api.Job) error {
	runOnce(&job)
	job.Attended = true
	if r.like != "" && !cmd.Flags().Changed("tty") { // as with docker compose run
		r.tty = r.env.IsTerminal(r.env.Stdin) && r.env.IsTerminal(r.env.Stdout)
		r.stdin = r.stdin || r.tty
	}
	job.TTY, job.StdinOpen = r.tty, r.stdin
	if job.Driver != "docker" {
		return exit.Usagef("-i, -t and --rm are for containers: orch logs -f JOB follows the output of a process")
	}
	if err := job.Validate(); err != nil {
		return fmt.Errorf("cannot run %s: %w", output.Shorten(job.Name, 80), err)
	}
	e := execCommand{env: r.env, exec: api.Exec{Main: true, Stdin: r.stdin, TTY: r.tty}}
	return cli.WithClient(r.env, cmd, func(ctx context.Context, c cli.Client) error {
		if err := r.checkData(ctx, cmd, c, &job); err != nil {
			return fmt.Errorf("cannot run %s: %w", job.Name, r.nameTaken(err, job))
		}
		if _, _, err := r.submit(ctx, c, job); err != nil {
			return fmt.Errorf("cannot run %s: %w", job.Name, r.nameTaken(err, job))
		}
		defer r.discard(ctx, c, job.Name)
		j := &progress.Job{Waiter: cli.NewWaiter(r.env, c, time.Duration(r.timeout)), Name: job.Name, Short: true}
		if err := j.UntilAttended(ctx); err != nil {
			return err
		}
		if !r.stdin {
			defer warnOfUnreadInput(r.env, cmd)
		}
		err := e.inTask(ctx, c, job.Name)
		if why := pastTimeLimit(ctx, c, job); why != "" {
			fmt.Fprintf(r.env.Stderr, "error: %s was stopped: %s\n", job.Name, output.Clean(why))
			if err == nil { // the program has caught the signal
				return exit.Status(exit.NoExec)
			}
		}
		return err
	})
}

// pastTimeLimit returns the reason of the task of job if it is known to have been stopped at its time limit, or else "".
func pastTimeLimit(ctx context.Context, c cli.Client, job api.Job) string {
	if job.TimeLimit == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	t, err := c.Task(ctx, api.TaskID{Job: job.Name}.Slot())
	if err != nil || !strings.Contains(t.Reason, "its time limit") { // the API has no code for this reason
		return ""
	}
	return t.Reason
}

// discard removes the job of an attached orch run, even if ctx was cancelled by Ctrl-C. A failure is only a warning.
func (r *runCommand) discard(ctx context.Context, c cli.Client, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cli.RequestTimeout)
	defer cancel()
	if _, err := c.Remove(ctx, name, api.WriteOptions{Force: true}); err != nil {
		fmt.Fprintf(r.env.Stderr, "warning: cannot remove %s: %s. orch rm %s does that\n", name, output.Clean(err.Error()), name)
	}
}

// attendedFlags are the flags with which orch run attaches the program to the user's standard streams.
var attendedFlags = []string{"interactive", "tty", "rm", "like"}

// RunsCommand reports whether cmd passes on the exit code of a program, as orch exec and orch run -it do. Its own errors then have
// exit code 125.
func RunsCommand(cmd *cobra.Command) bool {
	return cmd.Name() == "exec" || cmd.Name() == "run" && !cmd.Flags().Changed("detach") &&
		slices.ContainsFunc(attendedFlags, cmd.Flags().Changed)
}
