package docker_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A copied is a lab in which each node has an engine of its own. The task db.0 has the volume data, and all other nodes have
// copies. The test writes in place of the task.
type copied struct {
	*lab.Lab
	t       *testing.T
	ctx     context.Context
	engines map[string]*dockertest.Second // by the name of the node
}

// startCopied starts the lab, and the task on its first node, with these files.
func startCopied(t *testing.T, nodes int, cfg lab.Config, every time.Duration, files map[string]string) *copied {
	t.Helper()
	c := &copied{t: t, engines: map[string]*dockertest.Second{}}
	cfg.Engines = map[string]string{}
	for i := range nodes {
		name := fmt.Sprint("n", i+1)
		c.engines[name] = secondEngine(t, dockertest.SecondConfig{})
		cfg.Engines[name] = c.engines[name].Host()
	}
	c.ctx, c.Lab = rig.StartDocker(t, nodes, cfg)
	primary := c.Nodes()[0]
	_, err := primary.Service().CreateVolume(c.ctx, api.VolumeCreation{Name: "data"})
	must(t, err)
	c.write(primary, files)
	db := rig.Boxes(t, "db", 1)
	db.Volumes = []api.Volume{{Type: "volume", Source: "data", Target: "/data"}}
	db.Copies, db.CopyEvery = nodes-1, api.Duration(every)
	db.MaxParallel = 1 // releases before format 7 refuse the default
	rig.Place(c.ctx, t, c.Lab, primary, db, rig.EngineTime)
	return c
}

// dir returns where a node has the files of a volume.
func (c *copied) dir(n *lab.Node, volume string) string {
	c.t.Helper()
	v, err := c.engines[n.Name].Client().VolumeInspect(c.ctx, volume)
	must(c.t, err)
	return v.Mountpoint
}

// files returns the contents of the files of a volume, by name.
func (c *copied) files(n *lab.Node, volume string) map[string]string {
	c.t.Helper()
	dir, out := c.dir(n, volume), map[string]string{}
	all, err := os.ReadDir(dir)
	must(c.t, err)
	for _, file := range all {
		out[file.Name()] = testkit.Read(c.t, filepath.Join(dir, file.Name()))
	}
	return out
}

// write gives the volume these files and no others. It leaves alone those that are so already.
func (c *copied) write(primary *lab.Node, files map[string]string) {
	c.t.Helper()
	dir, before := c.dir(primary, "data"), c.files(primary, "data")
	for name, content := range files {
		if before[name] != content {
			testkit.Write(c.t, filepath.Join(dir, name), content)
		}
		delete(before, name)
	}
	for name := range before {
		must(c.t, os.Remove(filepath.Join(dir, name)))
	}
}

// has checks the files of a volume.
func (c *copied) has(n *lab.Node, volume string, want map[string]string) {
	c.t.Helper()
	if got := c.files(n, volume); !maps.Equal(got, want) {
		c.t.Errorf("volume %s on %s has %.30q, want %.30q", volume, n.Name, got, want)
	}
}

// awaitCopies waits until all copies show the present, and returns a moment that none is older than.
func (c *copied) awaitCopies() time.Time {
	c.t.Helper()
	since := time.Now()
	rig.Eventually(c.ctx, c.t, "all copies are up to date", 2*rig.EngineTime, func(ctx context.Context) error {
		all, err := c.Nodes()[0].Service().Volume(ctx, "data")
		current := 0
		for _, v := range all {
			if v.Copy && v.Shows != nil && v.Shows.After(since) {
				current++
			}
		}
		if err == nil && current < len(c.Nodes())-1 {
			err = fmt.Errorf("there are %+v", all)
		}
		return err
	})
	return time.Now()
}

// TestDockerUpgradeWithCopies upgrades nodes that have copies with a history, and checks that each earlier moment can still be restored.
// Nodes of the latest release are upgraded one by one: copies go on in both directions, and a task moves to an old node. For earlier
// releases, all agents stop.
func TestDockerUpgradeWithCopies(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range []releasetest.Release{releasetest.V03, releasetest.V09, releasetest.Latest} {
		t.Run(release.Version, func(t *testing.T) { upgradeWithCopies(t, release) })
	}
}

// TestDockerUpgradeFromOtherReleases repeats TestDockerUpgradeWithCopies and TestAnonymousVolumesAfterUpgrade for the releases that they
// leave out.
func TestDockerUpgradeFromOtherReleases(t *testing.T) {
	needStoresFlag(t)
	t.Parallel() // its subtests take turns
	for _, release := range releasetest.Between(releasetest.V03) {
		if release != releasetest.V09 {
			t.Run("copies of "+release.Version, func(t *testing.T) { upgradeWithCopies(t, release) })
		}
	}
	for _, release := range releasetest.Between(releasetest.V05) {
		t.Run("anonymous volumes of "+release.Version, func(t *testing.T) { upgradeWithAnonymousVolumes(t, release) })
	}
}

