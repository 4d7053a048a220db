package mesh_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/isolation"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// An enforcing is a node with the services shop-db on the network back and pool-db on shared. The test is a task of shop-web.
type enforcing struct {
	*node
	server    netip.Addr
	db        netip.Addr   // of shop-db
	forwarded atomic.Int32 // queries that have left the cluster
}

func startEnforcing(t *testing.T) *enforcing {
	t.Helper()
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	e := &enforcing{}
	e.node = start(t, f, filepath.Join(t.TempDir(), "services.json"), serveDNS(t, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		e.forwarded.Add(1)
		_ = w.WriteMsg(new(dns.Msg).SetReply(q))
	})))
	db := serves("db", "shop-db.0@1")
	db.Ports, db.Tasks[0].Ports = []int{5432}, []int{5432}
	pool := service("pool", "db", nil)
	pool.Networks = []string{"shared"}
	e.Set([]api.NamedService{db, pool}, []string{"shop"})
	e.server = e.prepare("shop")
	e.db = e.address(e.server, "db")
	e.become("shop-web", os.Getpid())
	return e
}

func (e *enforcing) become(job string, pid int) {
	e.SetTasks([]mesh.Task{{Job: job, Project: "shop", PID: pid, Address: netip.MustParseAddr("127.0.0.1")}})
}

// webOn returns an isolated policy with shop-web on a network. The network back is internal.
func webOn(network string) isolation.Policy {
	return isolation.Policy{Isolated: true, Jobs: index.MapOf(map[string]api.Attachment{
		"shop-web": {Networks: []string{network}, Internal: network == "back"},
		"shop-db":  {Networks: []string{"back"}, Internal: true},
		"pool-db":  {Networks: []string{"shared"}},
	})}
}

func (e *enforcing) dial() (net.Conn, error) {
	return e.gateway.Load().connect(e.t.Context(), "tcp", netip.AddrPortFrom(e.db, 5432))
}

// hold returns a connection on which shop-db has answered.
func (e *enforcing) hold() net.Conn {
	e.t.Helper()
	c, err := e.dial()
	testkit.Must(e.t, err)
	e.t.Cleanup(func() { c.Close() })
	testkit.Must(e.t, c.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.ReadFull(c, make([]byte, len("shop-db.0@1 ")))
	testkit.Must(e.t, err)
	return c
}

func (e *enforcing) wantCut(c net.Conn) {
	e.t.Helper()
	if _, err := c.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		e.t.Errorf("a forbidden connection: got %v, want its end", err)
	}
}

func (e *enforcing) wantCode(name string, want int) {
	e.t.Helper()
	m, err := e.ask("udp", e.server, name+".", dns.TypeA, 0)
	testkit.Must(e.t, err)
	if m.Rcode != want {
		e.t.Errorf("%s: got %s, want %s", name, dns.RcodeToString[m.Rcode], dns.RcodeToString[want])
	}
}

func (e *enforcing) awaitDenials(want ...string) {
	e.t.Helper()
	testkit.Await(e.t, "the denials "+strings.Join(want, ", "), func() bool {
		list, _ := e.Denials()
		return slices.EqualFunc(list, want, func(d api.Denial, w string) bool { return fmt.Sprint(d.From, " ", d.To, " ", d.Count) == w })
	})
}

func TestIsolationHidesEachName(t *testing.T) {
	e := startEnforcing(t)
	names := []string{"db", "db.shop", "shop-db", "shop_db_1", "tasks.db", "tasks.db.shop", "0.tasks.db", "0.tasks.db.shop"}
	e.SetPolicy(webOn("front"))
	for _, name := range names {
		e.wantCode(name, dns.RcodeNameError)
	}
	e.awaitDenials("shop-web shop-db 8")
	e.wantCode("example.test", dns.RcodeSuccess)

	e.SetPolicy(webOn("back"))
	for _, name := range names {
		e.wantCode(name, dns.RcodeSuccess)
	}
	e.awaitDenials()
	e.wantCode("example.test", dns.RcodeNameError)
	if got := e.forwarded.Load(); got != 1 {
		t.Errorf("got %d forwarded queries, want only that for example.test from the network front", got)
	}
}

