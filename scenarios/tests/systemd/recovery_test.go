package systemd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/rig"
	"github.com/exitae337/orchestergo/scenarios/tests/systemd/systemdtest"
)

// awaitHint repeats a line until it prints a match of pattern, and returns that with the name of m in place of NODE.
func awaitHint(t *testing.T, m *systemdtest.Machine, line, pattern string) string {
	t.Helper()
	return strings.ReplaceAll(rig.AdviceIn(t, m.Await(t, line, pattern), pattern), "NODE", m.Name)
}

// Lines about the job pg, which adds a line to a file in its volume at each start.
const (
	tasksOfPG = "orch ps --no-trunc pg"
	filesOfPG = "/var/lib/docker/volumes/pgdata/_data"
	// loseNode ends the agent and its tasks, without a word to the other nodes.
	loseNode = "systemctl kill -s KILL orch; systemctl disable --now orch && docker ps -aq -f label=orch.cluster | xargs -r docker rm -f"
)

// awaitRuns waits until one container on m runs with the volume of pg, whose file has so many lines.
func awaitRuns(t *testing.T, m *systemdtest.Machine, lines int) {
	t.Helper()
	m.Await(t, "docker ps -q -f volume=pgdata | wc -l; wc -l <"+filesOfPG+"/runs", fmt.Sprintf(`^1\n%d\n$`, lines))
}

// TestRecoveryByTheManual takes one database through the manual's recipes for recovery, in a shell that goes on after errors.
func TestRecoveryByTheManual(t *testing.T) {
	rig.ParallelLong(t)
	f := bootFleet(t, systemdtest.New(t))
	f.laptop.Must(t, "orch install root@first root@second")
	f.first.Must(t, "orch volume create pgdata --node first && orch run --name pg --pull never -v pgdata:/data tiny count /data/runs sleep")
	f.first.Must(t, "orch move pg.0 second")
	steps := inTurn{t}
	steps.run("a clone becomes a node of its own", f.separateClone)
	steps.run("a machine is installed anew", f.reinstallSecond)
	steps.run("a volume comes back after its node is lost", f.replaceLostVolume)
	steps.run("a volume comes back after it was pruned", f.replacePrunedVolume)
	steps.run("a one-off command fills a lost volume", f.fillByOneOff)
	steps.run("a restore offers the newest data first", f.restoreOnOldDisks)
	steps.run("a rehearsal leaves the restored cluster alone", f.rehearseBesideRestored)
	steps.run("a volume is pruned with its copy", f.pruneWithCopy)
	steps.run("the last node loses its table", f.putTableBack)
}

func (f *fleet) separateClone(t *testing.T) {
	f.third.Must(t, `ssh root@first 'systemctl stop orch && tar -cC / usr/local/bin/orch etc/systemd/system/orch.service var/lib/orch &&
		systemctl start orch' | tar -xC / && systemctl daemon-reload && systemctl enable --now orch`)
	f.third.Await(t, "ls /var/lib/orch", `(?m)^clone$`)
	f.third.Must(t, rig.Recipe(t, "nodes.md", "A cloned node", 1))
	f.first.Await(t, "orch nodes --format '{{.Name}} {{.Status}}'", `^first ready\nsecond ready\nthird ready\n$`)
}

func (f *fleet) reinstallSecond(t *testing.T) {
	f.second.Must(t, loseNode+" && rm -r /var/lib/orch && docker volume rm orch-engine")
	f.second.Must(t, rig.Recipe(t, "recovery.md", "A reinstalled host", 1))
	f.first.Await(t, tasksOfPG, "restore the data there, then run: orch move pg.0 second")
	f.first.Await(t, "orch nodes | grep ^second | grep -c -e unreachable -e ready", `^2`)
	f.first.Must(t, rig.Recipe(t, "recovery.md", "A reinstalled host", 2))
	awaitRuns(t, f.second, 3)
}

// beginRestore is the pattern of the hint about a lost volume.
const beginRestore = `orch stop pg && orch volume create [^;]*`

