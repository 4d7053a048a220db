package commands_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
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

// These tests cover the check with which a node begins each start, and run the overrides that it prints.

const onFirstNode = " --constraint node.hostname==n0 "

// projectOnApp returns the compose command of a project whose service db mounts the volume app.
func projectOnApp(t *testing.T, name, image string) string {
	const file = "name: %s\nservices: {db: {image: '%s', volumes: ['data:/d']}}\nvolumes: {data: {name: app}}"
	return "compose -f " + clitest.Save(t, fmt.Sprintf(file, name, image)) + " "
}

// wantWait checks that the job's task does not start, and that its reason has the texts.
func (r *volumeRig) wantWait(job string, texts ...string) {
	r.T.Helper()
	r.Pass(20 * time.Second)
	task, err := r.Nodes[2].Agent.Task(r.T.Context(), job+".0")
	testkit.Must(r.T, err)

	isMissing := func(text string) bool { return !strings.Contains(task.Reason, text) }
	if task.State == api.Running || task.State.Final() || slices.ContainsFunc(texts, isMissing) {
		r.T.Fatalf("got %s %s (%s), want it to wait with %q", task.ID, task.State, task.Reason, texts)
	}
}

// override checks that a waiting task prints the command, and that the command starts it on the node.
func (r *volumeRig) override(job, command string, node int) {
	r.T.Helper()
	r.wantWait(job, "orch "+command)
	r.must(command)
	r.awaitTask(job, node)
}

// reboot crashes n0, and starts it again after a change to the host.
func (r *volumeRig) reboot(change func(*peertest.Node)) {
	r.Crash(r.Nodes[0])
	change(r.Nodes[0])
	r.Nodes[0].Start()
	r.Pass(20 * time.Second)
}

func unplugDisk(n *peertest.Node) { n.Engine.Mount("/mnt/disk", false) }

// wantAlertOf waits until orch status reports the job.
func (r *volumeRig) wantAlertOf(job string) {
	r.T.Helper()
	r.Within(6*time.Minute, "an alert about "+job, func() string {
		r.Pass(10 * time.Second)
		alerts, err := r.Nodes[2].Agent.Alerts(r.T.Context())
		if !slices.ContainsFunc(alerts, func(alert api.Alert) bool { return alert.Job == job }) {
			return fmt.Sprintf("got %+v (%v)", alerts, err)
		}
		return ""
	})
}

func TestStartCheckSecondDatabase(t *testing.T) {
	blog, news := projectOnApp(t, "blog", "pg:16"), projectOnApp(t, "news", "pg:17")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must(blog + "up -d --wait")
		r.run("run --name pg -v app:/d pg").Want(t, exit.Waiting, "job blog-db runs the same image and command on app")
		r.must("rm pg")

		r.must("run --name worker -v app:/d pg work", "job blog-db can also write to app")
		r.must("run --name other -v app:/elsewhere pg", "can also write to app")
		r.must(blog + "run -d db psql")

		// Neither the gap of a restart nor a reboot lets the second one in.
		r.run(news + "up -d --wait")
		r.must("restart blog-db")
		r.reboot(func(*peertest.Node) {})
		r.awaitTask("blog-db", 0)
		r.wantWait("news-db", "orch stop blog-db")
		r.wantAlertOf("news-db")

		r.must("stop blog-db")
		r.awaitTask("news-db", 0)
		r.run("restart blog-db").Want(t, exit.Waiting, "job news-db runs")
	})
}

func TestStartCheckFollowsUpdates(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Nodes[0].Engine.Mount("/mnt/disk", true)
		r.must("run --name files -v /mnt/disk:/d" + onFirstNode + "web")
		r.reboot(unplugDisk)
		r.must("run --name first -v app:/d pg")
		r.must("run -d --name second -v app:/d pg")
		r.must("run -d --name third -v /mnt/disk/sub:/d" + onFirstNode + "pg")

		for _, job := range []string{"files", "second", "third"} {
			r.run("update "+job+" -e A=1").Want(t, exit.Waiting, "Pending tasks will start")
			r.run("restart "+job).Want(t, exit.Waiting, "Pending tasks will start")
			r.wantWait(job)
			r.must("update " + job + " -v " + job + ":/d")
		}
	})
}

