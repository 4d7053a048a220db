package mesh_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
	"github.com/exitae337/orchestergo/runtime"
)

// node runs a Mesh.
type node struct {
	*mesh.Mesh
	t         testing.TB
	gateway   atomic.Pointer[gateway]  // the last one that was opened
	resolvers atomic.Pointer[[]string] // the DNS servers of the machine
	projects  map[netip.Addr]string    // by their DNS servers
	stop      func()
}

// start runs a Mesh with a fake gateway until the test ends or stop is called.
func start(t testing.TB, f *fleet, file, resolver string) *node {
	t.Helper()
	n := &node{t: t, projects: map[netip.Addr]string{}}
	n.resolvers.Store(&[]string{resolver})
	n.Mesh = mesh.Open(mesh.Config{
		Node: "n1", File: file, PublishOn: netip.MustParseAddr("127.0.0.1"), Dial: f.Dial, DialSession: f.DialFlow,
		Join: join, Log: testLog(t),
		OpenGateway: func(context.Context) (runtime.Gateway, error) {
			g := newGateway("10.7.8.0/24", resolver)
			n.gateway.Store(g)
			return g, nil
		},
		Resolvers: func() []string { return *n.resolvers.Load() },
	})
	n.stop = run(t, n.Mesh)
	return n
}

// run runs n until the test ends or stop is called.
func run(t testing.TB, n *mesh.Mesh) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// testLog returns a log that is shown if the test fails.
func testLog(t testing.TB) *logrus.Logger {
	log := logrus.New()
	log.SetOutput(t.Output())
	return log
}

// prepare returns the address of a project's DNS server.
func (n *node) prepare(project string) netip.Addr {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), 20*time.Second)
	defer cancel()
	a, err := n.Prepare(ctx, project)
	testkit.Must(n.t, err)
	n.projects[a] = project
	n.asks(a)
	return a
}

// asks makes the test a task of the project with that DNS server.
func (n *node) asks(server netip.Addr) {
	n.SetTasks([]mesh.Task{{Project: n.projects[server], Address: netip.MustParseAddr("127.0.0.1")}})
}

// lookup asks for an address as a program in a container does.
func (n *node) lookup(server netip.Addr, name string) (netip.Addr, error) {
	r := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return n.gateway.Load().connect(ctx, network, netip.AddrPortFrom(server, 53))
	}}
	found, err := r.LookupNetIP(n.t.Context(), "ip", name+".")
	if err != nil {
		return netip.Addr{}, err
	}
	return found[0].Unmap(), nil
}

// address is lookup for a name that has to exist.
func (n *node) address(server netip.Addr, name string) netip.Addr {
	n.t.Helper()
	a, err := n.lookup(server, name)
	testkit.Must(n.t, err)
	return a
}

