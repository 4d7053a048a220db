package peer_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// scheduleRoom is the capacity of each node. It is so small that not all jobs fit when many nodes
// are dead.
var scheduleRoom = api.Resources{CPUs: 6000, Memory: 8 << 30}

// Complete nodes go through random schedules of faults and requests. Afterwards the test checks
// that the cluster kept the writes that it acknowledged, that its engines never ran what they must
// not, and that all nodes agree.
//
// ORCH_BUBBLE_SEED is the first seed, and ORCH_BUBBLE_RUNS is how many seeds run; with only the
// first of them set, one seed runs, and with neither, none. A seed always makes the same schedule, at the same virtual
// times. But the order in which goroutines run differs, so it may take some runs to see a failure
// again. (scenarios/tests/sim repeats its runs exactly. This test runs the real program, with its disks.)
func TestClusterRandom(t *testing.T) {
	first, runs := uint64(1), 0
	if n, err := strconv.ParseUint(os.Getenv("ORCH_BUBBLE_SEED"), 10, 64); err == nil {
		first, runs = n, 1
	}
	if n, err := strconv.Atoi(os.Getenv("ORCH_BUBBLE_RUNS")); err == nil {
		runs = n
	}
	if runs == 0 {
		t.Skip("draws random steps; make test-random runs it")
	}

	for seed := first; seed < first+uint64(runs); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := draw(seed)
			peertest.Test(t, peertest.Options{Nodes: s.nodes, Capacity: scheduleRoom}, func(t *testing.T, c *peertest.Cluster) {
				r := &run{Cluster: c, journal: journal{writes: map[string][]write{}}, copies: map[*peertest.Node][]byte{}}
				t.Cleanup(func() {
					if t.Failed() {
						t.Logf("%s\n\nto repeat it: ORCH_BUBBLE_SEED=%d go test -count=1 -run '^TestClusterRandom$' ./peer", s, seed)
					}
				})
				for _, step := range s.steps {
					r.Pass(step.after)
					t.Logf("%s %s%s", peertest.TimeOfDay(time.Now()), step, r.do(step))
				}
				r.finish()
			})
		})
	}
}

// run is the execution of one schedule.
type run struct {
	*peertest.Cluster
	journal
	copies map[*peertest.Node][]byte
	lost   time.Time // when the first disk was destroyed
	env    int
}

// do executes a step, or says why it is not possible now.
func (r *run) do(s step) string {
	r.ReapEnded()
	var nodes []*peertest.Node
	for _, i := range s.nodes {
		nodes = append(nodes, r.Nodes[i])
	}
	switch s.do {
	case doSettle:
		r.asking.Wait()
		r.await(5 * time.Minute)
		for _, n := range r.Nodes {
			r.copies[n] = n.CopyTable()
		}
	case doPowerCut:
		r.Crash(r.Live()...)
	case doSplit:
		r.Split(nodes)
	case doCut:
		r.Cut(nodes[0], nodes[1])
	case doOneWay:
		r.CutOneWay(nodes[0], nodes[1])
	case doFlap:
		for range s.count {
			r.Cut(nodes[0], nodes[1])
			r.Pass(time.Second)
			r.Mend(nodes[0], nodes[1])
			r.Pass(time.Second)
		}
	case doHeal:
		r.Heal()
	case doRain:
		r.Net.SetLoss(0.2)
		r.Net.SetDelay(0, time.Duration(s.count)*time.Millisecond)
	case doShine:
		r.clear()
	case doHang, doFail, doSlow, doMend:
		faults := peertest.EngineFaults{Hangs: s.do == doHang, Takes: time.Duration(s.count) * time.Second}
		if s.do == doFail {
			faults.StartErr = errNoSpace
		}
		nodes[0].SetEngineFaults(faults)
	case doStart, doStartOld, doStartBare, doDie, doVanish, doCopy:
		return r.doToMachine(s.do, nodes[0])
	default:
		return r.doToAgent(s, nodes[0])
	}
	return ""
}

var errNoSpace = errors.New("no space left on device")

func (r *run) clear() {
	r.Net.SetLoss(0)
	r.Net.SetDelay(0, 0)
}

// doToMachine executes a step that needs no agent.
func (r *run) doToMachine(do verb, n *peertest.Node) string {
	held := n.Containers()
	switch {
	case do == doCopy:
		r.copies[n] = n.CopyTable()
	case do == doDie && len(held) > 0:
		n.Engine.Kill(held[0].ID, 1)
	case do == doVanish && len(held) > 0:
		n.Engine.Vanish(held[0].ID)
	case do == doDie, do == doVanish:
		return " (no task runs there)"
	case n.Agent != nil:
		return " (its agent runs already)"
	case do == doStart:
		n.Start()
	default:
		if r.lost.IsZero() {
			r.lost = time.Now()
		}
		if do == doStartBare {
			n.StartFrom(nil)
		} else {
			n.StartFrom(r.copies[n])
		}
	}
	return ""
}

