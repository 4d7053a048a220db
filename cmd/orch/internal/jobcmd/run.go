package jobcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobspec"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

type runCommand struct {
	env                         *cli.Env
	spec                        jobspec.Flags
	format                      cli.FormatFlags
	detach, waitForRoom, dryRun bool
	timeout, stable             jobspec.Seconds
	ifMatch                     string
	stdin, tty, remove          bool
	withoutData                 bool
	like                        string
}

// NewRunCommand returns the command orch run.
func NewRunCommand(env *cli.Env) *cobra.Command {
	r := &runCommand{
		env: env, spec: jobspec.Flags{LookupEnv: env.LookupEnv, Stdin: env.Stdin},
		timeout: jobspec.Seconds(10 * time.Minute), stable: jobspec.Seconds(time.Second),
	}
	cmd := &cobra.Command{
		Use:        "run [flags] IMAGE [CMD...]",
		SuggestFor: []string{"create", "submit", "apply"},
		Short:      "Create a job and wait until it runs",
		Long: `Create a job and wait until it runs.

As with docker, flags go before IMAGE, and the words after it are the command. Flags of
docker run that orch has no use for, such as --dns, are ignored with a warning. A service
counts as running once all its tasks have run for as long as --stable says. For a batch
job, run waits until it is complete.

A task that fails on its node is started on another. If it fails on every node that may run
it, or on three, run says why and ends with exit code 6.

With --schedule, the job runs at these times, and run does not wait. A time at which the
run before still goes on is left out. If no node was there when runs were due, the last of
them is made up for. orch stop pauses the schedule, and orch restart runs the job now.

If no node has room, run says why and ends. The job is kept, and starts when there is
room. Ctrl-C ends the waiting, not the job.

With -i, -t or --rm, the program runs in front of you, on whichever node has room, as with
docker run without -d. run ends with its exit code, or with 125 if orch fails, and removes
the job. --like JOB does the same with the image, variables, mounts and networks of a job, as
docker compose run does. No IMAGE is given then. A running job that writes to
a volume or directory needs a command, since its own program would run twice on the same data.
With -d, the command of --like runs once in the background, and its job stays until orch rm.
In the directory of a Compose file, --like also takes a job of that file, or a service with a profile.`,
		Example: `  orch run --name web --replicas 3 -p 80:80 -m 256m nginx:1.27
  orch run --name db -p 127.0.0.1:6379:6379 redis:8      # only its own machine can connect
  orch run --driver process --name tick -- sh -c 'while sleep 1; do date; done'
  orch run --name nas --domain nas.lan,to=http://192.168.1.20:5000,allow=private
  orch run -f job.json --replicas 5
  orch run --dry-run -f job.json
  orch run --schedule "0 3 * * *" --time-zone Europe/Berlin --name backup backup:1
  orch run --rm -it debian:13 bash
  orch run --like shop-web -- python manage.py migrate`,
		RunE: r.run,
	}
	cmd.SetHelpFunc(helpOfRun)
	f := cmd.Flags()
	f.SetInterspersed(false)
	r.spec.Register(f)
	f.BoolVarP(&r.detach, "detach", "d", false, "do not wait until the job runs")
	f.BoolVar(&r.waitForRoom, "wait", false, "go on waiting when no node has room")
	f.Var(&r.timeout, "timeout", "how long to wait; 0 waits for ever")
	f.Var(&r.stable, "stable", "how long all tasks must run before that counts")
	f.BoolVar(&r.dryRun, "dry-run", false, "change nothing, and say where the tasks would run or why not, and with which data")
	preview.WithoutDataFlag(cmd, &r.withoutData)
	f.BoolVarP(&r.stdin, "interactive", "i", false, "pass on what can be read from stdin; with -d, stdin stays open and is empty")
	f.BoolVarP(&r.tty, "tty", "t", false, "give the program your terminal; with -d, one of its own")
	f.BoolVar(&r.remove, "rm", false, "wait for the end of the program, print its output, and remove the job")
	f.StringVar(&r.like, "like", "", "run a command in a task like those of this `JOB`")
	f.StringVar(&r.ifMatch, "if-match", "", "replace the job of that name if it has this `ETAG`; * is any")
	return cli.WithFormat[api.Job](env, cmd, &r.format, "name")
}

