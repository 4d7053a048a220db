package scenarios_test

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// dbLine runs a task that adds a line to a file in the volume data at each start, and prints how many the file has.
const dbLine = "orch run --name db --pull never -v data:/data %s tiny:1 count /data/starts sleep"

// machines makes machines m1, m2 and so on in one network, each with the image tiny:1.
func machines(t *testing.T, count int) (all []*machine) {
	t.Helper()
	net := newNetwork(t)
	for i := 1; i <= count; i++ {
		m := net.machine(fmt.Sprint("m", i), fmt.Sprintf("192.0.2.%d/24", i))
		haveImage(t, m.Host(), "tiny:1")
		all = append(all, m)
	}
	return all
}

// cloneOf gives m the disk of another machine as it is now, and starts its engine on that. m has no agent.
func (m *machine) cloneOf(ctx context.Context, original *machine) {
	m.t.Helper()
	m.Stop()
	original.Freeze() // as a snapshot shows one moment
	defer original.Thaw()
	dir := func(of *machine) string { return filepath.Dir(strings.TrimPrefix(of.Host(), "unix://")) }
	const script = `rm -rf "$1/data" "$1/lib/orch" && cp -a "$0/data" "$1/data" && cp -a "$0/lib/." "$1/lib"`
	if out, err := exec.CommandContext(ctx, "sh", "-c", script, dir(original), dir(m)).CombinedOutput(); err != nil {
		m.t.Fatalf("clone %s: %v\n%s", original.name, err, out)
	}
	m.Start()
}

// stopAgent ends the agent as systemctl stop does.
func (m *machine) stopAgent() {
	m.t.Helper()
	m.must("kill -TERM $(cat /run/agent)")
	m.ends(engineTime)
}

// join has the running agent of m join the cluster of peer, and returns what the command says.
func (m *machine) join(ctx context.Context, peer *machine, addr string) said {
	m.t.Helper()
	return m.types(ctx, "orch join "+addr+" --token-file -", peer.types(ctx, "orch token").stdout)
}

func (m *machine) mustJoin(ctx context.Context, peer *machine, addr string) {
	m.t.Helper()
	if s := m.join(ctx, peer, addr); s.code != 0 {
		m.t.Fatalf("%s joins %s: exit code %d\n%s", m.name, peer.name, s.code, s.stderr)
	}
}

// warns repeats a command line until its standard error or output has the text.
func (m *machine) warns(ctx context.Context, line, text string) {
	m.t.Helper()
	m.eventually(ctx, line, func(s said) error {
		if !strings.Contains(s.stdout+s.stderr, text) {
			return fmt.Errorf("it does not say %q:\n%s%s", text, s.stdout, s.stderr)
		}
		return nil
	})
}

// hasStarted waits until the running task of db says that it was started so often on its volume.
func (m *machine) hasStarted(ctx context.Context, times int) {
	m.t.Helper()
	m.prints(ctx, "orch ps db", 1, "running")
	m.eventually(ctx, "orch logs db.0", func(s said) error {
		if got := strings.Fields(s.stdout); len(got) == 0 || got[len(got)-1] != fmt.Sprint(times) {
			return fmt.Errorf("got %q, want %d starts", s.stdout, times)
		}
		return nil
	})
}

const runningDB = "docker ps --filter label=orch.job=db --format '{{.State}}'"

// TestDockerLoneTableDamaged zeroes the head of the table of a lone machine, and later all of it. It follows the advice each time.
func TestDockerLoneTableDamaged(t *testing.T) {
	idle := parallelLong(t)
	ctx := deadline(t, 3*patience)
	m := machines(t, 1)[0]
	m.agent(ctx, "orch start")
	m.must(fmt.Sprintf(dbLine, ""))
	m.must("orch run --name old --pull never tiny:1 sleep")
	m.must("orch secret create password -", "hunter2")
	m.stopAgent()
	m.must("dd if=/dev/zero of=/var/lib/orch/table.db bs=8k count=1 conv=notrunc && cp /var/lib/orch/table.db /var/lib/damaged")
	m.agent(ctx, "orch start")
	m.warns(ctx, "orch ps", "Then delete /var/lib/orch/table.lost")
	m.hasStarted(ctx, 1)
	m.prints(ctx, "orch secret ls", 1, "password")
	m.must("rm /var/lib/orch/table.lost && orch check")
	m.stopAgent()

	m.must("dd if=/dev/zero of=/var/lib/orch/table.db bs=1M count=1 conv=notrunc")
	for range 2 {
		m.agent(ctx, "orch start")
		for _, line := range []string{"orch ps", "orch jobs", "orch nodes", "orch volume ls", "orch check --wait 1s"} {
			m.warns(ctx, line, "Then delete /var/lib/orch/table.lost")
		}
		m.prints(ctx, runningDB, 1, "running")
		m.must("cmp /var/lib/damaged $(ls /var/lib/orch/table.db.damaged-* | head -n 1)")
		m.stopAgent()
	}
	m.agent(ctx, "orch start")
	m.must(fmt.Sprintf(dbLine, ""))
	m.hasStarted(ctx, 2)
	m.prints(ctx, "docker ps --filter label=orch.job=old", 1, "orch-old")
	m.must("rm /var/lib/orch/table.lost")
	idle()
	eventually(ctx, t, "the container of the unknown job goes", 2*engineTime, func(ctx context.Context) error {
		return lines(m.types(ctx, "docker ps -a --filter label=orch.job=old").stdout, 0, "orch-old")
	})
	m.must("orch check")
}

