package process_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/process"
)

// ownCluster returns the name of a cluster that no other test uses.
func ownCluster() string { return "siblings" + time.Now().Format("150405.000000000") }

// siblingSpec returns a task of the node "dead".
func siblingSpec(cluster string, command ...string) runtime.Spec {
	return runtime.Spec{
		Labels: runtime.Labels{
			Cluster: cluster, Job: "web", Incarnation: 7, Slot: 2, Epoch: 3,
			Node: "dead", Boot: "b", LockFile: "/some/lock", TemplateHash: "h",
		},
		Command: command,
	}
}

// A driver finds another node's task by its environment, though its directory is elsewhere,
// and kills all of its processes. Its own tasks and those of other clusters are no
// siblings.
func TestSiblings(t *testing.T) {
	cluster := ownCluster()
	dead, living, stranger := openFor(t, t.TempDir(), cluster,
		"dead"), openFor(t, t.TempDir(), cluster, "living"), openFor(t, t.TempDir(), cluster+"x", "living")
	spec := siblingSpec(cluster, "/bin/sh", "-c", "sleep 300 & env -i sleep 300 & echo $! >pid; sleep 300")
	c := start(t, dead, spec)
	stripped := pidFile(t, filepath.Join(dead.Dir(), c.ID, "work", "pid"))

	for name, d := range map[string]*process.Driver{"its own node": dead, "another cluster": stranger} {
		got, err := d.Siblings(t.Context())
		if err != nil || len(got) != 0 {
			t.Errorf("siblings seen by %s = %v, %v, want none", name, got, err)
		}
	}
	got, err := living.Siblings(t.Context())
	if err != nil || len(got) != 1 {
		t.Fatalf("siblings = %v, %v, want one", got, err)
	}
	l, want := got[0].Labels, spec.Labels
	if l.Task() != want.Task() || l.Incarnation != want.Incarnation ||
		l.Node != want.Node || l.LockFile != want.LockFile || l.Boot != want.Boot {
		t.Errorf("labels = %+v, want %+v", l, want)
	}
	if err := stranger.Reap(t.Context(), got[0]); err == nil {
		t.Error("a driver of another cluster reaped it")
	}
	testkit.Must(t, living.Reap(t.Context(), got[0]))
	if got, err := living.Siblings(t.Context()); err != nil || len(got) != 0 {
		t.Errorf("siblings after reaping = %v, %v, want none", got, err)
	}
	testkit.Await(t, "its process without an environment has ended", func() bool { return !alive(t, stripped) })
}

// Anybody can start a process with the variables of a task. That must not end any other
// process.
func TestForgedVariables(t *testing.T) {
	cluster := ownCluster()
	dead, living := openFor(t, t.TempDir(), cluster, "dead"), openFor(t, t.TempDir(), cluster, "living")
	victim := start(t, dead, siblingSpec(cluster, "sleep", "300"))
	dir := filepath.Join(dead.Dir(), victim.ID)
	marks := func(dir string) []string {
		return []string{
			"ORCH_CLUSTER=" + cluster, "ORCH_NODE=dead", "ORCH_BOOT=b", "ORCH_LOCK=/some/lock", "ORCH_JOB=gone", "ORCH_LIFE=7",
			"ORCH_INDEX=2", "ORCH_EPOCH=3", "ORCH_TASK=gone.2", "ORCH_DIR=" + dir, "ORCH_TEMPLATE_HASH=h",
		}
	}
	const nobody = 65534
	whole := marks("/nowhere/gone.7.2.3")
	for _, c := range []struct {
		name string
		user int
		env  []string
		want int // siblings beside the victim
	}{
		{"all marks", os.Geteuid(), whole, 1},
		{"another user's", os.Geteuid() + 1, whole, 0},
		{"a directory of another task", os.Geteuid(), marks(dir), 0},
		{"a mark is missing", os.Geteuid(), whole[:len(whole)-1], 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			forged := exec.Command("sleep", "300")
			forged.Env = c.env
			if c.user != os.Geteuid() {
				testkit.NeedOtherUsers(t)
				forged.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(c.user), Gid: nobody}}
			}
			testkit.Must(t, forged.Start())
			defer func() { _, _ = forged.Process.Kill(), forged.Wait() }()
			got, err := living.Siblings(t.Context())
			if err != nil || len(got) != 1+c.want {
				t.Errorf("siblings = %+v, %v, want %d", got, err, 1+c.want)
			}
		})
	}
	lie := victim
	lie.ID, lie.Labels.Job = dir, "gone"
	if err := living.Reap(t.Context(), lie); err != nil {
		t.Errorf("reap: %v", err)
	}
	if !alive(t, victim.PID) {
		t.Error("a task was ended because of marks that are not its own")
	}
}