func (r *runCommand) run(cmd *cobra.Command, args []string) error {
	if r.remove && r.detach {
		return &exit.UsageError{Text: "--rm has no use with -d", Hint: DockerFlagHints["rm"]}
	}
	var job api.Job
	var err error
	if r.like != "" {
		job, err = r.jobLike(cmd, args)
	} else {
		job, err = r.spec.Job(args)
	}
	if err != nil {
		return err
	}
	warnOfFlags(r.env, &r.spec)
	warn(r.env, r.spec.BatchWarnings(job))
	if job.Name == "" {
		job.Name = jobspec.DefaultName(job, randomLetters(4))
	}
	if r.attended() {
		return r.attend(cmd, job)
	}
	job.StdinOpen, job.TTY = job.StdinOpen || r.stdin || r.tty, job.TTY || r.tty
	if err := job.Validate(); err != nil {
		return fmt.Errorf("cannot run %s: %w", output.Shorten(job.Name, 80), err)
	}
	if job.Driver == "docker" {
		fmt.Fprint(r.env.Stderr, flagsAfterImage(cmd, args))
	}
	jobview.WarnOfDayFields(r.env, job.Schedule)
	if r.dryRun {
		return r.plan(cmd, job)
	}
	return cli.WithClient(r.env, cmd, func(ctx context.Context, c cli.Client) error {
		if err := r.checkData(ctx, cmd, c, &job); err != nil {
			return fmt.Errorf("cannot run %s: %w", job.Name, r.nameTaken(err, job))
		}
		reportEgress := r.watchEgress(ctx, c, job)
		defer reportEgress()
		asked := r.env.Now()
		written, old, err := r.submit(ctx, c, job)
		if err != nil {
			return fmt.Errorf("cannot run %s: %w", job.Name, r.nameTaken(err, job))
		}
		jobview.WarnOfTwoWriters(ctx, r.env, c, "orch update %s --on-partition freeze", job)
		jobview.WarnOfSplitVolumes(ctx, r.env, c, job)
		j := &progress.Job{Waiter: cli.NewWaiter(r.env, c, time.Duration(r.timeout)), Name: job.Name,
			Stable: time.Duration(r.stable), WaitForRoom: r.waitForRoom, ShowPlacement: true, Healthy: true}
		j.Stored(written, r.env.Now().Sub(asked))
		if len(old) > 0 {
			j.Timeout = cli.RolloutTimeout(cmd, j.Timeout, written.Job)
		}
		if job.Schedule != "" {
			jobview.PrintNextRun(r.env, written.Job)
		} else if !r.detach {
			if err := j.UntilReached(ctx, old); err != nil {
				jobview.WarnOfBarePriority(ctx, r.env, c, jobview.ReserveByUpdate, job)
				return err
			}
			jobview.WarnOfAnonymousVolumes(ctx, r.env, c, "mount it by name with -v %[2]s:%[1]s", job)
			jobview.ShowDomains(ctx, r.env, c, job)
		}
		jobview.WarnOfBarePriority(ctx, r.env, c, jobview.ReserveByUpdate, job)
		jobview.WarnOfPorts(ctx, r.env, c, job)
		jobview.WarnOfOpenDomains(ctx, r.env, c, job)
		l, err := jobview.ChangedJob(ctx, c, job, r.format.Format)
		if err != nil {
			return err
		}
		return jobview.Printer(r.env).Print(r.env.Stdout, r.format.Options, l)
	})
}

// submit creates the job or, with --if-match, replaces it. After a replacement, old has the template hashes of the tasks that have
// to be replaced.
func (r *runCommand) submit(ctx context.Context, c cli.Client, job api.Job) (w api.Written, old map[string]bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cli.RequestTimeout)
	defer cancel()
	if r.ifMatch == "" {
		w, err = c.Submit(ctx, job, api.WriteOptions{})
		return w, nil, err
	}
	before, err := progress.StatusOf(ctx, c, job.Name)
	if err != nil {
		return w, nil, err
	}
	w, err = c.Put(ctx, job, api.WriteOptions{IfMatch: r.ifMatch})
	if err == nil {
		jobview.WarnOfLostGuards(ctx, r.env, c, before.Job)
	}
	old = before.Templates()
	delete(old, w.Job.Template)
	return w, old, err
}

func (r *runCommand) nameTaken(err error, job api.Job) error {
	image := ""
	if job.Image != "" {
		image = " --image " + job.Image
	}
	return jobview.NameTaken(err, r.env.Now(),
		fmt.Sprintf("orch update %s%s changes that job; orch rm %s removes it; --name gives this one another name",
			job.Name, image, job.Name))
}

// plan does orch run --dry-run: it prints where the tasks of job would run, and returns exit code 5 if one would find no node.
func (r *runCommand) plan(cmd *cobra.Command, job api.Job) error {
	return cli.WithTimeout(r.env, cmd, func(ctx context.Context, c cli.Client) error {
		if err := r.checkData(ctx, cmd, c, &job); err != nil {
			return fmt.Errorf("cannot plan %s: %w", job.Name, r.nameTaken(err, job))
		}
		planned, err := c.Plan(ctx, job, r.ifMatch == "", api.WriteOptions{IfMatch: r.ifMatch})
		if err != nil {
			return fmt.Errorf("cannot plan %s: %w", job.Name, r.nameTaken(err, job))
		}
		if err := printPlan(r.env, cmd, r.format, planned); err != nil {
			return err
		}
		return jobview.CheckPlaced(r.env, planned.Plan.Slots)
	})
}

// letters is the alphabet of random job names. It has 32 characters, so that a random byte picks each equally often, and none that
// look alike.
const letters = "abcdefghijkmnpqrstuvwxyz23456789"

func randomLetters(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	for i, v := range b {
		b[i] = letters[int(v)%len(letters)]
	}
	return string(b)
}

// watchEgress is [jobview.WatchEgress]. It spares the request for a new job that marks no network as internal.
func (r *runCommand) watchEgress(ctx context.Context, c cli.Client, job api.Job) (report func()) {
	if r.ifMatch == "" && len(job.InternalNetworks()) == 0 {
		return func() {}
	}
	return jobview.WatchEgress(ctx, r.env, c)
}
