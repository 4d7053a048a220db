package docker_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// refuses runs a command line that has to fail, and to say these words.
func refuses(m *rig.Machine, ctx context.Context, t *testing.T, line string, words ...string) {
	t.Helper()
	s := m.Types(ctx, line)
	if s.Code == 0 {
		t.Fatalf("%s$ %s: exit code 0, want a failure", m.Name, line)
	}
	rig.Says(t, line, s.Stderr, words...)
}

// checksumsOf is a command that prints a checksum of each file in the named volume, in its copy and in its history.
func checksumsOf(volume string) string {
	return "cd $(docker volume inspect -f '{{.Mountpoint}}' " + volume + ")/.. && find . -type f ! -name orch-follows | sort | xargs cksum"
}

// sharingFile has two services with one volume, which orch deploy creates before it starts them.
const sharingFile = `
services:
  one: {image: "tiny:1", pull_policy: never, command: [sleep], volumes: ["both:/data"]}
  two: {image: "tiny:1", pull_policy: never, command: [sleep], volumes: ["both:/data"]}
volumes:
  both:
`

// TestDockerRestore restores a backup beside the live cluster, on one of its machines. Then that cluster is lost, and a new one goes
// on with what lies on the old machines.
func TestDockerRestore(t *testing.T) {
	rig.Parallel(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	a, b := twoMachines(ctx, t, "--allow", "host-mounts")
	const run = "orch run -d --pull never --stop-timeout 1s --constraint node.hostname==a --name "
	a.Must(`cd /var/lib && mkdir files && printf 'open sesame\r\n' >passphrase && echo hunter2 | orch secret create password - &&
		docker commit -c 'VOLUME /data' $(docker create tiny:1 sleep) unnamed:1 && orch api-token create ci --role deploy --project shop`)
	const counts = " count /data/runs sleep"
	a.Must("orch run -d --pull never --stop-timeout 1s --name web --secret password tiny:1 cat /run/secrets/password sleep && " +
		"orch volume create data --node a && orch volume create mail --node a && " +
		"orch run -d --pull never --stop-timeout 1s --name db -v data:/data --copies 1 --copy-every 10s tiny:1" + counts + " && " +
		"orch run -d --pull never --stop-timeout 1s --name mail -v mail:/data --copies 1 --copy-every 10s tiny:1" + counts + " && " +
		run + "files -v /var/lib/files:/data tiny:1" + counts + " && " + run + "cache --autoscale max=2,cpu=1 unnamed:1" + counts + " && " +
		run + "tick --schedule '* * * * *' tiny:1 out tick")
	a.Must("mkdir /var/lib/shop && cd /var/lib/shop && cat >compose.yaml <<'END'" + sharingFile + "END\norch deploy -d")
	prints(a, ctx, "orch ps | grep -v ^tick", 7, " running ")
	a.Shows(ctx, "orch volume ls", `(?s)data +b .*copy, \d+s old.*mail +b .*copy, \d+s old`)
	saved := a.Types(ctx, "cd /var/lib && "+rig.Recipe(t, "backup.md", "Back up the cluster", 1))
	rig.Says(t, "the backup", saved.Stderr, "8 jobs, 1 secret", "volume data, on a, with a copy on b", "directory /var/lib/files of files.0",
		"anonymous volume at /data of cache.0", "image tiny:1")

	rehearse(ctx, t, a)

	a.Off()
	b.Off()
	a.Must("docker ps -q --filter label=orch.cluster | xargs -r docker stop && mv /var/lib/orch /var/lib/orch.old")
	b.Must("docker run -d --name left --label orch.task=api.9 --label orch.cluster=" +
		strings.TrimSpace(a.Types(ctx, "docker ps -a --filter label=orch.job=db --format '{{.Label \"orch.cluster\"}}' | head -1").Stdout) +
		" tiny:1 sleep && mv /var/lib/orch /var/lib/orch.old")
	mailCopy := b.Types(ctx, checksumsOf("mail")).Stdout
	a.Must("cd /var/lib && orch cluster restore cluster.orch --passphrase-file passphrase")
	a.Agent(ctx, "orch start --allow host-mounts")

	token := a.Types(ctx, "orch token").Stdout
	const join = "orch join 203.0.113.7 --allow host-mounts --token-file -"
	b.Begin(ctx, join+" --join-timeout 8s", token)
	if code := ends(b, rig.EngineTime); code == 0 {
		t.Fatal("a machine has joined while its old containers run")
	}
	rig.Says(t, "the join", b.Log.String(), "api.9", "docker stop")
	_, stop, _ := strings.Cut(b.Log.String(), "stop its containers: ")
	b.Must(stop[:strings.Index(stop, ")")+1])
	b.Agent(ctx, join, token)

	a.Must("orch restart -d db files cache && cd /var/lib/shop && orch deploy -d")
	a.Shows(ctx, "orch ps --no-trunc", `to adopt .* orch volume create data --node NODE.* orch move db.0 NODE --without-data`)
	a.Shows(ctx, "orch status --all || true", `(?s)node a has data in volume data .*orch volume create data --node a`)
	refuses(a, ctx, t, "orch move db.0", "orch volume create data")
	refuses(a, ctx, t, "orch move db.0 b", "orch volume create data")
	refuses(a, ctx, t, "orch move files.0", "orch move files.0 NODE")
	a.Shows(ctx, "orch logs --raw cache.0", `run \d`) // an anonymous volume does not hold back a task that may be one of several
	prints(a, ctx, "orch ps", 4, " pending ")

	// A copy is listed with its history, and the volume itself is taken.
	rig.Says(t, "taking a copy", a.Types(ctx, "orch volume create data --node b").Stderr, "b has only a copy")
	a.Shows(ctx, "orch ps --no-trunc", `to start from this copy, run: orch move db.0 b`)
	a.Must("orch volume history data && orch volume create data --node a")
	a.Must("orch move files.0 a")
	for _, job := range []string{"db", "files"} {
		a.Shows(ctx, "orch logs --raw "+job+".0", `run 2`) // its second run with these data
	}

	// The volume of mail is lost, and it starts empty. Its old copy does not follow.
	//
	// Until the task has data of its own, b is cordoned, so that a cannot choose it for a copy. If a reached the old copy before the
	// move, the move would count as a choice against it. If it did right after the first start, both would have the same files.
	a.Must("orch node cordon b")
	a.Must("docker rm $(docker ps -aq --filter volume=mail) && docker volume rm mail && orch restart -d mail")
	refuses(a, ctx, t, "orch volume create mail --node a", "mail would start empty")
	a.Must("orch stop mail && orch volume create mail --node a && orch restart -d mail")
	a.Shows(ctx, "orch ps --no-trunc mail",
		`is now empty: stop the job \(orch stop mail\) and fill the volume.* to start empty: orch move mail.0 a --without-data`)
	a.Must("orch move mail.0 a --without-data")
	a.Shows(ctx, "orch logs --raw mail.0", `run 1`)
	a.Must("orch exec mail.0 /tiny count /data/runs && orch node resume b")
	a.Shows(ctx, "orch ps --no-trunc", `the copy on node b has data that the primary on node a lacks.* orch move mail.0 a;`)
	if now := b.Types(ctx, checksumsOf("mail")).Stdout; now != mailCopy || !strings.Contains(now, "orch-copy") {
		t.Errorf("the old copy of mail was\n%sand is\n%s", mailCopy, now)
	}

	// Once a user chooses the new data, the old copy is set aside with its files.
	a.Must("orch move mail.0 a")
	b.Shows(ctx, "cat $(docker volume inspect -f '{{.Mountpoint}}' $(docker volume ls -q --filter name=mail.b-))/runs", `^was here\n$`)

	a.Shows(ctx, "orch volume ls", `data +b .*copy, \d+s old\n`)
	prints(a, ctx, "orch ps -p shop", 2, " pending ")
	prints(a, ctx, "orch jobs", 2, "  stopped") // web and tick
}

// rehearse restores the backup on a machine of the live cluster, and tries to start its jobs. The live cluster must not notice.
func rehearse(ctx context.Context, t *testing.T, live *rig.Machine) {
	t.Helper()
	const state = `orch nodes -q; orch volume ls -q; docker inspect -f '{{.Id}} {{.State.StartedAt}} {{.State.Status}}' $(cat /run/live);
		cat /var/lib/files/runs $(docker volume inspect -f '{{.Mountpoint}}/runs' data mail)`
	live.Must("docker ps --filter label=orch.cluster --format '{{.ID}} {{.Names}}' | " +
		"grep -v orch-tick | cut -d' ' -f1 >/run/live && cp /run/agent /run/live-agent")
	before := live.Types(ctx, state).Stdout

	restore, start, _ := strings.Cut(rig.Recipe(t, "backup.md", "Rehearse", 1), "&&")
	made := live.Types(ctx, "cd /var/lib && "+restore)
	rig.Says(t, "the restore", made.Stdout, "8 jobs, all stopped", "db: volume data on a", "files: directory /var/lib/files on a",
		"tick: constraint node.hostname==a",
		"orch api-token create ci --role deploy --project shop")
	r := &rig.Machine{Second: live.Second, T: t, Name: "rehearsal", Env: append(slices.Clone(live.Env), "ORCH_API=127.0.0.1:7170")}
	r.Agent(ctx, strings.TrimSpace(start)+" --allow host-mounts")
	live.Must("mv /run/agent /run/rehearsal && mv /run/live-agent /run/agent")
	t.Cleanup(func() {
		if r.Cmd != nil {
			r.Types(context.Background(), "kill -KILL $(cat /run/rehearsal)")
		}
	})
	prints(r, ctx, "orch nodes -q", 1, "")
	prints(r, ctx, "orch jobs", 8, "  stopped")
	r.Must("orch restart web")
	prints(r, ctx, "orch logs --raw web", 1, "hunter2")
	refuses(r, ctx, t, "orch volume create data", "refusing to modify data", "/var/lib/orch")
	r.Must("orch move db.0 --without-data && orch move files.0 rehearsal && orch restart -d db files")
	for _, job := range []string{"db", "files"} {
		r.Shows(ctx, "orch ps --all --no-trunc "+job, "refusing to modify data")
	}
	r.Must("orch rm --volumes db mail files && orch leave --force")
	ends(r, rig.EngineTime)

	if after := live.Types(ctx, state).Stdout; after != before {
		t.Errorf("the live cluster had\n%sand has after the rehearsal\n%s", before, after)
	}
}
