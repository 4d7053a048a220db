package mesh

import (
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// portGracePeriod is how long a port of a service stays open without a ready task. Clients wait for the next task
// meanwhile. It is long enough for an agent that restarts, and for most tasks that are replaced.
const portGracePeriod = serviceDialTimeout

// briefPortTime is the time within which a task closes a port that it has opened for one client, as for passive FTP.
const briefPortTime = 10 * time.Second

type servicePort struct {
	job  string
	port int
	udp  bool
}

// portsOf returns the ports on which a service, which may be nil, has a ready task.
func portsOf(s *api.NamedService) (ports []servicePort) {
	if s == nil {
		return nil
	}
	for _, port := range s.Ports {
		ports = append(ports, servicePort{s.Job, port, false})
	}
	for _, port := range s.UDPPorts {
		ports = append(ports, servicePort{s.Job, port, true})
	}
	return ports
}

// closingAfter returns the ports that are in their grace period after some services have changed. A passive port gets none, because
// its clients have no replacement to wait for.
func (t *table) closingAfter(changed map[string]*api.NamedService, now time.Time) map[servicePort]time.Time {
	closing := map[servicePort]time.Time{}
	maps.Copy(closing, t.closing)
	for job, s := range changed {
		before := t.jobs.Get(job)
		for _, port := range portsOf(before) {
			isPassive := isWithin(t.opened[port], briefPortTime, now) && closedByTask(port, before, s) && !isPublishedAlone(port, s)
			if !isPassive {
				closing[port] = now
			}
		}
		for _, port := range portsOf(s) {
			delete(closing, port)
		}
	}

	maps.DeleteFunc(closing, func(port servicePort, since time.Time) bool {
		s, hasChanged := changed[port.job]
		isRemoved := hasChanged && s == nil
		return isRemoved || now.Sub(since) >= portGracePeriod
	})
	return closing
}

// openedAfter returns the ports that services have opened beside others within briefPortTime, after some services have changed. It leaves
// out ports whose age this node does not know, and ports that have returned in their grace period.
func (t *table) openedAfter(changed map[string]*api.NamedService, now time.Time) map[servicePort]time.Time {
	opened := map[servicePort]time.Time{}
	maps.Copy(opened, t.opened)
	maps.DeleteFunc(opened, func(_ servicePort, since time.Time) bool { return !isWithin(since, briefPortTime, now) })

	for job, s := range changed {
		before := t.jobs.Get(job)
		if s == nil || before == nil || len(before.Ports) == 0 {
			continue
		}
		for _, number := range s.Ports {
			port := servicePort{job: job, port: number}
			if !slices.Contains(before.Ports, number) && !isWithin(t.closing[port], portGracePeriod, now) {
				opened[port] = now
			}
		}
	}
	return opened
}

// isWithin reports whether less than d has passed since a time, which may be zero.
func isWithin(since time.Time, d time.Duration, now time.Time) bool {
	return !since.IsZero() && now.Sub(since) < d
}

// isPublishedAlone reports whether an ingress port leads to the port, but none to its neighbours. FTP servers publish their passive
// ports too, but as a range.
func isPublishedAlone(port servicePort, s *api.NamedService) bool {
	isPublished := func(number int) bool {
		return slices.ContainsFunc(s.Ingress, func(p api.Port) bool { return p.Target == number })
	}
	return isPublished(port.port) && !isPublished(port.port-1) && !isPublished(port.port+1)
}

// closedByTask reports whether a service has lost a TCP port because a task has closed it, and keeps serving others.
func closedByTask(port servicePort, before, after *api.NamedService) bool {
	if port.udp || after == nil || slices.Contains(after.Ports, port.port) {
		return false
	}

	hadPort := map[string]bool{}
	for _, t := range before.Tasks {
		hadPort[t.Task] = t.Ready && slices.Contains(t.Ports, port.port)
	}
	return slices.ContainsFunc(after.Tasks, func(t api.ServiceTask) bool {
		return hadPort[t.Task] && t.Ready && len(t.Ports) > 0 && !t.HasSidecars
	})
}

// withRecentPorts returns the services, with the ports added that are in their grace period.
func (t *table) withRecentPorts(now time.Time) directory {
	d := t.directory
	for p, since := range t.closing {
		if now.Sub(since) >= portGracePeriod {
			continue
		}

		s := *d.jobs.Get(p.job)
		ports := &s.Ports
		if p.udp {
			ports = &s.UDPPorts
		}
		*ports = append(slices.Clip(*ports), p.port)
		slices.Sort(*ports)
		d.jobs.Set(p.job, &s)
	}
	return d
}
