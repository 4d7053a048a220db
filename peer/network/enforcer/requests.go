package enforcer

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/rpc"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

const (
	switchWait         = 20 * time.Second // how long the nodes may take to follow the switch
	switchPoll         = 200 * time.Millisecond
	denialsPerResponse = 128
)

// Networks lists the networks of the jobs, see api.Service.
func (e *Enforcer) Networks(context.Context) (api.NetworkList, error) {
	return isolation.Networks(e.state.View()), e.state.Ready()
}

// IsolationReport says what isolation cuts, see api.Service.
func (e *Enforcer) IsolationReport(ctx context.Context) (api.IsolationReport, error) {
	if err := e.state.Ready(); err != nil {
		return api.IsolationReport{}, err
	}

	w := e.state.View()
	report := api.IsolationReport{Isolated: w.Index.Isolation.Isolated, Internal: []string{}, Obstacles: []string{}}
	var counted []api.Denial
	var watched []api.Duration
	for _, a := range e.askMembers(ctx, w, rpc.IsolationRequest{Probe: true}) {
		if why := a.obstacle(); why != "" {
			report.Obstacles = append(report.Obstacles, why)
		}
		if a.err == nil {
			counted = append(counted, a.Denials...)
			watched = append(watched, a.Watched)
		}
	}

	if len(watched) > 0 {
		report.Watched = slices.Min(watched)
	}

	jobs := isolation.Attachments(w.Index.Jobs)
	report.Denials = isolation.Denials(jobs, counted)
	for name, attachment := range jobs {
		if attachment.Internal {
			report.Internal = append(report.Internal, name)
		}
	}

	slices.Sort(report.Internal)
	return report, nil
}

// SetIsolation isolates or opens the cluster, see api.Service.
func (e *Enforcer) SetIsolation(ctx context.Context, i api.Isolation) (api.Isolation, error) {
	if err := i.Validate(); err != nil {
		return i, err
	}

	isolated := *i.Isolated
	if isolated {
		report, err := e.IsolationReport(ctx)
		if err != nil {
			return i, err
		}
		if len(report.Obstacles) > 0 {
			return i, api.Errorf(api.NotSupported, "%s", strings.Join(report.Obstacles, "; "))
		}
	}

	next := func(c *core.Core, now time.Time) (*gossip.Record, error) {
		return c.Editor().SetIsolation(isolated, now)
	}
	if err := e.state.WriteSetting(ctx, record.IsolationKey, "the network isolation setting", next); err != nil {
		return i, err
	}

	e.log.WithField("isolated", isolated).Info("network isolation was set")
	return i, e.awaitSwitch(ctx, isolated)
}

// awaitSwitch waits until all members enforce the networks, or none that answers does. A member that is away must not keep a user from
// opening the cluster.
func (e *Enforcer) awaitSwitch(ctx context.Context, isolated bool) error {
	deadline := time.Now().Add(switchWait)
	for {
		answers := e.askMembers(ctx, e.state.View(), rpc.IsolationRequest{})
		late := slices.IndexFunc(answers, func(a *memberAnswer) bool { return a.Isolated != isolated })
		if late < 0 {
			return ctx.Err()
		}
		if time.Now().After(deadline) || !timing.Sleep(ctx, switchPoll) {
			return api.Errorf(api.NodeUnreachable, "the setting is stored, but node %s has not applied it yet", answers[late].name).
				WithHint("to check the node, run: orch status")
		}
	}
}

// A memberAnswer is what one member has answered to rpc.Isolation.
type memberAnswer struct {
	rpc.IsolationResponse
	name string
	err  error
}

// obstacle says why the member cannot be counted on to enforce networks, or returns "".
func (a *memberAnswer) obstacle() string {
	switch {
	case a.err != nil:
		return fmt.Sprintf("node %s is not responding: bring it back online, or remove it if it is permanently down", a.name)
	case a.Fault != "":
		return fmt.Sprintf("node %s: %s", a.name, a.Fault)
	}
	return ""
}

