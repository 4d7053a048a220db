package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// These tests bring volumes of Docker Compose or Swarm to a cluster. The client is on another computer.

const (
	searchFile = "\nservices: {db: {image: db, volumes: ['data:/d'] %s}}\nvolumes: {data: {}}"
	searchRun  = "run --name shop-db -v shop_data:/d "
)

// A searchRig is a volumeRig whose job shop-db mounts the volume shop_data.
type searchRig struct{ *volumeRig }

func withSearch(t *testing.T, name string, test func(*testing.T, searchRig)) {
	t.Run(name, func(t *testing.T) {
		withVolumes(t, func(t *testing.T, r *volumeRig) { test(t, searchRig{r}) })
	})
}

// leave creates an unlabelled shop_data with a file on each of the nodes.
func (r searchRig) leave(nodes ...int) {
	for _, node := range nodes {
		testkit.Must(r.T, r.Nodes[node].Volumes.WriteVolume("shop_data", map[string]string{"rows": "old"}))
	}
}

func (r searchRig) allow(node int, permissions ...string) {
	r.Nodes[node].Allow = permissions
	r.Restart(r.Nodes[node])
	r.Pass(10 * time.Second)
}

// up returns the command that deploys the project, with further keys for its service.
func (r searchRig) up(keys string) string {
	return composeIn(r.T, fmt.Sprintf(searchFile, keys)) + "up -d --wait"
}

func searchJob() api.Job {
	job := api.NewJob()
	job.Name = "shop-db"
	job.Image = "db"
	job.Volumes = []api.Volume{{Type: "volume", Source: "shop_data", Target: "/d"}}
	return job
}

// wantEffects compares the search results of a dry run, as sorted pairs "effect node".
func (r searchRig) wantEffects(job api.Job, want ...string) {
	r.T.Helper()
	planned, err := r.Nodes[2].Agent.Plan(r.T.Context(), job, false, api.WriteOptions{})
	testkit.Must(r.T, err)

	var got []string
	for _, data := range planned.Plan.Data {
		got = append(got, strings.TrimSpace(string(data.Effect)+" "+data.NodeName))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.T.Errorf("got the effects %q, want %q", got, want)
	}
}

// awaitFound waits until exactly these nodes have a data_found alert, and returns the last message.
func (r searchRig) awaitFound(want ...string) (message string) {
	r.T.Helper()
	r.Within(3*time.Minute, "found data is reported", func() string {
		r.Pass(2 * time.Second)
		alerts, err := r.Nodes[2].Agent.Alerts(r.T.Context())

		var got []string
		for _, alert := range alerts {
			if alert.Kind == api.AlertDataFound {
				got = append(got, alert.Node)
				message = alert.Message
			}
		}
		slices.Sort(got)
		if err != nil || !slices.Equal(got, want) {
			return fmt.Sprintf("got alerts for %q (%v), want %q", got, err, want)
		}
		return ""
	})
	return message
}

func TestSearchUsesTheOnlyCandidate(t *testing.T) {
	conditions := map[string]func(searchRig){
		"healthy":     func(searchRig) {},
		"cordoned":    func(r searchRig) { r.must("node cordon n1") },
		"slow":        func(r searchRig) { r.Nodes[1].SetEngineFaults(peertest.EngineFaults{Delay: 5 * time.Second}) },
		"failed call": func(r searchRig) { r.Nodes[1].FailNextCall("FindVolume") },
		"empty rival": func(r searchRig) { testkit.Must(r.T, r.Nodes[0].Volumes.WriteVolume("shop_data", nil)) },
	}
	ways := map[string]func(searchRig){
		"deploy": func(r searchRig) { r.must(r.up("")) },
		"run": func(r searchRig) {
			r.must(searchRun + "--dry-run db")
			r.must(searchRun + "db")
		},
		"API": func(r searchRig) {
			_, err := r.Nodes[2].Agent.Submit(r.T.Context(), searchJob(), api.WriteOptions{})
			testkit.Must(r.T, err)
		},
	}

	for condition, prepare := range conditions {
		for way, start := range ways {
			withSearch(t, condition+"/"+way, func(_ *testing.T, r searchRig) {
				r.leave(1)
				prepare(r)
				start(r)
				r.awaitTask("shop-db", 1)
			})
		}
	}
}