func (f *fleet) replaceLostVolume(t *testing.T) {
	m := f.first
	f.second.Must(t, loseNode)
	// In place of restic, a program writes one line, and then fails unless the test has made the file "mended".
	m.Must(t, `touch restic.env && echo swordfish | orch secret create restic-password - &&
		docker commit -c 'ENTRYPOINT ["/tiny", "count", "/data/runs", "cat", "/data/mended", "exit", "0"]' $(docker create tiny) restic/restic`)
	m.Await(t, "orch nodes", `second .* unreachable`)
	const create = "orch volume create pgdata --node first"
	m.Must(t, rig.AdviceIn(t, exitsWith(t, m, create, 4), `orch node rm \w+`)+" --yes")
	m.Must(t, rig.AdviceIn(t, exitsWith(t, m, create, 4, "first has old data"), `orch volume rm \w+ --node \w+`))
	m.Await(t, "! "+create+" 2>&1", "pg would start empty") // once the old data are deleted
	exitsWith(t, m, awaitHint(t, m, tasksOfPG, beginRestore), 0, "created empty")

	exitsWith(t, m, rig.Recipe(t, "recovery.md", "From restic", 1), 6)
	exitsWith(t, m, rig.Recipe(t, "recovery.md", "From restic", 2), 6)
	exitsWith(t, m, rig.Recipe(t, "recovery.md", "From restic", 3), 6)
	m.Await(t, "orch jobs", `(?m)^pg .* stopped`)

	m.Must(t, "orch restart -d pg") // too early: the volume has files, but not all
	again := awaitHint(t, m, tasksOfPG, `orch restart --timeout 0 \w+`)
	exitsWith(t, m, "orch move pg.0 first", 4, "waiting for job fetch to fill")
	m.Must(t, "orch rm fetch")
	m.Await(t, tasksOfPG, "job fetch was removed before it finished filling")
	exitsWith(t, m, rig.Recipe(t, "recovery.md", "From restic", 1), 6)
	m.Must(t, "orch restart -d pg && touch "+filesOfPG+"/mended && "+again)
	awaitRuns(t, m, 5)
}

func (f *fleet) replacePrunedVolume(t *testing.T) {
	m := f.first
	m.Must(t, "orch rm fetch && orch stop pg")
	m.Await(t, "docker ps -aq -f volume=pgdata | xargs -r docker rm; docker volume rm pgdata", "pgdata") // the agent removes some too
	m.Must(t, "orch restart -d pg")
	exitsWith(t, m, awaitHint(t, m, tasksOfPG, beginRestore), 0, "created empty")
	m.Must(t, "touch "+filesOfPG+"/mended")
	m.Must(t, rig.Recipe(t, "recovery.md", "From restic", 1))
	awaitRuns(t, m, 2)
}

func (f *fleet) fillByOneOff(t *testing.T) {
	const create = "orch volume create pages --node first"
	m := f.first
	m.Must(t, create+" && orch run --name blog --pull never -v pages:/data tiny count /data/runs sleep && orch stop blog")
	m.Await(t, "docker ps -aq -f volume=pages | xargs -r docker rm; docker volume rm pages", "pages")
	exitsWith(t, m, create, 0, "created empty")
	m.Must(t, "orch run --rm --pull never -v pages:/data tiny count /data/runs exit 0 && orch restart -d blog")
	m.Await(t, "wc -l </var/lib/docker/volumes/pages/_data/runs", `^2\n`)
	m.Must(t, "orch rm --volumes blog")
}

func (f *fleet) restoreOnOldDisks(t *testing.T) {
	f.first.Must(t, "echo 'open sesame' >passphrase\n"+rig.Recipe(t, "backup.md", "Back up the cluster", 1))
	f.first.Must(t, "scp cluster.orch passphrase third: && orch move pg.0 third")
	awaitRuns(t, f.third, 3)
	for _, m := range []*systemdtest.Machine{f.first, f.third} {
		m.Must(t, rig.Recipe(t, "recovery.md", "Surviving hosts", 1))
	}
	// Without a trace of the first cluster, nothing on third tells a rehearsal that the restored one has the same jobs.
	f.third.Must(t, "docker rm -f $(docker ps -aq) && docker network prune -f")
	restore := rig.Recipe(t, "recovery.md", "Restore the cluster", 1)
	exitsWith(t, f.first, "cd /tmp\n"+restore+"systemctl is-active orch", 3, "inactive") // the files are not there
	f.first.Must(t, restore)
	f.third.Must(t, "systemctl start orch && ssh root@first orch token | orch join first --token-file -")
	status := f.first.Await(t, "orch status || true", `(?s)newest of 2: node third .*older than the data on node third: node first `)
	rig.Says(t, "the first advice", rig.AdviceIn(t, status, `orch volume create .*`), "--node third")
	warning := exitsWith(t, f.first, "orch volume create pgdata --node first", 0, "third has newer data")
	f.first.Must(t, strings.Replace(rig.AdviceIn(t, warning, `orch move .*`), "TASK", "pg.0", 1)+" && orch restart pg")
	awaitRuns(t, f.third, 4)
}

