package commands_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// These tests cover tasks of one job or project that write to the same data.

const (
	postgresOnApp = " -v app:/var/lib/postgresql/data postgres:17"
	twinsFile     = `name: shop
services:
  a: {image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data']}
  b: {image: 'postgres:17', volumes: ['data:/var/lib/postgresql/data']}
volumes: {data: {name: app}}`
)

// wantRunning waits until exactly these tasks run, each written as ID@node, and checks that this stays so.
func (r *volumeRig) wantRunning(want ...string) {
	r.T.Helper()
	compare := func() string {
		tasks, err := r.Nodes[2].Agent.Tasks(r.T.Context(), api.TaskFilter{})
		var got []string
		for _, task := range tasks {
			if task.State == api.Running {
				got = append(got, task.ID+"@"+task.NodeName)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Sprintf("got %q running (%v), want %q\n%s", got, err, want, r.run("ps --no-trunc").Out)
		}
		return ""
	}

	r.Within(4*time.Minute, "the tasks run", func() string {
		r.Pass(2 * time.Second)
		return compare()
	})
	r.Pass(20 * time.Second)
	if difference := compare(); difference != "" {
		r.T.Fatal(difference)
	}
}

// wantOnlyFirstSlot checks that no task of another slot has ever started.
func (r *volumeRig) wantOnlyFirstSlot() {
	r.T.Helper()
	for _, entry := range r.History() {
		if entry.Event == fake.Starting && entry.Labels.Slot != 0 {
			r.T.Errorf("got %+v, want only the first slot to start", entry)
		}
	}
}

// wantNewAttempt runs a command, and checks that it has replaced the running task pg.0.
func (r *volumeRig) wantNewAttempt(command string) {
	r.T.Helper()
	since := r.Now()
	r.run(command).Want(r.T, exit.Waiting)
	r.wantRunning("pg.0@n0")
	r.WantStarts(since, 1, command)
}

func TestReplicaOfDatabaseWaits(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name pg" + postgresOnApp)
		got := r.run("scale pg 2").Want(t, exit.Waiting, "task pg.0 runs a database server", "--copies", "{{.Task.Slot}}", "orch scale pg 1")
		if strings.Contains(got.Err, "orch rm") {
			t.Errorf("got\n%swant no advice to remove the running database", got.Err)
		}
		r.wantAlertOf("pg")

		r.wantNewAttempt("restart pg")
		r.wantNewAttempt("update pg -e A=1")
		r.wantNewAttempt("update pg -v more:/more -v app:/var/lib/postgresql/data")
		r.wantNewAttempt("rollback pg")
		r.must("stop pg")
		r.wantNewAttempt("restart pg")
		r.reboot(func(*peertest.Node) {})
		r.wantRunning("pg.0@n0")

		r.must("node cordon n2")
		r.must("node drain n0")
		r.wantRunning("pg.0@n1")

		since := r.Now()
		r.must("scale pg 1")
		r.wantRunning("pg.0@n1")
		r.WantStarts(since, 0, "scaling down")
		r.wantOnlyFirstSlot()
	})
}

func TestReplicaOfDatabaseWaitsThroughFailedUpdates(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: strings.HasPrefix(spec.Image, "postgres:0"), ExitCode: 1, RunFor: time.Second}
		})
		r.must("volume create app --node n0")
		r.must("run -d --name pg --replicas 2 --update-order start-first" + postgresOnApp)
		r.wantRunning("pg.0@n0")
		r.wantNewAttempt("update pg -e A=1")

		r.run("update pg --image postgres:0 --update-failure-action rollback")
		r.Pass(time.Minute)
		r.wantRunning("pg.0@n0")
		if job, err := r.Nodes[2].Agent.Job(t.Context(), "pg"); job.Image != "postgres:17" {
			t.Errorf("got the image %q (%v), want a rollback", job.Image, err)
		}

		r.wantNewAttempt("restart --in-place pg")
		r.wantNewAttempt("update pg --canary 1 -e A=2")
		r.run("promote pg")
		r.Pass(20 * time.Minute)
		r.wantRunning("pg.0@n0")
		r.wantOnlyFirstSlot()
	})
}

