package mesh

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/transport/fairlimit"
)

// AskAll is askAll, for tests.
var AskAll = askAll

// LimitDNS sets how many queries wait, and how many connections of DNS clients are open, at once.
func (m *Mesh) LimitDNS(most int) { m.queries, m.clients = fairlimit.New(most), fairlimit.New(most) }

// WaitForServers sets for how long a query waits for DNS servers outside the cluster.
func (m *Mesh) WaitForServers(d time.Duration) { m.forwardTimeout = d }

// LimitConnections sets how many connections to services the node proxies at once.
func (m *Mesh) LimitConnections(most int) { m.connections = fairlimit.New(most) }

// LimitFlows sets how many senders of datagrams may have a session.
func (m *Mesh) LimitFlows(most int) { m.sessions = fairlimit.NewRolling(most) }

// IdleTime is idleTime, for tests.
var IdleTime = idleTime

// Waiting returns how many senders of datagrams there are, and how many bytes of them wait.
func (m *Mesh) Waiting() (all, bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.opened {
		if s, ok := c.(*udpProxy); ok {
			s.mu.Lock()
			all, bytes = all+len(s.senders), bytes+s.waiting
			s.mu.Unlock()
		}
	}
	return all, bytes
}

// ConnectionsWith is connectionsWith, for tests.
var ConnectionsWith = connectionsWith

// Bridge returns the TCP or UDP ports that a service has at each time, if a task is ready on its port 80 for the first
// of them only.
func Bridge(udp bool, at ...time.Time) (ports [][]int) {
	t := &table{}
	for i, now := range at {
		s := api.NamedService{Job: "web", Ports: []int{443}}
		if i == 0 {
			s.Ports = []int{80, 443}
		}
		if udp {
			s.Ports, s.UDPPorts = nil, s.Ports
		}
		t = t.with(byJob(s), nil, now)
		open := t.withRecentPorts(now).jobs.Get(s.Job)
		ports = append(ports, slices.Concat(open.Ports, open.UDPPorts))
	}
	return ports
}

// Find returns the job that a task means by name, or "".
func Find(services []api.NamedService, from Task, name string) string {
	if s := tableOf(services...).find(from, name); s != nil {
		return s.Job
	}
	return ""
}

// Known returns the names by which tasks reach services.
func Known(services []api.NamedService, project string, networks ...string) []string {
	return tableOf(services...).known(project, networks)
}

// Book is a book, for tests.
type Book struct{ b *addressBook }

// NewBook returns an empty book.
func NewBook() Book { return Book{newAddressBook()} }

// Update hands out addresses to services and to the DNS servers of projects, and returns how many got
// none.
func (b Book) Update(all netip.Prefix, jobs, projects map[string]bool, now time.Time) int {
	mark(b.b.Services, jobs, now)
	mark(b.b.Projects, projects, now)
	without, _ := b.b.assign(all, now)
	return without
}

// Addresses returns the addresses by owner: "job db" or "project shop".
func (b Book) Addresses() map[string]netip.Addr {
	out := map[string]netip.Addr{}
	for job, e := range b.b.Services {
		out["job "+job] = e.Address
	}
	for project, e := range b.b.Projects {
		out["project "+project] = e.Address
	}
	return out
}

// Check fails if b would not be read back from a file.
func (b Book) Check() error { return b.b.check() }

func byJob(services ...api.NamedService) map[string]*api.NamedService {
	jobs := map[string]*api.NamedService{}
	for _, s := range services {
		jobs[s.Job] = &s
	}
	return jobs
}

func tableOf(services ...api.NamedService) *table {
	return new(table).with(byJob(services...), nil, time.Now())
}

// Set replaces all services.
func (m *Mesh) Set(services []api.NamedService, projects []string) {
	changed := map[string]*api.NamedService{}
	for job := range cmp.Or(m.table.Load(), &table{}).jobs.Keys() {
		changed[job] = nil
	}
	maps.Copy(changed, byJob(services...))
	m.Update(changed, projects, Roster{Replicas: func(string) int { return 0 }})
}
