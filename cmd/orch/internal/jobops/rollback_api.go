package jobops

import (
	"context"
	"crypto/sha256"
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
	"github.com/exitae337/orchestergo/cmd/orch/internal/preview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/progress"
)

// insideAddress is how messages name the API of the agent in which a rollback runs.
const insideAddress = "this node"

// RollBackForAPI does a rollback inside an agent, for a client of its API such as the dashboard. It has the output and the exit code of
// orch rollback. It gets nothing of the agent's environment, and reaches the cluster only through r.Dial, which checks the caller's rights.
func RollBackForAPI(ctx context.Context, r rest.Rollback) int {
	failures := console.ErrorsIn(rollBackInside(ctx, r))
	if len(failures) == 0 {
		return exit.Done
	}

	report := output.ReportTo(r.Stderr)
	if ctx.Err() != nil {
		report.Notef("interrupted: the agent on this node is stopping")
		return exit.Interrupted
	}

	for _, err := range failures {
		if errors.As(err, new(exit.Status)) {
			continue
		}
		report.Errorf("%s", err)
		if hint := exit.Hint(err); hint != "" {
			report.Hintf("%s", hint)
		}
	}
	return exit.Code(failures[0])
}

func rollBackInside(ctx context.Context, r rest.Rollback) error {
	ch := Changer{
		Session: insideSession(r), Results: output.NamesTo(r.Stdout),
		Timeout: progress.Timeout{Limit: DefaultTimeout}, Preview: preview.Flags{DryRun: r.DryRun, WithoutData: r.WithoutData},
	}
	if r.Key != "" && !r.DryRun {
		// The write gets a key that only a retry of this same request can have.
		ch.rollbackKey = fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "rollback %q %q %q", r.Job, r.Version, r.Key)))
	}
	if r.Project == "" {
		return ch.RollBack(ctx, r.Job, r.Version)
	}

	withImage, err := splitServices(r.WithImage)
	if err != nil {
		return err
	}
	if r.Release < 0 {
		return NotARelease(r.Project, strconv.Itoa(r.Release))
	}
	return ch.RollBackProject(ctx, r.Project, r.Release, withImage)
}

// splitServices returns the services in the entries of with_image. Like a value of --with-image, each entry is a line of CSV.
func splitServices(entries []string) (services []string, _ error) {
	for _, entry := range entries {
		if entry == "" {
			continue
		}
		fields, err := csv.NewReader(strings.NewReader(entry)).Read()
		if err != nil {
			return nil, fmt.Errorf(`invalid argument %q for "--with-image" flag: %w`, entry, err)
		}
		services = append(services, fields...)
	}
	return services, nil
}

func insideSession(r rest.Rollback) console.Session {
	env := console.NewEnv([]string{"USER=api"})
	env.Stderr = r.Stderr

	connect := func(ctx context.Context, do func(context.Context, console.Client) error) error {
		c, err := rest.NewClientWithDialers([]string{insideAddress}, "", map[string]rest.DialFunc{insideAddress: r.Dial})
		if err != nil {
			return err
		}
		defer c.Close()
		defer console.WarnOfConnection(env.Report(), c)

		c.LimitRequests(console.RequestTimeout)
		return do(ctx, c)
	}
	return console.Session{Env: env, Connect: connect}
}
