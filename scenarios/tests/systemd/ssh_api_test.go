package systemd_test

import (
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// TestAPIOverSSH uses a node from a laptop that reaches only its sshd.
func TestAPIOverSSH(t *testing.T) {
	rig.ParallelLong(t)
	program, err := rig.OrchBinary()
	must(t, err)
	n := systemdtest.New(t)
	first, laptop := n.Boot(t, "first")[0], n.Laptop
	laptop.Copy(t, program, "/usr/local/bin/orch")
	fails := func(line string, code int, words ...string) {
		t.Helper()
		got := laptop.Run(t, line)
		if got.Code != code {
			t.Errorf("%s: got %s, want the exit code %d", line, got, code)
		}
		rig.Says(t, line, got.Stderr, words...)
	}
	const root = "ORCH_API=ssh://root@first orch "

	fails(root+"ps", 7, "orch install root@first")

	// An old agent is refused, and so is its upgrade.
	first.Copy(t, releasetest.V09.Binary(t), "/usr/local/bin/orch")
	first.Must(t, "orch systemd > /etc/systemd/system/orch.service && systemctl start orch")
	first.Await(t, "orch nodes", "ready")
	const installed = agentProcess + " && cksum /usr/local/bin/*"
	before := first.Must(t, installed)
	fails(root+"ps", 4, "0.9.0", "stop all agents")
	fails("orch upgrade root@first", 4, "0.9.0", "stop all agents")
	if got := first.Must(t, installed); got != before {
		t.Errorf("after the refused upgrade: got\n%s\nwant as before\n%s", got, before)
	}
	first.Must(t, "systemctl stop orch && rm /usr/local/bin/orch && rmdir /etc/orch") // an existing directory keeps its mode

	first.Copy(t, program, "/usr/local/bin/orch")
	fails(root+"ps", 7, "connected over SSH, but the agent is not responding")
	fails("ORCH_API=ssh://stranger@first orch ps", 7, "Permission denied")

	rig.HaveImage(t, first.DockerHost(), "tiny:1")
	first.Must(t, "orch systemd > /etc/systemd/system/orch.service && systemctl daemon-reload && systemctl start orch")
	laptop.Await(t, root+"status; true", `1 ready(?s:.*)the cluster is open`) // the old agent has created it
	laptop.Must(t, root+"network isolate --yes")
	laptop.Await(t, root+"status", `1 ready(?s:.*)Nothing needs attention`)

	laptop.Write(t, "/root/shop/site.conf", "from the laptop\n")
	laptop.Write(t, "/root/shop/compose.yaml",
		`services: {web: {image: "tiny:1", command: [cat, /site.conf, sleep], volumes: ["./site.conf:/site.conf:ro"]}}`)
	laptop.Must(t, "cd shop && "+root+"deploy")
	laptop.Await(t, "ORCH_API=ssh://stranger@first,ssh://admin@first orch logs shop-web", "from the laptop")
	rig.Says(t, "exec", laptop.Must(t, "echo through ssh | "+root+"exec -i shop-web /tiny copy"), "through ssh")
	laptop.Write(t, "/root/data/compose.yaml", `services: {db: {image: "tiny:1", command: [sleep], volumes: ["./data:/data"]}}`)
	fails("cd data && "+root+"deploy", 2, "is a different host")

	// An account without sudo needs a token, and has only its role.
	const guest = "ORCH_API=ssh://guest@first orch "
	deployer := "ORCH_TOKEN=" + laptop.Must(t, root+"api-token create ci --role deploy --project blog") + " "
	laptop.Must(t, deployer+guest+"jobs")
	fails(deployer+guest+"rm shop-web", 8, "is limited to blog")
	fails(guest+"rm shop-web", 8, "the API token is missing")
	rig.Says(t, "the mode of /etc/orch", first.Must(t, "stat -c %a /etc/orch"), "700")

	first.Must(t, "echo 'echo Welcome' > /root/.bashrc")
	laptop.Must(t, root+"cluster backup here.orch && ssh root@first orch cluster backup - > piped.orch")
	fails(root+"cluster restore here.orch", 2, "only on the local host")
	for _, file := range []string{"here", "piped"} {
		rig.Says(t, "the restore", laptop.Must(t, "orch cluster restore --data-dir /root/"+file+" "+file+".orch"), "1 job, all stopped")
	}

	ui := laptop.Command(t.Context(), root+"ui > /root/ui")
	must(t, ui.Start())
	t.Cleanup(func() { _ = ui.Wait() }) // it is killed
	laptop.Await(t, `grep http ui && curl -fsS "$(cat ui)v1/jobs"`, "shop-web")

	first.Must(t, "mkdir -p /etc/orch && echo ORCH_API="+first.Addr+":7070 >> /etc/orch/env && systemctl restart orch")
	laptop.Await(t, "ORCH_API=ssh://admin@first orch jobs", "shop-web") // by sudo, since the API now wants a token from others
	token := laptop.Must(t, root+"api-token create viewer --role read")
	fails("ORCH_TOKEN="+token+" "+root+"rm shop-web", 8, "has the role read")
	fails(root+"token", 1, "ssh root@first orch token")
}
