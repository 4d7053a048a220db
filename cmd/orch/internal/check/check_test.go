package check_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/check"
)

// A cluster is a snapshot that tests change.
type cluster struct{ check.Snapshot }

// healthy is a cluster in which all is well: three nodes, a service of three tasks, and a
// complete batch job.
func healthy() cluster {
	s := cluster{check.Snapshot{Reports: map[api.NodeID]check.Report{}}}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.Nodes = append(s.Nodes, api.Node{ID: idOf(name), Name: name, Status: api.NodeReady, Self: name == "n1",
			Capacity: api.Resources{CPUs: 1000, Memory: 1 << 30}})
	}
	for _, n := range s.Nodes {
		s.Reports[n.ID] = check.Report{Digest: &api.Digest{Node: n.ID, Digest: "aa", Records: 9}, Listed: true, Sees: slices.Clone(s.Nodes)}
	}
	web := api.Job{Name: "web", Type: api.ServiceJob, Replicas: 3, Template: "t1", Generation: 1, CreatedAt: time.UnixMilli(7).UTC()}
	calc := api.Job{Name: "calc", Type: api.BatchJob, Replicas: 1, Template: "c1", Generation: 1, CreatedAt: time.UnixMilli(8).UTC()}
	s.Jobs = []api.Job{calc, web}
	for i := range 3 {
		t := taskOf(web, i, fmt.Sprintf("n%d", i+1), 2)
		s.Tasks = append(s.Tasks, t)
		s.hold(t, 2)
	}
	done := taskOf(calc, 0, "n1", 1)
	done.State, done.Desired = api.Complete, "complete"
	s.Tasks = append(s.Tasks, done)
	return s
}

func idOf(name string) api.NodeID { return api.NodeID("12D3KooW" + name + "xxxxxxxx") }

func taskOf(j api.Job, index int, node string, epoch uint64) api.Task {
	id := api.TaskID{Job: j.Name, Index: index, Epoch: epoch}
	return api.Task{ID: id.Slot(), Attempt: id.String(), Job: j.Name, Life: j.CreatedAt.UnixMilli(),
		Index: index, Epoch: epoch, TemplateHash: j.Template,
		State: api.Running, Desired: "running", Node: idOf(node), NodeName: node, Resources: api.Resources{CPUs: 400, Memory: 100 << 20}}
}

// hold adds a container of t to its node, and returns it for changes.
func (s *cluster) hold(t api.Task, epoch uint64) *api.Container {
	id := api.TaskID{Job: t.Job, Index: t.Index, Epoch: epoch}
	a := s.Reports[t.Node]
	a.Containers = append(a.Containers, api.Container{ID: fmt.Sprintf("%s/%d", id, len(a.Containers)),
		Node: t.Node, Attempt: id.String(), Job: t.Job, Life: t.Life, Index: t.Index,
		Epoch: epoch, Hash: t.TemplateHash, State: "running", Resources: t.Resources, StopTimeout: api.Duration(10 * time.Second)})
	s.Reports[t.Node] = a
	return &a.Containers[len(a.Containers)-1]
}

// at is t on another node.
func at(t api.Task, node string) api.Task {
	t.Node, t.NodeName = idOf(node), node
	return t
}

// change changes the report of a node.
func (s *cluster) change(node string, edit func(*check.Report)) {
	a := s.Reports[idOf(node)]
	edit(&a)
	s.Reports[idOf(node)] = a
}

// fail makes all nodes see a node as dead.
func (s *cluster) fail(node string) {
	delete(s.Reports, idOf(node))
	mark := func(list []api.Node) {
		for i := range list {
			if list[i].Name == node {
				list[i].Status, list[i].Reason = api.NodeFailed, "no answer to gossip"
			}
		}
	}
	mark(s.Nodes)
	for _, a := range s.Reports {
		mark(a.Sees)
	}
}

// sees changes the status in which one node sees another.
func (s *cluster) sees(who, whom string, status api.NodeStatus) {
	for i, n := range s.Reports[idOf(who)].Sees {
		if n.Name == whom {
			s.Reports[idOf(who)].Sees[i].Status = status
		}
	}
}

// brief is a line for each finding: its kind, rule, task, node, and what was found.
func brief(list []check.Finding) []string {
	out := []string{}
	for _, f := range list {
		out = append(out, strings.Join([]string{f.Kind, f.Rule, f.Task, f.NodeName, f.Found}, "|"))
	}
	return out
}