// wantAnswer fails the test unless call returns want.
func (n *node) wantAnswer(what string, server netip.Addr, name string, port uint16, want string) {
	n.t.Helper()
	if got := n.call(server, name, port); got != want {
		n.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

// call sends "hello" to a service as a task of the server's project, and returns what came back, or "refused" or "reset".
func (n *node) call(server netip.Addr, name string, port uint16) string {
	n.asks(server)
	a, err := n.lookup(server, name)
	if err != nil {
		return err.Error()
	}
	c, err := n.gateway.Load().connect(n.t.Context(), "tcp", netip.AddrPortFrom(a, port))
	return talk(c, err, "hello")
}

// talk sends text, ends the writing, and reads until the end. It takes the result of Dial, since a
// connection can be reset before Dial returns.
func talk(c net.Conn, err error, text string) string {
	switch {
	case errors.Is(err, syscall.ECONNRESET):
		return "reset"
	case err != nil:
		return "refused"
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.WriteString(c, text); err != nil {
		return "reset"
	}
	if err := c.(mesh.Conn).CloseWrite(); err != nil {
		return "reset"
	}
	b, err := io.ReadAll(c)
	if err != nil || len(b) == 0 {
		return "reset"
	}
	return string(b)
}

func service(project, name string, ports []int, tasks ...api.ServiceTask) api.NamedService {
	return api.NamedService{Name: name, Project: project, Job: project + "-" + name, Ports: ports, Tasks: tasks}
}

func task(id string, node api.NodeID, ports ...int) api.ServiceTask {
	return api.ServiceTask{Task: id, Node: node, NodeName: string(node), Ports: ports, Ready: true}
}

func TestService(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	f.start("shop-db.1@1", 5432)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	db := service("shop", "db", []int{5432}, task("shop-db.1@1", "n2", 5432), task("shop-db.0@1", "n1", 5432))
	n.Set([]api.NamedService{db, service("blog", "web", nil)}, []string{"shop"})
	shop, blog := n.prepare("shop"), n.prepare("blog")

	n.wantAnswer("db of the own project", shop, "db", 5432, "shop-db.0@1 hello")
	n.wantAnswer("db of another project", blog, "db.shop", 5432, "shop-db.0@1 hello")
	n.wantAnswer("a port on which no task listens", shop, "db", 5433, "refused")
	if got := n.call(blog, "db", 5432); !strings.Contains(got, "no such host") {
		t.Errorf("db in a project that has none: got %q, want no such host", got)
	}

	// The task on this node is being stopped, and then the other too.
	db.Tasks = []api.ServiceTask{db.Tasks[0], {Task: "shop-db.0@1", Node: "n1", Ports: []int{5432}}}
	n.Set([]api.NamedService{db}, []string{"shop"})
	testkit.Await(t, "the other task", func() bool { return n.call(shop, "db", 5432) == "shop-db.1@1 hello" })
	none := db
	none.Tasks, none.Ports = nil, nil
	n.Set([]api.NamedService{none}, []string{"shop"})
	time.AfterFunc(100*time.Millisecond, func() { n.Set([]api.NamedService{db}, []string{"shop"}) })
	n.wantAnswer("while the next task starts", shop, "db", 5432, "shop-db.1@1 hello")

	testkit.Await(t, "the end of all connections", func() bool { return n.Stats()["shop-db"].Open == 0 })
	s := n.Stats()["shop-db"]
	if s.Connections < 3 || s.Sent != 5*s.Connections || s.Received != int64(len("shop-db.0@1 hello"))*s.Connections || s.Refused != 0 {
		t.Errorf("the figures are %+v, want at least 3 connections with 5 bytes sent and 17 received each", s)
	}
}

// TestTaskThatDoesNotAnswer has one task that the table takes for ready and that is gone.
func TestTaskThatDoesNotAnswer(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.1@1", 5432)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	db := service("shop", "db", []int{5432}, task("shop-db.0@1", "n1", 5432), task("shop-db.1@1", "n2", 5432))
	n.Set([]api.NamedService{db}, nil)
	shop := n.prepare("shop")
	n.wantAnswer("while one task is gone", shop, "db", 5432, "shop-db.1@1 hello")
	db.Tasks = db.Tasks[:1]
	n.Set([]api.NamedService{db}, nil)
	testkit.Await(t, "a reset", func() bool { return n.call(shop, "db", 5432) == "reset" })
	s := n.Stats()["shop-db"]
	if want := "task shop-db.0@1 on node n1 is not responding on port 5432: connection refused"; s.Refused != 1 || s.Refusal != want || s.Recovered {
		t.Errorf("%d refusals, the last for %q, and it answers: %t; want 1 for %q", s.Refused, s.Refusal, s.Recovered, want)
	}
	f.start("shop-db.0@1", 5432)
	n.call(shop, "db", 5432)
	if !n.Stats()["shop-db"].Recovered {
		t.Error("the task answers, and the figures do not say so")
	}
}

// TestPortThatIsBeingClosed has a client connect to a service that was just removed.
func TestPortThatIsBeingClosed(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set([]api.NamedService{service("shop", "db", []int{5432})}, nil)
	n.address(n.prepare("shop"), "db")
	closed := make(chan string)
	n.gateway.Load().last = func(at netip.AddrPort) {
		if at.Port() == 5432 {
			c, err := n.gateway.Load().connect(t.Context(), "tcp", at)
			closed <- talk(c, err, "hello")
		}
	}
	n.Set(nil, nil)
	if got := <-closed; got != "reset" {
		t.Errorf("the client got %q, want a reset", got)
	}
	if got := n.Stats(); len(got) > 0 {
		t.Errorf("there are the figures %+v, want none", got)
	}
}

// The main loop of a node asks for the figures while it holds the node's lock. It must not wait there for
// a gateway or a disk that hangs.
func TestStatsWaitForNothing(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set([]api.NamedService{service("shop", "db", []int{5432})}, nil)
	n.address(n.prepare("shop"), "db")
	answered := make(chan bool)
	n.gateway.Load().last = func(at netip.AddrPort) { // the gateway hangs until Stats has returned
		if at.Port() != 5432 {
			return
		}
		stats := make(chan struct{})
		go func() {
			n.Stats()
			close(stats)
		}()
		select {
		case <-stats:
			answered <- true
		case <-time.After(testkit.Soon):
			answered <- false
		}
	}
	n.Set(nil, nil)
	if !<-answered {
		t.Error("Stats waits for the gateway")
	}
}

// A client waits for the agent of a node that restarts.
func TestNodeIsSoonBack(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	f.away = 3
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set([]api.NamedService{service("shop", "db", []int{5432}, task("shop-db.0@1", "n1", 5432))}, nil)
	n.wantAnswer("while the node is away", n.prepare("shop"), "db", 5432, "shop-db.0@1 hello")
}

// TestGatewayEnds kills the gateway while a connection is open, and then restarts the agent.
func TestGatewayEnds(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	file := filepath.Join(t.TempDir(), "addresses.json")
	n := start(t, f, file, "")
	table := []api.NamedService{service("shop", "db", []int{5432}, task("shop-db.0@1", "n1", 5432)), service("shop", "a", nil)}
	n.Set(table, []string{"shop"})
	shop := n.prepare("shop")
	db := n.address(shop, "db")
	first := n.gateway.Load()
	c, err := first.connect(t.Context(), "tcp", netip.AddrPortFrom(db, 5432))
	testkit.Must(t, err)
	defer c.Close()
	if _, err := io.ReadFull(c, make([]byte, len("shop-db.0@1 "))); err != nil {
		t.Fatal(err)
	}
	first.end()
	if _, err := c.Read(make([]byte, 1)); err == nil {
		t.Error("the connection through the gateway that ended is still open")
	}
	testkit.Await(t, "another gateway", func() bool { return n.gateway.Load() != first })
	if got := n.prepare("shop"); got != shop {
		t.Errorf("the DNS server moved from %s to %s", shop, got)
	}
	n.wantAnswer("with the next gateway", shop, "db", 5432, "shop-db.0@1 hello")

	second := n.gateway.Load()
	n.stop()
	if len(second.closed) > 0 {
		t.Errorf("when the agent ended, it closed %q for its successor", second.closed)
	}
	n = start(t, f, file, "")
	n.Set(append([]api.NamedService{service("a", "new", nil)}, table...), []string{"a", "shop"})
	if got := n.prepare("shop"); got != shop {
		t.Errorf("after a restart, the DNS server moved from %s to %s", shop, got)
	}
	if got, err := n.lookup(shop, "db"); got != db || err != nil {
		t.Errorf("after a restart, db is %s (%v), and was %s", got, err, db)
	}
}

// TestLearnedAddressIsKept reads the file that the next agent would read if this one were killed.
func TestLearnedAddressIsKept(t *testing.T) {
	f, file := newFleet(t), filepath.Join(t.TempDir(), "addresses.json")
	n := start(t, f, file, "")
	n.Set([]api.NamedService{service("shop", "db", nil)}, []string{"shop"})
	server := n.prepare("shop")
	for i := range 20 {
		name := fmt.Sprintf("s%d", i)
		n.Set([]api.NamedService{service("shop", "db", nil), service("shop", name, nil)}, []string{"shop"})
		var address netip.Addr
		testkit.Await(t, "an address", func() bool {
			var err error
			address, err = n.lookup(server, name)
			return err == nil
		})
		if b, err := os.ReadFile(file); err != nil || !strings.Contains(string(b), `"`+address.String()+`"`) {
			t.Fatalf("%s was told to a task, and the file has\n%s%v", address, b, err)
		}
	}
}

func TestNoNetwork(t *testing.T) {
	n := mesh.Open(mesh.Config{File: filepath.Join(t.TempDir(), "addresses.json"), Log: logrus.New()})
	if _, err := n.Prepare(t.Context(), "shop"); err == nil || err.Error() != runtime.ErrNoNetwork.Error() {
		t.Errorf("Prepare without a gateway fails with %v, want %v", err, runtime.ErrNoNetwork)
	}
}

// TestGatewayThatCannotRun wants tasks to start without names if the engine keeps refusing the gateway, but not if the
// engine is away.
func TestGatewayThatCannotRun(t *testing.T) {
	for why, want := range map[error]bool{runtime.ErrNoGateway: true, errors.New("the engine does not answer"): false} {
		testkit.InVirtualTime(t, func(t *testing.T) {
			n := mesh.Open(mesh.Config{
				File: filepath.Join(t.TempDir(), "addresses.json"), Log: logrus.New(),
				OpenGateway: func(context.Context) (runtime.Gateway, error) { return nil, why },
			})
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			go n.Run(ctx)
			_, err := n.Prepare(ctx, "shop")
			if got := errors.Is(err, runtime.ErrNoNetwork); got != want {
				t.Errorf("the gateway cannot be opened, since %v: Prepare fails with %v, want that tasks start: %v", why, err, want)
			}
			cancel()
			synctest.Wait()
		})
	}
}

// TestNoAddressLeft has three services, three projects and a network with two addresses. Services take none as long as
// nobody asks for them.
func TestNoAddressLeft(t *testing.T) {
	n := mesh.Open(mesh.Config{File: filepath.Join(t.TempDir(), "addresses.json"), Log: testLog(t),
		OpenGateway: func(context.Context) (runtime.Gateway, error) {
			return newGateway("10.7.8.0/30", ""), nil
		}})
	n.Set([]api.NamedService{service("shop", "a", nil), service("shop", "b", nil), service("shop", "c", nil)}, nil)
	run(t, n)
	for _, project := range []string{"shop", "blog"} {
		if _, err := n.Prepare(t.Context(), project); err != nil {
			t.Errorf("Prepare(%s): %v", project, err)
		}
	}
	if _, err := n.Prepare(t.Context(), "wiki"); err == nil || !strings.Contains(err.Error(), "run out of IP addresses") {
		t.Errorf("Prepare fails with %v, want an error that says that all addresses are in use", err)
	}
}

// TestIngress changes the table all the time while clients use a port of the node.
func TestIngress(t *testing.T) {
	f := newFleet(t)
	f.start("shop-web.0@1", 80)
	f.start("shop-web.1@1", 80)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	port := testkit.FreePort(t)
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port)).String()
	web := service("shop", "web", []int{80}, task("shop-web.0@1", "n1", 80), task("shop-web.1@1", "n2", 80))
	web.Ingress = []api.Port{{Target: 80, Published: port, Protocol: "tcp", Mode: api.PortIngress}}

	taken, err := net.Listen("tcp", at)
	testkit.Must(t, err)
	n.Set([]api.NamedService{web}, nil)
	testkit.Await(t, "a fault", func() bool { return len(n.Stats()["shop-web"].ListenErrors) == 1 })
	if got := n.Stats()["shop-web"].ListenErrors[0]; !strings.Contains(got, "already in use by another program") {
		t.Errorf("the fault is %q, want one that says that another program uses the port", got)
	}
	testkit.Must(t, taken.Close())
	n.Set([]api.NamedService{web}, nil)
	testkit.Await(t, "the port", func() bool { return len(n.Stats()["shop-web"].ListenErrors) == 0 })
	c, err := net.Dial("tcp", at)
	testkit.Must(t, err)
	client := c.LocalAddr().String()
	talk(c, nil, "hello")
	if got := f.lastClient(); got.String() != client {
		t.Errorf("the task was connected with %s, want the client %s", got, client)
	}

	var stop atomic.Bool
	var changes sync.WaitGroup
	changes.Go(func() {
		for i := 0; !stop.Load(); i++ {
			w := web
			w.Tasks = web.Tasks[i%2 : i%2+1]
			n.Set([]api.NamedService{w, service("shop", string(rune('a'+i%20)), []int{i%9 + 1})}, []string{"shop"})
		}
	})
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for range 50 {
				c, err := net.Dial("tcp", at)
				if got := talk(c, err, "hello"); !strings.HasSuffix(got, "@1 hello") {
					t.Errorf("a client got %q", got)
				}
			}
		})
	}
	clients.Wait()
	stop.Store(true)
	changes.Wait()
	n.Set(nil, nil)
	testkit.Await(t, "the end of the port", func() bool {
		c, err := net.Dial("tcp", at)
		if err == nil {
			_ = c.Close()
		}
		return err != nil
	})
}