func TestSearchForAnUpdate(t *testing.T) {
	for _, image := range []string{"db", "pg"} { // pg has an anonymous volume
		t.Run(image, func(t *testing.T) {
			withAnonymous(t, func(_ *testing.T, rig anonymousRig) {
				r := searchRig(rig)
				r.leave(1)
				r.must("node cordon n1")
				r.must("run --name shop-db " + image)
				r.must("node resume n1")

				r.must("update shop-db -v shop_data:/d")
				r.awaitTask("shop-db", 1)
			})
		})
	}

	withSearch(t, "other data", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.must("volume create logs --node n0")
		r.must("run --name shop-db -v logs:/logs db")

		r.run("update shop-db -v logs:/logs -v shop_data:/d").Want(t, exit.Waiting, "orch volume create shop_data --node n0")
		r.awaitTask("shop-db", 0)
		r.wantVolumes("logs")
	})
}

func TestSearchGrantsNoAccess(t *testing.T) {
	withSearch(t, "node", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.allow(1)
		r.wantEffects(searchJob(), "denied n1")

		r.run(r.up("")).Want(t, exit.Usage, "n1", api.AllowHostMounts)
		r.run(composeIn(t, fmt.Sprintf(searchFile, ""))+"run -d db").Want(t, exit.Usage, "n1", api.AllowHostMounts)
		r.run(searchRun+"db").Want(t, exit.Waiting, "n1", api.AllowHostMounts)
		r.wantVolumes("")

		r.allow(1, api.AllowHostMounts)
		r.awaitTask("shop-db", 1)
	})

	// The volume is hidden from the check of the write, and the cordon calls for an adoption.
	withSearch(t, "token", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.allow(1)
		r.must("node cordon n1")
		job := searchJob()
		job.Labels = map[string]string{api.LabelProject: "shop"}
		ctx := api.WithCaller(t.Context(), api.Token{Name: "ci", Role: api.DeployRole, Projects: []string{"shop"}})
		_, err := r.Nodes[2].Agent.Submit(ctx, job, api.WriteOptions{})
		testkit.Must(t, err)
		r.Pass(5 * time.Second)

		r.allow(1, api.AllowHostMounts)
		r.Pass(time.Minute)
		r.wantVolumes("")
	})
}

func TestSearchWithSeveralCandidates(t *testing.T) {
	for node, unused := range map[int][]string{1: {"n0"}, 2: {"n0", "n1"}} {
		withSearch(t, fmt.Sprint("the user chooses n", node), func(t *testing.T, r searchRig) {
			r.leave(0, 1)
			r.wantEffects(searchJob(), "undecided n0", "undecided n1")
			r.run(r.up("")).Want(t, exit.Waiting, "orch volume create shop_data --node NODE")
			r.Pass(time.Minute)
			r.wantVolumes("")

			r.must(fmt.Sprint("volume create shop_data --node n", node))
			r.Within(time.Second, "the choice takes effect", peertest.Running(1, "shop-db", r.Nodes[node]))
			r.awaitFound(unused...)
			r.run("status --dismiss shop_data")
			r.awaitFound()
		})
	}

	withSearch(t, "a constraint chooses", func(t *testing.T, r searchRig) {
		r.leave(1, 2)
		r.run(r.up("")).Want(t, exit.Waiting)

		r.must(r.up(", deploy: {placement: {constraints: [node.hostname==n1]}}"), "warning:", "shop_data on n2")
		r.awaitTask("shop-db", 1)
	})

	withSearch(t, "a candidate stops answering", func(t *testing.T, r searchRig) {
		r.leave(0, 1)
		r.run(searchRun+"db").Want(t, exit.Waiting)

		r.Nodes[1].Volumes.TimesOut.Store(true)
		r.Pass(2 * time.Minute)
		r.wantVolumes("")
	})

	for down := range 2 {
		withSearch(t, fmt.Sprint("n", down, " goes down"), func(t *testing.T, r searchRig) {
			r.leave(0, 1)
			r.run(searchRun+"db").Want(t, exit.Waiting)

			r.Kill(r.Nodes[down])
			r.Pass(2 * time.Minute)
			r.wantVolumes("")
		})
	}
}

func TestSearchForServicesThatShareVolumes(t *testing.T) {
	const file = `
services:
  app: {image: app, volumes: ['socket:/s']}
  db: {image: db, volumes: ['socket:/s', 'data:/d']}
volumes: {socket: {}, data: {}}`

	withSearch(t, "one candidate", func(t *testing.T, r searchRig) {
		r.leave(1)
		r.must(composeIn(t, file) + "up -d --wait")
		r.awaitTask("shop-app", 1)
		r.awaitTask("shop-db", 1)
	})

	withSearch(t, "several candidates", func(t *testing.T, r searchRig) {
		r.leave(0, 1)
		r.run(composeIn(t, file)+"up -d --wait").Want(t, exit.Refused, "orch volume create shop_data --node NODE")
		r.wantVolumes("")

		r.must("volume create shop_data --node n1")
		r.must(composeIn(t, file) + "up -d --wait")
		r.awaitTask("shop-app", 1)
	})
}