func TestCompare(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(*cluster)
		want  []string // the beginnings of what is found
	}{
		"nothing": {func(*cluster) {}, nil},

		"a table that differs": {func(s *cluster) { s.Reports[idOf("n1")].Digest.Digest = "bb" },
			[]string{"violation|table||n1|cluster state with 9 records, digest bb"}},
		"all tables differ": {func(s *cluster) {
			s.Reports[idOf("n2")].Digest.Digest, s.Reports[idOf("n3")].Digest.Digest = "bb", "cc"
		}, []string{"violation|table||n2|", "violation|table||n3|"}},
		"a dead member": {func(s *cluster) {
			s.fail("n3")
			s.Tasks[2].State, s.Tasks[2].Reason = api.Lost, "node n3 failed"
		}, []string{"silent|answer||n3|failed: no answer to gossip", "not_served|served|web.2|n3|lost: node n3 failed"}},
		"a member that is away, whose tasks run on": {func(s *cluster) { s.fail("n3") }, []string{"silent|answer||n3|"}},
		"a node that does not answer": {func(s *cluster) { s.Reports[idOf("n2")] = check.Report{Fault: "node n2 cannot be reached"} },
			[]string{"silent|answer||n2|node n2 cannot be reached"}},
		"an engine that does not answer": {func(s *cluster) {
			s.change("n2", func(a *check.Report) { a.Listed, a.Containers, a.Fault = false, nil, "its driver hangs" })
		}, []string{"silent|answer||n2|its driver hangs"}},
		"a node on its way": {func(s *cluster) { s.Nodes[1].Status, s.Nodes[1].Reason = api.NodeStarting, "waiting" },
			[]string{"unsettled|ready||n2|starting: waiting"}},
		"a drain": {func(s *cluster) { s.Nodes[1].Status, s.Nodes[1].Tasks = api.NodeDraining, 1 },
			[]string{"unsettled|drain||n2|draining, with 1 task"}},
		"a drained node": {func(s *cluster) { s.Nodes[1].Status = api.NodeDrained }, nil},

		"one sees another dead that answers": {func(s *cluster) { s.sees("n1", "n3", api.NodeFailed) },
			[]string{"violation|view||n1|n3 is not alive"}},
		"most see one dead that answers": {func(s *cluster) { s.sees("n1", "n3", api.NodeFailed); s.sees("n2", "n3", api.NodeFailed) },
			[]string{"violation|view||n1|n3 is not alive", "violation|view||n2|n3 is not alive"}},
		"one does not know another": {func(s *cluster) { s.change("n2", func(a *check.Report) { a.Sees = a.Sees[:2] }) },
			[]string{"violation|view||n2|n3 is not alive"}},
		"one sees alive what is dead to the others": {func(s *cluster) {
			s.Nodes = append(s.Nodes, api.Node{ID: "x", Name: "n4", Status: api.NodeFailed})
			s.change("n2", func(a *check.Report) { a.Sees = append(a.Sees, api.Node{ID: "x", Name: "n4", Status: api.NodeReady}) })
		}, []string{"violation|view||n2|n4 is alive", "silent|answer||n4|failed"}},
		"one that only others know": {func(s *cluster) {
			for _, n := range []string{"n2", "n3"} {
				s.change(n, func(a *check.Report) { a.Sees = append(a.Sees, api.Node{ID: "x", Name: "n4", Status: api.NodeReady}) })
			}
		}, []string{"violation|view||n1|n4 is not alive"}},

		"a task that waits, and why": {func(s *cluster) {
			s.Tasks[2] = api.Task{ID: "web.2", Attempt: "web.2", Job: "web", Life: 7, Index: 2,
				State: api.Pending, Desired: "running", Reason: "no room"}
			s.change("n3", func(a *check.Report) { a.Containers = nil })
		}, []string{"not_served|served|web.2||pending: no room"}},
		"a task that waits, and nobody says why": {func(s *cluster) {
			s.Tasks[2] = api.Task{ID: "web.2", Attempt: "web.2", Job: "web", Life: 7, Index: 2, State: api.Pending, Desired: "running"}
			s.change("n3", func(a *check.Report) { a.Containers = nil })
		}, []string{"violation|served|web.2||pending without a reason"}},
		"a task whose checks fail": {func(s *cluster) { s.Tasks[2].Health, s.Tasks[2].HealthReport = "unhealthy", "GET :80/: 503" },
			[]string{"unhealthy|health|web.2|n3|unhealthy: GET :80/: 503"}},
		"a task that cannot be checked": {func(s *cluster) { s.Tasks[2].HealthReport = "the image has no curl" },
			[]string{"unhealthy|health|web.2|n3|not checked: the image has no curl"}},
		"a task that failed": {func(s *cluster) {
			s.Tasks[2].State, s.Tasks[2].Reason = api.Failed, "exited with code 1"
			s.change("n3", func(a *check.Report) { a.Containers = nil })
		}, []string{"not_served|served|web.2|n3|failed: exited with code 1"}},
		"a task whose update failed": {func(s *cluster) {
			t := &s.Tasks[2]
			t.Serving = &api.Copy{Attempt: t.Attempt, Node: t.Node, TemplateHash: "t0", ContainerID: s.Reports[t.Node].Containers[0].ID}
			t.State, t.Node, t.Attempt, t.Epoch = api.Failed, idOf("n1"), "web.2@3", 3
			s.Reports[idOf("n3")].Containers[0].Hash = "t0"
		}, []string{"not_served|served|web.2|n1|failed"}},
		"a task that starts": {func(s *cluster) {
			s.Tasks[2].State = api.Starting
			s.change("n3", func(a *check.Report) { a.Containers[0].State = "created" })
		}, []string{"not_served|served|web.2|n3|starting"}},
		"a job that waits for its schedule": {func(s *cluster) {
			s.Jobs = append(s.Jobs, api.Job{Name: "nightly", Type: api.BatchJob, Replicas: 1, Status: &api.Status{State: api.JobScheduled}})
		}, nil},
		"a slot without a task": {func(s *cluster) { s.Jobs[1].Replicas = 4 }, []string{"violation|task|web.3||no task"}},
		"a task that nothing runs": {func(s *cluster) { s.change("n3", func(a *check.Report) { a.Containers = nil }) },
			[]string{"violation|engine|web.2@2|n3|recorded as running"}},
		"a task with half a container": {func(s *cluster) { s.change("n3", func(a *check.Report) { a.Containers[0].State = "created" }) },
			[]string{"violation|engine|web.2@2|n3|container web.2@2/0 is created"}},
		"an update that rolls": {func(s *cluster) { s.Tasks[0].TemplateHash, s.Reports[idOf("n1")].Containers[0].Hash = "t0", "t0" },
			[]string{"unsettled|template|web.0|n1|created from an outdated specification (t0)"}},
		"a container of another template than its record": {func(s *cluster) { s.Reports[idOf("n1")].Containers[0].Hash = "t0" },
			[]string{"violation|template|web.0@2|n1|container web.0@2/0 has specification t0"}},
		"a copy kept for a later epoch": {func(s *cluster) {
			s.Tasks[0].Epoch, s.Tasks[0].Attempt, s.Tasks[0].ContainerID = 3, "web.0@3", s.Reports[idOf("n1")].Containers[0].ID
		}, nil},

		// Containers that should not be there.
		"of no job": {func(s *cluster) {
			s.hold(api.Task{Job: "old", Life: 5, Node: idOf("n2")}, 4)
		}, []string{"violation|unwanted|old.0@4|n2|running, but its job does not exist"}},
		"of a removed job": {func(s *cluster) {
			gone := api.Task{ID: "old.0", Job: "old", Life: 5, State: api.Running, Desired: "stopped", Node: idOf("n2")}
			s.Tasks = append(s.Tasks, gone)
			s.hold(gone, 1)
		}, []string{"violation|unwanted|old.0@1|n2|running, but its job was removed"}},
		"of a former life": {func(s *cluster) { s.hold(api.Task{Job: "web", Life: 6, Node: idOf("n2")}, 1) },
			[]string{"violation|unwanted|web.0@1|n2|running, but its job was removed"}},
		"of a life that the table lacks": {func(s *cluster) { s.hold(api.Task{Job: "web", Life: 9, Node: idOf("n2")}, 1) },
			[]string{"violation|unwanted|web.0@1|n2|running, but belongs to a newer job"}},
		"of a slot beyond the last": {func(s *cluster) { s.hold(api.Task{Job: "web", Life: 7, Index: 3, Node: idOf("n2")}, 1) },
			[]string{"violation|unwanted|web.3@1|n2|running, but its job no longer needs it"}},
		"of a stopped job": {func(s *cluster) { s.Jobs[1].Status = &api.Status{State: api.JobStopped} },
			[]string{"violation|unwanted|web.0@2|n1|", "violation|unwanted|web.1@2|n2|", "violation|unwanted|web.2@2|n3|"}},
		"of a task that is complete": {func(s *cluster) { s.hold(s.Tasks[3], 1) },
			[]string{"violation|copies|calc.0@1|n1|running, but the task is complete"}},
		"of an attempt that was superseded": {func(s *cluster) { s.hold(at(s.Tasks[0], "n2"), 1) },
			[]string{"violation|copies|web.0@1|n2|running alongside web.0@2 on n1"}},
		"of an attempt whose successor is still watched": {func(s *cluster) {
			s.Tasks[0].Unproven = true
			s.hold(at(s.Tasks[0], "n2"), 1)
		}, nil},
		"of an attempt that is still to be superseded": {func(s *cluster) {
			s.Tasks[0].State = api.Starting
			s.change("n1", func(a *check.Report) { a.Containers = nil })
			s.hold(at(s.Tasks[0], "n2"), 1)
		}, []string{"not_served|served|web.0|n1|starting"}},
		"of a batch attempt, beside the next": {func(s *cluster) {
			s.Tasks[3].State = api.Starting
			s.hold(at(s.Tasks[3], "n2"), 0)
		}, []string{"violation|copies|calc.0|n2|running while calc.0@1 on n1 is starting", "not_served|served|calc.0|n1|starting"}},
		"of an attempt that the table does not know": {func(s *cluster) { s.hold(at(s.Tasks[0], "n2"), 3) },
			[]string{"violation|epoch|web.0@3|n2|running"}},
		"of an attempt that has ended": {func(s *cluster) { s.Tasks[1].State, s.Tasks[1].Reason = api.Failed, "x" },
			[]string{"violation|copies|web.1@2|n2|running, but its attempt has finished (failed)", "not_served|served|web.1|n2|failed: x"}},
		"of a task that is lost, on a node that answers again": {func(s *cluster) { s.Tasks[1].State, s.Tasks[1].Reason = api.Lost, "x" },
			[]string{"not_served|served|web.1|n2|lost: x"}},
		"of the same attempt": {func(s *cluster) { s.hold(s.Tasks[1], 2) },
			[]string{"violation|copies|web.1@2|n2|duplicate container for the same attempt"}},
		"of another node": {func(s *cluster) { s.hold(s.Tasks[1], 1).Node = idOf("n3") },
			[]string{"violation|node|web.1@1|n2|container web.1@1/1 is labelled as belonging to n3"}},
		"more than there is room for": {func(s *cluster) {
			s.Jobs[1].Replicas = 5
			for i := 3; i < 5; i++ {
				more := taskOf(s.Jobs[1], i, "n2", 1)
				s.Tasks = append(s.Tasks, more)
				s.hold(more, 1)
			}
		}, []string{"violation|capacity||n2|tasks reserve 1.2 cpus and 300MiB"}},
		"as much as there is room for": {func(s *cluster) {
			for id, a := range s.Reports {
				a.Containers[0].Resources = api.Resources{CPUs: 1000, Memory: 1<<30 + 1<<19} // gossip has whole MiB
				s.Reports[id] = a
			}
		}, nil},
		"no more, and a task that is about to start": {func(s *cluster) {
			s.Jobs[1].Replicas = 4
			more := taskOf(s.Jobs[1], 3, "n2", 1)
			more.State, more.Resources.CPUs = api.Accepted, 601
			s.Tasks = append(s.Tasks, more)
		}, []string{"violation|capacity||n2|tasks reserve 1.001 cpus", "not_served|served|web.3|n2|accepted"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := healthy()
			c.spoil(&s)
			checkFound(t, check.Compare(s.Snapshot), c.want)
		})
	}
}

