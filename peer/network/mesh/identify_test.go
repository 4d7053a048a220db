package mesh

import (
	"math"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

// A replica resolves its own name before the mesh has heard of its container, or even of its service.
func TestReplicaResolvesItselfAtOnce(t *testing.T) {
	self := Task{ID: "db.1@1", Job: "db", Address: netip.MustParseAddr("10.7.0.2")}
	exited := Task{ID: "db.0@1", Job: "db", Address: self.Address, PID: math.MaxInt32}
	db := []api.NamedService{{Job: "db", Name: "db"}}

	for name, before := range map[string]struct {
		tasks    []Task
		services []api.NamedService
	}{
		"unknown container":         {nil, db},
		"unknown service":           {[]Task{self}, nil},
		"address of an exited task": {[]Task{exited}, db},
	} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			m := Open(Config{File: filepath.Join(t.TempDir(), "addresses.json"), Log: testkit.Quiet()})
			defer m.stop()
			server := netip.MustParseAddr("10.7.8.1")
			m.book.Projects[api.DefaultProject] = &entry{Address: server}
			learn := func(tasks []Task, services []api.NamedService) {
				m.mu.Lock()
				defer m.mu.Unlock()
				m.SetTasks(tasks)
				m.Set(services, nil)
				m.apply()
			}
			learn(before.tasks, before.services)
			time.AfterFunc(time.Second, func() { learn([]Task{self}, db) })

			query := new(dns.Msg).SetQuestion("1.tasks.db.", dns.TypeA)
			got := m.respond(&gateway{ctx: t.Context()}, dnsAt(server), self.Address, "udp", query).Answer
			if len(got) != 1 || got[0].(*dns.A).A.String() != self.Address.String() {
				t.Errorf("%s: got %v, want %s", name, got, self.Address)
			}
		})
	}
}
