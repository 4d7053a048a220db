package context_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// A node answers each request with the ID of its cluster, which a test can change. Without one, it hangs up.
type node struct {
	address string
	cluster atomic.Value
	writes  atomic.Int32
}

func newNode(t *testing.T, cluster string) *node {
	n := &node{}
	n.cluster.Store(cluster)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if n.cluster.Load() == "" {
			panic(http.ErrAbortHandler)
		}
		if r.Method != http.MethodGet {
			n.writes.Add(1)
		}
		w.Header().Set("Orch-Node", "n1;id=1")
		fmt.Fprintf(w, `{"id":%q}`, n.cluster.Load())
	}))
	t.Cleanup(server.Close)
	n.address = server.Listener.Addr().String()
	return n
}

func TestAContextStaysWithItsCluster(t *testing.T) {
	u := newUser(t)
	u.cluster = nil
	a, b := newNode(t, "one"), newNode(t, "two")
	both := " " + a.address + " " + b.address
	u.run("context create prod"+both).Want(t, exit.Refused, "different clusters")

	b.cluster.Store("")
	u.run("context create prod"+both).Want(t, exit.Done, "cannot query "+b.address)
	a.cluster.Store("")
	u.must("context create late"+both, "context update prod"+both)
	a.cluster.Store("one")
	u.must("--context late secret rm a")

	b.cluster.Store("two")
	u.run("context update prod"+both).Want(t, exit.Refused, "different clusters")
	a.cluster.Store("")
	for _, name := range []string{"prod", "late"} {
		u.run("--context "+name+" secret rm a").Want(t, exit.Unreachable, b.address+": the node no longer belongs to the cluster")
	}
	if got := b.writes.Load(); got > 0 {
		t.Errorf("the other cluster got %d writes, want none", got)
	}
	u.run("context update prod "+b.address).Want(t, exit.Done, "now points to a different cluster")
	u.run("--context prod secret rm a").Want(t, exit.Done, `context "prod" (`+b.address+")")
}

func TestADeadAddressIsPassedOverOnce(t *testing.T) {
	u := newUser(t)
	u.cluster = nil
	nobody := testkit.Nobody(t)
	u.must("context create prod "+nobody+" "+newNode(t, "one").address, "context use prod")
	u.run("secret rm a").Want(t, exit.Done, "skipping address "+nobody+" of context prod")
	if got := u.run("secret rm a").Want(t, exit.Done).Err; strings.Contains(got, nobody) {
		t.Errorf("got %q, want that %s is not tried", got, nobody)
	}
}