// TestGreedyClient has a client with as many connections to an ingress port as the node proxies. Another client still
// reaches the service, and the greedy one is refused.
func TestGreedyClient(t *testing.T) {
	if goruntime.GOOS != "linux" {
		t.Skip("this machine has only one address of its own")
	}
	f := newFleet(t)
	f.start("shop-web.0@1", 80)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	n.LimitConnections(4)
	port := testkit.FreePort(t)
	web := service("shop", "web", []int{80}, task("shop-web.0@1", "n1", 80))
	web.Ingress = []api.Port{{Target: 80, Published: port, Protocol: "tcp", Mode: api.PortIngress}}
	n.Set([]api.NamedService{web}, nil)
	from := func(client string) (net.Conn, error) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}
		return d.DialContext(t.Context(), "tcp", fmt.Sprintf("127.0.0.1:%d", port))
	}
	testkit.Await(t, "the port", func() bool {
		c, err := from("127.0.0.3")
		return talk(c, err, "hello") == "shop-web.0@1 hello"
	})
	for range 4 {
		testkit.Await(t, "a connection", func() bool { // the one above may count for a moment longer
			c, err := from("127.0.0.2")
			if err != nil {
				return false
			}
			t.Cleanup(func() { c.Close() })
			_, err = io.ReadFull(c, make([]byte, len("shop-web.0@1 ")))
			return err == nil
		})
	}
	c, err := from("127.0.0.2")
	if got := talk(c, err, "hello"); got != "reset" {
		t.Errorf("a client with all connections gets %q for the next one, want a reset", got)
	}
	testkit.Await(t, "the reason", func() bool {
		return n.Stats()["shop-web"].Refusal == "this node has reached its limit of 4 connections, most of them from 127.0.0.2"
	})
	c, err = from("127.0.0.3")
	if got, want := talk(c, err, "hello"), "shop-web.0@1 hello"; got != want {
		t.Errorf("another client gets %q, want %q", got, want)
	}
}

