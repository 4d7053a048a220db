package docker_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// dbLine runs a task that adds a line to a file in the volume data at each start, and prints how many the file has.
const dbLine = "orch run --name db --pull never -v data:/data %s tiny:1 count /data/starts sleep"

// machines makes machines m1, m2 and so on in one network, each with the image tiny:1.
func machines(t *testing.T, count int) (all []*rig.Machine) {
	t.Helper()
	net := rig.NewNetwork(t)
	for i := 1; i <= count; i++ {
		m := net.Machine(fmt.Sprint("m", i), fmt.Sprintf("192.0.2.%d/24", i))
		rig.HaveImage(t, m.Host(), "tiny:1")
		all = append(all, m)
	}
	return all
}

// cloneOf gives m the disk of another machine as it is now, and starts its engine on that. m has no agent.
func cloneOf(m *rig.Machine, ctx context.Context, original *rig.Machine) {
	m.T.Helper()
	m.Stop()
	original.Freeze() // as a snapshot shows one moment
	defer original.Thaw()
	dir := func(of *rig.Machine) string { return filepath.Dir(strings.TrimPrefix(of.Host(), "unix://")) }
	const script = `rm -rf "$1/data" "$1/lib/orch" && cp -a "$0/data" "$1/data" && cp -a "$0/lib/." "$1/lib"`
	if out, err := exec.CommandContext(ctx, "sh", "-c", script, dir(original), dir(m)).CombinedOutput(); err != nil {
		m.T.Fatalf("clone %s: %v\n%s", original.Name, err, out)
	}
	m.Start()
}

// stopAgent ends the agent as systemctl stop does.
func stopAgent(m *rig.Machine) {
	m.T.Helper()
	m.Must("kill -TERM $(cat /run/agent)")
	ends(m, rig.EngineTime)
}

// join has the running agent of m join the cluster of peer, and returns what the command says.
func join(m *rig.Machine, ctx context.Context, peer *rig.Machine, addr string) rig.Outcome {
	m.T.Helper()
	return m.Types(ctx, "orch join "+addr+" --token-file -", peer.Types(ctx, "orch token").Stdout)
}

func mustJoin(m *rig.Machine, ctx context.Context, peer *rig.Machine, addr string) {
	m.T.Helper()
	if s := join(m, ctx, peer, addr); s.Code != 0 {
		m.T.Fatalf("%s joins %s: exit code %d\n%s", m.Name, peer.Name, s.Code, s.Stderr)
	}
}

// warns repeats a command line until its standard error or output has the text.
func warns(m *rig.Machine, ctx context.Context, line, text string) {
	m.T.Helper()
	eventually(m, ctx, line, func(s rig.Outcome) error {
		if !strings.Contains(s.Stdout+s.Stderr, text) {
			return fmt.Errorf("it does not say %q:\n%s%s", text, s.Stdout, s.Stderr)
		}
		return nil
	})
}

// hasStarted waits until the running task of db says that it was started so often on its volume.
func hasStarted(m *rig.Machine, ctx context.Context, times int) {
	m.T.Helper()
	prints(m, ctx, "orch ps db", 1, "running")
	eventually(m, ctx, "orch logs db.0", func(s rig.Outcome) error {
		if got := strings.Fields(s.Stdout); len(got) == 0 || got[len(got)-1] != fmt.Sprint(times) {
			return fmt.Errorf("got %q, want %d starts", s.Stdout, times)
		}
		return nil
	})
}

const runningDB = "docker ps --filter label=orch.job=db --format '{{.State}}'"

// TestDockerLoneTableDamaged zeroes the head of the table of a lone machine, and later all of it. It follows the advice each time.
func TestDockerLoneTableDamaged(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	m := machines(t, 1)[0]
	m.Agent(ctx, "orch start")
	m.Must(fmt.Sprintf(dbLine, ""))
	m.Must("orch run --name old --pull never tiny:1 sleep")
	m.Must("orch secret create password -", "hunter2")
	stopAgent(m)
	m.Must("dd if=/dev/zero of=/var/lib/orch/table.db bs=8k count=1 conv=notrunc && cp /var/lib/orch/table.db /var/lib/damaged")
	m.Agent(ctx, "orch start")
	warns(m, ctx, "orch ps", "Then delete /var/lib/orch/table.lost")
	hasStarted(m, ctx, 1)
	prints(m, ctx, "orch secret ls", 1, "password")
	m.Must("rm /var/lib/orch/table.lost && orch check")
	stopAgent(m)

	m.Must("dd if=/dev/zero of=/var/lib/orch/table.db bs=1M count=1 conv=notrunc")
	for range 2 {
		m.Agent(ctx, "orch start")
		for _, line := range []string{"orch ps", "orch jobs", "orch nodes", "orch volume ls", "orch check --wait 1s"} {
			warns(m, ctx, line, "Then delete /var/lib/orch/table.lost")
		}
		prints(m, ctx, runningDB, 1, "running")
		m.Must("cmp /var/lib/damaged $(ls /var/lib/orch/table.db.damaged-* | head -n 1)")
		stopAgent(m)
	}
	m.Agent(ctx, "orch start")
	m.Must(fmt.Sprintf(dbLine, ""))
	hasStarted(m, ctx, 2)
	prints(m, ctx, "docker ps --filter label=orch.job=old", 1, "orch-old")
	m.Must("rm /var/lib/orch/table.lost")
	idle()
	rig.Eventually(ctx, t, "the container of the unknown job goes", 2*rig.EngineTime, func(ctx context.Context) error {
		return rig.Lines(m.Types(ctx, "docker ps -a --filter label=orch.job=old").Stdout, 0, "orch-old")
	})
	m.Must("orch check")
}

