package mesh_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// addresses returns all addresses of a name, sorted.
func (n *node) addresses(server netip.Addr, name string) (all []netip.Addr) {
	n.t.Helper()
	m, err := n.ask("tcp", server, name+".", dns.TypeA, 0)
	testkit.Must(n.t, err)
	for _, r := range m.Answer {
		all = append(all, netip.MustParseAddr(r.(*dns.A).A.String()))
	}
	return sorted(all...)
}

func sorted(all ...netip.Addr) []netip.Addr {
	return slices.SortedFunc(slices.Values(all), netip.Addr.Compare)
}

// answers returns what each of the addresses answers on a port.
func (n *node) answers(all []netip.Addr, port uint16) (said []string) {
	for _, a := range all {
		c, err := n.gateway.Load().connect(n.t.Context(), "tcp", netip.AddrPortFrom(a, port))
		said = append(said, talk(c, err, "hello"))
	}
	return said
}

// set is Set, and returns when that has taken effect.
func (n *node) set(services ...api.NamedService) {
	n.Set(services, []string{"shop"})
	n.prepare("shop")
}

// TestAddressOfEachTask has three tasks on three nodes, of which one is replaced and one stops being ready. The agent begins
// with the file of a release that gave tasks no addresses, and restarts at the end.
func TestAddressOfEachTask(t *testing.T) {
	f := newFleet(t)
	for _, id := range []string{"shop-web.0@1", "shop-web.1@1", "shop-web.1@2", "shop-web.10@1"} {
		f.start(id, 80)
	}
	file := filepath.Join(t.TempDir(), "addresses.json")
	testkit.Must(t, os.WriteFile(file, []byte(`{"services":{"shop-web":{"address":"10.7.8.2"}},"projects":{},"locals":{}}`), 0o600))
	n := start(t, f, file, "")
	zero, one, ten := task("shop-web.0@1", "n1", 80), task("shop-web.1@1", "n2", 80), task("shop-web.10@1", "n3", 80)
	n.set(service("shop", "web", []int{80}, zero, one, ten))
	shop := n.prepare("shop")
	all := n.addresses(shop, "tasks.web")
	bySlot := []netip.Addr{n.address(shop, "0.tasks.web"), n.address(shop, "1.tasks.web"), n.address(shop, "10.tasks.web")}
	want := func(what string, said ...string) {
		t.Helper()
		for range 5 { // the address of a service leads to other tasks in turn
			if got := n.answers(bySlot, 80); !slices.Equal(got, said) {
				t.Fatalf("%s: the addresses %s answer %q, want %q", what, bySlot, got, said)
			}
		}
	}
	want("at first", "shop-web.0@1 hello", "shop-web.1@1 hello", "shop-web.10@1 hello")
	for _, name := range []string{"Tasks.Web", "tasks.web.shop", "tasks.shop-web", "tasks.shop_web"} {
		if got := n.addresses(shop, name); !slices.Equal(got, all) {
			t.Errorf("%s has the addresses %s, want %s", name, got, all)
		}
	}
	if got := n.address(shop, "web"); got.String() != "10.7.8.2" || slices.Contains(all, got) {
		t.Errorf("web has the address %s and its tasks have %s, want 10.7.8.2 for web alone", got, all)
	}

	self := netip.MustParseAddr("127.0.0.1") // from which the test asks
	n.SetTasks([]mesh.Task{{ID: zero.Task, Job: "shop-web", Project: "shop", Address: self}})
	if got, want := n.addresses(shop, "tasks.web"), sorted(bySlot[1], bySlot[2], self); !slices.Equal(got, want) {
		t.Errorf("the first task finds %s, want %s", got, want)
	}

	one.Ready, ten.Ready = false, false
	later := service("shop", "web", []int{80}, zero, one, task("shop-web.1@2", "n3", 80), ten)
	n.set(later)
	want("after the changes", "shop-web.0@1 hello", "shop-web.1@2 hello", "shop-web.10@1 hello")

	n.stop()
	n = start(t, f, file, "")
	n.set(later)
	want("after a restart", "shop-web.0@1 hello", "shop-web.1@2 hello", "shop-web.10@1 hello")
	listed := n.addresses(shop, "tasks.web")
	got := slices.Sorted(slices.Values(n.answers(listed, 80)))
	if want := []string{"shop-web.0@1 hello", "shop-web.1@2 hello"}; !slices.Equal(got, want) {
		t.Errorf("with two ready tasks, the addresses of tasks.web answer %q, want %q", got, want)
	}
	for _, address := range listed {
		if !slices.Contains(all, address) {
			t.Errorf("after a restart, tasks.web has the address %s, want one of %s", address, all)
		}
	}
}

// TestManyTasks has more tasks than the network has addresses. They listen on no port.
func TestManyTasks(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	workers := service("shop", "worker", nil)
	for i := range 300 {
		workers.Tasks = append(workers.Tasks, api.ServiceTask{Task: fmt.Sprintf("shop-worker.%d@1", i), Node: "n2"})
	}
	n.set(workers, service("shop", "db", nil))
	shop := n.prepare("shop")
	if got := len(slices.Compact(n.addresses(shop, "tasks.worker"))); got != 128 {
		t.Errorf("tasks.worker has %d addresses, want half of the 256", got)
	}
	m, err := n.ask("udp", shop, "tasks.worker.", dns.TypeA, 0)
	testkit.Must(t, err)
	m.Compress = true
	if !m.Truncated || m.Len() > dns.MinMsgSize {
		t.Errorf("the answer over UDP has %d bytes, and truncated is %t; want at most 512, and true", m.Len(), m.Truncated)
	}
	if got := n.addresses(shop, "db"); len(got) != 1 {
		t.Errorf("db has the addresses %s, want one", got)
	}
}

// TestTasksOfAnAlias has a service whose alias is a domain of the internet.
func TestTasksOfAnAlias(t *testing.T) {
	web := service("shop", "web", nil)
	web.Aliases = []string{"example.org", "www"}
	for name, want := range map[string]string{"tasks.www": "shop-web", "tasks.example.org": "", "tasks.tasks.web": ""} {
		if got := mesh.Find([]api.NamedService{web}, mesh.Task{Project: "shop"}, name); got != want {
			t.Errorf("%s means %q, want %q", name, got, want)
		}
	}
}