func TestStartCheckNamesTheWaitThatBlocksAMove(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name first -v app:/d pg")
		r.must("run -d --name second -v app:/d pg")
		r.run("move first.0 n1").Want(t, exit.Waiting, "orch stop second")
		r.Pass(5 * time.Second)
		if got := r.must("ps --no-trunc second").Out; strings.Contains(got, "to cancel the move") {
			t.Errorf("got\n%swant no hint that would start the second instance", got)
		}

		r.must("stop second")
		r.awaitTask("first", 1)
	})
}

func TestStartCheckAllowsSharedLogsAndBackups(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: spec.Image == "tar", RunFor: time.Second}
		})
		r.must("run --name a -v logs:/var/log/web web")
		r.must("run --name b -v logs:/var/log/web web", "job a can also write to logs")
		if got := r.must("run --name dump --type batch -v logs:/d tar").Err; strings.Contains(got, "can also write") {
			t.Errorf("got %q for a backup, want no warning", got)
		}
	})
}

func TestStartCheckAdmitsOneOfTwoAtOnce(t *testing.T) {
	peertest.Short(t)
	withSearch(t, "one starts", func(t *testing.T, r searchRig) {
		since := r.Now()
		for _, name := range []string{"a", "b"} {
			job := searchJob()
			job.Name = name
			r.Did(r.Nodes[2].Agent.Put(t.Context(), job, api.WriteOptions{}))
		}
		r.Pass(30 * time.Second)
		r.WantStarts(since, 1, "two databases on one volume")
	})
}

func TestStartCheckRemembersSharedUploads(t *testing.T) {
	shop, admin := projectOnApp(t, "shop", "web"), projectOnApp(t, "admin", "web")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		downAndUp := func(node int) {
			t.Helper()
			r.awaitTask("shop-db", node)
			r.awaitTask("admin-db", node)
			r.must(shop + "down")
			r.must(admin + "down")
			r.Restart(r.Nodes[node])
			r.Pass(10 * time.Second)
			r.must(admin + "up -d --wait")
			r.must(shop+"up -d --wait", "job admin-db runs the same image")
		}

		r.must("volume create app --node n0")
		r.must(shop + "up -d --wait")
		r.run(admin + "up -d --wait")
		r.override("admin-db", "move admin-db.0 n0", 0)
		downAndUp(0)

		// An earlier release remembers nothing, whether the upgrade reboots the host or not.
		forget := func(n *peertest.Node) { testkit.Must(t, os.Remove(filepath.Join(n.DataDir, identity.Mounts))) }
		r.reboot(forget)
		downAndUp(0)
		forget(r.Nodes[0])
		r.Restart(r.Nodes[0])
		r.Pass(10 * time.Second)
		downAndUp(0)

		r.must("update shop-db --copies 1 --copy-every 10s --failover-after 1m --constraint node.hostname!=n2")
		r.wantCopies("app", "n1")
		r.Crash(r.Nodes[0])
		downAndUp(1)
	})
}

func TestStartCheckLeftover(t *testing.T) {
	blog := projectOnApp(t, "blog", "pg")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must(blog + "up -d --wait")
		r.write(0, "app", "old")
		r.must("move blog-db.0 n1")
		r.write(1, "app", "new")
		r.must(blog + "down")
		removal := r.must("volume rm app --node n1")

		r.run(blog + "up -d --wait")
		r.wantWait("blog-db", "orch volume ls --deleted")
		r.must(regexp.MustCompile(`volume restore \S+ --as \S+`).FindString(removal.Err))
		r.awaitTask("blog-db", 1)
		if got, want := r.read(1, "app"), "new"; got != want {
			t.Errorf("got %q after the restore, want %q", got, want)
		}
		r.must(blog + "down")
		r.must("volume rm app --node n1")

		r.run("run --name dump --type batch -v app:/d:ro tar").Want(t, exit.Waiting, "n0 has only an outdated version")
		r.must("rm dump")
		r.run(blog + "up -d --wait")
		r.must("update -d blog-db --copies 1")
		r.wantAlertOf("blog-db")
		r.override("blog-db", "move blog-db.0 n0", 0)
		if got, want := r.read(0, "app"), "old"; got != want {
			t.Errorf("got %q after the override, want %q", got, want)
		}

		r.must(blog + "down")
		r.must("volume rm app")
		r.must(blog + "up -d --wait")
		if got := r.read(0, "app") + r.read(1, "app") + r.read(2, "app"); got != "" {
			t.Errorf("got %q after the removal from all nodes, want an empty volume", got)
		}
	})
}