// TestDockerAllTablesDamaged damages the tables of two machines. The job that is created again finds its volume, and not the copy.
func TestDockerAllTablesDamaged(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	all := machines(t, 2)
	m1, m2 := all[0], all[1]
	m1.Agent(ctx, "orch start")
	m2.Agent(ctx, "orch start")
	mustJoin(m2, ctx, m1, "192.0.2.1")
	m1.Must("orch volume create data --node m2")
	m1.Must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	prints(m1, ctx, "orch volume ls", 1, "s old")
	for _, m := range all {
		stopAgent(m)
		m.Must("dd if=/dev/zero of=/var/lib/orch/table.db bs=8k count=1 conv=notrunc")
	}
	m1.Begin(ctx, "orch start")
	warns(m1, ctx, "orch nodes -o wide", "waiting for another node to restore it")
	m2.Agent(ctx, "orch start")
	warns(m1, ctx, "orch ps", "the cluster state of node m2 was damaged or lost")
	prints(m1, ctx, "orch nodes", 2, "ready")

	// The task does not start on the copy, and finds its data although that node is cordoned.
	m1.Must("orch node cordon m2")
	m1.Must(fmt.Sprintf(dbLine, "-d --constraint node.hostname==m1"))
	warns(m1, ctx, "orch explain db.0", "which may be on another node")
	m1.Must("orch update db -d --constraint node.hostname==m2")
	hasStarted(m1, ctx, 2)
	prints(m2, ctx, runningDB, 1, "running")
}

// TestDockerCloneOfMember boots a clone of a machine with a database, whose engine starts that again. The clone is then made a
// node of its own, as the advice says.
func TestDockerCloneOfMember(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	all := machines(t, 3)
	m1, original, clone := all[0], all[1], all[2]
	m1.Agent(ctx, "orch start")
	original.Agent(ctx, "orch start")
	mustJoin(original, ctx, m1, "192.0.2.1")
	m1.Must("orch volume create data --node m2")
	m1.Must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	prints(m1, ctx, "orch volume ls", 1, "s old")
	original.Must("docker update --restart always $(docker ps -q --filter label=orch.job=db)")
	cloneOf(clone, ctx, original)
	prints(clone, ctx, runningDB, 1, "running")

	clone.Begin(ctx, "orch start --name m2")
	warns(clone, ctx, "orch nodes", "move /var/lib/orch elsewhere")
	prints(clone, ctx, runningDB, 0, "running")
	const named = "the host at 192.0.2.3:7071 is a clone of node m2"
	for _, m := range []*rig.Machine{m1, original} {
		for _, line := range []string{"orch nodes", "orch check --wait 1s", "orch events --filter type=alarm.clone"} {
			warns(m, ctx, line, named)
		}
	}
	if s := join(clone, ctx, m1, "192.0.2.1"); s.Code == 0 || !strings.Contains(s.Stderr, "move /var/lib/orch elsewhere") {
		t.Errorf("the clone joins: exit code %d, %q, want a failure with the steps", s.Code, s.Stderr)
	}
	stopAgent(original)
	stopAgent(clone)
	clone.Begin(ctx, "orch start --name m2")
	warns(clone, ctx, "orch nodes", "move /var/lib/orch elsewhere")
	original.Agent(ctx, "orch start")
	warns(m1, ctx, "orch nodes", named)
	hasStarted(m1, ctx, 1)
	prints(clone, ctx, runningDB, 0, "running")

	stopAgent(clone)
	clone.Must("mv /var/lib/orch /var/lib/orch.cloned")
	clone.Agent(ctx, "orch start")
	mustJoin(clone, ctx, m1, "192.0.2.1")
	prints(m1, ctx, "orch volume ls", 1, "m3")
	m1.Must("orch restart db")
	hasStarted(m1, ctx, 2)
	prints(original, ctx, runningDB, 1, "running")
	m1.Must("orch run --name web --pull never --constraint node.hostname==m3 tiny:1 sleep")
	m1.Must("orch check")
}