// checkFound compares findings with the beginnings of their lines.
func checkFound(t *testing.T, found []check.Finding, want []string) {
	t.Helper()
	got := brief(found)
	ok := len(got) == len(want)
	for i := range min(len(got), len(want)) {
		ok = ok && strings.HasPrefix(got[i], want[i]) && found[i].Expected != ""
	}
	if !ok {
		t.Errorf("found\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

// A violation was there in each round, and for longer than it may last.
func TestTrial(t *testing.T) {
	wrong := check.Finding{Kind: check.Violation, Rule: "table", NodeName: "n1"}
	other := check.Finding{Kind: check.Violation, Rule: "table", NodeName: "n2", Node: "n2"}
	slow := check.Finding{Kind: check.Violation, Rule: "copies", NodeName: "n3", MayLast: 12 * time.Second}
	waits := check.Finding{Kind: check.NotServed, Rule: "served", Task: "web.0"}
	mute := check.Finding{Kind: check.Silent, Rule: "answer"}
	start := time.Date(2026, 1, 2, 18, 40, 6, 0, time.UTC)
	for name, c := range map[string]struct {
		wait   time.Duration
		rounds [][]check.Finding // one a second; the last is repeated
		after  int               // rounds until it is over
		want   []string
	}{
		"all well":            {15 * time.Second, [][]check.Finding{{}}, 1, nil},
		"well after a moment": {15 * time.Second, [][]check.Finding{{wrong}, {wrong}, {}}, 3, nil},
		"wrong all along":     {5 * time.Second, [][]check.Finding{{wrong}}, 6, []string{check.Violation}},
		"wrong since a while": {5 * time.Second, [][]check.Finding{{other}, {other, wrong}, {wrong}}, 6, []string{check.Unsettled}},
		"wrong, well, wrong": {5 * time.Second, [][]check.Finding{{wrong, mute}, {mute}, {mute, wrong}},
			6, []string{check.Unsettled, check.Silent}},
		"wrong in each other way": {5 * time.Second, [][]check.Finding{{wrong}, {other}, {wrong}, {other}, {wrong}, {other}},
			6, []string{check.Unsettled}},
		"may take longer":     {5 * time.Second, [][]check.Finding{{slow}}, 6, []string{check.Unsettled}},
		"took too long":       {15 * time.Second, [][]check.Finding{{slow}}, 16, []string{check.Violation}},
		"a task waits":        {15 * time.Second, [][]check.Finding{{waits}}, 2, []string{check.NotServed}},
		"tasks wait in turn":  {15 * time.Second, [][]check.Finding{{waits}, {}}, 2, nil},
		"one does not answer": {15 * time.Second, [][]check.Finding{{mute, waits}}, 2, []string{check.Silent, check.NotServed}},
		"once":                {0, [][]check.Finding{{wrong, waits}}, 1, []string{check.Unsettled, check.NotServed}},
	} {
		t.Run(name, func(t *testing.T) {
			tr, now := &check.History{Began: start}, start
			for {
				tr.Add(now, c.rounds[min(tr.Rounds, len(c.rounds)-1)])
				if tr.Over(now, c.wait) {
					break
				}
				now = now.Add(time.Second)
			}
			var got []string
			for _, f := range tr.Verdict(now) {
				got = append(got, f.Kind)
			}
			if !slices.Equal(got, c.want) || tr.Rounds != c.after {
				t.Errorf("after %d rounds: got %v, want %v after %d", tr.Rounds, got, c.want, c.after)
			}
		})
	}
}

// A global job has one task on each node that may run it, and each runs on its own node.
func TestCompareGlobalJobs(t *testing.T) {
	agent := api.Job{Name: "agent", Type: api.GlobalJob, Driver: "process", Replicas: 1, Template: "a1",
		Generation: 1, CreatedAt: time.UnixMilli(9).UTC(), Constraints: []string{"node.hostname!=n3"}}
	onNode := func(node string) api.Task { return taskOf(agent, api.NodeIndex(idOf(node)), node, 1) }
	for name, c := range map[string]struct {
		spoil func(*cluster)
		want  []string
	}{
		"nothing": {func(*cluster) {}, nil},
		"a node without": {func(s *cluster) { s.Tasks, s.Reports[idOf("n2")] = s.Tasks[:len(s.Tasks)-1], s.Reports[idOf("n3")] },
			[]string{"violation|task|agent.n2xxxxxx|n2|no task"}},
		"a task that waits": {func(s *cluster) { t := &s.Tasks[len(s.Tasks)-1]; t.State, t.Reason = api.Failed, "it crashed" },
			[]string{"not_served|served|agent.n2xxxxxx|n2|failed: it crashed"}},
		"a task that nobody wants": {func(s *cluster) { s.Tasks[len(s.Tasks)-1].Desired = "stopped" },
			[]string{"violation|unwanted|agent.n2xxxxxx@1|n2|running, but its job no longer needs it"}},
		"a task on another node": {func(s *cluster) { s.Tasks[len(s.Tasks)-1].Node = idOf("n1") },
			[]string{"violation|task|agent.n2xxxxxx|n2|runs on n1"}},
	} {
		s := healthy()
		s.Jobs = append(s.Jobs, agent)
		for i := range s.Nodes {
			s.Nodes[i].Drivers = []string{"process"}
		}
		for _, node := range []string{"n1", "n2"} {
			s.Tasks = append(s.Tasks, onNode(node))
			s.hold(onNode(node), 1)
		}
		c.spoil(&s)
		got := slices.DeleteFunc(brief(check.Compare(s.Snapshot)), func(line string) bool { return !strings.Contains(line, "|agent.") })
		if len(c.want) == 0 && len(got) > 0 {
			t.Errorf("%s: got %q, want nothing", name, got)
		}
		for _, want := range c.want {
			if !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, want) }) {
				t.Errorf("%s: got %q, want %q among them", name, got, want)
			}
		}
	}
}
