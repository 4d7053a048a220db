package mesh_test

import (
	"fmt"
	"net"
	"path/filepath"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
)

func TestUnlistedPorts(t *testing.T) {
	f := newFleet(t)
	ftp := service("shop", "ftp", []int{21, 2004}, task("shop-ftp.0@1", "n1", 21, 2004), task("shop-ftp.1@1", "n2", 21),
		api.ServiceTask{Task: "shop-ftp.2@1", Node: "n2", AwaitsPort: true}, api.ServiceTask{Task: "shop-ftp.3@1", Node: "n2"})
	for i, task := range ftp.Tasks {
		f.start(task.Task, 2000+i)
	}
	f.start("shop-ftp.1@1", 2004)
	f.start("shop-db.0@1", 4568)
	published := testkit.FreePort(t)
	ftp.Ingress = []api.Port{{Target: 2001, Published: published, Protocol: "tcp", Mode: api.PortIngress}}
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set([]api.NamedService{ftp, service("shop", "db", []int{3306}, task("shop-db.0@1", "n2", 3306))}, nil)
	shop := n.prepare("shop")

	n.wantAnswer("a local task", shop, "ftp", 2000, "shop-ftp.0@1 hello")
	n.wantAnswer("a remote task", shop, "ftp", 2001, "shop-ftp.1@1 hello")
	n.wantAnswer("a task's first port", shop, "ftp", 2002, "shop-ftp.2@1 hello")
	n.wantAnswer("an unready task", shop, "ftp", 2003, "refused")
	n.wantAnswer("a port that another task still lists", shop, "ftp", 2004, "shop-ftp.1@1 hello")
	n.wantAnswer("a closed port", shop, "ftp", 2005, "refused")
	n.wantAnswer("a task's address", shop, "tasks.db", 4568, "shop-db.0@1 hello")
	c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", published))
	if got, want := talk(c, err, "hello"), "shop-ftp.1@1 hello"; got != want {
		t.Errorf("an ingress port: got %q, want %q", got, want)
	}
	if got := n.Stats()["shop-ftp"]; got.Connections != 5 || got.Refused != 0 {
		t.Errorf("got %+v, want 5 connections and no refusal", got)
	}
}

func TestUnlistedPortIsIsolated(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	e := &enforcing{node: start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")}
	e.Set([]api.NamedService{service("shop", "db", []int{80}, task("shop-db.0@1", "n2", 80))}, nil)
	e.db = e.address(e.prepare("shop"), "db")
	e.become("shop-web", 0)

	e.SetPolicy(webOn("back"))
	open := e.hold()
	e.SetPolicy(webOn("shared"))
	if _, err := open.Read(make([]byte, 1)); err == nil {
		t.Error("got data on a forbidden connection, want its end")
	}
	c, err := e.dial()
	if got, want := talk(c, err, "hello"), "refused"; got != want {
		t.Errorf("without a shared network: got %q, want %q", got, want)
	}
}