// watchServers makes the command false fail. The result lists the tasks that have ever started with the image's own command.
func (r *volumeRig) watchServers() func() []string {
	var mu sync.Mutex
	servers := map[string]bool{}
	r.Play(func(spec runtime.Spec) fake.Behaviour {
		mu.Lock()
		defer mu.Unlock()
		if len(spec.Command) == 0 && spec.Labels.Job != "" {
			servers[fmt.Sprintf("%s.%d", spec.Labels.Job, spec.Labels.Slot)] = true
		}
		return fake.Behaviour{Ends: slices.Contains(spec.Command, "false"), ExitCode: 1, RunFor: time.Second}
	})

	return func() []string {
		mu.Lock()
		defer mu.Unlock()
		return slices.Sorted(maps.Keys(servers))
	}
}

func TestReplicaOfDatabaseWaitsAfterAnotherCommand(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		servers := r.watchServers()
		r.must("volume create app --node n0")
		r.must("run -d --name pg --replicas 3" + postgresOnApp)
		r.wantRunning("pg.0@n0")

		r.run("update pg -- false")
		r.Pass(2 * time.Minute)
		r.wantRunning("pg.0@n0")

		r.run("update pg -- sleep 1000")
		r.wantRunning("pg.0@n0", "pg.1@n0", "pg.2@n0")
		r.run("rollback pg").Want(t, exit.Waiting)
		r.wantRunning("pg.0@n0")

		if got, want := servers(), []string{"pg.0"}; !slices.Equal(got, want) {
			t.Errorf("got the servers %q, want %q", got, want)
		}
	})
}

func TestIdenticalDatabaseServiceWaitsAfterAnotherCommand(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.watchServers()
		r.must("volume create app --node n0")

		// The older service waits, although it would have precedence.
		r.must("run --name old --replicas 0 --label orch.project=shop" + postgresOnApp)
		r.must("run --name pg --label orch.project=shop" + postgresOnApp)
		r.run("scale old 1").Want(t, exit.Waiting)

		for _, command := range []string{"pg -- false", "pg -- postgres -c fsync=on", "old -e A=1", "pg -- sleep 1000", "pg -- postgres"} {
			r.run("update " + command)
			r.Pass(2 * time.Minute)
			r.wantRunning("pg.0@n0")
		}

		r.must("update pg -v other:/var/lib/postgresql/data --without-data")
		r.Pass(time.Minute)
		if task, err := r.Nodes[2].Agent.Task(t.Context(), "old.0"); task.State != api.Running {
			t.Errorf("got %s (%v), want old.0 to run once its files are free", task.State, err)
		}
	})
}

func TestDatabaseServerWithAnotherCommandWaits(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name pg --label orch.project=shop" + postgresOnApp)
		for _, flags := range []string{"--name tuned --label orch.project=shop", "--name other", "--name once --type batch --restart no"} {
			r.run("run "+flags+postgresOnApp+" postgres -c fsync=on").Want(t, exit.Waiting, "task pg.0 runs a database server")
		}
		r.must("run --name dump --label orch.project=shop" + postgresOnApp + " pg_receivewal -h postgres")
		r.must("restart pg")
		r.wantRunning("dump.0@n0", "pg.0@n0")

		r.must("move tuned.0 n0")
		r.wantRunning("dump.0@n0", "pg.0@n0", "tuned.0@n0")
		r.wantAlertOf("tuned")
	})
}

func TestDatabaseServerOnNetworkVolumeIsFrozen(t *testing.T) {
	const nfs = "volume-opt=type=nfs,volume-opt=o=addr=nas,volume-opt=device=:/db"
	for name, tt := range map[string]struct{ setup, job string }{
		"declared": {job: " --mount source=app,target=/var/lib/postgresql/data," + nfs + " postgres:17"},
		"existing": {setup: "volume create app --node n0 -o type=nfs -o o=addr=nas -o device=:/db", job: postgresOnApp},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.must("node cordon n1")
				r.must("node cordon n2")
				if tt.setup != "" {
					r.must(tt.setup)
				}
				r.must("run --name pg" + tt.job)
				r.must("node resume n1")
				if tt.setup != "" {
					r.must(strings.Replace(tt.setup, "n0", "n1", 1))
				}
				r.Pass(30 * time.Second)

				// The container outlives its agent.
				since := r.Now()
				r.Kill(r.Nodes[0])
				r.Pass(3 * time.Minute)
				r.run("update -d pg -e A=1")
				r.run("scale -d pg=2")
				r.Pass(time.Minute)
				r.run("rm -d pg")
				r.run("run -d --name renamed" + tt.job)
				r.Pass(3 * time.Minute)
				r.run("rm -d renamed")
				r.run("run -d --name pg" + tt.job)
				r.Pass(time.Minute)
				r.WantStarts(since, 0, "while the first server may be running")

				r.must("node rm n0 --yes")
				r.wantRunning("pg.0@n1")
			})
		})
	}
}

