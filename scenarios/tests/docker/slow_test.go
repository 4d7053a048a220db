package docker_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/scenarios/lab"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// TestDockerSlowPrograms has programs that need time, beside each other, and one that ruins its data:
//
//   - migrates changes its data for as long as 20 checks take, and 5 failures in a row would make it unhealthy.
//   - rare is checked every ten minutes, and has to answer before that, also after a crash.
//   - late listens more than half a minute after its start. It has no check, and answers all through an update.
//   - breaks has a new version that changes the data and then crashes. The old one refuses them.
func TestDockerSlowPrograms(t *testing.T) {
	rig.ParallelLong(t)
	ctx, lab := rig.StartDocker(t, 1, lab.Config{})
	node := lab.Nodes()[0]
	types := rig.Typist(ctx, t, lab, node)
	port := node.Base + 3 // the next ones are free too
	server := func(name string, steps ...string) (job api.Job, address string) {
		job = ownNetwork(rig.Boxes(t, name, 1, append(steps, "listen", "80")...))
		job.Ports = []api.Port{{Published: port, Target: 80, Protocol: "tcp", Mode: api.PortIngress}}
		job.Update.Monitor, job.Restart.Attempts = new(api.Duration(time.Second)), 1
		address = net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		port++
		return job, address
	}
	data := func(job api.Job) []api.Volume {
		return []api.Volume{{Type: "volume", Source: strings.ToLower(filepath.Base(lab.Dir())) + "-" + job.Name, Target: "/data"}}
	}
	migrates, migratesAt := server("migrates", "count", "/data/starts")
	migrates.Volumes = data(migrates)
	migrates.Healthcheck = api.Healthcheck{Test: []string{"CMD", "/tiny", "get", "127.0.0.1:80"},
		Interval: api.Duration(400 * time.Millisecond), Retries: 5}
	rare, rareAt := server("rare")
	rare.Healthcheck = api.Healthcheck{Test: migrates.Healthcheck.Test, Interval: api.Duration(10 * time.Minute)}
	late, lateAt := server("late")
	breaks, breaksAt := server("breaks", "without", "/data/new")
	breaks.Volumes = data(breaks)
	breaks.Update.Monitor = new(api.Duration(time.Minute)) // a busy engine may tell of the crash more than a second later
	for _, job := range []api.Job{migrates, rare, late, breaks} {
		rig.Submit(ctx, t, node, job)
	}
	for _, at := range []string{migratesAt, rareAt, lateAt, breaksAt} {
		answers(ctx, t, at)
	}

	types(0, "update", "-d", "migrates", "--", "count", "/data/starts", "wait", "8s", "listen", "80")
	types(0, "update", "-d", "breaks", "--", "touch", "/data/new", "exit", "1")
	must(t, lab.Engine().ContainerKill(ctx, rig.TaskAt(ctx, t, node, "rare.0").ContainerID, "SIGKILL"))
	visits, end := context.WithCancel(ctx)
	missed := make(chan error, 1)
	go func() { missed <- visit(visits, lateAt) }()
	types(0, "update", "late", "--", "wait", "35s", "listen", "80")
	end()
	if err := <-missed; err != nil {
		t.Errorf("late during its update: %v", err)
	}

	rig.AwaitTask(ctx, t, node, "rare.0", rig.EngineTime, func(now api.Task) bool { return now.State == api.Running && now.Restarts == 1 })
	answers(ctx, t, rareAt)
	// long before its engine checks it
	rig.AwaitTask(ctx, t, node, "rare.0", rig.EngineTime, func(now api.Task) bool { return now.Health == "healthy" })
	rig.AwaitTask(ctx, t, node, "migrates.0", rig.EngineTime, func(now api.Task) bool {
		return now.Health == "healthy" && now.Epoch == 2 && now.RecentRestarts == 0
	})
	answers(ctx, t, migratesAt)
	rig.Says(t, "migrates", types(0, "logs", "migrates").Stdout, "run 2")
	rig.AwaitTask(ctx, t, node, "breaks.0", rig.EngineTime, func(now api.Task) bool {
		return now.State == api.Failed && strings.Contains(now.Reason,
			"version 2 also failed, so the task stays down until you update the job or run: orch restart breaks")
	})
	rig.Says(t, "breaks", types(0, "logs", "breaks").Stdout, "refuses /data/new")
	types(0, "rm", "--volumes", "migrates", "rare", "late", "breaks")
	rig.AwaitNoVolume(ctx, t, lab.Engine(), migrates.Volumes[0].Source)
	rig.AwaitNoVolume(ctx, t, lab.Engine(), breaks.Volumes[0].Source)
}

// answers waits until a server of tiny answers.
func answers(ctx context.Context, t *testing.T, address string) {
	t.Helper()
	rig.Eventually(ctx, t, address+" answers", rig.EngineTime, func(ctx context.Context) error { return ask(ctx, address) })
}

// visit asks a server until ctx ends. It returns an error if there was no answer once.
func visit(ctx context.Context, address string) error {
	for asked, goesOn := 0, true; goesOn; asked++ {
		if err := ask(context.WithoutCancel(ctx), address); err != nil {
			return fmt.Errorf("after %d answers: %w", asked, err)
		}
		goesOn = lab.Pause(ctx, 20*time.Millisecond) == nil
	}
	return nil
}

// ask connects once, and reads the answer.
func ask(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	if text, err := io.ReadAll(conn); string(text) != "hello\n" {
		return errors.Join(fmt.Errorf("it says %q", text), err)
	}
	return nil
}