// TestDockerClonesOfTemplate makes two machines of a template on which orch has run, with and then without its data directory.
func TestDockerClonesOfTemplate(t *testing.T) {
	idle := rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	all := machines(t, 3)
	m1, m2, template := all[0], all[1], all[2]
	template.Agent(ctx, "orch start")
	stopAgent(template)
	for _, m := range []*rig.Machine{m1, m2} {
		cloneOf(m, ctx, template)
		m.Begin(ctx, "orch start --name "+m.Name)
		warns(m, ctx, "orch nodes -o wide", "whether the node is still running at 192.0.2.3:7071")
	}
	if s := join(m2, ctx, m1, "192.0.2.1"); s.Code == 0 || !strings.Contains(s.Stderr, "move /var/lib/orch elsewhere") {
		t.Fatalf("a clone joins the other: exit code %d, %q, want a failure with the steps", s.Code, s.Stdout+s.Stderr)
	}
	stopAgent(m2)
	m2.Must("mv /var/lib/orch /var/lib/orch.cloned")
	m2.Agent(ctx, "orch start")
	idle()
	rig.Eventually(ctx, t, "m1 has waited for the template", 2*rig.EngineTime, func(ctx context.Context) error {
		return rig.Lines(m1.Types(ctx, "orch nodes").Stdout, 1, "ready")
	})
	mustJoin(m2, ctx, m1, "192.0.2.1")
	m1.Must("orch volume create data --node m2")
	m1.Must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	prints(m1, ctx, "orch volume ls | grep m1", 1, "s old")
	prints(m1, ctx, "orch volume ls | grep -v copy", 1, "m2")
	for _, m := range all[:2] {
		prints(m, ctx, "docker volume ls", 0, "orch-probe")
	}

	id := "docker volume inspect orch-engine --format '{{.Labels}}'"
	want := m2.Types(ctx, id).Stdout
	shutdown(m2)
	m2.Start()
	m2.Agent(ctx, "orch start")
	hasStarted(m1, ctx, 2)
	if got := m2.Types(ctx, id).Stdout; got != want {
		t.Errorf("after a reboot the engine has the id %s, want %s", got, want)
	}
}

// TestDockerClonesOfThirdRelease has two clones of a template run the third release, which takes them for one engine, with a
// volume on each. After the upgrade each keeps its volume. A backup from before the upgrade then boots beside its original.
func TestDockerClonesOfThirdRelease(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	all := machines(t, 3)
	m1, m2, backup := all[0], all[1], all[2]
	upgradeM1, upgradeM2 := useRelease(m1, releasetest.V03), useRelease(m2, releasetest.V03)
	m1.Agent(ctx, "orch start")
	stopAgent(m1)
	cloneOf(m2, ctx, m1)
	m1.Agent(ctx, "orch start")
	m2.Must("rm -r /var/lib/orch")
	m2.Agent(ctx, "orch start")
	mustJoin(m2, ctx, m1, "192.0.2.1")
	prints(m1, ctx, "orch nodes --filter status=ready", 1, "192.0.2.2:7071")
	m1.Must("orch node cordon m1 && " + fmt.Sprintf(dbLine, "") + " && orch node resume m1")
	m1.Must("orch run --name files --pull never -v files:/data --constraint node.hostname==m1 tiny:1 sleep")
	cloneOf(backup, ctx, m2)

	stopAgent(m2)
	stopAgent(m1)
	upgradeM1()
	upgradeM2()
	startAgents(ctx, "orch start", m2, m1)
	prints(m1, ctx, "orch volume ls | grep m2", 1, "data")
	prints(m1, ctx, "orch volume ls | grep m1", 1, "files")
	prints(m1, ctx, "orch volume ls | grep -v VOLUME", 2, " m")
	warns(m2, ctx, "orch events --filter type=alarm.clone", "it keeps the volumes data")
	hasStarted(m1, ctx, 1)
	m1.Must("orch update db --copies 1 --copy-every 10s -e V=2")
	hasStarted(m1, ctx, 2)
	prints(m1, ctx, "orch volume ls | grep m1", 1, "s old")

	backup.Begin(ctx, "orch start --name m2")
	warns(backup, ctx, "orch nodes", "this host is a clone of node m2")
	prints(m1, ctx, "orch nodes --filter status=ready", 1, "192.0.2.2:7071")
	prints(m2, ctx, runningDB, 1, "running")
}