func TestMinorityDoesNotRemoveTheNodeOfAFrozenDatabase(t *testing.T) {
	peertest.Short(t)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		nfs := map[string]string{"type": "nfs", "o": "addr=nas", "device": ":/db"}
		mount := api.Volume{Type: "volume", Source: "app", Target: "/var/lib/postgresql/data", Options: nfs}
		job := api.NewJob()
		job.Name, job.Image, job.Volumes = "pg", "postgres:17", []api.Volume{mount}

		r.must("node cordon n0")
		r.must("node cordon n2")
		_, err := r.Nodes[0].Agent.Submit(t.Context(), job, api.WriteOptions{})
		testkit.Must(t, err)
		r.wantRunning("pg.0@n1")
		r.must("node resume n0")

		r.Kill(r.Nodes[1])
		r.Kill(r.Nodes[2])
		r.Pass(2 * time.Minute)
		r.run = func(line string) clitest.Result { return runOn(t, r.Nodes[0].Agent.ServeAPI(), line) }
		r.wantSays("ps pg --no-trunc", "removed with orch node rm", "n2")

		_, err = r.Nodes[0].Agent.RemoveNode(t.Context(), "n1", api.NodeRemoval{})
		if got := api.CodeOf(err); got != api.SecondWriter {
			t.Errorf("got %v, want %s", err, api.SecondWriter)
		}
	})
}

func TestReplicaOfDatabaseDoesNotBlockFailover(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.write(0, "app", "first")
		r.must("node cordon n2")
		r.must("run -d --name pg --replicas 3 --copies 1 --copy-every 10s --failover-after 1m" + postgresOnApp)
		r.wantRunning("pg.0@n0")
		r.wantCopies("app", "n1")

		r.Crash(r.Nodes[0])
		r.wantRunning("pg.0@n1")
		r.wantOnlyFirstSlot()
	})
}

func TestReplicaOfDatabaseLeavesCapacityForUpdate(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		nodes, err := r.Nodes[2].Agent.Nodes(t.Context())
		testkit.Must(t, err)
		tenth := nodes[0].Capacity.Memory / 10

		r.must("volume create app --node n0")
		r.must(fmt.Sprintf("run -d --name pg --replicas 2 --reserve-memory %d%s", 4*tenth, postgresOnApp))
		r.wantRunning("pg.0@n0")
		r.wantNewAttempt(fmt.Sprintf("update pg --reserve-memory %d -e A=1", 8*tenth))
		r.wantOnlyFirstSlot()
	})
}

func TestIdenticalDatabaseServiceWaits(t *testing.T) {
	shop := "compose -f " + clitest.Save(t, twinsFile) + " "
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.run(shop+"up -d --wait").Want(t, exit.Waiting, "runs a database server on the same files in app", "--copies")

		first, second := "shop-a", "shop-b"
		if task, _ := r.Nodes[2].Agent.Task(t.Context(), "shop-b.0"); task.State == api.Running {
			first, second = second, first
		}
		r.wantRunning(first + ".0@n0")
		r.must("restart " + first)
		r.must("update " + first + " -e A=1")
		r.must("move " + first + ".0 n1")
		r.wantRunning(first + ".0@n1")

		r.must("stop " + first)
		r.wantRunning(second + ".0@n1")

		// The service that waits now is usually the older one, and would have precedence.
		r.run("restart "+first).Want(t, exit.Waiting)
		r.must("update " + second + " -v more:/more -v app:/var/lib/postgresql/data")
		r.wantRunning(second + ".0@n1")
	})
}

