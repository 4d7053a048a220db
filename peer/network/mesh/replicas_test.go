package mesh_test

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// setReplicas sets a service that should have three tasks. The node "down" takes no connections.
func (n *node) setReplicas(s api.NamedService) (server netip.Addr) {
	roster := mesh.Roster{Replicas: func(string) int { return 3 }, Down: map[api.NodeID]bool{"down": true}}
	n.Update(map[string]*api.NamedService{s.Job: &s}, []string{"shop"}, roster)
	return n.prepare("shop")
}

func unready(t api.ServiceTask) api.ServiceTask {
	t.Ready = false
	return t
}

// Redis Sentinel resolves a name on its own node, and passes the address to a client on another.
func TestAddressFromAnotherNode(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 80)
	f.start("shop-cache.0@1", 80)
	db := service("shop", "db", []int{80}, task("shop-db.0@1", "n2", 80))
	cache := service("shop", "cache", []int{80}, task("shop-cache.0@1", "n2", 80))
	resolve := func(n *node, names ...string) (all []netip.Addr) {
		n.set(db, cache)
		for _, name := range names {
			all = append(all, n.address(n.prepare("shop"), name))
		}
		return all
	}

	sentinel := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	passed := resolve(sentinel, "db", "0.tasks.db")

	app := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	resolve(app, "cache", "tasks.cache")
	if got, want := app.answers(passed, 80), []string{"refused", "refused"}; !slices.Equal(got, want) {
		t.Errorf("on a node that has resolved only cache: got %q, want %q", got, want)
	}
	resolve(app, "0.tasks.db", "db")
	if got, want := app.answers(passed, 80), []string{"shop-db.0@1 hello", "shop-db.0@1 hello"}; !slices.Equal(got, want) {
		t.Errorf("on a node that has resolved db too: got %q, want %q", got, want)
	}
}

// Nodes of different releases have to derive the same addresses.
func TestDerivedAddressIsFixed(t *testing.T) {
	b := mesh.NewBook()
	b.Update(netip.MustParsePrefix("172.18.8.0/21"), map[string]bool{"shop-db": true}, nil, time.Now())
	if got, want := b.Addresses()["job shop-db"].String(), "172.18.8.127"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestReplicaNames(t *testing.T) {
	f := newFleet(t)
	db := service("shop", "db", []int{80})
	indexes := []int{0, 1, 2, 5} // task 5 is left over from a scale-down
	for _, i := range indexes {
		id := fmt.Sprintf("shop-db.%d@1", i)
		f.start(id, 80)
		db.Tasks = append(db.Tasks, task(id, "n2", 80))
	}
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	shop := n.setReplicas(db)

	for _, i := range indexes {
		for _, form := range []string{"%d.tasks.db", "%d.Tasks.DB.shop", "%d.tasks.shop-db"} {
			name := fmt.Sprintf(form, i)
			n.wantAnswer(name, shop, name, 80, fmt.Sprintf("shop-db.%d@1 hello", i))
			want := n.address(shop, fmt.Sprintf("%d.tasks.db", i))
			if got := n.addresses(shop, name); len(got) != 1 || got[0] != want {
				t.Errorf("%s: got %s, want only %s", name, got, want)
			}
		}
	}
	if got, want := n.address(shop, "shop-db-2"), n.address(shop, "db"); got != want {
		t.Errorf("shop-db-2: got %s, want the service's address %s", got, want)
	}

	// The node has no external DNS server, so a forwarded query would get SERVFAIL.
	n.SetTasks([]mesh.Task{{ID: "shop-db.0@1", Job: "shop-db", Project: "shop", Address: netip.MustParseAddr("127.0.0.1")}})
	for _, name := range []string{"3.tasks.db.", "01.tasks.db.", "99999999999999999999.tasks.db.", "0.tasks.none."} {
		m, err := n.ask("udp", shop, name, dns.TypeA, 0)
		testkit.Must(t, err)
		if m.Rcode != dns.RcodeNameError {
			t.Errorf("%s: got %s, want NXDOMAIN", name, dns.RcodeToString[m.Rcode])
		}
	}
}

// A member of a cluster resolves its peer once, before the peer is placed, and keeps the address.
func TestReplicaAddressFollowsItsTask(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 80)
	f.start("shop-db.1@1", 80)
	f.start("shop-db.1@2", 80)
	other, first, second := task("shop-db.0@1", "n1", 80), task("shop-db.1@1", "n2", 80), task("shop-db.1@2", "n3", 80)
	lost := unready(task("shop-db.1@1", "down", 80))

	file := filepath.Join(t.TempDir(), "addresses.json")
	n := start(t, f, file, "")
	cached := n.address(n.setReplicas(service("shop", "db", nil)), "1.tasks.db")
	n.stop()
	n = start(t, f, file, "")

	for _, step := range []struct {
		what  string
		tasks []api.ServiceTask
		want  string
	}{
		{"not placed", []api.ServiceTask{other}, "refused"},
		{"no member is healthy", []api.ServiceTask{unready(other), unready(first)}, "shop-db.1@1 hello"},
		{"only another member is healthy", []api.ServiceTask{other, unready(first)}, "shop-db.1@1 hello"},
		{"the replacement is not ready", []api.ServiceTask{other, first, unready(second)}, "shop-db.1@1 hello"},
		{"neither instance is ready", []api.ServiceTask{other, unready(first), unready(second)}, "shop-db.1@2 hello"},
		{"the node is down", []api.ServiceTask{other, lost}, "refused"},
		{"failed over", []api.ServiceTask{other, lost, unready(second)}, "shop-db.1@2 hello"},
	} {
		shop := n.setReplicas(service("shop", "db", []int{80}, step.tasks...))
		if got := n.answers([]netip.Addr{cached}, 80)[0]; got != step.want {
			t.Errorf("%s: got %q, want %q", step.what, got, step.want)
		}
		if got := n.address(shop, "1.tasks.db"); got != cached {
			t.Errorf("%s: got the address %s, want %s", step.what, got, cached)
		}
	}
}