// TestDockerAllTablesDamaged damages the tables of two machines. The job that is created again finds its volume, and not the copy.
func TestDockerAllTablesDamaged(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	all := machines(t, 2)
	m1, m2 := all[0], all[1]
	m1.agent(ctx, "orch start")
	m2.agent(ctx, "orch start")
	m2.mustJoin(ctx, m1, "192.0.2.1")
	m1.must("orch volume create data --node m2")
	m1.must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	m1.prints(ctx, "orch volume ls", 1, "s old")
	for _, m := range all {
		m.stopAgent()
		m.must("dd if=/dev/zero of=/var/lib/orch/table.db bs=8k count=1 conv=notrunc")
	}
	m1.begin(ctx, "orch start")
	m1.warns(ctx, "orch nodes -o wide", "waiting for another node to restore it")
	m2.agent(ctx, "orch start")
	m1.warns(ctx, "orch ps", "the cluster state of node m2 was damaged or lost")
	m1.prints(ctx, "orch nodes", 2, "ready")

	// The task does not start on the copy, and finds its data although that node is cordoned.
	m1.must("orch node cordon m2")
	m1.must(fmt.Sprintf(dbLine, "-d --constraint node.hostname==m1"))
	m1.warns(ctx, "orch explain db.0", "which may be on another node")
	m1.must("orch update db -d --constraint node.hostname==m2")
	m1.hasStarted(ctx, 2)
	m2.prints(ctx, runningDB, 1, "running")
}

// TestDockerCloneOfMember boots a clone of a machine with a database, whose engine starts that again. The clone is then made a
// node of its own, as the advice says.
func TestDockerCloneOfMember(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	all := machines(t, 3)
	m1, original, clone := all[0], all[1], all[2]
	m1.agent(ctx, "orch start")
	original.agent(ctx, "orch start")
	original.mustJoin(ctx, m1, "192.0.2.1")
	m1.must("orch volume create data --node m2")
	m1.must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	m1.prints(ctx, "orch volume ls", 1, "s old")
	original.must("docker update --restart always $(docker ps -q --filter label=orch.job=db)")
	clone.cloneOf(ctx, original)
	clone.prints(ctx, runningDB, 1, "running")

	clone.begin(ctx, "orch start --name m2")
	clone.warns(ctx, "orch nodes", "move /var/lib/orch elsewhere")
	clone.prints(ctx, runningDB, 0, "running")
	const named = "the host at 192.0.2.3:7071 is a clone of node m2"
	for _, m := range []*machine{m1, original} {
		for _, line := range []string{"orch nodes", "orch check --wait 1s", "orch events --filter type=alarm.clone"} {
			m.warns(ctx, line, named)
		}
	}
	if s := clone.join(ctx, m1, "192.0.2.1"); s.code == 0 || !strings.Contains(s.stderr, "move /var/lib/orch elsewhere") {
		t.Errorf("the clone joins: exit code %d, %q, want a failure with the steps", s.code, s.stderr)
	}
	original.stopAgent()
	clone.stopAgent()
	clone.begin(ctx, "orch start --name m2")
	clone.warns(ctx, "orch nodes", "move /var/lib/orch elsewhere")
	original.agent(ctx, "orch start")
	m1.warns(ctx, "orch nodes", named)
	m1.hasStarted(ctx, 1)
	clone.prints(ctx, runningDB, 0, "running")

	clone.stopAgent()
	clone.must("mv /var/lib/orch /var/lib/orch.cloned")
	clone.agent(ctx, "orch start")
	clone.mustJoin(ctx, m1, "192.0.2.1")
	m1.prints(ctx, "orch volume ls", 1, "m3")
	m1.must("orch restart db")
	m1.hasStarted(ctx, 2)
	original.prints(ctx, runningDB, 1, "running")
	m1.must("orch run --name web --pull never --constraint node.hostname==m3 tiny:1 sleep")
	m1.must("orch check")
}

