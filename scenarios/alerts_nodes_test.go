package scenarios_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
)

// Each test here causes an alert about a node, sees it on another node, types the command that it names, and sees it end. A wrong clock
// cannot be had on one machine: TestClusterAlertOfClock in package peer has whole nodes with one.

// An onlooker asks one node for its alerts, and types commands there.
type onlooker struct {
	t     *testing.T
	get   func(context.Context) ([]byte, error) // the body of GET /v1/alerts
	shell func(ctx context.Context, line string) *exec.Cmd
}

func onlookerAt(t *testing.T, n *lab.Node) onlooker {
	t.Helper()
	binary, err := orchBinary()
	must(t, err)
	return onlooker{t, func(ctx context.Context) ([]byte, error) { return n.Raw(ctx, "/v1/alerts") },
		func(ctx context.Context, line string) *exec.Cmd {
			cmd := exec.CommandContext(ctx, "sh", "-c", `orch() { "$0" "$@"; }; `+line, binary)
			cmd.Env = []string{"ORCH_API=" + n.APIAddr()}
			return cmd
		}}
}

// awaits waits until the node has just alerts of these kinds, and returns them.
func (o onlooker) awaits(ctx context.Context, kinds ...api.AlertKind) (all []api.Alert) {
	o.t.Helper()
	eventually(ctx, o.t, fmt.Sprint("the alerts are ", kinds), patience, func(ctx context.Context) error {
		body, err := o.get(ctx)
		if err != nil {
			return err
		}
		all = nil
		err = json.Unmarshal(body, &all)
		if err != nil || !slices.EqualFunc(all, kinds, func(a api.Alert, k api.AlertKind) bool { return a.Kind == k }) {
			return fmt.Errorf("got %s", body)
		}
		return nil
	})
	return all
}

// follows waits until the node has one alert, which has to be of that kind and say the words. It types the alert's command, and returns
// what that prints.
func (o onlooker) follows(ctx context.Context, kind api.AlertKind, code int, words ...string) string {
	o.t.Helper()
	a := o.awaits(ctx, kind)[0]
	says(o.t, "the alert", a.Message, words...)
	cmd := o.shell(ctx, a.Command)
	out, err := cmd.CombinedOutput()
	o.t.Logf("%s: %s\n$ %s\n%s", a.ID, a.Message, a.Command, out)
	if cmd.ProcessState.ExitCode() != code {
		o.t.Errorf("%s: %v, want exit code %d", a.Command, err, code)
	}
	return string(out)
}

func TestAlertsOfDiskAndDeadNode(t *testing.T) {
	parallel(t)
	ctx, l := diskLab(t, 3)
	n1, n3 := l.Nodes()[0], l.Nodes()[2]
	user := onlookerAt(t, n1)
	user.awaits(ctx)

	must(t, l.FillDisk(n3, ownDisk/16))
	user.follows(ctx, api.AlertDiskLow, 0, "the disk of node n3 is nearly full")
	must(t, l.FreeDisk(n3))
	user.awaits(ctx)

	jobs := []string{"a", "b", "c", "d"}
	for _, name := range jobs {
		place(ctx, t, l, n1, onlyOn(n3, sleeper(name, 2)), patience)
	}
	must(t, l.KillHost(ctx, n3))
	says(t, "the command", user.follows(ctx, api.AlertNodeAway, 0, "node n3", "8 tasks"), "a.0", "d.1", "n3 failed")
	for _, name := range jobs {
		remove(ctx, t, n1, name)
	}
	eventually(ctx, t, "no task waits", patience, func(ctx context.Context) error {
		if a := user.awaits(ctx, api.AlertNodeAway)[0]; !strings.Contains(a.Message, "no tasks are waiting") {
			return fmt.Errorf("it says %q", a.Message)
		}
		return nil
	})
	user.follows(ctx, api.AlertNodeAway, 0, "check its power and network")
	typist(ctx, t, l, n1)(0, "node", "rm", n3.Name)
	user.awaits(ctx)
	onlookerAt(t, l.Nodes()[1]).awaits(ctx)
}

// A firewall is between two nodes, and a third one sees both.
func TestAlertOfBrokenLink(t *testing.T) {
	idle := parallelLong(t)
	needNetwork(t)
	_, l := startLab(t, 3, lab.Config{Network: true})

	// The alert takes 90 s if only one end reports the link, and a repaired link is probed every 45 s.
	ctx := deadline(t, 3*patience)
	user := onlookerAt(t, l.Nodes()[0])
	user.awaits(ctx)
	must(t, l.Cut(ctx, &lab.Cut{From: l.Nodes()[1:2], To: l.Nodes()[2:], BothWays: true, Loss: lab.Refusal}))
	idle()
	says(t, "the command", user.follows(ctx, api.AlertNodeCutOff, 0, "n2", "n3", "no connection"),
		l.Nodes()[1].GossipAddr(), l.Nodes()[2].GossipAddr())
	must(t, l.Mend(ctx))
	user.awaits(ctx)
}