func TestStartCheckLeftoverForOneOffCommand(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name db -v app:/d pg")
		r.must("move db.0 n1")
		r.must("rm db")
		r.must("volume rm app --node n1")

		r.run("run --rm --name x -v app:/d pg true").Want(t, exit.NoExec, "orch move x.0 n0")
		r.must("move x.0 n0")
		r.must("run --rm -v app:/d pg true")
	})
}

func TestStartCheckRevertedHost(t *testing.T) {
	for command, node := range map[string]int{"move db.0 n0": 0, "move db.0 n1 --without-data": 1} {
		withSearch(t, command, func(t *testing.T, r searchRig) {
			r.must("volume create app --node n0")
			r.must("run --name db -v app:/d pg")
			r.write(0, "app", "n0")
			r.must("move db.0 n1")
			r.write(1, "app", "n1")

			// The snapshot keeps the inodes, as that of a virtual machine does.
			dir := r.Nodes[0].Volumes.OwnDir("app")
			snapshot := filepath.Join(r.Nodes[0].Root, "snapshot")
			testkit.Must(t, os.Rename(dir, snapshot))
			testkit.Must(t, os.MkdirAll(r.Nodes[0].Volumes.DirOf("app"), 0o755))
			r.must("move db.0 n0")

			r.reboot(func(*peertest.Node) {
				testkit.Must(t, os.RemoveAll(dir))
				testkit.Must(t, os.Rename(snapshot, dir))
			})
			r.override("db", command, node)
			r.must("restart db")
			if got, want := r.read(node, "app"), r.Nodes[node].Name; got != want {
				t.Errorf("%s: got the data of %q, want that of %q", command, got, want)
			}
		})
	}
}

func TestStartCheckVolumeOfAnotherProject(t *testing.T) {
	blog, wiki := projectOnApp(t, "blog", "pg"), projectOnApp(t, "wiki", "pg")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, node := range r.Nodes[:2] {
			testkit.Must(t, node.Volumes.WriteVolume("app", map[string]string{"rows": node.Name}))
		}
		r.must("volume create app --node n0")
		r.must(blog + "up -d --wait")
		r.must(blog + "down")
		r.must(blog + "up -d --wait")

		const both = "volume app on n0 has the data of blog, and volume app on n1 has other data"
		r.run(wiki + "up -d --wait")
		r.wantWait("wiki-db", both, "job blog-db runs")
		r.must("run -d --name migrate --type batch --restart no --label orch.project=wiki -v app:/d pg migrate")
		r.must(blog + "down")
		r.Crash(r.Nodes[1])
		r.wantWait("wiki-db", both)

		// The choice is the project's.
		r.override("migrate", "move migrate.0 n0", 0)
		r.awaitTask("wiki-db", 0)
	})
}

func TestStartCheckDirectoryOfAnotherProject(t *testing.T) {
	dir := t.TempDir() // all nodes see its file
	testkit.Write(t, filepath.Join(dir, "rows"), "staging")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		deploy := func(project string) {
			job := searchJob()
			job.Name = project
			job.Labels = map[string]string{api.LabelProject: project}
			job.Volumes[0].Options = api.NamedVolume("", dir).Options
			job.Constraints = []string{"node.hostname==n0"}
			r.Did(r.Nodes[2].Agent.Put(t.Context(), job, api.WriteOptions{}))
		}

		deploy("prod")
		r.awaitTask("prod", 0)
		deploy("staging")
		r.must("rm prod")
		r.wantWait("staging", dir+" on n0 has the data of prod", "has other files")
		deploy("prod")
		r.awaitTask("prod", 0)

		// The advice leads to the other node's files, and leaves production alone.
		r.wantWait("staging", "--without-data", "corrupt it. To start on this data anyway")
		r.must("update staging --without-data --constraint node.hostname==n1 -v " + dir + ":/d")
		r.awaitTask("staging", 1)
	})
}

func TestStartCheckUnpackedBackup(t *testing.T) {
	for command, node := range map[string]int{"move shop-db.0 n0": 0, "move shop-db.0 n1 --without-data": 1} {
		withSearch(t, command, func(_ *testing.T, r searchRig) {
			r.must("volume create shop_data --node n0")
			r.must(r.up(""))
			r.Pass(30 * time.Second)
			r.must("rm shop-db")
			r.leave(1)

			r.run(r.up(""))
			r.awaitFound("n1")
			r.override("shop-db", command, node)
			r.must("rm shop-db")
			r.must(r.up(""))
		})
	}
}

