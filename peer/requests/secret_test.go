package requests_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// A task gets the value of its secret wherever it runs, and is replaced when the value changes. No node
// has the value in its table.
func TestClusterSecrets(t *testing.T) {
	peertest.Short(t)
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		var mu sync.Mutex // guards got
		var got []string  // the values with which tasks started
		c.Play(func(s runtime.Spec) fake.Behaviour {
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
		job := peertest.Container("db", "postgres", 2)
		job.Secrets = []api.SecretFile{{Secret: "pin"}}
		c.Submit(c.Nodes[0], job)
		c.Says("db.0", func(task api.Task) bool {
			return task.State == api.Pending && strings.Contains(task.Reason, "secret pin does not exist")
		})
		for _, value := range []string{"hunter2", "hunter3"} {
			mu.Lock()
			got = nil
			mu.Unlock()
			c.Did(c.Nodes[1].Agent.SetSecret(t.Context(), "pin", []byte(value), api.SecretOptions{}))
			want := "db.0 /run/secrets/pin " + value + ", db.1 /run/secrets/pin " + value
			c.Within(2*time.Minute, "both tasks start with "+value, peertest.Is(started, want))
		}
		for _, n := range c.Nodes {
			if r, ok := n.Agent.State().Table.Get("s/pin"); !ok || bytes.Contains(r.Value, []byte("hunter")) {
				t.Errorf("%s has the record %q, want one in which nobody can read the value", n.Name, r.Value)
			}
		}
		c.Refused(api.SecretInUse)(c.Nodes[2].Agent.RemoveSecret(t.Context(), "pin"))
	})
}

func TestCreateKeepsAnExistingSecret(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ctx, n := t.Context(), c.Nodes[0]
		create := func(n *peertest.Node, value string) (api.WrittenSecret, error) {
			return n.Agent.SetSecret(ctx, "pin", []byte(value), api.SecretOptions{CreateOnly: true})
		}
		c.Refused(api.Invalid, "empty")(create(n, ""))
		c.Refused(api.Invalid, "empty")(n.Agent.SetSecret(ctx, "pin", nil, api.SecretOptions{}))

		// Of concurrent creations, only one succeeds.
		errs := make([]error, len(c.Nodes))
		var creating sync.WaitGroup
		for i, n := range c.Nodes {
			creating.Go(func() { _, errs[i] = create(n, n.Name) })
		}
		creating.Wait()
		winner := slices.Index(errs, nil)
		if winner < 0 || slices.Contains(errs[winner+1:], nil) {
			t.Fatalf("got %v, want one success", errs)
		}

		job := peertest.Container("db", "postgres", 1)
		job.Secrets = []api.SecretFile{{Secret: "pin"}}
		c.Submit(n, job)
		c.Refused(api.SecretExists)(create(n, "other"))
		if same, err := create(n, c.Nodes[winner].Name); err != nil || len(same.Restarts) > 0 {
			t.Errorf("the same value: got %+v, %v, want no restarts", same, err)
		}

		replaced, err := n.Agent.SetSecret(ctx, "pin", []byte("other"), api.SecretOptions{})
		if err != nil || !slices.Equal(replaced.Restarts, []string{"db"}) {
			t.Errorf("a replacement: got %+v, %v, want a restart of db", replaced, err)
		}
	})
}

// A node that does not get the new secret of its cluster is alone from then on. The others go on with their tasks
// and secrets, also one that was not told to use the new secret.
func TestClusterRotate(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		r := &peertest.Rekeys{Cluster: c}
		r.Listen()
		stolen, stay := c.Nodes[3], c.Nodes[:3]
		c.Did(c.Nodes[0].Agent.SetSecret(t.Context(), "pin", []byte("hunter2"), api.SecretOptions{}))
		before, err := c.Nodes[0].Agent.Secret(t.Context(), "pin")
		testkit.Must(t, err)
		// A rotation has to name all members and all tokens, and only tokens that exist.
		c.Refused(api.Stale)(c.Nodes[0].Agent.Rotate(t.Context(), api.Rotation{
			Stay: []api.NodeID{stay[0].ID, stay[1].ID}, Without: []string{stolen.Name},
		}))
		for _, name := range []string{"ci", "stolen"} {
			c.Did(c.Nodes[0].Agent.CreateToken(t.Context(), api.TokenRequest{Name: name, Role: api.ReadRole}))
		}
		c.Refused(api.Stale)(c.Nodes[0].Agent.Rotate(t.Context(), api.Rotation{Keep: []string{"ci"}}))
		c.Refused(api.TokenNotFound)(c.Nodes[0].Agent.Rotate(t.Context(), api.Rotation{Revoke: []string{"c1"}}))
		r.Deaf = []*peertest.Node{c.Nodes[2]}
		done, err := c.Nodes[0].Agent.Rotate(t.Context(), api.Rotation{
			Without: []string{stolen.Name}, Revoke: []string{"stolen"}, Keep: []string{"ci"},
		})
		if err != nil || len(done.Stay) != 3 || !slices.Equal(done.Out, []api.NodeID{stolen.ID}) {
			t.Fatalf("got %+v, %v, want three that stay", done, err)
		}
		if got := r.CarryOut(time.Minute); !slices.Equal(got, []string{"n0", "n1", "n2"}) {
			t.Fatalf("%v started again, want the three that stay, once", got)
		}
		c.Within(time.Minute, "those that stay see each other, and the stolen node is alone", peertest.Is(func() (alive [4]int) {
			for i, n := range c.Nodes {
				alive[i] = n.Agent.View().Alive
			}
			return alive
		}, [4]int{3, 3, 3, 1}))
		if left, err := c.Nodes[1].Agent.Tokens(t.Context()); err != nil || len(left) != 1 || left[0].Name != "ci" {
			t.Errorf("the tokens are %+v, %v, want only ci", left, err)
		}
		c.Did(c.Nodes[1].Agent.RemoveNode(t.Context(), stolen.Name, api.NodeRemoval{}))
		c.Did(c.Nodes[1].Agent.SetSecret(t.Context(), "pin", []byte("hunter2"), api.SecretOptions{}))
		if after, err := c.Nodes[1].Agent.Secret(t.Context(), "pin"); err != nil || after.Version != before.Version {
			t.Errorf("the same value has version %s, %v, want %s as before", after.Version, err, before.Version)
		}
		for _, n := range stay {
			if _, err := os.Stat(filepath.Join(n.DataDir, "secret.earlier")); err == nil {
				t.Errorf("%s still has the earlier secret", n.Name)
			}
		}
		stolen.Stop()
	})
}

// Two people who change the secret at the same moment get one new secret or none.
func TestClusterRotateTwice(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 4}, func(t *testing.T, c *peertest.Cluster) {
		r := &peertest.Rekeys{Cluster: c}
		r.Listen()
		var both sync.WaitGroup
		for _, n := range c.Nodes[:2] {
			both.Go(func() { _, _ = n.Agent.Rotate(t.Context(), api.Rotation{}) })
		}
		both.Wait()
		r.CarryOut(time.Minute)
		slices.SortFunc(r.Got, func(a, b identity.Secret) int { return strings.Compare(a.Token(), b.Token()) })
		if all := slices.Compact(r.Got); len(all) > 1 {
			t.Errorf("there are %d new secrets, want one at most", len(all))
		}
		c.Settle(time.Minute, c.Nodes...)
	})
}
