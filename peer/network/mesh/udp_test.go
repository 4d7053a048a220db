package mesh_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/network/mesh"
)

// session goes to a task that answers each datagram with its name and what it got. The task "stuck" takes none.
type session struct {
	task    string
	answers chan []byte
	closed  chan struct{}
	once    sync.Once
}

func (f *fleet) DialFlow(_ context.Context, _ api.NodeID, task string, port uint16) (mesh.Session, error) {
	if port != 8125 {
		return nil, errors.New("no task gets datagrams there")
	}
	return &session{task: task, answers: make(chan []byte, 1000), closed: make(chan struct{})}, nil
}

func (f *session) Send(datagrams ...[]byte) error {
	for _, d := range datagrams {
		if f.task == "stuck" {
			<-f.closed
			return net.ErrClosed
		}
		f.answers <- append([]byte(f.task+" "), d...)
	}
	return nil
}

func (f *session) Receive() ([]byte, error) {
	select {
	case d := <-f.answers:
		return d, nil
	case <-f.closed:
		return nil, net.ErrClosed
	}
}

func (f *session) Close() error {
	f.once.Do(func() { close(f.closed) })
	return nil
}

// serves returns a service that gets datagrams on port 8125.
func serves(name string, tasks ...string) api.NamedService {
	s := api.NamedService{Name: name, Project: "shop", Job: "shop-" + name, UDPPorts: []int{8125}}
	for _, id := range tasks {
		s.Tasks = append(s.Tasks, api.ServiceTask{Task: id, Node: "n2", UDPPorts: s.UDPPorts, Ready: true})
	}
	return s
}

// sender returns a socket that writes to port 8125 of a service, as a program in a container does.
func (n *node) sender(server netip.Addr, name string) net.Conn {
	n.t.Helper()
	var c net.Conn
	testkit.Await(n.t, "the port of "+name, func() bool {
		a, err := n.lookup(server, name)
		if err == nil {
			c, err = n.gateway.Load().connect(n.t.Context(), "udp", netip.AddrPortFrom(a, 8125))
		}
		return err == nil
	})
	n.t.Cleanup(func() { c.Close() })
	return c
}

// ask sends a datagram and returns the answer.
func ask(t *testing.T, c net.Conn, text string) string {
	t.Helper()
	_, err := c.Write([]byte(text))
	testkit.Must(t, err)
	testkit.Must(t, c.SetReadDeadline(time.Now().Add(20*time.Second)))
	b := make([]byte, 1<<16)
	size, err := c.Read(b) // only from the address to which it writes, since c is connected
	if err != nil {
		t.Fatalf("no answer to %q: %v", text, err)
	}
	return string(b[:size])
}

// Each sender has a task to itself until that is not ready any more, and several tasks share the senders.
func TestDatagrams(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	n.Set([]api.NamedService{serves("statsd", "one", "two")}, []string{"shop"})
	shop := n.prepare("shop")
	of := map[string][]net.Conn{}
	for range 40 { // by chance, all choose the same in one of 500 billion runs
		c := n.sender(shop, "statsd")
		task, _, _ := strings.Cut(ask(t, c, "first"), " ")
		for _, text := range []string{"hits:1|c", "", strings.Repeat("x", 60000)} {
			if got := ask(t, c, text); got != task+" "+text {
				t.Fatalf("got %.20q, want %q from the same task", got, task+" "+text)
			}
		}
		of[task] = append(of[task], c)
	}
	if len(of["one"]) == 0 || len(of["two"]) == 0 {
		t.Fatalf("one task has %d senders, and the other %d", len(of["one"]), len(of["two"]))
	}

	n.Set([]api.NamedService{serves("statsd", "two")}, []string{"shop"})
	testkit.Await(t, "the end of what went to the other task", func() bool { all, _ := n.Waiting(); return all == len(of["two"]) })
	for _, c := range slices.Concat(of["one"], of["two"]) {
		if got := ask(t, c, "again"); got != "two again" {
			t.Errorf("with one task less: got %q, want two again", got)
		}
	}

	n.Set([]api.NamedService{{Name: "statsd", Project: "shop", Job: "shop-statsd"}}, []string{"shop"})
	testkit.Await(t, "the end of all senders", func() bool { all, _ := n.Waiting(); return all == 0 })
	time.AfterFunc(100*time.Millisecond, func() { n.Set([]api.NamedService{serves("statsd", "three")}, []string{"shop"}) })
	if got := ask(t, of["one"][0], "early"); got != "three early" {
		t.Errorf("while the next task starts: got %q, want three early", got)
	}

	n.Set(nil, []string{"shop"})
	testkit.Await(t, "a refusal as the kernel gives it", func() bool {
		_, err := of["two"][0].Write([]byte("late"))
		return err != nil
	})
}

// A service that takes nothing gets thousands of senders with more than there is room for. Another one answers meanwhile.
func TestFloodOfDatagrams(t *testing.T) {
	n := start(t, newFleet(t), filepath.Join(t.TempDir(), "addresses.json"), "")
	n.LimitFlows(100)
	n.Set([]api.NamedService{serves("log", "stuck"), serves("statsd", "one")}, []string{"shop"})
	shop := n.prepare("shop")
	statsd, large := n.sender(shop, "statsd"), make([]byte, 60000)
	to := n.sender(shop, "log").RemoteAddr().String()
	for i := range 3000 {
		c, err := net.Dial("udp", to)
		testkit.Must(t, err)
		for range 5 {
			_, _ = c.Write(large) // what the kernel has no room for is lost
		}
		c.Close()
		if i%100 != 0 {
			continue
		}
		testkit.Await(t, "an answer of the other service", func() bool { // a datagram is lost if its session just makes room for another
			_, err := statsd.Write([]byte("hits:1|c"))
			if err == nil {
				err = statsd.SetReadDeadline(time.Now().Add(time.Second))
			}
			answer := make([]byte, 64)
			n, fault := statsd.Read(answer)
			return errors.Join(err, fault) == nil && string(answer[:n]) == "one hits:1|c"
		})
		if all, bytes := n.Waiting(); all > 1000 || bytes > 4<<20 { // some more than the limits, since it takes a moment to end
			t.Fatalf("%d senders and %d bytes wait, want hundreds and 4 MiB", all, bytes)
		}
	}
}

// Sessions end as those that the kernel tracks.
func TestIdleTime(t *testing.T) {
	for _, tt := range []struct {
		used     time.Duration
		answered bool
		want     time.Duration
	}{{0, true, 30 * time.Second}, {time.Hour, false, 30 * time.Second}, {3 * time.Second, true, 2 * time.Minute}} {
		if got := mesh.IdleTime(tt.used, tt.answered); got != tt.want {
			t.Errorf("used for %s, answered %t: ends after %s, want %s", tt.used, tt.answered, got, tt.want)
		}
	}
}