func TestStartCheckWarnsOfClashingVolumeNames(t *testing.T) {
	const file = "name: %s\nservices: {app: {image: %[1]s, volumes: ['%[2]s:/d']}}\nvolumes: {%[2]s: {}}"
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("deploy -f " + clitest.Save(t, fmt.Sprintf(file, "shop", "db_data")))
		r.must("rm shop-app")
		r.must("deploy -f "+clitest.Save(t, fmt.Sprintf(file, "shop_db", "data")), "the volume shop_db_data of project shop")
	})
}

func TestStartCheckMissingDisk(t *testing.T) {
	const missing = "nothing is mounted at /mnt/disk"
	jobs := map[string]string{
		"backup":  "--schedule @daily -v /mnt/disk:/d:ro",
		"parent":  "--type batch -v /mnt:/d:ro",
		"once":    "--type batch --restart no -v /mnt/disk/sub:/d",
		"renamed": "-v /mnt/disk:/d",
		"cache":   "-v /mnt/disk/cache:/d --scratch /d",
	}
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Nodes[0].Engine.Mount("/mnt/disk", true)
		r.must("run --name db -v /mnt/disk:/d" + onFirstNode + "pg")
		r.reboot(unplugDisk)
		r.must("run --name monitor -v /:/host:ro -v /mnt/disk2:/d" + onFirstNode + "exporter")

		for name, flags := range jobs {
			r.must("run -d --name " + name + onFirstNode + flags + " " + name)
		}
		r.must("restart -d backup")
		for name := range jobs {
			r.wantWait(name, missing)
		}
		r.wantAlertOf("backup")
		r.run("run --rm --name x -v /mnt/disk:/d"+onFirstNode+"x").Want(t, exit.NoExec, missing, "orch move x.0 n0")
		r.run("run --name y -v /mnt/disk:/d"+onFirstNode+"y").Want(t, exit.Waiting, missing, "orch move y.0 n0")

		r.Nodes[0].Engine.Mount("/mnt/disk", true)
		for name := range jobs {
			r.awaitTask(name, 0)
		}
	})
}

func TestStartCheckRemembersDiskWithoutJobs(t *testing.T) {
	disk := t.TempDir()
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(spec runtime.Spec) fake.Behaviour {
			return fake.Behaviour{Ends: spec.Image == "tar", RunFor: time.Second}
		})
		r.Nodes[0].Engine.Mount(disk, true)
		r.must("run --name backup --type batch -v " + disk + ":/d:ro" + onFirstNode + "tar")
		r.must("rm backup")
		r.Nodes[0].Engine.Mount(disk, false)

		// Neither a request nor a transfer creates a directory there.
		mount := api.NamedVolume("app", filepath.Join(disk, "app"))
		agent := r.Nodes[2].Agent
		_, pathErr := agent.PreparePath(t.Context(), api.PathRequest{Node: "n0", Path: mount.Directory(), Create: true})
		_, volumeErr := agent.CreateVolume(t.Context(), api.VolumeCreation{Name: "app", Node: "n0", Options: mount.Options})
		r.Did(agent.CreateVolume(t.Context(), api.VolumeCreation{Name: "app", Node: "n1", Options: mount.Options}))
		r.must("run --name app -v app:/d app")
		for _, got := range []string{fmt.Sprint(pathErr), fmt.Sprint(volumeErr), r.run("move app.0 n0").Err} {
			if want := "nothing is mounted at " + disk; !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		r.must("rm app")

		r.must("run -d --name web --type global -v " + disk + ":/d:ro" + onFirstNode + "web")
		link := filepath.Join(t.TempDir(), "link")
		testkit.Must(t, os.Symlink(disk, link))
		r.must("run -d --name linked -v " + link + ":/d" + onFirstNode + "web")
		r.wantWait("linked", "nothing is mounted at "+disk)

		r.must("run -d --name db -v " + disk + ":/d" + onFirstNode + "pg")
		r.override("db", "move db.0 n0", 0)
		r.awaitTask("web", 0)

		// The override does not cover the next disk.
		r.reboot(func(n *peertest.Node) { n.Engine.Mount(disk, true) })
		r.reboot(func(n *peertest.Node) { n.Engine.Mount(disk, false) })
		r.wantWait("db", "nothing is mounted")
	})
}

