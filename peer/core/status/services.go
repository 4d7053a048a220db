package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// Services lists the services of the cluster, sorted by project and name: every job but batch jobs, and which of its tasks
// take connections. The lists of tasks, TCP ports and ingress ports in them are never nil.
func Services(w *world.World) []api.NamedService {
	jobs := slices.DeleteFunc(w.Index.SortedJobs(), func(j *record.Job) bool { return j.Lifecycle().Batch })
	ingress := record.IngressOwners(jobs)

	type name struct{ project, job string }
	taken := make(map[name]bool, len(jobs))
	for _, j := range jobs {
		taken[name{j.Spec.Project(), j.Spec.Name}] = true
	}

	out := make([]api.NamedService, 0, len(jobs))
	for _, j := range jobs {
		s := api.NamedService{
			Name: j.Spec.NameInProject(), Project: j.Spec.Project(), Job: j.Spec.Name, Aliases: j.Spec.Aliases,
			Ports: []int{}, Ingress: []api.Port{}, CreatedAt: time.UnixMilli(j.Incarnation()).UTC(),
		}

		var whyFirst *reason.Reason
		s.Tasks, whyFirst = serviceTasks(w, j)
		avoidSilentNodes(w, j, s.Tasks)

		host := j.Spec.Hostname
		switch {
		case strings.Contains(host, "."):
			s.Hostname = host
		case host != "" && host != s.Name: // as Docker has it
			s.Aliases = append(slices.Clip(s.Aliases), host)
		}
		if j.ShouldRun() {
			s.Networks = j.Spec.Networks()
		}

		var reasons []string
		if s.Name != s.Job && taken[name{s.Project, s.Name}] {
			reasons = append(reasons, reason.New(reason.NameTaken, s.Name).String())
			s.Name = s.Job
		}

		for _, t := range s.Tasks {
			if t.Ready {
				s.Ports = append(s.Ports, t.Ports...)
				if len(t.UDPPorts) > 0 {
					s.UDPPorts = t.UDPPorts // all that get datagrams have the same
				}
			}
		}
		slices.Sort(s.Ports)
		s.Ports = slices.Compact(s.Ports)

		for _, p := range j.Spec.Ports {
			if owner := ingress[p.Published]; p.Ingress() && owner == j {
				s.Ingress = append(s.Ingress, currentIngress(w, j, p, s.Ports))
			} else if p.Ingress() && owner != nil {
				reasons = append(reasons, reason.New(reason.PortTaken, p.Published, owner.Spec.Name).String())
			}
		}

		if !slices.ContainsFunc(s.Tasks, func(t api.ServiceTask) bool { return t.Ready }) {
			reasons = append([]string{whyNoneReady(j, s.Tasks, whyFirst).String()}, reasons...)
		}
		s.Reason = strings.Join(reasons, "; ")
		out = append(out, s)
	}

	slices.SortFunc(out, func(a, b api.NamedService) int {
		return cmp.Or(strings.Compare(a.Project, b.Project), strings.Compare(a.Name, b.Name))
	})
	return out
}

// currentIngress returns the ingress port p of j with the target to which it leads now. During an update that changes the
// target, tasks of the previous version still listen on the old one. The ports of the ready tasks are in open.
func currentIngress(w *world.World, j *record.Job, p api.Port, open []int) api.Port {
	if slices.Contains(open, p.Target) || j.Previous == nil {
		return p
	}

	earlier := slices.IndexFunc(j.Previous.Ports, func(q api.Port) bool {
		return q.Ingress() && q.Published == p.Published && slices.Contains(open, q.Target)
	})
	updating := slices.ContainsFunc(SlotsToShow(w, j, false), func(k record.SlotKey) bool {
		a := w.Slots(k)
		return a != nil && (a.Hash != j.Hash || a.Earlier != nil && a.Earlier.Hash != j.Hash)
	})
	if earlier < 0 || !updating {
		return p
	}
	return j.Previous.Ports[earlier]
}

// whyNoneReady says why none of the tasks of the service j takes connections. The reason of the first task is first.
func whyNoneReady(j *record.Job, tasks []api.ServiceTask, first *reason.Reason) *reason.Reason {
	switch {
	case j.Stopped:
		return reason.New(reason.JobStopped)
	case j.Spec.Replicas == 0:
		return reason.New(reason.NoTasks)
	case len(tasks) == 0:
		return reason.New(reason.NoneRuns)
	case first.Is(reason.NotListening), first.Is(reason.NetworkOwnerPorts):
		return first // which is normal for a program that is only a client
	}
	return reason.New(reason.NobodyAnswers, tasks[0].Task, first)
}

