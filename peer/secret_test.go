package peer_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task gets the value of its secret wherever it runs, and is replaced when the value changes. No node
// has the value in its table.
func TestClusterSecrets(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		var mu sync.Mutex // guards got
		var got []string  // the values with which tasks started
		c.play(func(s runtime.Spec) fake.Behaviour {
			mu.Lock()
			defer mu.Unlock()
			for _, f := range s.Secrets {
				got = append(got, s.Labels.Task().Slot()+" "+f.Path+" "+string(f.Value))
			}
			return fake.Behaviour{}
		})
		started := func() string {
			mu.Lock()
			defer mu.Unlock()
			return strings.Join(slices.Sorted(slices.Values(got)), ", ")
		}
		job := container("db", "postgres", 2)
		job.Secrets = []api.SecretFile{{Secret: "pin"}}
		c.submit(c.nodes[0], job)
		c.says("db.0", func(task api.Task) bool {
			return task.State == api.Pending && strings.Contains(task.Reason, "secret pin does not exist")
		})
		for _, value := range []string{"hunter2", "hunter3"} {
			mu.Lock()
			got = nil
			mu.Unlock()
			testkit.Must(t, c.nodes[1].agent.SetSecret(t.Context(), "pin", []byte(value)))
			want := "db.0 /run/secrets/pin " + value + ", db.1 /run/secrets/pin " + value
			c.within(2*time.Minute, "both tasks start with "+value, is(started, want))
		}
		for _, n := range c.nodes {
			if r, ok := n.agent.State().Table.Get("s/pin"); !ok || bytes.Contains(r.Value, []byte("hunter")) {
				t.Errorf("%s has the record %q, want one in which nobody can read the value", n.name, r.Value)
			}
		}
		c.refused(api.SecretInUse)(c.nodes[2].agent.RemoveSecret(t.Context(), "pin"))
	})
}

// rekeys has the nodes of a cluster start again when they are to use another secret. Those in deaf ignore the first
// order.
type rekeys struct {
	c    *cluster
	deaf []*node
	mu   sync.Mutex // guards the next two
	got  []identity.Secret
	next map[*node]identity.Secret
}

func (r *rekeys) listen() {
	r.next = map[*node]identity.Secret{}
	for _, n := range r.c.nodes {
		n.flags = func(cfg *peer.Config) {
			if s, ok, err := cfg.Dir.Secret(); ok && err == nil {
				cfg.Secret = s
			}
			cfg.Rekey = func(s identity.Secret) {
				r.mu.Lock()
				defer r.mu.Unlock()
				if i := slices.Index(r.deaf, n); i >= 0 {
					r.deaf = slices.Delete(r.deaf, i, i+1)
					return
				}
				r.got = append(r.got, s)
				r.next[n] = s
			}
		}
	}
	r.c.restart(r.c.nodes...)
	r.c.settle(time.Minute, r.c.nodes...)
}

// carryOut restarts the nodes that were told to, for as long as that lasts, and returns which were.
func (r *rekeys) carryOut(lasts time.Duration) (names []string) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		r.mu.Lock()
		next := r.next
		r.next = map[*node]identity.Secret{}
		r.mu.Unlock()
		for n, s := range next {
			n.stop()
			dir, err := identity.Open(n.path)
			testkit.Must(r.c.t, err)
			testkit.Must(r.c.t, errors.Join(dir.SetSecret(s), dir.Close()))
			n.start(false)
			names = append(names, n.name)
		}
	}
	slices.Sort(names)
	return names
}

// A node that does not get the new secret of its cluster is alone from then on. The others go on with their tasks
// and secrets, also one that was not told to use the new secret.
func TestClusterRotate(t *testing.T) {
	inClusterOf(t, "docker", 4, eightCPUs, func(t *testing.T, c *cluster) {
		r := &rekeys{c: c}
		r.listen()
		stolen, stay := c.nodes[3], c.nodes[:3]
		testkit.Must(t, c.nodes[0].agent.SetSecret(t.Context(), "pin", []byte("hunter2")))
		before, err := c.nodes[0].agent.Secret(t.Context(), "pin")
		testkit.Must(t, err)
		// A rotation has to name all members and all tokens, and only tokens that exist.
		c.refused(api.Stale)(c.nodes[0].agent.Rotate(t.Context(), api.Rotation{
			Stay: []api.NodeID{stay[0].id, stay[1].id}, Without: []string{stolen.name},
		}))
		for _, name := range []string{"ci", "stolen"} {
			c.did(c.nodes[0].agent.CreateToken(t.Context(), api.TokenRequest{Name: name, Role: api.ReadRole}))
		}
		c.refused(api.Stale)(c.nodes[0].agent.Rotate(t.Context(), api.Rotation{Keep: []string{"ci"}}))
		c.refused(api.TokenNotFound)(c.nodes[0].agent.Rotate(t.Context(), api.Rotation{Revoke: []string{"c1"}}))
		r.deaf = []*node{c.nodes[2]}
		done, err := c.nodes[0].agent.Rotate(t.Context(), api.Rotation{
			Without: []string{stolen.name}, Revoke: []string{"stolen"}, Keep: []string{"ci"},
		})
		if err != nil || len(done.Stay) != 3 || !slices.Equal(done.Out, []api.NodeID{stolen.id}) {
			t.Fatalf("got %+v, %v, want three that stay", done, err)
		}
		if got := r.carryOut(time.Minute); !slices.Equal(got, []string{"n0", "n1", "n2"}) {
			t.Fatalf("%v started again, want the three that stay, once", got)
		}
		c.within(time.Minute, "those that stay see each other, and the stolen node is alone", is(func() (alive [4]int) {
			for i, n := range c.nodes {
				alive[i] = n.agent.View().Alive
			}
			return alive
		}, [4]int{3, 3, 3, 1}))
		if left, err := c.nodes[1].agent.Tokens(t.Context()); err != nil || len(left) != 1 || left[0].Name != "ci" {
			t.Errorf("the tokens are %+v, %v, want only ci", left, err)
		}
		c.did(c.nodes[1].agent.RemoveNode(t.Context(), stolen.name))
		testkit.Must(t, c.nodes[1].agent.SetSecret(t.Context(), "pin", []byte("hunter2")))
		if after, err := c.nodes[1].agent.Secret(t.Context(), "pin"); err != nil || after.Version != before.Version {
			t.Errorf("the same value has version %s, %v, want %s as before", after.Version, err, before.Version)
		}
		for _, n := range stay {
			if _, err := os.Stat(filepath.Join(n.path, "secret.earlier")); err == nil {
				t.Errorf("%s still has the earlier secret", n.name)
			}
		}
		stolen.stop()
	})
}

// Two people who change the secret at the same moment get one new secret or none.
func TestClusterRotateTwice(t *testing.T) {
	inCluster(t, 4, eightCPUs, func(t *testing.T, c *cluster) {
		r := &rekeys{c: c}
		r.listen()
		var both sync.WaitGroup
		for _, n := range c.nodes[:2] {
			both.Go(func() { _, _ = n.agent.Rotate(t.Context(), api.Rotation{}) })
		}
		both.Wait()
		r.carryOut(time.Minute)
		slices.SortFunc(r.got, func(a, b identity.Secret) int { return strings.Compare(a.Token(), b.Token()) })
		if all := slices.Compact(r.got); len(all) > 1 {
			t.Errorf("there are %d new secrets, want one at most", len(all))
		}
		c.settle(time.Minute, c.nodes...)
	})
}
