package requests_test

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// All instances of a task run the image that the registry had when the job was written, also when they
// start later. An update finds out whether there is a new one.
func TestClusterSameTagNewImage(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 3, Driver: "docker"}, func(t *testing.T, c *peertest.Cluster) {
		ctx := t.Context()
		digest := func(letter string) string { return "sha256:" + strings.Repeat(letter, 64) }
		registry := &fake.Registry{Digests: map[string]string{"app:latest": digest("a")}}
		var mu sync.Mutex // guards ran
		ran := map[string]bool{}
		for _, n := range c.Nodes {
			n.Engine.Registry = registry
		}
		c.Play(func(s runtime.Spec) fake.Behaviour {
			mu.Lock()
			defer mu.Unlock()
			ran[s.Image] = true
			return fake.Behaviour{}
		})
		runs := func(what string, want ...string) {
			t.Helper()
			mu.Lock()
			defer mu.Unlock()
			if got := slices.Sorted(maps.Keys(ran)); !slices.Equal(got, want) {
				t.Errorf("%s: the nodes started %q, want %q", what, got, want)
			}
			clear(ran)
		}
		spec := peertest.Service("web", 3)
		spec.Driver, spec.Image, spec.Command = "docker", "app:latest", nil
		web := c.Submit(c.Nodes[0], spec)
		c.Settle(30*time.Second, c.Nodes...)
		runs("a new job", "app:latest@"+digest("a"))

		again := c.Put(c.Nodes[1], spec, api.WriteOptions{})
		if !again.Existed || again.Job.ETag != web.ETag {
			t.Errorf("nothing was pushed, and the same job made generation %d", again.Job.Generation)
		}

		registry.Digests["app:latest"] = digest("b")
		before := c.Nodes[0].Agent.State().Table.Digest()
		planned, err := c.Nodes[1].Agent.Plan(ctx, spec, false, api.WriteOptions{})
		if err != nil || planned.Digest != digest("b") || planned.Plan.Action != "update" ||
			c.Nodes[0].Agent.State().Table.Digest() != before {
			t.Errorf("a dry run: got the digest %s and the action %s (%v), want an update to the new image that is not stored",
				planned.Digest,
				planned.Plan.Action, err)
		}
		c.Scale(c.Nodes[1], "web", 4)
		c.Settle(30*time.Second, c.Nodes...)
		runs("one more task after a push", "app:latest@"+digest("a"))
		spec.Replicas = 4
		c.Put(c.Nodes[1], spec, api.WriteOptions{})
		c.Settle(2*time.Minute, c.Nodes...)
		runs("an update after a push", "app:latest@"+digest("b"))
		list, err := c.Nodes[2].Agent.History(ctx, "web")
		if err != nil || !slices.Equal(list[0].Changed, []string{"digest"}) || list[0].Digest != digest("b") {
			t.Errorf("the history is %+v (%v), want that the digest has changed", list, err)
		}

		registry.Takes = time.Hour
		spec.Name = "slow"
		begun := time.Now()
		slow := c.Submit(c.Nodes[0], spec)
		if took := time.Since(begun); slow.Digest != "" || took > 5*time.Second {
			t.Errorf("the registry hangs: got the digest %q after %s, want none after 4 s", slow.Digest, took)
		}
		c.Settle(30*time.Second, c.Nodes...)
		runs("the registry hangs", "app:latest")
	})
}

// After a restart of all agents the nodes still know the earlier versions of jobs.
func TestClusterKeepsGenerations(t *testing.T) {
	peertest.Test(t, peertest.Options{Nodes: 2}, func(t *testing.T, c *peertest.Cluster) {
		ctx := context.Background()
		restart := func() {
			t.Helper()
			for _, n := range c.Nodes {
				n.Stop()
			}
			c.RestartAll()
			c.Settle(time.Minute, c.Nodes...)
		}
		spec := peertest.Service("web", 1)
		for _, secret := range []string{"one", "two", "three", "four", "five"} {
			spec.Env = map[string]string{"SECRET": secret}
			c.Put(c.Nodes[0], spec, api.WriteOptions{})
			c.Settle(time.Minute, c.Nodes...)
		}
		want, err := c.Nodes[1].Agent.History(ctx, "web")
		if err != nil || len(want) != 5 {
			t.Fatalf("the history is %+v, %v, want 5 generations", want, err)
		}
		files := func() []string {
			all, err := filepath.Glob(filepath.Join(c.DataDirs(), "generations", "*"))
			testkit.Must(t, err)
			return all
		}
		restart()
		for _, n := range c.Nodes {
			got, err := n.Agent.History(ctx, "web")
			if err != nil || !slices.EqualFunc(got, want, func(a, b api.Generation) bool {
				return a.ETag == b.ETag && a.Time.Equal(b.Time) && a.Writer == b.Writer && slices.Equal(a.Changed, b.Changed)
			}) {
				t.Errorf("%s knows %+v (%v) after a restart, want %+v", n.Name, got, err, want)
			}
			old, err := n.Agent.Generation(ctx, "web", "2")
			if err != nil || old.Env["SECRET"] != "two" {
				t.Errorf("generation 2 on %s is %+v, %v", n.Name, old, err)
			}
		}

		// One file is damaged, and a crash has left half of another.
		damaged := filepath.Join(c.Nodes[0].DataDir, "generations")
		for name, content := range map[string]string{"web.json": `{"cluster":`, ".new-123": `{"SECRET"`} {
			testkit.Must(t, os.WriteFile(filepath.Join(damaged, name), []byte(content), 0o600))
		}
		restart()
		if got, err := c.Nodes[0].Agent.History(ctx, "web"); err != nil || len(got) != 2 {
			t.Errorf("after damage there are %+v (%v), want the two generations that the table has", got, err)
		}
		if got := files(); len(got) != 1 {
			t.Errorf("there are the files %q, want only that of the other node", got)
		}

		c.RemoveJob(c.Nodes[0], "web")
		c.Settle(time.Minute, c.Nodes...)
		if got := files(); len(got) > 0 {
			t.Errorf("the job is removed, and there are still %q", got)
		}
		c.Put(c.Nodes[0], peertest.Service("web", 1), api.WriteOptions{})
		c.Put(c.Nodes[0], peertest.Service("web", 2), api.WriteOptions{})
		c.Settle(time.Minute, c.Nodes...)
		for _, path := range files() {
			if b, err := os.ReadFile(path); err != nil || strings.Contains(string(b), "SECRET") {
				t.Errorf("%s has %s (%v), want nothing of the removed job", path, b, err)
			}
		}
	})
}