// TestDockerClonesOfTemplate makes two machines of a template on which orch has run, with and then without its data directory.
func TestDockerClonesOfTemplate(t *testing.T) {
	idle := parallelLong(t)
	ctx := deadline(t, 3*patience)
	all := machines(t, 3)
	m1, m2, template := all[0], all[1], all[2]
	template.agent(ctx, "orch start")
	template.stopAgent()
	for _, m := range []*machine{m1, m2} {
		m.cloneOf(ctx, template)
		m.begin(ctx, "orch start --name "+m.name)
		m.warns(ctx, "orch nodes -o wide", "whether the node is still running at 192.0.2.3:7071")
	}
	if s := m2.join(ctx, m1, "192.0.2.1"); s.code == 0 || !strings.Contains(s.stderr, "move /var/lib/orch elsewhere") {
		t.Fatalf("a clone joins the other: exit code %d, %q, want a failure with the steps", s.code, s.stdout+s.stderr)
	}
	m2.stopAgent()
	m2.must("mv /var/lib/orch /var/lib/orch.cloned")
	m2.agent(ctx, "orch start")
	idle()
	eventually(ctx, t, "m1 has waited for the template", 2*engineTime, func(ctx context.Context) error {
		return lines(m1.types(ctx, "orch nodes").stdout, 1, "ready")
	})
	m2.mustJoin(ctx, m1, "192.0.2.1")
	m1.must("orch volume create data --node m2")
	m1.must(fmt.Sprintf(dbLine, "--copies 1 --copy-every 10s"))
	m1.prints(ctx, "orch volume ls | grep m1", 1, "s old")
	m1.prints(ctx, "orch volume ls | grep -v copy", 1, "m2")
	for _, m := range all[:2] {
		m.prints(ctx, "docker volume ls", 0, "orch-probe")
	}

	id := "docker volume inspect orch-engine --format '{{.Labels}}'"
	want := m2.types(ctx, id).stdout
	m2.shutdown()
	m2.Start()
	m2.agent(ctx, "orch start")
	m1.hasStarted(ctx, 2)
	if got := m2.types(ctx, id).stdout; got != want {
		t.Errorf("after a reboot the engine has the id %s, want %s", got, want)
	}
}

// TestDockerClonesOfThirdRelease has two clones of a template run the third release, which takes them for one engine, with a
// volume on each. After the upgrade each keeps its volume. A backup from before the upgrade then boots beside its original.
func TestDockerClonesOfThirdRelease(t *testing.T) {
	parallelLong(t)
	ctx := deadline(t, 3*patience)
	all := machines(t, 3)
	m1, m2, backup := all[0], all[1], all[2]
	upgradeM1, upgradeM2 := m1.useRelease(releasetest.V03), m2.useRelease(releasetest.V03)
	m1.agent(ctx, "orch start")
	m1.stopAgent()
	m2.cloneOf(ctx, m1)
	m1.agent(ctx, "orch start")
	m2.must("rm -r /var/lib/orch")
	m2.agent(ctx, "orch start")
	m2.mustJoin(ctx, m1, "192.0.2.1")
	m1.prints(ctx, "orch nodes --filter status=ready", 1, "192.0.2.2:7071")
	m1.must("orch node cordon m1 && " + fmt.Sprintf(dbLine, "") + " && orch node resume m1")
	m1.must("orch run --name files --pull never -v files:/data --constraint node.hostname==m1 tiny:1 sleep")
	backup.cloneOf(ctx, m2)

	m2.stopAgent()
	m1.stopAgent()
	upgradeM1()
	upgradeM2()
	startAgents(ctx, "orch start", m2, m1)
	m1.prints(ctx, "orch volume ls | grep m2", 1, "data")
	m1.prints(ctx, "orch volume ls | grep m1", 1, "files")
	m1.prints(ctx, "orch volume ls | grep -v VOLUME", 2, " m")
	m2.warns(ctx, "orch events --filter type=alarm.clone", "it keeps the volumes data")
	m1.hasStarted(ctx, 1)
	m1.must("orch update db --copies 1 --copy-every 10s -e V=2")
	m1.hasStarted(ctx, 2)
	m1.prints(ctx, "orch volume ls | grep m1", 1, "s old")

	backup.begin(ctx, "orch start --name m2")
	backup.warns(ctx, "orch nodes", "this host is a clone of node m2")
	m1.prints(ctx, "orch nodes --filter status=ready", 1, "192.0.2.2:7071")
	m2.prints(ctx, runningDB, 1, "running")
}