func TestSharedNetworkAnswersForHiddenName(t *testing.T) {
	e := startEnforcing(t)
	e.SetPolicy(webOn("shared"))
	if got, want := e.address(e.server, "db"), e.address(e.server, "db.pool"); got != want {
		t.Errorf("db: got %v, want %v", got, want)
	}
	e.awaitDenials()
}

func TestIsolationEndsWhatItForbids(t *testing.T) {
	e := startEnforcing(t)
	e.SetPolicy(webOn("back"))
	tcp, udp := e.hold(), e.sender(e.server, "db")
	ask(t, udp, "hello")
	e.SetPolicy(webOn("front"))
	e.wantCut(tcp)
	testkit.Await(t, "the end of the session", func() bool {
		senders, _ := e.Waiting()
		return senders == 0
	})

	c, err := e.dial()
	if got := talk(c, err, "hello"); got != "reset" {
		t.Errorf("a new connection: got %q, want reset", got)
	}
	_, err = udp.Write([]byte("hello"))
	testkit.Must(t, err)
	e.awaitDenials("shop-web shop-db 2")
	if got := e.Stats()["shop-db"].Refusal; got != "" {
		t.Errorf("got the fault %q of the service, want none", got)
	}
}

func TestRemovedServiceKeepsConnections(t *testing.T) {
	e := startEnforcing(t)
	e.SetPolicy(webOn("back"))
	c := e.hold()
	without := webOn("back")
	without.Jobs.Delete("shop-db")
	e.SetPolicy(without)
	if got := talk(c, nil, "hello"); got != "hello" {
		t.Errorf("got %q, want hello", got)
	}
}

func TestOpenClusterOnlyCounts(t *testing.T) {
	e := startEnforcing(t)
	open := webOn("front")
	open.Isolated = false
	e.SetPolicy(open)
	e.SetTasks(nil)
	early := e.hold()
	e.become("shop-web", os.Getpid())
	late := e.hold()
	e.wantCode("db", dns.RcodeSuccess)
	e.awaitDenials("shop-web shop-db 3")

	e.SetPolicy(webOn("front"))
	e.wantCut(early)
	e.wantCut(late)
	e.awaitDenials()
}

func TestAddressOfDeadTaskGivesNoAccess(t *testing.T) {
	testkit.Long(t)
	t.Parallel() // it waits until the mesh gives up
	dead := exec.Command("true")
	testkit.Must(t, dead.Run())
	e := startEnforcing(t)
	e.SetPolicy(webOn("back"))
	e.become("shop-web", dead.Process.Pid)
	c, err := e.dial()
	if got := talk(c, err, "hello"); got != "reset" {
		t.Errorf("got %q, want reset", got)
	}

	c, err = e.dial()
	e.become("shop-web", os.Getpid())
	if got, want := talk(c, err, "hello"), "shop-db.0@1 hello"; got != want {
		t.Errorf("once the task is known: got %q, want %q", got, want)
	}
}

func TestPooledConnectionCountsAfterAReload(t *testing.T) {
	open := func(network string) isolation.Policy { return isolation.Policy{Jobs: webOn(network).Jobs} }
	old := startEnforcing(t)
	old.SetPolicy(open("back"))
	old.hold()
	old.SetPolicy(open("front"))
	old.awaitDenials("shop-web shop-db 1")

	next := mesh.Open(mesh.Config{File: filepath.Join(t.TempDir(), "services.json"), Log: testkit.Quiet()})
	want, since := old.Denials()
	next.InheritDenials(want, since)
	next.SetPolicy(open("front"))
	if got, gotSince := next.Denials(); !slices.Equal(got, want) || !gotSince.Equal(since) {
		t.Errorf("got %v since %v, want %v since %v", got, gotSince, want, since)
	}
}