// doToAgent executes a step that needs an agent.
func (r *run) doToAgent(s step, n *peertest.Node) string {
	if n.Agent == nil {
		return " (its agent does not run)"
	}
	var err error
	r.MayStartTwice = true
	switch s.do {
	case doKill:
		r.Kill(n)
	case doCrash:
		r.Crash(n)
	case doStop:
		n.Stop()
	case doMute:
		n.Agent.Mute(true)
	case doDrain:
		_, err = n.Agent.DrainNode(r.T.Context(), "self", api.Draining{})
	case doResume:
		_, err = n.Agent.ResumeNode(r.T.Context(), "self")
	case doLeave, doLeaveNow:
		err = n.Agent.Leave(r.T.Context(), s.do == doLeaveNow)
	default:
		r.request(s, n)
	}
	if err != nil {
		return fmt.Sprintf(" (%v)", err)
	}
	return ""
}

// request sends the request of a step to n.
func (r *run) request(s step, n *peertest.Node) {
	o := api.WriteOptions{}
	r.env++
	env := map[string]string{"V": fmt.Sprint(r.env)}
	r.ask(n, s.job, s.do, func(ctx context.Context, a *peertest.Agent) (api.Written, error) {
		switch s.do {
		case doSubmit:
			return a.Submit(ctx, r.made(s.job, s.count, env), o)
		case doScale:
			return a.Scale(ctx, s.job, s.count, o)
		case doHalt:
			return a.Stop(ctx, s.job, o)
		case doRestart:
			return a.Restart(ctx, s.job, o)
		case doRemove:
			return a.Remove(ctx, s.job, o)
		}
		job, err := a.Job(ctx, s.job)
		if err != nil {
			return api.Written{}, err
		}
		job.Env = env
		return a.Put(ctx, job, api.WriteOptions{IfMatch: job.ETag})
	})
}

// made returns a job of the kind that the first letter of its name says. See jobNames.
func (r *run) made(name string, copies int, env map[string]string) api.Job {
	j := peertest.Service(name, copies)
	j.Env, j.StartTimeout = env, api.Duration(20*time.Second)
	switch name[0] {
	case 'b':
		j.Type, j.Command = api.BatchJob, []string{"batch"}
		j.MaxAttempts = api.UnlimitedAttempts // the faults may hit one task any number of times
	case 'f':
		j.OnPartition = "freeze"
	case 'p':
		j.Ports = []api.Port{{Target: 80, Published: 80, Protocol: "tcp", Mode: "host"}}
	case 's':
		j.MaxParallel = 1 + int(name[1]-'0')%3
	}
	return j
}

// finish repairs everything, waits until the cluster is settled, and checks what must then be true.
func (r *run) finish() {
	r.Heal()
	r.clear()
	for _, n := range r.Nodes {
		n.SetEngineFaults(peertest.EngineFaults{})
		if n.Agent != nil {
			n.Agent.Mute(false)
		}
	}
	r.asking.Wait()
	took := r.await(15 * time.Minute)
	r.Pass(40 * time.Second)
	again := r.await(time.Minute)
	r.T.Logf("settled after %v, and once more after %v", took, again)
	r.QuietAfterMoves(time.Minute, "after the cluster is settled")
	jobs, err := r.Nodes[0].Agent.Jobs(r.T.Context())
	testkit.Must(r.T, err)
	for _, fault := range r.check(jobs, r.lost) {
		r.T.Error(fault)
	}
}

// await starts and resumes all nodes, and waits until they run exactly what the table says.
func (r *run) await(limit time.Duration) time.Duration {
	r.T.Helper()
	return r.Within(limit, "the cluster is settled", func() string {
		r.ReapEnded()
		r.RestartAll()
		for _, n := range r.Nodes {
			if v, err := n.Agent.Node(r.T.Context(), "self"); err == nil && (v.Status == api.NodeDraining || v.Status == api.NodeDrained) {
				if _, err := n.Agent.ResumeNode(r.T.Context(), "self"); err != nil {
					return err.Error()
				}
			}
		}
		jobs, err := r.Nodes[0].Agent.Jobs(r.T.Context())
		if err != nil {
			return err.Error()
		}
		clear(r.Want)
		for _, j := range jobs {
			r.Frozen[j.Name] = j.OnPartition == "freeze"
			switch {
			case j.Status.State == api.JobStopped || j.Status.State == api.JobComplete:
			case j.Type == api.BatchJob:
				return fmt.Sprintf("%s is %s: %s", j.Name, j.Status.State, j.Status.Reason)
			default:
				r.Want[j.Name] = j.Replicas
			}
		}
		return r.Unsettled(r.Nodes...)
	})
}