// TestIngressOnAnAddress has two services with one port, each on an address of its own.
func TestIngressOnAnAddress(t *testing.T) {
	if goruntime.GOOS != "linux" {
		t.Skip("this machine has only one address of its own")
	}
	f := newFleet(t)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	port := testkit.FreePort(t)
	var table []api.NamedService
	for i, name := range []string{"a", "b"} {
		f.start(name+".0@1", 80)
		s := service("", name, []int{80}, task(name+".0@1", "n1", 80))
		s.Job = name
		s.Ingress = []api.Port{
			{Target: 80, Published: port, Protocol: "tcp", Mode: api.PortIngress, HostIP: fmt.Sprintf("127.0.0.%d", i+2)},
		}
		table = append(table, s)
	}
	n.Set(table, nil)
	for at, want := range map[string]string{"127.0.0.2": "a.0@1 hello", "127.0.0.3": "b.0@1 hello"} {
		testkit.Await(t, want, func() bool {
			c, err := net.Dial("tcp", net.JoinHostPort(at, strconv.Itoa(port)))
			return talk(c, err, "hello") == want
		})
	}
	if c, err := net.Dial("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port))); err == nil {
		c.Close()
		t.Error("the port is open on another address")
	}
}

// TestProxyProtocol has a service that reads the address of its client.
func TestProxyProtocol(t *testing.T) {
	f := newFleet(t)
	f.start("mail.0@1", 25)
	n := start(t, f, filepath.Join(t.TempDir(), "addresses.json"), "")
	mail := service("", "mail", []int{25}, task("mail.0@1", "n1", 25))
	mail.Job = "mail"
	port := testkit.FreePort(t)
	for _, at := range []string{"127.0.0.1", "::1"} {
		mail.Ingress = append(mail.Ingress, api.Port{
			Target: 25, Published: port, Protocol: "tcp", Mode: api.PortIngress, HostIP: at, ProxyProtocol: true,
		})
	}
	n.Set([]api.NamedService{mail}, nil)
	for at, family := range map[string]string{"127.0.0.1": "TCP4", "::1": "TCP6"} {
		l, err := net.Listen("tcp", net.JoinHostPort(at, "0"))
		if err != nil {
			t.Logf("this machine has no %s", at)
			continue
		}
		testkit.Must(t, l.Close())
		var c net.Conn
		testkit.Await(t, "the port on "+at, func() bool {
			c, err = net.Dial("tcp", net.JoinHostPort(at, strconv.Itoa(port)))
			return err == nil
		})
		want := fmt.Sprintf("mail.0@1 PROXY %s %s %s %d %d\r\nHELO me", family, at, at, c.LocalAddr().(*net.TCPAddr).Port, port)
		if got := talk(c, nil, "HELO me"); got != want {
			t.Errorf("the task has read %q, want %q", got, want)
		}
		if got := f.lastClient(); got.IsValid() {
			t.Errorf("the task was connected from %s, which it may not trust", got)
		}
	}
}

