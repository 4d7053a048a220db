package compose

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobops"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// lastLinesWait is how long logs are still followed once their tasks have ended, since lines may be on their way.
const lastLinesWait = time.Second

// logs has the flags of orch compose logs.
type logs struct {
	follow, noPrefix, withTimes bool
	tail, since, until          string
	index                       int
}

func newLogsCommand(s *session) *cobra.Command {
	l := &logs{}
	cmd := &cobra.Command{
		Use:     "logs [SERVICE...]",
		Short:   "Print the output of services",
		Long:    "Print the output of services, like orch logs. With -f, follow it until all services have exited.",
		Example: "  orch compose logs -f --tail 100\n  orch compose logs --no-log-prefix web",
	}
	f := cmd.Flags()
	f.BoolVarP(&l.follow, "follow", "f", false, "follow log output")
	f.StringVarP(&l.tail, "tail", "n", "all", "the last `N` lines of each task, or all")
	f.StringVar(&l.since, "since", "", "lines since `TIME`: 10m (ago), or RFC 3339")
	f.StringVar(&l.until, "until", "", "lines until `TIME`, in the format of --since")
	f.BoolVarP(&l.withTimes, "timestamps", "t", false, "print the time of each line")
	f.BoolVar(&l.noPrefix, "no-log-prefix", false, "do not prefix lines with the task name")
	indexFlag(cmd, &l.index)
	cosmetic(f, "no-color")
	return s.command(cmd, func(cmd *cobra.Command, services []string) error {
		p, err := s.read(cmd, services)
		if err != nil {
			return err
		}

		options, names, err := l.translate(p, services)
		switch {
		case err != nil || len(names) == 0:
			return err
		case !l.follow:
			return s.run(cmd.Context(), cmd, logsAction{options, names})
		}

		jobs := namesOf(p.selected(services))
		return cli.WithClient(s.env, cmd, func(_ context.Context, c console.Client) error {
			return s.whileFollowing(cmd, options, names, func(ctx context.Context) {
				p.await(ctx, c, func(now snapshot) bool { return now.haveEnded(jobs) })
			})
		})
	})
}

// translate returns the options without Follow, and the jobs or the task whose logs are printed.
func (l *logs) translate(p *project, services []string) (options jobops.Logs, names []string, _ error) {
	tail := cmp.Or(l.tail, "all")
	if strings.HasPrefix(tail, "-") { // Docker takes any negative number for all
		tail = "all"
	}
	options = jobops.Logs{Tail: tail, Since: l.since, Until: l.until, Timestamps: l.withTimes, NoPrefix: l.noPrefix}
	if l.index == 0 {
		return options, namesOf(p.selected(services)), nil
	}
	if len(services) != 1 || l.index < 0 {
		return options, nil, exit.Usagef("--index requires exactly one service and must be at least 1")
	}
	return options, []string{api.TaskID{Job: p.jobName(services[0]), Index: l.index - 1}.String()}, nil
}

// A logsAction is orch logs.
type logsAction struct {
	options jobops.Logs
	names   []string // jobs or tasks
}

func (a logsAction) run(ctx context.Context, in invocation) error {
	return a.options.Print(ctx, in.session, a.names)
}

// whileFollowing follows the logs of names for as long as wait takes. The context of wait ends if the logs do.
func (s *session) whileFollowing(cmd *cobra.Command, options jobops.Logs, names []string, wait func(context.Context)) (err error) {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	options.Follow = true
	var following sync.WaitGroup
	if len(names) > 0 {
		following.Go(func() {
			defer cancel()
			if failure := s.run(ctx, cmd, logsAction{options, names}); ctx.Err() == nil {
				err = failure
			}
		})
	}

	wait(ctx)
	timing.Sleep(ctx, lastLinesWait)
	cancel()
	following.Wait()
	return cmp.Or(err, cmd.Context().Err())
}
