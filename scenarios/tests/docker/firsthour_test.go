package docker_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// A transcript has commands and their output, without what differs between runs.
type transcript struct{ strings.Builder }

// add adds a command line and its output.
func (tr *transcript) add(m *rig.Machine, line string, s rig.Outcome) {
	fmt.Fprintf(tr, "%s$ %s\n", m.Name, line)
	tr.WriteString(comparable(s.Stdout))
	for l := range strings.Lines(comparable(s.Stderr)) {
		tr.WriteString("! " + l)
	}
	if s.Code != 0 {
		fmt.Fprintf(tr, "[exit %d]\n", s.Code)
	}
}

// varies has the parts of an output that differ between runs, and what replaces them.
var varies = []struct {
	what *regexp.Regexp
	as   string
}{
	{regexp.MustCompile(`\b\d{4}-\d\d-\d\dT[\d:.]+Z?`), "TIME"},
	{regexp.MustCompile(`orch \d\S*`), "orch VERSION"},
	{regexp.MustCompile(`docker \d[\w.+]*`), "docker VERSION"},
	{regexp.MustCompile(`cluster [1-9A-Za-z]{8}\b`), "cluster ID"},
	{regexp.MustCompile(`\([1-9A-Za-z]{8}\)`), "(ID)"},
	{regexp.MustCompile(`\b\d+(\.\d+)? cpus, [\d.]+[KMG]iB`), "N cpus, M"},
	{regexp.MustCompile(`\b\d+(\.\d+)?(µs|ms|s|m|h)\b( ago)?|\bnow\b`), "AGO"},
	{regexp.MustCompile(` {2,}`), "  "},
}

// comparable replaces the parts of a text that vary.
func comparable(text string) string {
	for _, v := range varies {
		text = v.what.ReplaceAllString(text, v.as)
	}
	return text
}

// TestFirstHourWithDocker is the first hour of a person who knows Docker and has three machines:
// two with public addresses, and one at home that the others reach through a VPN.
func TestFirstHourWithDocker(t *testing.T) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 3*rig.Patience) // three new engines share the machine
	net := rig.NewNetwork(t)
	vps1 := net.Machine("vps1", "203.0.113.7/24", "100.64.0.3/24")
	vps2 := net.Machine("vps2", "198.51.100.20/24", "100.64.0.4/24")
	home := net.Machine("home", "192.168.1.9/24", "100.64.0.9/24")
	for _, m := range []*rig.Machine{vps1, vps2, home} {
		for _, tag := range []string{"nginx:1.27", "nginx:1.28"} { // instead of a pull, since there is no registry
			rig.HaveImage(t, m.Host(), tag)
		}
	}
	var tr transcript
	typed := func(m *rig.Machine, line string, code int) rig.Outcome {
		t.Helper()
		s := m.Types(ctx, line)
		if s.Code != code {
			t.Errorf("%s$ %s: exit code %d, want %d\n%s%s", m.Name, line, s.Code, code, s.Stdout, s.Stderr)
		}
		return s
	}
	kept := func(m *rig.Machine, line string, code int) { t.Helper(); tr.add(m, line, typed(m, line, code)) }

	// Three machines.
	vps1.Agent(ctx, "orch start")
	tr.add(vps1, "orch start", rig.Outcome{Stdout: vps1.Out.String()})
	token := typed(vps1, "orch token", 0).Stdout
	vps2.Agent(ctx, "orch join 203.0.113.7 --token-file -", token)
	home.Agent(ctx, "orch join 100.64.0.3 --token-file -", token)
	for _, m := range []*rig.Machine{vps1, vps2, home} {
		if said := m.Out.String() + m.Log.String(); strings.Contains(said, strings.TrimSpace(token)) {
			t.Errorf("the agent of %s prints the token", m.Name)
		}
	}
	prints(vps1, ctx, "orch nodes", 3, " ready ")

	// A job.
	const web = "orch run --name web --replicas 3 -p 80:80 -m 64MB nginx:1.27 listen 80"
	if s := typed(vps1, web, 0); s.Stdout != "web\n" {
		t.Errorf("%s printed %q, want the name alone", web, s.Stdout)
	}
	eventually(home, ctx, "orch ps", func(s rig.Outcome) error {
		return errors.Join(rig.Lines(s.Stdout, 3, " running "), rig.Lines(s.Stdout, 3, "80->80/tcp"), rig.Lines(s.Stdout, 3, "64MiB"))
	})
	for _, addr := range []string{"203.0.113.7", "100.64.0.4", "100.64.0.9"} {
		prints(vps1, ctx, "bash -c 'head -1 </dev/tcp/"+addr+"/80'", 1, "")
	}
	kept(vps1, "orch run --name web nginx:1.28", 4)
	kept(vps1, "orch start web", 2)
	rig.Says(t, "a task too many", typed(vps1, "orch scale web=4", 5).Stderr, "port 80/tcp is in use by") // everywhere

	// A machine reboots.
	if code := shutdown(vps2); code != 0 {
		t.Errorf("the agent of vps2 ended with %d at a shutdown, want 0", code)
	}
	prints(vps1, ctx, "orch nodes", 1, "restarting (")
	vps2.Start()
	vps2.Agent(ctx, "orch start")
	prints(vps1, ctx, "orch ps --filter state=running", 3, " running")
	typed(vps1, "orch scale web 3", 0)

	// The reasons, and the logs.
	rig.Says(t, "orch explain", typed(vps2, "orch explain web.0", 0).Stdout, "first placement") // the sheet may be gone with vps2's memory
	typed(vps2, "orch explain web", 0)
	typed(vps1, "orch logs web", 0)

	// Another version, and the end.
	typed(vps1, "orch update web --image nginx:1.28", 0)
	prints(vps1, ctx, "orch inspect web | grep -c nginx:1.28", 1, "")
	typed(vps1, "orch stop web", 0)
	prints(vps1, ctx, "docker ps -q --filter label=orch.cluster", 0, "")
	typed(vps1, "orch restart web", 0)
	typed(vps1, "orch rm web", 0)
	kept(vps1, "orch ps", 0)
	typed(home, "orch leave", 0)
	if code := ends(home, rig.EngineTime); code != 0 {
		t.Errorf("the agent of home ended with %d after orch leave, want 0", code)
	}
	kept(home, "docker ps --quiet --filter label=orch.cluster", 0)
	prints(vps1, ctx, "orch nodes", 2, " ready ")
	const golden = "testdata/firsthour-docker.golden"
	if got, want := tr.String(), testkit.Golden(t, golden, tr.String()); got != want {
		t.Errorf("what was typed and answered differs from %s (UPDATE_GOLDEN=1 writes it anew); got:\n%s\nwant:\n%s", golden, got, want)
	}
}
