package docker_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestReadme runs the README's quick start and the examples on a host that has Docker and orch. The program tiny stands in for nginx.
func TestReadme(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)

	blocks := readmeBlocks(t, "Quick start", 11)
	build, agents, listNodes, submit := blocks[0], rig.CommandsIn(t, blocks[1], 2), blocks[2], blocks[3]
	composeFile, deploy := blocks[4], blocks[5]
	kill, showRepair, cleanUp, withoutDocker, experiment := blocks[6], blocks[7], blocks[8], blocks[9], blocks[10]
	start, join := strings.TrimSpace(agents[0]), strings.TrimSpace(agents[1])
	rig.Says(t, "the first command", build, "make build") // the Makefile has run it for this test

	host := rig.NewNetwork(t).Machine("laptop", "192.168.1.9/24")
	rig.HaveImage(t, host.Host(), "tiny:1")
	haveStandIn(host, "nginx:1.27", "site 80")
	for _, name := range []string{"site.yaml", "nightly.yaml", "power-cut.yaml"} {
		host.Must("mkdir -p ~/scenarios/examples && cat >~/scenarios/examples/"+name, testkit.Read(t, "../../examples/"+name))
	}

	// The README has these two commands run in terminals of their own.
	host.Begin(ctx, start)
	prints(host, ctx, "orch nodes", 1, " ready ")
	must(t, host.Shell(ctx, join).Start())
	prints(host, ctx, "orch nodes", 2, " ready ")

	replay(host, ctx, listNodes)
	replay(host, ctx, submit)
	rig.Says(t, "orch ps", host.Types(ctx, "orch ps").Stdout, " n1    running ", " n2    running ")

	host.Must("mkdir ~/shop && cat >~/shop/compose.yaml", composeFile)
	replay(host, ctx, strings.ReplaceAll(deploy, "$ ", "$ cd ~/shop && "))
	host.Must("orch status")

	// A process with the command line of another cluster's agent has to survive the kill.
	const bystander = "orch join 127.0.0.1 --name n2 --data-dir /srv/orch-n2 --ports 7090"
	const listAgents = "pgrep -af '^orch join'"
	must(t, host.Shell(ctx, `exec bash -c 'exec -a "`+bystander+`" sleep infinity'`).Start())
	prints(host, ctx, listAgents, 1, bystander)

	host.Must(kill)
	prints(host, ctx, "orch ps", 4, " n1    running ")
	replay(host, ctx, showRepair)
	host.Shows(ctx, "curl -s 127.0.0.1:8080", "shop-web")
	rig.Says(t, "the surviving agents", host.Types(ctx, listAgents).Stdout, bystander)

	must(t, host.Shell(ctx, join).Start())
	prints(host, ctx, "orch nodes", 2, " ready ")
	prints(host, ctx, "docker ps --filter label=orch.job=hello", 2, "nginx:1.27")

	// The killed node's container has exited.
	prints(host, ctx, "docker ps --all --filter 'name=orch-hello-[01]-1-' --filter status=exited", 1, "nginx:1.27")

	deployExamples(ctx, host)

	host.Must("set -e\n" + cleanUp)
	if code := ends(host, rig.EngineTime); code != 0 {
		t.Errorf("the first node exited with %d, want 0", code)
	}
	left := host.Types(ctx, "docker ps --all --quiet; docker network ls --quiet --filter name=orch")
	if left.Stdout != "" {
		t.Errorf("after the cleanup: got the containers and networks\n%swant none", left.Stdout)
	}

	// The variant without Docker begins with new data directories.
	commands := rig.CommandsIn(t, withoutDocker, 4)
	start, join = strings.TrimSpace(commands[0]), strings.TrimSpace(commands[1])
	submitProcess := commands[2] + commands[3]
	host.Must("rm -r ~/orch-n1 ~/orch-n2")
	host.Begin(ctx, start)
	prints(host, ctx, "orch nodes", 1, " ready ")
	must(t, host.Shell(ctx, join).Start())
	prints(host, ctx, "orch nodes", 2, " ready ")
	host.Must(submitProcess)
	prints(host, ctx, "orch ps", 2, " running ")
	host.Must("orch wait hello && orch status")
	host.Must(kill)
	prints(host, ctx, "orch ps", 2, " n1    running ")
	must(t, host.Shell(ctx, join).Start())
	prints(host, ctx, "orch nodes", 2, " ready ")
	host.Must(strings.Replace(cleanUp, " shop-web", "", 1))
	ends(host, rig.EngineTime)

	// The test is root already, and runs the experiment only once.
	result := host.Types(ctx, "cd && "+strings.TrimSpace(strings.TrimPrefix(experiment, "sudo "))+" --repeat 1")
	repaired := regexp.MustCompile(`repaired +1 +[\d.]+ m?s`).MatchString(result.Stdout)
	if result.Code != 0 || !repaired {
		t.Errorf("the experiment: got exit code %d and\n%swant 0 and a repair time", result.Code, result.Stdout)
	}
}