// askMembers sends req to all members at the same time, and returns their answers sorted by name.
func (e *Enforcer) askMembers(ctx context.Context, w *world.World, req rpc.IsolationRequest) (answers []*memberAnswer) {
	op := rpc.Isolation
	if req.Probe {
		op = op.Allow(NetworkWait)
	}

	var calls sync.WaitGroup
	for id, node := range w.Nodes {
		if node.Left || !node.Member && !node.Alive {
			continue
		}
		a := &memberAnswer{name: w.NameOf(id)}
		answers = append(answers, a)
		if !node.Alive {
			a.err = api.Errorf(api.NodeUnreachable, "node %s is unreachable", a.name)
			continue
		}
		calls.Go(func() {
			a.err = op.Stream(ctx, e.state.RPC, id, req, func(resp rpc.IsolationResponse) error {
				resp.Denials = append(resp.Denials, a.Denials...)
				a.IsolationResponse = resp
				return nil
			})
		})
	}

	calls.Wait()
	slices.SortFunc(answers, func(a, b *memberAnswer) int { return strings.Compare(a.name, b.name) })
	return answers
}

// serveIsolation is the handler of rpc.Isolation.
func (e *Enforcer) serveIsolation(
	ctx context.Context, req rpc.IsolationRequest, send func(rpc.IsolationResponse) error,
) (last rpc.IsolationResponse, _ error) {
	if req.Probe {
		if err := e.canFilter(ctx); err != nil {
			last.Fault = err.Error()
		}
	}

	denials, since := e.Denials()
	for some := range slices.Chunk(denials, denialsPerResponse) {
		if err := send(rpc.IsolationResponse{Denials: some}); err != nil {
			return last, err
		}
	}

	last.Watched = api.Duration(time.Since(since).Truncate(time.Second))
	last.Isolated = e.Enforces()
	return last, nil
}

// refused returns what the live nodes have refused for want of a shared network. In an open cluster it asks nobody.
func (e *Enforcer) refused(ctx context.Context) []api.Denial {
	w := e.state.View()
	if !w.Index.Isolation.Isolated {
		return nil
	}
	list := func(resp rpc.IsolationResponse) []api.Denial { return resp.Denials }
	counted := e.state.ListFromAll(ctx, rpc.Isolation, rpc.IsolationRequest{}, list)
	if len(counted) == 0 {
		return nil
	}
	return isolation.Denials(isolation.Attachments(w.Index.Jobs), counted)
}

// AddDenials adds to services the clients that were refused.
func (e *Enforcer) AddDenials(ctx context.Context, services []api.NamedService) {
	byService := map[string][]api.Denial{}
	for _, d := range e.refused(ctx) {
		byService[d.To] = append(byService[d.To], d)
	}
	for i := range services {
		services[i].Denials = byService[services[i].Job]
	}
}

// ExplainIsolation adds to explanation what an isolated cluster keeps from its job.
func (e *Enforcer) ExplainIsolation(ctx context.Context, explanation *api.Explanation) {
	if !e.IsIsolated() {
		return
	}
	job := explanation.Job.Name
	explanation.Denials = slices.DeleteFunc(e.refused(ctx), func(d api.Denial) bool { return d.From != job })
	if list := isolation.Networks(e.state.View()); list.Jobs[job].Internal {
		lacksJob := func(network api.Network) bool { return !slices.Contains(network.Jobs, job) }
		explanation.Internal = slices.DeleteFunc(list.Networks, lacksJob)
	}
}

// Setting returns the isolation setting in this node's table.
func (e *Enforcer) Setting() record.Isolation { return e.state.View().Index.Isolation }

// IsIsolated reports whether this node's table says that the cluster is isolated.
func (e *Enforcer) IsIsolated() bool { return e.Setting().Isolated }