// serviceTasks lists the placed tasks of the service j by slot number, and returns why the first task takes no connections. A slot's old
// instance is listed before its replacement, and takes all connections until the replacement is good. If no task is ready, tasks that
// have never been healthy take connections too, because a health check may use its own service's name.
func serviceTasks(w *world.World, j *record.Job) (out []api.ServiceTask, whyFirst *reason.Reason) {
	ready, early := false, []int{}
	out = []api.ServiceTask{}
	named := j.Spec.UDPPorts()

	add := func(k record.SlotKey, epoch uint64, node api.NodeID, listens string, why *reason.Reason) {
		udp := named
		if !w.Node(node).CanRead(api.FormatThree) || j.Spec.NetworkOf() != "" { // version 0.2.0 does not proxy UDP
			udp = nil
		}
		if n := w.Node(node); !n.TakesConnections() {
			why = reason.New(reason.NodeSilent, cmp.Or(n.Reason, "restarting"))
		} else if why == nil && listens == "" && len(udp) == 0 {
			why = reason.New(reason.NotListening)
			switch {
			case j.Spec.NetworkOf() != "":
				why = reason.New(reason.NetworkOwnerPorts, j.Spec.NetworkOf())
			case j.Spec.Driver == "process":
				why = reason.New(reason.NoPorts)
			}
		}

		id := api.TaskID{Job: k.Job, Index: k.Slot, Epoch: epoch}
		out = append(out, api.ServiceTask{
			Task: id.String(), Node: node, NodeName: w.NameOf(node),
			Ports: record.ParsePorts(listens), UDPPorts: udp, Ready: why == nil, Reason: why.String(),
		})
		ready = ready || why == nil
		if len(out) == 1 {
			whyFirst = why
		}
	}

	for _, k := range SlotsToShow(w, j, false) {
		a := w.Slots(k)
		if a == nil {
			continue
		}

		why := cmp.Or(whyClosed(j, a), a.WhyUnhealthy())
		if e := w.Earlier(j, k); e != nil && !a.Good() {
			add(k, e.Epoch, e.Node, e.Listens, nil)
			if out[len(out)-1].Ready {
				why = cmp.Or(why, reason.New(reason.NotProved))
			}
		}

		if a.Accepted() && !a.State.Final() {
			if opensEarly(w, j, a) {
				early = append(early, len(out))
			}
			add(k, a.Ran(), a.Owner(), a.Listens, why)
		}
	}

	for _, i := range early {
		out[i].Ready = !ready
	}
	return out, whyFirst
}

// avoidSilentNodes takes connections away from those tasks of j that are on silent nodes, provided that another one is ready.
func avoidSilentNodes(w *world.World, j *record.Job, tasks []api.ServiceTask) {
	isSilent := func(t api.ServiceTask) bool { return w.Node(t.Node).IsSilent() }
	if !slices.ContainsFunc(tasks, func(t api.ServiceTask) bool { return t.Ready && !isSilent(t) }) {
		return
	}

	for i, t := range tasks {
		if !t.Ready || !isSilent(t) {
			continue
		}
		if id, err := api.ParseTaskID(t.Task); err == nil && w.Avoids(j, j.Slot(id.Index), t.Node) {
			tasks[i].Ready = false
			tasks[i].Reason = reason.New(reason.OnSilentNode).String()
		}
	}
}

// opensEarly reports whether the attempt a, which has never been healthy, gets connections while no task of its service is
// ready. Health checks that the node makes itself use no names, so with those a task waits until it is healthy.
func opensEarly(w *world.World, j *record.Job, a *record.Assignment) bool {
	open := a.Listens != "" || len(j.Spec.UDPPorts()) > 0
	awaitsHealth := whyClosed(j, a) == nil && a.WhyUnhealthy() != nil && a.HealthyAt.IsZero()
	return awaitsHealth && open && w.Node(a.Owner()).TakesConnections() && !j.SpecFor(a).Healthcheck.ByNode()
}

// whyClosed says why the attempt a can get no connections even if its node is alive: it is stopping, does not run, or is
// paused. It returns nil otherwise.
func whyClosed(j *record.Job, a *record.Assignment) *reason.Reason {
	switch {
	case !j.Wants(a.Key.Slot), a.State == api.Stopping:
		return reason.New(reason.Ending)
	case a.RestartPending():
		return reason.New(reason.HasEnded, a.Reason)
	case a.State != api.Running:
		return reason.New(reason.NotRunning, a.State)
	case a.Paused():
		return reason.New(reason.OfHealth, "paused")
	}
	return nil
}