func TestLocal(t *testing.T) {
	f := newFleet(t)
	f.start("shop-db.0@1", 5432)
	file := filepath.Join(t.TempDir(), "addresses.json")
	n := start(t, f, file, "")
	if _, err := n.Local("shop", "db"); err == nil {
		t.Error("Local works before the services are known")
	}
	n.Set(nil, []string{"shop"})
	at, err := n.Local("shop", "db")
	testkit.Must(t, err)
	call := func() string {
		c, err := net.Dial("tcp", at.String())
		return talk(c, err, "hello")
	}
	if got, want := call(), "reset"; got != want {
		t.Errorf("before there is a db: got %q, want %q", got, want)
	}
	if got, want := n.Stats()["db.shop"].Refusal, "service db not found in project shop"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
	table := []api.NamedService{service("shop", "db", []int{5432, 9000}, task("shop-db.0@1", "n2", 5432, 9000))}
	n.Set(table, []string{"shop"})
	testkit.Await(t, "the service", func() bool { return call() == "shop-db.0@1 hello" })
	if other, err := n.Local("blog", "shop-db"); err != nil || other == at {
		t.Errorf("another project gets %s (%v), want a port of its own", other, err)
	}
	n.stop()

	// Any other node on this machine may take the port now, so the file gets one that is reserved for this test.
	stored, err := os.ReadFile(file)
	testkit.Must(t, err)
	entry := func(at netip.AddrPort) string { return fmt.Sprintf(`"port": %d`, at.Port()) }
	before, after, found := strings.Cut(string(stored), entry(at))
	if !found {
		t.Fatalf("the file has %s, want %s in it", stored, entry(at))
	}
	at = netip.AddrPortFrom(at.Addr(), uint16(testkit.FreePort(t)))
	testkit.Write(t, file, before+entry(at)+after)
	n = start(t, f, file, "")
	n.Set(table, []string{"shop"})
	if again, err := n.Local("shop", "db"); err != nil || again != at {
		t.Errorf("after a restart, the port is at %s (%v), and was at %s", again, err, at)
	}
	if got, want := call(), "shop-db.0@1 hello"; got != want {
		t.Errorf("after a restart: got %q, want %q", got, want)
	}
}
