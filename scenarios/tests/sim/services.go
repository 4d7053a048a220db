package sim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/runtime"
)

// visitEvery is how often all hosts connect to a service, and opens how long after its start a task
// listens.
const (
	visitEvery = 50 * time.Millisecond
	opens      = 3 * time.Second
)

// clientsDelay is how long a new service has until the first connection.
const clientsDelay = 5*time.Second + opens

// jobPublished is a job that publishes port 80.
const jobPublished = "site"

// misdirected is the command of tasks that listen on another port.
var misdirected = []string{"listen", "81"}

// startClients lets tasks listen from now on. After clientsDelay, all hosts connect to them until the
// chaos ends. If checked is not 0, a task is healthy when it has run for that long.
func (s *Sim) startClients(checked time.Duration) {
	first := s.now + clientsDelay
	s.repeat(visitEvery, func() {
		s.openPorts(checked)
		if s.chaosOver {
			return
		}
		for _, h := range s.hosts {
			if s.now > first && h.awake() && h.agent.core.Phase.CheckReady() == nil {
				s.connect(h)
			}
		}
	})
}

// openPorts lets tasks listen, and be healthy, that have run for long enough.
func (s *Sim) openPorts(checked time.Duration) {
	for _, h := range s.hosts {
		for _, c := range h.engine.containers {
			listens := c.State == runtime.Running && h.clock().Sub(c.StartedAt) >= opens
			health := runtime.Health("")
			if c.State == runtime.Running && checked > 0 {
				health = runtime.Healthy
				if h.clock().Sub(c.StartedAt) < checked && !s.chaosOver {
					health = runtime.HealthStarting
				}
			}
			if c.Address.IsValid() && listens == (len(c.Listens) > 0) && health == c.Health {
				continue
			}
			c.Address = netip.AddrFrom4([4]byte{10, 1, 0, 1})
			c.Listens = []uint16{}
			c.Health = health
			if listens {
				c.Listens = []uint16{80}
			}
			if listens && slices.Equal(s.commands[c.ID], misdirected) {
				c.Listens = []uint16{81}
			}
			h.changed()
		}
	}
}

// servicesAt returns the services as the mesh of a host knows them.
func (s *Sim) servicesAt(h *host) []api.NamedService {
	return status.Services(h.agent.core.World(h.agent.now()))
}

// connect has a host connect to each task that takes connections to port 80, as far as the host knows.
func (s *Sim) connect(h *host) {
	all := s.servicesAt(h)
	at := slices.IndexFunc(all, func(one api.NamedService) bool { return one.Job == jobPublished })
	if at < 0 || !slices.Contains(all[at].Ports, 80) {
		s.violate("unanswered", "%s finds no task that takes connections to port 80", h.name)
		return
	}
	for _, t := range all[at].Tasks {
		if t.Ready && slices.Contains(t.Ports, 80) && !s.answers(t) {
			s.violate("refused", "%s connects to %s, which does not listen, or was asked to end", h.name, t.Task)
		}
	}
}

// answers reports whether the container of a task listens, and has not been asked to end.
func (s *Sim) answers(t api.ServiceTask) bool {
	id, err := api.ParseTaskID(t.Task)
	h := s.byID[t.Node]
	if err != nil || h == nil || h.agent == nil {
		return false
	}
	local := h.agent.core.Machine.RunningContainer(id)
	if local == nil {
		return false
	}
	c := h.engine.find(local.ID)
	return c != nil && c.State == runtime.Running && slices.Contains(c.Listens, 80) && !h.engine.ending[c.ID]
}
