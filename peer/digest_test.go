package peer_test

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
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// All instances of a task run the image that the registry had when the job was written, also when they
// start later. An update finds out whether there is a new one.
func TestClusterSameTagNewImage(t *testing.T) {
	inClusterOf(t, "docker", 3, eightCPUs, func(t *testing.T, c *cluster) {
		ctx := t.Context()
		digest := func(letter string) string { return "sha256:" + strings.Repeat(letter, 64) }
		registry := &fake.Registry{Digests: map[string]string{"app:latest": digest("a")}}
		var mu sync.Mutex // guards ran
		ran := map[string]bool{}
		for _, n := range c.nodes {
			n.engine.Registry = registry
		}
		c.play(func(s runtime.Spec) fake.Behaviour {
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
		spec := service("web", 3)
		spec.Driver, spec.Image, spec.Command = "docker", "app:latest", nil
		web := c.submit(c.nodes[0], spec)
		c.settle(30*time.Second, c.nodes...)
		runs("a new job", "app:latest@"+digest("a"))

		again := c.put(c.nodes[1], spec, api.WriteOptions{})
		if !again.Existed || again.Job.ETag != web.ETag {
			t.Errorf("nothing was pushed, and the same job made generation %d", again.Job.Generation)
		}

		registry.Digests["app:latest"] = digest("b")
		before := c.nodes[0].agent.State().Table.Digest()
		planned, err := c.nodes[1].agent.Plan(ctx, spec, false, api.WriteOptions{})
		if err != nil || planned.Digest != digest("b") || planned.Plan.Action != "update" ||
			c.nodes[0].agent.State().Table.Digest() != before {
			t.Errorf("a dry run: got the digest %s and the action %s (%v), want an update to the new image that is not stored",
				planned.Digest,
				planned.Plan.Action, err)
		}
		c.scale(c.nodes[1], "web", 4)
		c.settle(30*time.Second, c.nodes...)
		runs("one more task after a push", "app:latest@"+digest("a"))
		spec.Replicas = 4
		c.put(c.nodes[1], spec, api.WriteOptions{})
		c.settle(2*time.Minute, c.nodes...)
		runs("an update after a push", "app:latest@"+digest("b"))
		list, err := c.nodes[2].agent.History(ctx, "web")
		if err != nil || !slices.Equal(list[0].Changed, []string{"digest"}) || list[0].Digest != digest("b") {
			t.Errorf("the history is %+v (%v), want that the digest has changed", list, err)
		}

		registry.Takes = time.Hour
		spec.Name = "slow"
		begun := time.Now()
		slow := c.submit(c.nodes[0], spec)
		if took := time.Since(begun); slow.Digest != "" || took > 4*time.Second {
			t.Errorf("the registry hangs: got the digest %q after %s, want none after 3 s", slow.Digest, took)
		}
		c.settle(30*time.Second, c.nodes...)
		runs("the registry hangs", "app:latest")
	})
}

// After a restart of all agents the nodes still know the earlier versions of jobs.
func TestClusterKeepsGenerations(t *testing.T) {
	inCluster(t, 2, eightCPUs, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		restart := func() {
			t.Helper()
			for _, n := range c.nodes {
				n.stop()
			}
			c.restartAll()
			c.settle(time.Minute, c.nodes...)
		}
		spec := service("web", 1)
		for _, secret := range []string{"one", "two", "three", "four", "five"} {
			spec.Env = map[string]string{"SECRET": secret}
			c.put(c.nodes[0], spec, api.WriteOptions{})
			c.settle(time.Minute, c.nodes...)
		}
		want, err := c.nodes[1].agent.History(ctx, "web")
		if err != nil || len(want) != 5 {
			t.Fatalf("the history is %+v, %v, want 5 generations", want, err)
		}
		files := func() []string {
			all, err := filepath.Glob(filepath.Join(c.dir, "*", "generations", "*"))
			testkit.Must(t, err)
			return all
		}
		restart()
		for _, n := range c.nodes {
			got, err := n.agent.History(ctx, "web")
			if err != nil || !slices.EqualFunc(got, want, func(a, b api.Generation) bool {
				return a.ETag == b.ETag && a.Time.Equal(b.Time) && a.Writer == b.Writer && slices.Equal(a.Changed, b.Changed)
			}) {
				t.Errorf("%s knows %+v (%v) after a restart, want %+v", n.name, got, err, want)
			}
			old, err := n.agent.Generation(ctx, "web", "2")
			if err != nil || old.Env["SECRET"] != "two" {
				t.Errorf("generation 2 on %s is %+v, %v", n.name, old, err)
			}
		}

		// One file is damaged, and a crash has left half of another.
		damaged := filepath.Join(c.nodes[0].path, "generations")
		for name, content := range map[string]string{"web.json": `{"cluster":`, ".new-123": `{"SECRET"`} {
			testkit.Must(t, os.WriteFile(filepath.Join(damaged, name), []byte(content), 0o600))
		}
		restart()
		if got, err := c.nodes[0].agent.History(ctx, "web"); err != nil || len(got) != 2 {
			t.Errorf("after damage there are %+v (%v), want the two generations that the table has", got, err)
		}
		if got := files(); len(got) != 1 {
			t.Errorf("there are the files %q, want only that of the other node", got)
		}

		c.remove(c.nodes[0], "web")
		c.settle(time.Minute, c.nodes...)
		if got := files(); len(got) > 0 {
			t.Errorf("the job is removed, and there are still %q", got)
		}
		c.put(c.nodes[0], service("web", 1), api.WriteOptions{})
		c.put(c.nodes[0], service("web", 2), api.WriteOptions{})
		c.settle(time.Minute, c.nodes...)
		for _, path := range files() {
			if b, err := os.ReadFile(path); err != nil || strings.Contains(string(b), "SECRET") {
				t.Errorf("%s has %s (%v), want nothing of the removed job", path, b, err)
			}
		}
	})
}
