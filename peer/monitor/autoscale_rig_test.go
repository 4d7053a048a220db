package monitor_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A site is a cluster with the autoscaled job web, whose running tasks share the demand evenly.
type site struct {
	*peertest.Cluster
	job    api.Job
	demand float64          // in cores
	served []*peertest.Node // the nodes that get requests

	mu         sync.Mutex      // guards the fields below
	work       map[string]work // by container
	unmeasured bool            // the driver cannot measure web.0
	broken     bool            // web.0 cannot start
}

// work is the CPU time of a container at one instant, and its use since.
type work struct {
	total time.Duration
	at    time.Time
	cores float64
}

func (w work) now() time.Duration { return w.total + time.Duration(w.cores*float64(time.Since(w.at))) }

func containerKey(c runtime.Container) string {
	return fmt.Sprint(c.Labels.Node, c.ID, c.StartedAt.UnixNano())
}

// onSite runs a test once web has 2 warm tasks at their target of 0.5 CPUs. Its maximum is 8.
func onSite(t *testing.T, nodes int, test func(*testing.T, *site)) {
	peertest.Test(t, peertest.Options{Nodes: nodes}, func(t *testing.T, c *peertest.Cluster) {
		s := &site{Cluster: c, job: peertest.Service("web", 2), demand: 1, served: c.Nodes, work: map[string]work{}}
		s.job.Resources.CPUs = 500
		s.job.Autoscale = api.Autoscale{Max: 8, CPU: 500}
		c.Play(s.behaviour)
		c.Run(time.Minute, s.job)
		s.stays(2, 45*time.Second)
		test(t, s)
	})
}

// behaviour runs the commands "crash", and "compile", which uses a core for its first 20 seconds.
// The command "choke" fails before it is old enough to be counted.
func (s *site) behaviour(spec runtime.Spec) fake.Behaviour {
	b := fake.Behaviour{Ends: spec.Command[0] == "crash", RunFor: time.Second, ExitCode: 1}
	if spec.Command[0] == "choke" {
		b.Ends = true
		b.RunFor = 25 * time.Second
	}
	b.CPUTime = func(c runtime.Container) (time.Duration, bool) {
		s.mu.Lock()
		defer s.mu.Unlock()
		total := s.work[containerKey(c)].now()
		if spec.Command[0] == "compile" {
			total += min(time.Since(c.StartedAt), 20*time.Second)
		}
		return total, !s.unmeasured || c.Labels.Slot != 0
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken && spec.Labels.Slot == 0 {
		b.StartErr = errors.New("broken")
	}
	return b
}

func (s *site) set(flag *bool, value bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*flag = value
}

// balance divides the demand among the tasks that run now.
func (s *site) balance() {
	var running []runtime.Container
	for _, n := range s.served {
		running = append(running, n.Containers()...)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for key, w := range s.work {
		s.work[key] = work{total: w.now()}
	}
	for _, c := range running {
		key := containerKey(c)
		s.work[key] = work{total: s.work[key].total, at: time.Now(), cores: s.demand / float64(len(running))}
	}
}

func (s *site) stored() api.Job {
	s.T.Helper()
	job, err := s.served[0].Agent.Job(s.T.Context(), "web")
	s.Did(nil, err)
	return job
}

func (s *site) wanted() int { return s.stored().Status.Wanted }

// await waits for a condition while the requests continue.
func (s *site) await(limit time.Duration, what string, ok func() bool) {
	s.T.Helper()
	deadline := time.Now().Add(limit)
	for s.balance(); !ok(); s.balance() {
		if !time.Now().Before(deadline) {
			s.T.Fatalf("got %+v after %s, want %s: %+v", s.stored().Status, limit, what, s.explain(s.served[0]))
		}
		s.Pass(500 * time.Millisecond)
	}
}

// reaches waits until exactly that many tasks are wanted and running.
func (s *site) reaches(tasks int, limit time.Duration) {
	s.T.Helper()
	s.Want["web"] = tasks
	s.await(limit, fmt.Sprint(tasks, " tasks"), func() bool { return s.wanted() == tasks && peertest.Runs("web", s.served...) == tasks })
}

// stays fails the test if another number of tasks is wanted during that time.
func (s *site) stays(tasks int, during time.Duration) {
	s.T.Helper()
	s.Want["web"] = tasks
	for began := time.Now(); time.Since(began) < during; s.Pass(500 * time.Millisecond) {
		s.balance()
		if got := s.wanted(); got != tasks {
			s.T.Fatalf("got %d tasks after %s, want %d: %+v", got, time.Since(began), tasks, s.explain(s.served[0]))
		}
	}
}

// growTo sets the demand for that many tasks, and waits for them.
func (s *site) growTo(tasks int) {
	s.T.Helper()
	s.demand = 0.5*float64(tasks) - 0.05
	s.reaches(tasks, 2*time.Minute)
}

// deploy stores s.job with another command.
func (s *site) deploy(command string) api.Job {
	s.T.Helper()
	s.job.Command = []string{command}
	return s.Put(s.served[0], s.job, api.WriteOptions{}).Job
}

func (s *site) explain(n *peertest.Node) *api.Autoscaling {
	s.T.Helper()
	explanation, err := n.Agent.Explain(s.T.Context(), "web")
	s.Did(nil, err)
	return explanation.Autoscaling
}

// explains waits until each node gives a reason with that text.
func (s *site) explains(text string) {
	s.T.Helper()
	for _, n := range s.served {
		s.await(30*time.Second, text, func() bool { return strings.Contains(s.explain(n).Reason, text) })
	}
}

// isStuck reports whether the node has the alert about autoscaling, with that text.
func (s *site) isStuck(n *peertest.Node, text string) bool {
	list, err := n.Agent.Alerts(s.T.Context())
	s.Did(nil, err)
	return slices.ContainsFunc(list, func(a api.Alert) bool { return a.Kind == api.AlertAutoscaleStuck && strings.Contains(a.Message, text) })
}
