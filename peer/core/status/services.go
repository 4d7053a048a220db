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

// Services lists the cluster's services, sorted by project and name, and shows which of their tasks accept connections. Every job other
// than a batch job is a service. The Tasks, Ports and Ingress fields are never nil.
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
		case host != "" && host != s.Name: // as in Docker, a short host name is also an alias
			s.Aliases = append(slices.Clip(s.Aliases), host)
		}
		if j.ShouldRun() {
			s.Networks = j.Spec.Networks()
		}

		// Fall back to the full job name if the short name is the name of another job in the project.
		var reasons []string
		if s.Name != s.Job && taken[name{s.Project, s.Name}] {
			reasons = append(reasons, reason.New(reason.NameTaken, s.Name).String())
			s.Name = s.Job
		}

		// The service's ports are the union of the ports of its ready tasks.
		for _, t := range s.Tasks {
			if t.Ready {
				s.Ports = append(s.Ports, t.Ports...)
				if len(t.UDPPorts) > 0 {
					s.UDPPorts = t.UDPPorts // all tasks that receive UDP have the same ports
				}
			}
		}
		slices.Sort(s.Ports)
		s.Ports = slices.Compact(s.Ports)

		// Only one job can own an ingress port. The other jobs that request it get a reason instead.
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

// currentIngress returns the mapping that is currently in effect for one of the job's ingress ports, given the ports that its ready tasks
// listen on. During an update that changes the target port, it returns the previous version's mapping until a ready task listens on the new
// target.
func currentIngress(w *world.World, j *record.Job, port api.Port, openPorts []int) api.Port {
	if slices.Contains(openPorts, port.Target) || j.Previous == nil {
		return port
	}

	earlier := slices.IndexFunc(j.Previous.Ports, func(old api.Port) bool {
		return old.Ingress() && old.Published == port.Published && slices.Contains(openPorts, old.Target)
	})
	updating := slices.ContainsFunc(SlotsToShow(w, j, false), func(k record.SlotKey) bool {
		a := w.Slots(k)
		return a != nil && (a.Hash != j.Hash || a.Earlier != nil && a.Earlier.Hash != j.Hash)
	})
	if earlier < 0 || !updating {
		return port
	}
	return j.Previous.Ports[earlier]
}

// whyNoneReady explains why none of the service's tasks accepts connections, given the reason of its first task.
func whyNoneReady(j *record.Job, tasks []api.ServiceTask, firstReason *reason.Reason) *reason.Reason {
	switch {
	case j.Stopped:
		return reason.New(reason.JobStopped)
	case j.Spec.Replicas == 0:
		return reason.New(reason.NoTasks)
	case len(tasks) == 0:
		return reason.New(reason.NoTaskRunning)
	case firstReason.Is(reason.NotListening), firstReason.Is(reason.NetworkOwnerPorts):
		return firstReason // this is normal for a program that is only a client
	}
	return reason.New(reason.NoTaskReady, tasks[0].Task, firstReason)
}

// serviceTasks lists the service's placed tasks by slot number and marks the ones that accept connections. It also returns why the first
// task accepts none. A slot's old instance is listed before its replacement, and gets all connections until the replacement has proved
// healthy.
func serviceTasks(w *world.World, j *record.Job) (out []api.ServiceTask, whyFirst *reason.Reason) {
	anyReady, fallbacks := false, []int{}
	out = []api.ServiceTask{}
	udpPorts := j.Spec.UDPPorts()

	// addTask lists one instance. It is ready if the caller gives no reason, its node accepts connections, and it has an open port.
	addTask := func(k record.SlotKey, epoch uint64, node api.NodeID, listens string, why *reason.Reason) {
		udp := udpPorts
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
		anyReady = anyReady || why == nil
		if len(out) == 1 {
			whyFirst = why
		}
	}

	for _, k := range SlotsToShow(w, j, false) {
		a := w.Slots(k)
		if a == nil {
			continue
		}

		why := cmp.Or(whyNoConnections(j, a), a.WhyUnhealthy())
		if e := w.Earlier(j, k); e != nil && !a.Good() {
			addTask(k, e.Epoch, e.Node, e.Listens, nil)
			if out[len(out)-1].Ready {
				why = cmp.Or(why, reason.New(reason.NotProved))
			}
		}

		if a.Accepted() && !a.State.Final() {
			if servesBeforeHealthy(w, j, a) {
				fallbacks = append(fallbacks, len(out))
			}
			addTask(k, a.RunEpoch(), a.Owner(), a.Listens, why)
		}
	}

	// If no task is ready, use the tasks that have never been healthy, because a health check may connect to its own service's name.
	for _, i := range fallbacks {
		out[i].Ready = !anyReady
	}
	return out, whyFirst
}

// avoidSilentNodes marks tasks as not ready if their node has stopped responding but has not been declared dead yet. It does so only if a
// task on a responsive node is ready to take the connections.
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

// servesBeforeHealthy reports whether a task that has never been healthy may receive connections while its service has no ready task. This
// lets a health check connect to its own service's name. Checks that the node performs itself use no names, so tasks with such checks must
// become healthy first.
func servesBeforeHealthy(w *world.World, j *record.Job, a *record.Assignment) bool {
	open := a.Listens != "" || len(j.Spec.UDPPorts()) > 0
	awaitsHealth := whyNoConnections(j, a) == nil && a.WhyUnhealthy() != nil && a.HealthyAt.IsZero()
	return awaitsHealth && open && w.Node(a.Owner()).TakesConnections() && !j.SpecFor(a).Healthcheck.ByNode()
}

// whyNoConnections explains why the assignment's task cannot accept connections even if its node is alive: the task is stopping, not
// running, or paused. Otherwise it returns nil.
func whyNoConnections(j *record.Job, a *record.Assignment) *reason.Reason {
	switch {
	case !j.Wants(a.Key.Slot), a.State == api.Stopping:
		return reason.New(reason.BeingStopped)
	case a.RestartPending():
		return reason.New(reason.HasExited, a.Reason)
	case a.State != api.Running:
		return reason.New(reason.NotRunning, a.State)
	case a.Paused():
		return reason.New(reason.HealthIs, "paused")
	}
	return nil
}