func TestDatagramsToUnreadyReplica(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	db := serves("db", "shop-db.0@1", "shop-db.1@1")
	db.Tasks[1].Ready = false
	c := n.sender(n.setReplicas(db), "1.tasks.db")
	for range 2 {
		if got, want := ask(t, c, "hello"), "shop-db.1@1 hello"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		n.setReplicas(db)
	}
}

// A proxy and a member of a cluster run on one node. Both resolve their names once, and keep the addresses when the agent restarts.
func TestOnlyMembersReachAnUnreadyTask(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.1@1", 80)
	f.start("shop-db.1@1", 81) // not listed
	other, one := task("shop-db.0@1", "n2", 80), task("shop-db.1@1", "n2", 80)
	file := filepath.Join(t.TempDir(), "addresses.json")
	n := start(t, f, file, "")
	shop := n.setReplicas(service("shop", "db", []int{80}, one))
	resolve := func(asker, name string) netip.Addr {
		job, _, _ := strings.Cut(asker, ".")
		own := netip.MustParseAddr("127.0.0.1")
		n.SetTasks([]mesh.Task{{ID: asker, Job: job, Project: "shop", Address: own}})
		return slices.DeleteFunc(n.addresses(shop, name), func(a netip.Addr) bool { return a == own })[0]
	}
	cached := []netip.Addr{
		resolve("shop-proxy.0@1", "tasks.db"), resolve("shop-sentinel.0@1", "1.tasks.db"), resolve("shop-db.2@1", "tasks.db"),
	}

	const hello = "shop-db.1@1 hello"
	for _, agent := range []string{"the first agent", "the next agent"} {
		for _, step := range []struct {
			what  string
			tasks []api.ServiceTask
			proxy string
		}{
			{"the task is ready", []api.ServiceTask{other, one}, hello},
			{"only another task is ready", []api.ServiceTask{other, unready(one)}, "refused"},
			{"no task is ready", []api.ServiceTask{unready(other), unready(one)}, hello},
			{"its replacement is not ready", []api.ServiceTask{other, one, unready(task("shop-db.1@2", "n3", 80))}, hello},
		} {
			n.setReplicas(service("shop", "db", []int{80}, step.tasks...))
			for _, port := range []uint16{80, 81} {
				if got, want := n.answers(cached, port), []string{step.proxy, hello, hello}; !slices.Equal(got, want) {
					t.Errorf("%s, %s, port %d: got %q, want %q", agent, step.what, port, got, want)
				}
			}
		}
		n.stop()
		n = start(t, f, file, "")
	}
}

// 0.8.0 gave out one address for both kinds of names. A member that still has it must reach its unready peer after the upgrade.
func TestMemberKeepsItsAddressAfterAnUpgrade(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.1@1", 80)
	file := filepath.Join(t.TempDir(), "addresses.json")
	testkit.Write(t, file, `{"services":{},"projects":{},"locals":{},"tasks":{"shop-db.1":{"address":"10.7.8.2"}}}`)
	n := start(t, f, file, "")
	n.setReplicas(service("shop", "db", []int{80}, task("shop-db.0@1", "n2", 80), unready(task("shop-db.1@1", "n2", 80))))

	cached := []netip.Addr{netip.MustParseAddr("10.7.8.2")}
	if got, want := n.answers(cached, 80)[0], "shop-db.1@1 hello"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
