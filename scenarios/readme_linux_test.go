package scenarios_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestReadme runs the README's quick start and the examples on a host that has Docker and orch. The program tiny stands in for nginx.
func TestReadme(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)

	blocks := readmeBlocks(t, "Quick start", 11)
	build, agents, listNodes, submit := blocks[0], commandsIn(t, blocks[1], 2), blocks[2], blocks[3]
	jobFile, apply := blocks[4], blocks[5]
	kill, showRepair, cleanUp, submitProcess, experiment := blocks[6], blocks[7], blocks[8], blocks[9], blocks[10]
	start, join := strings.TrimSpace(agents[0]), strings.TrimSpace(agents[1])
	says(t, "the first command", build, "make build") // the Makefile has run it for this test

	host := newNetwork(t).machine("laptop", "192.168.1.9/24")
	haveImage(t, host.Host(), "tiny:1")
	host.haveStandIn("nginx:1.27", "site 80")
	for _, name := range []string{"site.yaml", "nightly.yaml", "power-cut.yaml", "web.yaml"} {
		host.must("mkdir -p ~/scenarios/examples && cat >~/scenarios/examples/"+name, testkit.Read(t, "examples/"+name))
	}

	// The README has these two commands run in terminals of their own.
	host.begin(ctx, start)
	host.prints(ctx, "orch nodes", 1, " ready ")
	must(t, host.shell(ctx, join).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")

	host.replay(ctx, listNodes)
	host.replay(ctx, submit)
	says(t, "orch ps", host.types(ctx, "orch ps").stdout, " n1    running ", " n2    running ")
	host.must("orch status")

	// The README's bids are from another cluster, so only their columns can be compared.
	explain := exchangesOf(readmeBlocks(t, "How it works", 2)[1])[0]
	if got := host.types(ctx, explain.command).stdout; firstMissing(explain.shown[:1], got) != "" {
		t.Errorf("%s: got\n%swant the columns %q", explain.command, got, explain.shown[0])
	}

	if example := testkit.Read(t, "examples/web.yaml"); jobFile != example {
		t.Errorf("got the job file\n%swant that of the example:\n%s", jobFile, example)
	}
	host.must("cd && " + apply)
	host.shows(ctx, "orch inspect web", `"LOG_LEVEL": ?"info"`)

	// A process with the command line of another cluster's agent has to survive the kill.
	const bystander = "orch join 127.0.0.1 --name n2 --data-dir /srv/orch-n2 --ports 7090"
	const listAgents = "pgrep -af '^orch join'"
	must(t, host.shell(ctx, `exec bash -c 'exec -a "`+bystander+`" sleep infinity'`).Start())
	host.prints(ctx, listAgents, 1, bystander)

	host.must(kill)
	host.prints(ctx, "orch ps", 2, " n1    running ")
	host.replay(ctx, showRepair)
	says(t, "the surviving agents", host.types(ctx, listAgents).stdout, bystander)

	must(t, host.shell(ctx, join).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")
	host.prints(ctx, "docker ps --filter label=orch.job=web", 2, "nginx:1.27")

	// The killed node's container has exited. It is a second attempt, because the job file has replaced the first ones.
	host.prints(ctx, "docker ps --all --filter 'name=orch-web-[01]-2-' --filter status=exited", 1, "nginx:1.27")

	deployExamples(ctx, host)

	host.must(cleanUp)
	if code := host.ends(engineTime); code != 0 {
		t.Errorf("the first node exited with %d, want 0", code)
	}
	left := host.types(ctx, "docker ps --all --quiet; docker network ls --quiet --filter name=orch")
	if left.stdout != "" {
		t.Errorf("after the cleanup: got the containers and networks\n%swant none", left.stdout)
	}

	// The variant without Docker begins with new data directories.
	const drivers = " --drivers process"
	host.must("rm -r ~/orch-n1 ~/orch-n2")
	host.begin(ctx, start+drivers)
	host.prints(ctx, "orch nodes", 1, " ready ")
	must(t, host.shell(ctx, join+drivers).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")
	host.must(submitProcess)
	host.prints(ctx, "orch ps", 2, " running ")
	host.must("orch wait web && orch status")
	host.must(kill)
	host.prints(ctx, "orch ps", 2, " n1    running ")
	must(t, host.shell(ctx, join+drivers).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")
	host.must(cleanUp)
	host.ends(engineTime)

	// The test is root already. It runs the experiment only once, which is too few runs for the README's confidence interval.
	run := exchangesOf(experiment)[0]
	result := host.types(ctx, "cd && "+strings.TrimPrefix(run.command, "sudo ")+" --repeat 1")
	repaired := regexp.MustCompile(`repaired +1 +[\d.]+ m?s`).MatchString(result.stdout)
	if result.code != 0 || !repaired || firstMissing(run.shown[:1], result.stdout) != "" {
		t.Errorf("the experiment: got exit code %d and\n%swant 0, the README's columns and a repair time", result.code, result.stdout)
	}
}

// readmeBlocks returns the code blocks of a section of the README.
func readmeBlocks(t *testing.T, heading string, want int) (texts []string) {
	t.Helper()
	_, section, _ := strings.Cut(testkit.Read(t, "../README.md"), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range blocksOf(section) {
		texts = append(texts, block.text)
	}

	if len(texts) != want {
		t.Fatalf("got %d blocks under %q, want %d", len(texts), heading, want)
	}
	return texts
}

// deployExamples runs the commands in the comments of the example Compose files. The program tiny stands in for WordPress and MariaDB.
func deployExamples(ctx context.Context, host *machine) {
	t := host.t
	host.haveStandIn("wordpress:6", "site 80")
	host.haveStandIn("mariadb:11", "listen 3306")
	host.must("cd && mkdir bin && cp /bin/busybox bin/date && tar c bin | docker import - busybox:1.37")

	commandsOf := func(file string, want int) []string {
		var commands []string
		for line := range strings.Lines(testkit.Read(t, "examples/"+file)) {
			if command, ok := strings.CutPrefix(line, "#   "); ok {
				commands = append(commands, "cd ~/scenarios/examples && "+strings.TrimSpace(command))
			}
		}
		if len(commands) != want {
			t.Fatalf("%s: got the commands %q, want %d", file, commands, want)
		}
		return commands
	}

	site := commandsOf("site.yaml", 2)
	deploy, remove := site[0], site[1]
	host.must(deploy + " --pull never")
	host.shows(ctx, "curl -s 127.0.0.1:8000", "site-web")
	host.shows(ctx, "orch exec site-web /tiny get db:3306", "hello")
	host.must(remove)

	nightly := commandsOf("nightly.yaml", 4)
	deploy, runNow, logs, remove := nightly[0], nightly[1], nightly[2], nightly[3]
	host.must(deploy + " --pull never")
	host.must(runNow)
	host.shows(ctx, logs, `Report for \d{4}-`)
	host.must(remove)
}

// haveStandIn makes an image in which the program tiny takes the given steps.
func (m *machine) haveStandIn(image, steps string) {
	m.t.Helper()
	m.must(fmt.Sprintf("docker create --name base tiny:1 %s && docker commit base %s && docker rm base", steps, image))
}

// replay runs the commands of a console block, and checks that they print the lines that the block shows. Either node may win an
// auction, so n1 and n2 count as equal, as do all sign-in codes.
func (m *machine) replay(ctx context.Context, console string) {
	m.t.Helper()
	signInCode := regexp.MustCompile(`#orch-code-\w+`)
	normalize := func(text string) string {
		return strings.ReplaceAll(signInCode.ReplaceAllString(text, "#CODE"), "n2", "n1")
	}
	for _, e := range exchangesOf(console) {
		if command, inBackground := strings.CutSuffix(e.command, " &"); inBackground {
			must(m.t, m.shell(ctx, command).Start())
			continue
		}

		for i, line := range e.shown {
			e.shown[i] = normalize(line)
		}

		got := m.types(ctx, e.command)
		missing := firstMissing(e.shown, normalize(got.stdout))
		if got.code != 0 || missing != "" {
			m.t.Errorf("%s: got exit code %d and\n%swant 0 and the lines %q", e.command, got.code, got.stdout, e.shown)
		}
	}
}
