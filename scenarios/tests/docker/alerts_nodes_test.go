package docker_test

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerAlertsOfMachine has another program take a port on one machine, fills the disk of its engine, and stops that engine.
func TestDockerAlertsOfMachine(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 3*rig.Patience)
	all := machines(t, 2)
	m1, m2 := all[0], all[1]
	dataRoot := strings.TrimSpace(m2.Types(ctx, "docker info --format '{{.DockerRootDir}}'").Stdout)
	m2.Stop()
	m2.Must("mount -t tmpfs -o size=512m engine " + dataRoot) // the agent's data directory stays on the machine's disk
	m2.Start()
	rig.HaveImage(t, m2.Host(), "tiny:1")
	m1.Agent(ctx, "orch start")
	m2.Agent(ctx, "orch start")
	mustJoin(m2, ctx, m1, "192.0.2.1")
	user := rig.Onlooker{T: t, Get: func(ctx context.Context) ([]byte, error) {
		return m1.Shell(ctx, "orch status -o json || [ $? = 6 ]").Output() // 6 says that there are alerts
	}, Shell: m1.Shell}
	user.Awaits(ctx)

	m2.Must("docker run -d --name other --stop-timeout 0 -p 8080:80 tiny:1 sleep")
	m1.Must("orch run --name web --pull never --constraint node.name==m1 --ingress 8080:80 tiny:1 who 80")
	rig.Says(t, "the command", user.Follows(ctx, api.AlertPortClosed, 0, "node m2", "job web", "port 8080"), "8080 on m2", "ss -ltnp")
	m2.Must("docker rm -f other")
	user.Awaits(ctx)

	m1.Must("orch volume create big --node m2")
	m2.FillDisk(20 << 20)
	rig.Says(t, "the command", user.Follows(ctx, api.AlertDiskLow, 0, "Docker's disk on node m2", dataRoot, "of 512MiB"), "big")
	m2.FreeDisk()
	user.Awaits(ctx)

	m2.Stop()
	rig.Says(t, "the command", user.Follows(ctx, api.AlertEngineDown, 0, "Docker on node m2", "systemctl"), "there is no docker engine at")
	m2.Start()
	user.Awaits(ctx)
}