func upgradeWithCopies(t *testing.T, release releasetest.Release) {
	idle := rig.ParallelLong(t)
	binary := release.Binary(t)
	var upgraded sync.Map
	version := func(n int) map[string]string { // one file stays, one changes, and one comes and goes
		return map[string]string{"large": strings.Repeat("stays ", 1<<19),
			"changes": fmt.Sprint("version ", n), fmt.Sprint("only-", n): "is deleted"}
	}
	c := startCopied(t, 3, lab.Config{BinaryOf: func(node string) string {
		if _, is := upgraded.Load(node); is {
			return ""
		}
		return binary
	}}, 10*time.Second, version(0))
	n1, n2, n3 := c.Nodes()[0], c.Nodes()[1], c.Nodes()[2]
	types := rig.Typist(c.ctx, t, c.Lab, n2)
	idle()
	moments := []time.Time{c.awaitCopies()} // of each version
	next := func(primary *lab.Node) {
		t.Helper()
		c.write(primary, version(len(moments)))
		moments = append(moments, c.awaitCopies())
	}
	upgrade := func(together ...*lab.Node) {
		t.Helper()
		for _, n := range together {
			must(t, c.Terminate(c.ctx, n))
			upgraded.Store(n.Name, true)
		}
		rig.BringBack(c.ctx, t, c.Lab, together...)
	}
	restores := func(n *lab.Node) {
		t.Helper()
		for i, at := range moments {
			name := fmt.Sprintf("%s-%d-of-%d", n.Name, i, len(moments))
			if _, err := n.Service().CreateVolume(c.ctx, api.VolumeCreation{Name: name, Node: n.Name, From: "data", At: &at}); err != nil {
				t.Errorf("%s cannot restore version %d of %d: %v", n.Name, i, len(moments), err)
				continue
			}
			c.has(n, name, version(i))
		}
	}
	next(n1)

	isRolling := release == releasetest.Latest
	if isRolling {
		upgrade(n2)
		restores(n2)
		next(n1) // from the old release to the new one
		upgrade(n1)
	} else {
		upgrade(n1, n2, n3)
		restores(n2)
	}

	next(n1)
	restores(n3)
	types(0, "volume", "verify", "data")
	types(0, "move", "db.0", n3.Name)
	c.has(n3, "data", version(len(moments)-1))
	next(n3)

	if isRolling {
		upgrade(n3)
	}
	restores(n2)
	types(0, "volume", "verify", "data")
}

// TestDockerDeletedDataAcrossReleases checks that a deleted volume and the snapshots that a move has saved can be restored after an upgrade
// from the latest release, and after a downgrade to it.
func TestDockerDeletedDataAcrossReleases(t *testing.T) {
	t.Parallel() // its subtests take turns

	// To the lab, an empty path means this build.
	t.Run("upgrade", func(t *testing.T) { restoreWithOtherBinary(t, releasetest.Latest.Binary(t), "") })
	t.Run("downgrade", func(t *testing.T) { restoreWithOtherBinary(t, "", releasetest.Latest.Binary(t)) })
}

// restoreWithOtherBinary deletes data on nodes that run one binary, and restores it after they have switched to another.
func restoreWithOtherBinary(t *testing.T, before, after string) {
	idle := rig.ParallelLong(t)
	var switched atomic.Bool
	first, second := map[string]string{"rows": "first"}, map[string]string{"rows": "second"}
	c := startCopied(t, 2, lab.Config{BinaryOf: func(string) string {
		if switched.Load() {
			return after
		}
		return before
	}}, 10*time.Second, first)
	n1, n2 := c.Nodes()[0], c.Nodes()[1]
	types := rig.Typist(c.ctx, t, c.Lab, n1)
	idle()

	// The only copy becomes the primary, so the move saves its snapshots.
	firstCopiedAt := c.awaitCopies()
	c.write(n1, second)
	c.awaitCopies()
	types(0, "move", "db.0", n2.Name)

	types(0, "volume", "create", "notes", "--node", n1.Name)
	testkit.Write(t, filepath.Join(c.dir(n1, "notes"), "note"), "deleted by mistake")
	types(0, "volume", "rm", "notes")
	volume := c.awaitDeleted("notes", api.DeletedKindVolume)
	snapshots := c.awaitDeleted("data", api.DeletedKindSnapshots)

	switched.Store(true)
	for _, n := range c.Nodes() {
		must(t, c.Terminate(c.ctx, n))
		rig.BringBack(c.ctx, t, c.Lab, n)
	}

	for _, want := range []api.DeletedVolume{volume, snapshots} {
		got := c.awaitDeleted(want.Volume, want.Kind)
		sameSnapshots := slices.EqualFunc(got.Snapshots, want.Snapshots, time.Time.Equal)
		sameExpiry := got.ExpiresAt.Sub(want.ExpiresAt).Abs() < time.Hour // the time without an agent does not count
		if got.Name != want.Name || !got.DeletedAt.Equal(want.DeletedAt) || !sameSnapshots || !sameExpiry {
			t.Errorf("got the deleted data %+v, want %+v", got, want)
		}
	}

	types(0, "volume", "restore", volume.Name, "--as", "notes")
	c.has(n1, "notes", map[string]string{"note": "deleted by mistake"})
	_, err := n2.Service().CreateVolume(c.ctx, api.VolumeCreation{Name: "earlier", From: snapshots.Name, At: &firstCopiedAt})
	must(t, err)
	c.has(n2, "earlier", first)
	c.has(n2, "data", second)
}

// awaitDeleted waits until a node lists deleted data of a volume with the given kind, and returns it.
func (c *copied) awaitDeleted(volume, kind string) (found api.DeletedVolume) {
	c.t.Helper()
	rig.Eventually(c.ctx, c.t, "a node keeps deleted data of "+volume, rig.EngineTime, func(ctx context.Context) error {
		all, err := c.Nodes()[0].Service().DeletedVolumes(ctx)
		if err != nil {
			return err
		}

		at := slices.IndexFunc(all.Volumes, func(v api.DeletedVolume) bool { return v.Volume == volume && v.Kind == kind })
		if at < 0 {
			return fmt.Errorf("got %+v, want the kind %s", all, kind)
		}
		found = all.Volumes[at]
		return nil
	})
	return found
}