// readmeBlocks returns the code blocks of a section of the README.
func readmeBlocks(t *testing.T, heading string, want int) (texts []string) {
	t.Helper()
	_, section, _ := strings.Cut(testkit.Read(t, "../../../README.md"), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range rig.BlocksOf(section) {
		texts = append(texts, block.Text)
	}

	if len(texts) != want {
		t.Fatalf("got %d blocks under %q, want %d", len(texts), heading, want)
	}
	return texts
}

// deployExamples runs the commands in the comments of the example Compose files. The program tiny stands in for WordPress and MariaDB.
func deployExamples(ctx context.Context, host *rig.Machine) {
	t := host.T
	haveStandIn(host, "wordpress:6", "site 80")
	haveStandIn(host, "mariadb:11", "listen 3306")
	host.Must("cd && mkdir bin && cp /bin/busybox bin/date && tar c bin | docker import - busybox:1.37")

	commandsOf := func(file string, want int) []string {
		var commands []string
		for line := range strings.Lines(testkit.Read(t, "../../examples/"+file)) {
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
	host.Must(deploy + " --pull never")
	host.Shows(ctx, "curl -s 127.0.0.1:8000", "site-web")
	host.Shows(ctx, "orch exec site-web /tiny get db:3306", "hello")
	host.Must(remove)

	nightly := commandsOf("nightly.yaml", 4)
	deploy, runNow, logs, remove := nightly[0], nightly[1], nightly[2], nightly[3]
	host.Must(deploy + " --pull never")
	host.Must(runNow)
	host.Shows(ctx, logs, `Report for \d{4}-`)
	host.Must(remove)
}

// haveStandIn makes an image in which the program tiny takes the given steps.
func haveStandIn(m *rig.Machine, image, steps string) {
	m.T.Helper()
	m.Must(fmt.Sprintf("docker create --name base tiny:1 %s && docker commit base %s && docker rm base", steps, image))
}

// replay runs the commands of a console block, and checks that they print the lines that the block shows. Either node may win an
// auction, so n1 and n2 count as equal, as do all sign-in codes.
func replay(m *rig.Machine, ctx context.Context, console string) {
	m.T.Helper()
	signInCode := regexp.MustCompile(`#orch-code-\w+`)
	normalize := func(text string) string {
		return strings.ReplaceAll(signInCode.ReplaceAllString(text, "#CODE"), "n2", "n1")
	}
	for _, e := range rig.ExchangesOf(console) {
		if command, inBackground := strings.CutSuffix(e.Command, " &"); inBackground {
			must(m.T, m.Shell(ctx, command).Start())
			continue
		}

		for i, line := range e.Shown {
			e.Shown[i] = normalize(line)
		}

		got := m.Types(ctx, e.Command)
		missing := rig.FirstMissing(e.Shown, normalize(got.Stdout))
		if got.Code != 0 || missing != "" {
			m.T.Errorf("%s: got exit code %d and\n%swant 0 and the lines %q", e.Command, got.Code, got.Stdout, e.Shown)
		}
	}
}