func TestReplicasOfDatabaseThatRanTogetherDoNotWait(t *testing.T) {
	withSearch(t, "after an upgrade", func(t *testing.T, r searchRig) {
		// A node that is upgraded from 0.8.0 runs both tasks, and remembers no pairs.
		r.must("volume create app --node n0")
		r.must("run -d --name pg --replicas 2" + postgresOnApp)
		r.wantAlertOf("pg")
		r.must("move pg.1 n0")
		r.wantRunning("pg.0@n0", "pg.1@n0")
		testkit.Must(t, os.Remove(filepath.Join(r.Nodes[0].DataDir, identity.Mounts)))

		since := r.Now()
		r.Restart(r.Nodes...)
		r.connect()
		r.wantRunning("pg.0@n0", "pg.1@n0")
		r.WantStarts(since, 0, "the upgrade")

		r.must("rm pg")
		r.must("run --name pg --replicas 2" + postgresOnApp)
		r.wantAlertOf("pg")
		r.run("scale pg 3").Want(t, exit.Waiting)
		r.wantRunning("pg.0@n0", "pg.1@n0")
		r.must("move pg.2 n0")
		r.wantRunning("pg.0@n0", "pg.1@n0", "pg.2@n0")
	})
}

func TestReplicasThatShareOtherDataDoNotWait(t *testing.T) {
	const own = "-v own-{{.Task.Slot}}:/var/lib/postgresql/data "
	jobs := []struct{ name, flags, warning string }{
		{"web", "-v uploads:/uploads wordpress", "share the volume uploads"},
		{"dump", "-v dumps:/var/lib/postgresql/data postgres:17 pg_dump postgres", "share the volume dumps"},
		{"shards", own + "-v sockets:/var/run/postgresql postgres:17", "share the volume sockets"},
		{"spread", "--max-per-node 1 -v /srv/pg:/var/lib/postgresql/data postgres:17", ""},
	}
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, job := range jobs {
			printed := r.must("run --name " + job.name + " " + job.flags).Err
			printed += r.must("scale "+job.name+" 2", job.warning).Err
			printed += r.must("scale " + job.name + " 3").Err
			printed += r.must("update " + job.name + " -e A=1").Err
			if got, want := strings.Count(printed, "can share its files"), min(1, len(job.warning)); got != want {
				t.Errorf("%s: got\n%swant %d warnings", job.name, printed, want)
			}
		}
		r.must("run --name global --type global -v global:/var/lib/postgresql/data postgres:17")
	})
}

func TestWarningsOfSharedData(t *testing.T) {
	peertest.Short(t)
	spec := func(name, project, image, volume string, replicas int) api.Job {
		job := api.NewJob()
		job.Name, job.Image, job.Replicas = name, image, replicas
		job.Labels = map[string]string{api.LabelProject: project}
		job.Volumes = []api.Volume{{Type: "volume", Source: volume, Target: "/var/lib/postgresql/data"}}
		return job
	}
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		client := r.Nodes[2].Agent
		r.Did(client.Put(t.Context(), spec("pg", "shop", "postgres", "app", 1), api.WriteOptions{}))
		r.Pass(10 * time.Second)

		for _, tt := range []struct {
			job  api.Job
			want api.WarningCode
			text string
		}{
			{spec("uploads", "shop", "web", "vb", 3), api.WarnSharedData, "share the volume vb"},
			{spec("twin", "shop", "postgres", "app", 1), "", ""},
			{spec("stranger", "news", "web", "app", 1), api.WarnSecondWriter, "job pg can also write to app"},
		} {
			job, mount := tt.job, tt.job.Volumes[0]
			line := fmt.Sprintf("--name %s --replicas %d --label orch.project=%s -v %s:%s %s",
				job.Name, job.Replicas, job.Project(), mount.Source, mount.Target, job.Image)
			printed := r.must("run --dry-run "+line).Err + r.must("run -d "+line).Err
			if tt.text != "" && strings.Count(printed, tt.text) != 2 {
				t.Errorf("%s: got\n%swant %q once from each command", job.Name, printed, tt.text)
			}
			r.must("rm " + job.Name)

			planned, err := client.Plan(t.Context(), job, true, api.WriteOptions{})
			testkit.Must(t, err)
			written, err := client.Put(t.Context(), job, api.WriteOptions{})
			testkit.Must(t, err)
			for _, got := range [][]api.Warning{planned.Warnings, written.Warnings} {
				differs := func(warning api.Warning) bool {
					return warning.Code != tt.want || !strings.Contains(warning.Detail, tt.text)
				}
				if len(got) != min(1, len(tt.want)) || slices.ContainsFunc(got, differs) {
					t.Errorf("%s: got %+v, want %q with %q", job.Name, got, tt.want, tt.text)
				}
			}
			r.must("rm " + job.Name)
		}
	})
}
