package mesh

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// portGracePeriod is how long a port of a service stays open without a ready task. Clients wait for the next task
// meanwhile. It is long enough for an agent that restarts, and for most tasks that are replaced.
const portGracePeriod = serviceDialTimeout

type servicePort struct {
	job  string
	port int
	udp  bool
}

// withRecentPorts returns services with the ports added on which they had a ready task within portGracePeriod.
// ready says when each port last had one, and is updated.
func withRecentPorts(services []api.NamedService, ready map[servicePort]time.Time, now time.Time) []api.NamedService {
	services = slices.Clone(services)
	at := make(map[string]int, len(services))
	for i, s := range services {
		at[s.Job] = i
		for _, port := range s.Ports {
			ready[servicePort{s.Job, port, false}] = now
		}
		for _, port := range s.UDPPorts {
			ready[servicePort{s.Job, port, true}] = now
		}
	}
	for p, last := range ready {
		i, known := at[p.job]
		switch {
		case !known || now.Sub(last) >= portGracePeriod:
			delete(ready, p)
		case last != now:
			ports := &services[i].Ports
			if p.udp {
				ports = &services[i].UDPPorts
			}
			*ports = append(slices.Clip(*ports), p.port)
			slices.Sort(*ports)
		}
	}
	return services
}
