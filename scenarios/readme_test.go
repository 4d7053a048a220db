package scenarios_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

// TestReadme runs the README's quick start on a host that has Docker and orch. The program tiny stands in for nginx.
func TestReadme(t *testing.T) {
	parallel(t)
	ctx := deadline(t, 3*patience)
	var commands []string
	for _, b := range blocksOf(testkit.Read(t, "../README.md")) {
		if b.heading == "Quick start" {
			commands = append(commands, strings.ReplaceAll(b.text, "\\\n", ""))
		}
	}
	lines := commandsIn(t, strings.Join(commands, ""), 8)
	build, start, join := lines[0], lines[1], lines[2]
	submit, show, kill, showAgain := lines[3], lines[4], lines[5], lines[6]
	cleanUp := lines[7]
	says(t, "the first command", build, "make build") // the Makefile has run it for this test

	host := newNetwork(t).machine("laptop", "192.168.1.9/24")
	haveImage(t, host.Host(), "tiny:1")
	host.must(`docker commit -c 'CMD ["sleep"]' $(docker create --name base tiny:1) nginx:1.27 && docker rm base`)

	// The README has these two commands run in terminals of their own.
	host.begin(ctx, start)
	host.prints(ctx, "orch nodes", 1, " ready ")
	must(t, host.shell(ctx, join).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")

	says(t, "curl", host.types(ctx, submit).stdout, `"name":"web"`)
	says(t, "orch ps", host.types(ctx, show).stdout, " n1    running ", " n2    running ")

	// A process with the command line of another cluster's agent has to survive the kill.
	const bystander = "orch join 127.0.0.1 --name n2 --data-dir /srv/orch-n2 --ports 7090"
	const listAgents = "pgrep -af '^orch join'"
	must(t, host.shell(ctx, `exec bash -c 'exec -a "`+bystander+`" sleep infinity'`).Start())
	host.prints(ctx, listAgents, 1, bystander)

	host.must(kill)
	host.prints(ctx, showAgain, 2, " n1    running ")
	says(t, "the surviving agents", host.types(ctx, listAgents).stdout, bystander)

	must(t, host.shell(ctx, join).Start())
	host.prints(ctx, "orch nodes", 2, " ready ")
	host.prints(ctx, "docker ps --filter label=orch.job=web", 2, "nginx:1.27")
	host.prints(ctx, "docker ps --all --filter label=orch.job=web --filter status=exited", 1, "nginx:1.27")

	host.must(cleanUp)
	if code := host.ends(engineTime); code != 0 {
		t.Errorf("the first node exited with %d, want 0", code)
	}
	left := host.types(ctx, "docker ps --all --quiet; docker network ls --quiet --filter name=orch")
	if left.stdout != "" {
		t.Errorf("after the cleanup: got the containers and networks\n%swant none", left.stdout)
	}
}
