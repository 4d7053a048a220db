package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/experiment"
	"github.com/exitae337/orchestergo/scenarios/experiment/results"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// change does a step that changes a job.
func (x *run) change(ctx context.Context, s experiment.Step) error {
	job, e := x.jobs[s.Job], results.Event{Job: s.Job}
	switch s.Do {
	case "run":
		x.sandbox.ServerPort++
		job = s.NewJob(x.sandbox)
		e.What, e.Tasks = results.LabAsked, job.Replicas
		if job.Type != api.ServiceJob {
			e.JobType = job.Type
		}
	case "scale":
		job.Replicas = s.Replicas
		e.What, e.Tasks = results.LabAsked, job.Replicas
	case "update":
		env := map[string]string{} // a copy, since all runs share the map of a spec
		maps.Copy(env, job.Env)
		env["EXPERIMENT_STEP"] += strconv.Itoa(s.Line) + " " // so that the job differs, also in a loop
		job.Env = env
		if s.For > 0 {
			job.Update.Monitor = new(api.Duration(s.For))
		}
		e.What = results.LabUpdated
	case "remove":
		x.stopVisit(s.Job)
		x.note(results.Event{What: results.LabRemoved, Job: s.Job})
		return x.ask(ctx, func(c api.Service) error {
			_, err := c.Remove(ctx, s.Job, api.WriteOptions{})
			if api.CodeOf(err) == api.JobNotFound { // an earlier try has removed it
				return nil
			}
			return err
		})
	}
	job.Image = cmp.Or(s.Image, job.Image)
	if s.Command != nil {
		job.Command = s.Command
	}
	x.jobs[s.Job] = job
	x.note(e)
	return x.ask(ctx, func(c api.Service) error {
		_, err := c.Put(ctx, job, api.WriteOptions{})
		return err
	})
}

// askLimit is how long a request is tried again while the nodes are not ready.
const askLimit = 30 * time.Second

// errRejected is wrapped by the error of a request that is not worth repeating.
var errRejected = errors.New("rejected the request")

// ask calls request with the API of the first node that is up, again and again until a node accepts or refuses it, or askLimit has
// passed.
func (x *run) ask(ctx context.Context, request func(api.Service) error) error {
	var refused error
	err := lab.Within(ctx, askLimit, "a node accepts the request", func(context.Context) error {
		for _, n := range x.cluster().Nodes {
			if !n.Up() {
				continue
			}
			err := request(x.nodes([]string{n.Name})[0].Service())
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code != api.NotReady && e.Code != api.Internal {
				refused = fmt.Errorf("%s %w: %w", n.Name, errRejected, err)
				return nil
			}
			return err
		}
		return errors.New("no node is up")
	})
	return errors.Join(refused, err)
}

// coordinator returns the node that held the latest auction for a job, or "" if no node that is up did.
func (x *run) coordinator(ctx context.Context, job string, up []string) string {
	latest := api.Sheet{}
	err := x.ask(ctx, func(c api.Service) error {
		tasks, err := c.Tasks(ctx, api.TaskFilter{Job: job})
		for _, t := range tasks {
			sheet, err := c.Auction(ctx, t.ID, 0)
			if err == nil && sheet.StartedAt.After(latest.StartedAt) && slices.Contains(up, sheet.AuctioneerName) {
				latest = sheet
			}
		}
		return err
	})
	if err != nil {
		return ""
	}
	return latest.AuctioneerName
}