// TestAlertsOfVersionsAndTwin has a node of the latest release. In place of waiting for a day, it moves back the
// time that one node has stored.
func TestAlertsOfVersionsAndTwin(t *testing.T) {
	parallelLong(t)
	released := releasetest.Latest.Binary(t)
	var upgraded atomic.Bool
	ctx, l := startLab(t, 3, lab.Config{BinaryOf: func(node string) string {
		if node == "n3" && !upgraded.Load() {
			return released
		}
		return ""
	}})
	n2, n3 := l.Nodes()[1], l.Nodes()[2]
	user, file := onlookerAt(t, l.Nodes()[0]), filepath.Join(n2.DataDir, "versions.vary")
	eventually(ctx, t, "n2 has noted that the versions differ", patience, func(context.Context) error {
		_, err := os.Stat(file)
		return err
	})
	user.awaits(ctx)
	must(t, l.Terminate(ctx, n2))
	testkit.Write(t, file, time.Now().Add(-25*time.Hour).Format(time.RFC3339))
	copied := filepath.Join(t.TempDir(), "data")
	must(t, os.CopyFS(copied, os.DirFS(n2.DataDir)))
	bringBack(ctx, t, l, n2)
	says(t, "the command", user.follows(ctx, api.AlertVersionsVary, 0, " on n3", " on n1, n2"), "VERSION", "n3")
	must(t, l.Terminate(ctx, n3))
	upgraded.Store(true)
	bringBack(ctx, t, l, n3)
	user.awaits(ctx)

	base, claim, err := lab.ClaimBlock(n3.Base + 100)
	must(t, err)
	defer claim.Close()
	binary, err := orchBinary()
	must(t, err)
	twin := exec.Command(binary, "start", "--data-dir", copied, "--ports", strconv.Itoa(base), "--bind", "127.0.0.1",
		"--advertise", "127.0.0.1", "--drivers", "process", "--profile", "fast")
	start(t, twin)
	at := fmt.Sprint("127.0.0.1:", base+1)
	says(t, "the command", user.follows(ctx, api.AlertNodeTwin, 0, "node n2", at), "the host at "+at, "stop its agent")
	must(t, twin.Process.Signal(os.Interrupt))
	user.awaits(ctx)
}

// TestDockerAlertsOfMachine has another program take a port on one machine, fills the disk of its engine, and stops that engine.
func TestDockerAlertsOfMachine(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	all := machines(t, 2)
	m1, m2 := all[0], all[1]
	dataRoot := strings.TrimSpace(m2.types(ctx, "docker info --format '{{.DockerRootDir}}'").stdout)
	m2.Stop()
	m2.must("mount -t tmpfs -o size=512m engine " + dataRoot) // the agent's data directory stays on the machine's disk
	m2.Start()
	haveImage(t, m2.Host(), "tiny:1")
	m1.agent(ctx, "orch start")
	m2.agent(ctx, "orch start")
	m2.mustJoin(ctx, m1, "192.0.2.1")
	user := onlooker{t, func(ctx context.Context) ([]byte, error) {
		return m1.shell(ctx, "orch status -o json || [ $? = 6 ]").Output() // 6 says that there are alerts
	}, m1.shell}
	user.awaits(ctx)

	m2.must("docker run -d --name other --stop-timeout 0 -p 8080:80 tiny:1 sleep")
	m1.must("orch run --name web --pull never --constraint node.name==m1 --ingress 8080:80 tiny:1 who 80")
	says(t, "the command", user.follows(ctx, api.AlertPortClosed, 0, "node m2", "job web", "port 8080"), "8080 on m2", "ss -ltnp")
	m2.must("docker rm -f other")
	user.awaits(ctx)

	m1.must("orch volume create big --node m2")
	m2.FillDisk(20 << 20)
	says(t, "the command", user.follows(ctx, api.AlertDiskLow, 0, "Docker's disk on node m2", dataRoot, "of 512MiB"), "big")
	m2.FreeDisk()
	user.awaits(ctx)

	m2.Stop()
	says(t, "the command", user.follows(ctx, api.AlertEngineDown, 0, "Docker on node m2", "systemctl"), "there is no docker engine at")
	m2.Start()
	user.awaits(ctx)
}