func (f *fleet) rehearseBesideRestored(t *testing.T) {
	m := f.third
	const there = "export ORCH_API=127.0.0.1:7170; "
	rehearsal := m.Command(t.Context(), rig.Recipe(t, "backup.md", "Rehearse", 1))
	must(t, rehearsal.Start())
	m.Await(t, there+"orch nodes", `rehearsal .* ready`)
	m.Must(t, there+"orch restart -d pg")
	hints := strings.ReplaceAll(m.Await(t, there+tasksOfPG, "--without-data"), "NODE", "rehearsal")
	take := rig.AdviceIn(t, hints, `orch volume create \w+ --node \w+`)
	exitsWith(t, m, there+take, 4, "is using pgdata: use another host")
	m.Must(t, there+rig.AdviceIn(t, hints, `orch move \S+ \w+ --without-data`)+" -d")
	m.Await(t, there+tasksOfPG, `pending .* is using pgdata: use another host`)

	m.Must(t, "orch stop pg")
	exitsWith(t, m, there+take, 4, "pgdata may belong to cluster")
	m.Await(t, there+tasksOfPG, `pending .* pgdata may belong to cluster`)
	m.Must(t, "systemctl stop orch")
	exitsWith(t, m, there+take, 4, "pgdata may belong to cluster")
	m.Must(t, "systemctl start orch")
	m.Await(t, "orch nodes", `third .* ready`)
	m.Must(t, "orch restart pg")
	m.Await(t, there+awaitHint(t, m, there+"orch status || true", `orch explain pg`), "use another host")
	m.Must(t, there+"orch rm --volumes pg && orch leave --force")
	must(t, rehearsal.Wait())
	awaitRuns(t, m, 5)
}

func (f *fleet) pruneWithCopy(t *testing.T) {
	const create = "orch volume create notes --node first"
	const prune = "docker ps -aq -f volume=notes | xargs -r docker rm; docker volume rm notes"
	m := f.first
	m.Must(t, create+" && orch run --name wiki --pull never --copies 1 -v notes:/data tiny count /data/runs sleep")
	m.Await(t, "orch volume ls", `notes .*copy, \d+s old`)
	m.Must(t, "orch stop wiki")
	m.Await(t, prune, "notes")
	f.third.Await(t, prune, "notes")
	refusal := exitsWith(t, m, create, 4, "orch move wiki.0 third", "if the copies are also lost")
	m.Must(t, rig.AdviceIn(t, refusal, `orch move \S+ \w+ --without-data`)+" && "+create)
	m.Must(t, "orch run --name fetch --type batch --restart no --wait --pull never -v notes:/data tiny count /data/runs exit 0")
	m.Must(t, "orch rm fetch && orch restart wiki")
	m.Await(t, "wc -l </var/lib/docker/volumes/notes/_data/runs", `^2\n`)
	m.Must(t, "orch rm wiki")
}

func (f *fleet) putTableBack(t *testing.T) {
	m := f.third
	f.first.Must(t, loseNode)
	m.Must(t, "systemctl stop orch && mv /var/lib/orch/table.db . && systemctl start orch")
	m.Await(t, "orch secret create new passphrase 2>&1 || true", "peers.json")
	m.Must(t, rig.Recipe(t, "recovery.md", "A damaged or missing `table.db`", 1))
	m.Await(t, "orch nodes", `third .* ready`)
	m.Must(t, rig.Recipe(t, "recovery.md", "A damaged or missing `table.db`", 2))
	m.Await(t, tasksOfPG, `pg.0 +third +running`)
	awaitRuns(t, m, 5)
}