func TestSearchIsRepeatedOnAnUnavailableNode(t *testing.T) {
	for name, test := range map[string]struct{ fail, repair func(searchRig) }{
		"down": {
			fail:   func(r searchRig) { r.Kill(r.Nodes[1]) },
			repair: func(r searchRig) { r.Nodes[1].Start() },
		},
		"frozen": {
			fail:   func(r searchRig) { r.Nodes[1].Volumes.TimesOut.Store(true) },
			repair: func(r searchRig) { r.Nodes[1].Volumes.TimesOut.Store(false) },
		},
	} {
		withSearch(t, name, func(t *testing.T, r searchRig) {
			r.leave(1)
			test.fail(r)

			began := time.Now()
			r.must(r.up(""), "warning: node n1 was not searched")
			if took := time.Since(began); took > 45*time.Second {
				t.Errorf("got a deploy of %s, want it to wait for the node only once", took)
			}

			test.repair(r)
			r.switchToFound()
		})
	}
}

func TestSearchForAnExternalVolume(t *testing.T) {
	job := searchJob()
	job.Volumes[0].External = true

	withSearch(t, "missing", func(t *testing.T, r searchRig) {
		r.wantEffects(job, "missing")
		const file = "\nservices: {db: {image: db, volumes: ['typo:/d']}, web: {image: web, volumes: ['typo:/d']}}\n" +
			"volumes: {typo: {external: true}}"
		up := composeIn(t, file) + "up -d"
		r.run(up).Want(t, exit.NotFound, "nothing was changed", "orch volume create typo --node NODE")
		r.wantVolumes("")

		r.must("volume create typo --node n1")
		r.must(up + " --wait")
		r.awaitTask("shop-db", 1)
	})

	withSearch(t, "on a node that is down", func(t *testing.T, r searchRig) {
		r.leave(0)
		r.Crash(r.Nodes[0])
		r.Pass(time.Minute)
		_, err := r.Nodes[2].Agent.Submit(t.Context(), job, api.WriteOptions{})
		testkit.Must(t, err)
		r.wantWait(job.Name, "may be on n0")
		r.wantVolumes("")

		r.Nodes[0].Start()
		r.awaitTask(job.Name, 0)
	})

	withSearch(t, "of a global job", func(t *testing.T, r searchRig) {
		r.leave(0)
		global := job
		global.Type = api.GlobalJob
		_, err := r.Nodes[2].Agent.Submit(t.Context(), global, api.WriteOptions{})
		testkit.Must(t, err)
		r.Pass(time.Minute)
		if dir := r.Nodes[1].Volumes.DirOf("shop_data"); dir != "" {
			t.Errorf("got a volume in %s, want none", dir)
		}

		r.leave(1, 2)
		r.Within(10*time.Minute, "the job runs", peertest.Running(3, job.Name, r.Nodes...))
	})

	withSearch(t, "empty", func(t *testing.T, r searchRig) {
		testkit.Must(t, r.Nodes[0].Volumes.WriteVolume("shop_data", nil))
		r.wantEffects(job, "found n0")

		testkit.Must(t, r.Nodes[1].Volumes.WriteVolume("shop_data", nil))
		r.wantEffects(job, "new")
	})
}

func TestSearchAndRecords(t *testing.T) {
	withSearch(t, "the leftover of a move is no candidate", func(_ *testing.T, r searchRig) {
		r.leave(1)
		r.must(searchRun + "db")
		r.must("move shop-db.0 n0")
		r.must("rm shop-db")

		r.must(searchRun + "db")
		r.awaitTask("shop-db", 0)
	})

	withSearch(t, "a choice is forgotten with its volume", func(_ *testing.T, r searchRig) {
		r.leave(0, 1)
		r.must("volume create shop_data --node n1")
		r.must("volume rm shop_data")
		r.wantEffects(searchJob(), "undecided n0", "undecided n1")
	})

	withSearch(t, "global jobs and scratch mounts need no choice", func(_ *testing.T, r searchRig) {
		r.leave(0, 1)
		global := searchJob()
		global.Type = api.GlobalJob
		r.wantEffects(global)
		r.must(searchRun + "--scratch /d db")
	})
}

// The cluster does not search for a volume that has a record, even if only a copy is left.
func TestDeployOntoAVolumeWithoutPrimary(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("rm db")
		r.must("volume rm app --node n0")

		up := composeIn(t, "\nservices: {db: {image: db, volumes: ['app:/d']}}\nvolumes: {app: {name: app}}") + "up -d --wait"
		r.run(up).Want(t, exit.Waiting, "only copies of volume app are left")

		r.must("move shop-db.0 n1")
		if got := r.read(1, "app"); got != "first" {
			t.Errorf("got the data %q, want that of the copy", got)
		}
	})
}