// A task that exits restarts within the same attempt, which is the one that the override names.
func TestStartCheckOverrideEndsOnlyOneWait(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		engine := r.Nodes[0].Engine
		crashWithDisk := func(mounted bool) {
			t.Helper()
			task, err := r.Nodes[0].Agent.Task(t.Context(), "db.0")
			testkit.Must(t, err)
			engine.Mount("/mnt/disk", mounted)
			r.Pass(2 * time.Minute) // so that the exit is no crash loop, which would end the attempt
			if !engine.Kill(task.ContainerID, 1) {
				t.Fatalf("got no container of %+v, want one to kill", task)
			}
			r.Pass(20 * time.Second)
		}

		engine.Mount("/mnt/disk", true)
		r.must("run --name db -v /mnt/disk:/d" + onFirstNode + "pg")
		crashWithDisk(false)
		r.override("db", "move db.0 n0", 0)

		crashWithDisk(true)
		r.awaitTask("db", 0)
		crashWithDisk(false)
		r.wantWait("db", "nothing is mounted at /mnt/disk")
	})
}

// Earlier releases never forget the disk of a removed job, even if other jobs have run without it since.
func TestStartCheckIgnoresDisksRetiredBeforeUpgrade(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("run --name db -v /mnt/disk:/d" + onFirstNode + "pg")
		r.reboot(func(n *peertest.Node) {
			testkit.Write(t, filepath.Join(n.DataDir, identity.Mounts), `{"h/old/0":{"at":{"/mnt/disk":"/mnt/disk"},"moves":1}}`)
		})
		r.awaitTask("db", 0)
		r.must("restart db")
	})
}

func TestStartCheckNamesLastingRemedies(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("run --name a -v app:/downloads web")
		r.run("run --name b -v app:/downloads web").Want(t, exit.Waiting, "with :ro", "--scratch /downloads")
		r.must("update b --scratch /downloads")
	})
}

func TestStartCheckNamesProjectOfDirectory(t *testing.T) {
	dir := t.TempDir()
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, step := range [][2]string{{"prod", ""}, {"prod", ""}, {"staging", dir + " on n0 has the data of prod"}} {
			job := searchJob()
			job.Labels = map[string]string{api.LabelProject: step[0]}
			job.Volumes[0].Options = api.NamedVolume("", dir).Options
			job.Constraints = []string{"node.hostname==n0"}
			r.Did(r.Nodes[2].Agent.Put(t.Context(), job, api.WriteOptions{}))
			r.awaitTask(job.Name, 0)
			r.Pass(time.Minute)

			task, err := r.Nodes[2].Agent.Task(t.Context(), job.Name+".0")
			testkit.Must(t, err)
			if got, want := task.OtherWriter, step[1]; !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s: got the warning %q, want %q", step[0], got, want)
			}
			r.must("rm " + job.Name)
		}
	})
}

func TestStartCheckAcceptsSuccessorsOfDisk(t *testing.T) {
	retired := filepath.Join(t.TempDir(), "disk")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		for _, point := range []string{"/mnt", retired} {
			r.Nodes[0].Engine.Mount(point, true)
			r.must("run --name reader -v " + point + ":/d:ro" + onFirstNode + "web")
			r.must("rm reader")
			r.Nodes[0].Engine.Mount(point, false)
		}

		r.Nodes[0].Engine.Mount("/mnt/data", true)
		r.must("run --name nested -v /mnt/data/db:/d" + onFirstNode + "pg")
		r.run("run --name beside -v /mnt/other:/d"+onFirstNode+"pg").Want(t, exit.Waiting, "nothing is mounted at /mnt")
		testkit.Must(t, os.Symlink(t.TempDir(), retired))
		r.must("run --name linked -v " + retired + ":/d" + onFirstNode + "pg")

		r.reboot(func(n *peertest.Node) { n.Engine.Mount("/mnt/data", false) })
		r.wantWait("nested", "nothing is mounted at /mnt/data")
	})
}

func TestStartCheckWaitsOnABlankDisk(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Nodes[0].Engine.Mount("/mnt/disk", true)
		r.Nodes[0].Engine.SetDir("/mnt/disk", runtime.DirState{Disk: "old"})
		r.must("run --name db -v /mnt/disk:/d" + onFirstNode + "pg")
		r.must("run -d --name backup --type batch -v /mnt/disk:/d" + onFirstNode + "tar")

		r.reboot(func(n *peertest.Node) { n.Engine.SetDir("/mnt/disk", runtime.DirState{Disk: "new", Empty: true}) })
		r.wantWait("db", "/mnt/disk on n0 is empty, and on another disk")
		r.awaitTask("backup", 0)
		r.reboot(func(*peertest.Node) {})
		r.override("db", "move db.0 n0", 0)
		r.reboot(func(*peertest.Node) {})
		r.awaitTask("db", 0)
	})
}
