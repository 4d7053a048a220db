package docker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// anonymousProject has each kind of anonymous storage. The images are those of package compose: "state" has the VOLUME /w/state, and
// "nested" has /w/data/db.
const anonymousProject = `name: shop
x-service: &service
  pull_policy: never
  environment: {RELEASE: "${RELEASE:-1}"}
  deploy: {update_config: {monitor: 0s}}
services:
  cache:
    <<: *service
    image: plain
    volumes: [/w/cache]
  web:
    <<: *service
    image: plain
    scale: 4
    volumes: [/w/cache]
  db:
    <<: *service
    image: nested
    volumes: ["data:/w/data"]
  state:
    <<: *service
    image: state
    volumes: [/w/state]
  files:
    <<: *service
    image: plain
    volumes: [/w/files]
  reader:
    <<: *service
    image: plain
    volumes_from: [files]
  backup:
    <<: *service
    image: plain
    volumes_from: [cache, db]
    profiles: [tools]
volumes:
  data:
`

// anonymousPaths has, by task of anonymousProject, the path at which it keeps data.
var anonymousPaths = map[string]string{
	"shop-cache.0": "/w/cache", "shop-db.0": "/w/data/db", "shop-state.0": "/w/state", "shop-files.0": "/w/files",
	"shop-web.0": "/w/cache", "shop-web.1": "/w/cache", "shop-web.2": "/w/cache", "shop-web.3": "/w/cache",
}

// TestAnonymousVolumesAfterUpgrade deploys a project with an earlier release, upgrades its three
// machines, and checks on real engines that its anonymous volumes keep their names and follow their
// tasks.
func TestAnonymousVolumesAfterUpgrade(t *testing.T) {
	t.Parallel() // its subtests take turns
	for _, release := range []releasetest.Release{releasetest.V05, releasetest.Latest} {
		t.Run(release.Version, func(t *testing.T) { upgradeWithAnonymousVolumes(t, release) })
	}
}

func upgradeWithAnonymousVolumes(t *testing.T, release releasetest.Release) {
	rig.ParallelLong(t)
	ctx := rig.Deadline(t, 6*rig.Patience)
	net := rig.NewNetwork(t)
	busybox, _ := needBusyboxAndCompose(t)

	var machines []*rig.Machine
	useThisBuild := map[*rig.Machine]func(){}
	for i := range 3 {
		m := net.Machine(fmt.Sprint("m", i+1), fmt.Sprintf("203.0.113.%d/24", i+1))
		forDiff(m, busybox)
		useThisBuild[m] = useRelease(m, release)
		if i == 0 {
			m.Agent(ctx, "orch start")
		} else {
			m.Agent(ctx, "orch join 203.0.113.1 --token-file -", machines[0].Types(ctx, "orch token").Stdout)
		}
		machines = append(machines, m)
	}

	first := machines[0]
	const inProject = "cd /var/lib/shop && "
	first.Must("mkdir /var/lib/shop && cat >/var/lib/shop/compose.yaml", anonymousProject)
	first.Must(inProject + "orch deploy")
	for task, path := range anonymousPaths {
		first.Must(fmt.Sprintf("orch exec %s visit %[1]s %s", task, path))
	}

	const listContainers = "orch ps --format '{{.ID}} {{.ContainerID}}'"
	containers := first.Types(ctx, listContainers).Stdout
	upgrade := func(together ...*rig.Machine) {
		for _, m := range together {
			stopAgent(m)
			useThisBuild[m]()
		}
		startAgents(ctx, "orch start --allow host-mounts", together...)
	}

	if release == releasetest.Latest {
		upgrade(first)
		first.Must("orch move shop-cache.0 " + nextNode(ctx, machines, "shop-cache.0"))
		containers = first.Types(ctx, listContainers).Stdout // the move has replaced one
		upgrade(machines[1])
		upgrade(machines[2])
	} else {
		upgrade(machines...)
	}

	first.Must(inProject + "orch deploy")
	if got := first.Types(ctx, listContainers).Stdout; got != containers {
		t.Errorf("after the upgrade and a deploy of the same file, the containers are\n%swant\n%s", got, containers)
	}

	first.Must(inProject + "RELEASE=2 orch deploy")
	checkAnonymousData(ctx, first, "an update")

	backup := first.Types(ctx, inProject+"RELEASE=2 orch compose run --rm --no-deps -T cache visit one-off /w/cache")
	if strings.Contains(backup.Stdout, "shop-cache.0") || backup.Code != 0 {
		t.Errorf("a one-off command of cache exits with %d and sees\n%swant a new anonymous volume", backup.Code, backup.Stdout)
	}

	// The volumes of two services can be shared only on one node.
	target := nextNode(ctx, machines, "shop-db.0")
	first.Must("orch move shop-db.0 " + target)
	first.Must("orch move shop-cache.0 " + target)
	checkAnonymousData(ctx, first, "a move")

	backup = first.Types(ctx, inProject+"RELEASE=2 orch compose run --rm -T backup visit backup")
	if !strings.Contains(backup.Stdout, "/w/cache/log:shop-cache.0") || !strings.Contains(backup.Stdout, "/w/data/db/log:shop-db.0") {
		t.Errorf("backup sees\n%swant the data of cache and db", backup.Stdout)
	}

	// Only the first machine has the project's directory.
	first.Must("orch run --name tied --pull never --constraint node.hostname==m1 -v /var/lib/shop:/shop state")
	if move := first.Types(ctx, "orch move tied.0 m2"); move.Code != 4 || !strings.Contains(move.Stderr, "which does not exist on m2") {
		t.Errorf("a move away from a directory exits with %d and prints\n%swant a refusal", move.Code, move.Stderr)
	}
	first.Must("orch rm tied")

	for _, m := range machines[:2] {
		if drain := first.Types(ctx, "orch node drain "+m.Name); drain.Code != 0 || strings.Contains(drain.Stderr, "warning") {
			t.Errorf("the drain of %s exits with %d and prints\n%swant 0 and no warning", m.Name, drain.Code, drain.Stderr)
		}
	}
	first.Must("orch wait shop-cache shop-web shop-db shop-state shop-files")
	checkAnonymousData(ctx, first, "two drains")

	names := strings.Fields(machines[2].Types(ctx, "docker volume ls -q").Stdout)
	for _, want := range []string{"shop-cache_w_cache", "shop-state_w_state", "shop_files_w_files"} {
		if !slices.Contains(names, want) {
			t.Errorf("m3 has the volumes %q, want %s among them", names, want)
		}
	}
}

// checkAnonymousData checks that each task of anonymousProject finds the line that it has written.
func checkAnonymousData(ctx context.Context, m *rig.Machine, after string) {
	m.T.Helper()
	for task, path := range anonymousPaths {
		got, want := m.Types(ctx, "orch exec "+task+" visit look").Stdout, path+"/log:"+task
		if !strings.Contains(got, want) {
			m.T.Errorf("after %s, %s sees\n%swant %s", after, task, got, want)
		}
	}
}

// nextNode returns the name of the machine after the one that runs a task.
func nextNode(ctx context.Context, machines []*rig.Machine, task string) string {
	name := strings.TrimSpace(machines[0].Types(ctx, "orch inspect --format '{{.NodeName}}' "+task).Stdout)
	at := slices.IndexFunc(machines, func(m *rig.Machine) bool { return m.Name == name })
	return machines[(at+1)%len(machines)].Name
}
