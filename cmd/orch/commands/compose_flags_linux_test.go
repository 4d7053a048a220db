package commands_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func (r *volumeRig) firstTaskOf(job string) api.Task {
	r.T.Helper()
	task, err := r.Nodes[0].Agent.Task(r.T.Context(), job+".0")
	testkit.Must(r.T, err)
	return task
}

// rowsOf returns what the volumes of a job's first task on n0 hold, by path.
func (r *volumeRig) rowsOf(job string) string {
	var rows []string
	for _, s := range r.firstTaskOf(job).Storage {
		rows = append(rows, s.Path+"="+r.read(0, s.Source))
	}
	return strings.Join(rows, " ")
}

func TestComposeRenewsAnonymousVolumes(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: db, volumes: [/cache]}
  web: {image: web, depends_on: [db], volumes: ["data:/data", /modules]}
volumes: {data: }
`)
	const renewed, kept = "/data=old /image= /modules=", "/data=old /image=old /modules=old"
	for _, tt := range []struct {
		lines, want string
		deleted     int
	}{
		{"up -dV web", renewed, 2},
		{"stop web; up -dV web", renewed, 2},
		{"rm -sfv web; up -d", renewed, 2},
		{"down web; up -dV web", renewed, 1},
		{"--dry-run up -dV web", kept, 0},
		{"up -d --force-recreate web", kept, 0},
	} {
		t.Run(tt.lines, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.useOnlyFirstNode()
				r.Script(fake.Behaviour{AnonymousPaths: []string{"/image"}})
				r.must(compose + "up -d")
				for _, s := range append(r.firstTaskOf("shop-web").Storage, r.firstTaskOf("shop-db").Storage...) {
					r.write(0, s.Source, "old")
				}

				for line := range strings.SplitSeq(tt.lines, "; ") {
					r.must(compose + line)
				}
				if got := r.rowsOf("shop-web"); got != tt.want {
					t.Errorf("web has %q, want %q", got, tt.want)
				}
				if got, want := r.rowsOf("shop-db"), "/cache=old /image=old"; got != want {
					t.Errorf("db has %q, want %q", got, want)
				}
				r.wantInTrash(0, strings.Repeat("[old]", tt.deleted))
			})
		})
	}
}

func TestRenewalOfTheOnlyServiceKeepsTheReleases(t *testing.T) {
	const file = "\nservices: {web: {image: 'web:%d', volumes: [/modules]}}"
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up -d")
		r.must(composeIn(t, fmt.Sprintf(file, 2)) + "up -dV")

		r.must("rollback -p shop --with-image web")
		if got := r.firstTaskOf("shop-web").Image; got != "web:1" {
			t.Errorf("got the image %s, want web:1", got)
		}
	})
}

func TestSharedAnonymousVolumeIsRenewedOnlyForAll(t *testing.T) {
	compose := composeIn(t, "\nservices: {app: {image: app, volumes: [/code]}, web: {image: web, volumes_from: [app]}}")
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.useOnlyFirstNode()
		r.must(compose + "up -d")
		r.write(0, "shop_app_code", "old")

		since := r.Now()
		r.run(compose+"up -dV app").Want(t, exit.Refused, "also used by shop-web")
		r.run(compose+"rm -sfv app").Want(t, exit.Refused, "also used by shop-web")
		r.WantStarts(since, 0, "refused commands")

		renewal := r.must(compose + "up -dV")
		if got, want := r.rowsOf("shop-web"), "/code="; got != want {
			t.Errorf("web has %q, want %q", got, want)
		}

		r.must(restoreLine.FindStringSubmatch(renewal.Err)[2] + " --yes")
		r.Pass(time.Minute)
		if got, want := r.rowsOf("shop-web"), "/code=old"; got != want {
			t.Errorf("after the restore, web has %q, want %q", got, want)
		}
	})
}

func TestRenewalSaysWhatItDoes(t *testing.T) {
	const file = "\nservices: {db: {image: 'db:%d', volumes: [/m]}}"
	const restore = "A rollback does not bring back the old anonymous volumes. To restore them: orch volume restore shop-db_m@"
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.useOnlyFirstNode()
		r.Script(fake.Behaviour{AnonymousPaths: []string{"/image"}})
		r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up -d")
		compose := composeIn(t, fmt.Sprintf(file, 2))
		r.must(compose + "up -d")
		r.write(0, "shop-db_m", "old")

		changed := composeIn(t, fmt.Sprintf(file, 3))
		r.run(changed+"up -dV --pull never").Want(t, exit.Error, "nothing was changed", "no node has the image db:3")
		r.wantDeleted(0)

		for _, tt := range []struct{ line, want, unwanted string }{
			{compose + "--dry-run up -dV", "replace anonymous volume", "keeps its"},
			{compose + "up -dV", "shop is running release 3\n", "orch rollback"},
			{"history -p shop", "same as 2", "rollback to"},
		} {
			result := r.must(tt.line)
			if got := result.Out + result.Err; !strings.Contains(got, tt.want) || strings.Contains(got, tt.unwanted) {
				t.Errorf("orch %s: got\n%swant %q, and not %q", tt.line, got, tt.want, tt.unwanted)
			}
		}

		r.write(0, "shop-db_m", "new")
		r.Script(fake.Behaviour{Ends: true, RunFor: time.Second / 2, ExitCode: 1})
		r.run(changed+"up -dV").Want(t, exit.Failed, "To undo: orch rollback", restore)
	})
}

func TestDependentRestartsAfterItsDependencyIsReplaced(t *testing.T) {
	const file = `
services:
  db: {image: "db:%d"}
  web: {image: web, depends_on: {db: {condition: service_started, restart: true}}}
  worker: {image: web, depends_on: [db]}
`
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up -d")
		compose := composeIn(t, fmt.Sprintf(file, 2))
		before := r.firstTaskOf("shop-web")

		for _, tt := range []struct {
			line, says string
			restarts   int
		}{
			{"--dry-run up -d", "restart shop-web: a dependency is replaced", 0},
			{"up -d", "2 of 3 services changed", 1},
			{"up -d", "is up to date", 1},
			{"up -d --always-recreate-deps web", "2 of 2 services changed", 2},
		} {
			r.must(compose+tt.line, tt.says)
			web, worker := r.firstTaskOf("shop-web"), r.firstTaskOf("shop-worker")
			if web.Restarts != tt.restarts || web.ContainerID != before.ContainerID || worker.Restarts != 0 {
				t.Errorf("%s: got %+v and %+v, want %d restarts of web in its container", tt.line, web, worker, tt.restarts)
			}
		}
	})
}

func TestUnhealthyDependencyFailsTheDeploy(t *testing.T) {
	compose := composeIn(t, `
services:
  db: {image: db, healthcheck: {test: "false"}}
  web: {image: web, depends_on: {db: {condition: service_healthy}}}
`)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.useOnlyFirstNode()
		r.Script(fake.Behaviour{HealthyAfter: time.Hour})
		time.AfterFunc(5*time.Second, func() {
			r.Nodes[0].Engine.SetHealth(r.firstTaskOf("shop-db").ContainerID, runtime.Unhealthy, "no answer")
		})

		since := r.Now()
		r.run(compose+"up -d").Want(t, exit.Failed, "is unhealthy on n0: no answer")
		if took := r.Now().Sub(since); took > 10*time.Second {
			t.Errorf("the deploy failed after %s, want at most 10s", took)
		}
		r.WantStarts(since, 1, "db")

		r.run(compose+"up --wait --no-recreate db").Want(t, exit.Failed, "is unhealthy on n0: no answer")
	})
}

func TestStartWaitFailsDuringAnUnhealthyUpdate(t *testing.T) {
	const file = "\nservices: {db: {image: 'db:%d', volumes: [/m], healthcheck: {test: 'false'}}}"
	for _, before := range []string{"ps", "stop"} {
		t.Run(before, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.useOnlyFirstNode()
				r.Script(fake.Behaviour{HealthyAfter: time.Second})
				r.must(composeIn(t, fmt.Sprintf(file, 1)) + "up --wait")

				compose := composeIn(t, fmt.Sprintf(file, 2))
				r.Script(fake.Behaviour{HealthyAfter: time.Hour})
				r.run(compose+"up --wait --wait-timeout 3").Want(t, exit.Waiting)
				r.must(compose + before)
				time.AfterFunc(5*time.Second, func() {
					r.Nodes[0].Engine.SetHealth(r.firstTaskOf("shop-db").ContainerID, runtime.Unhealthy, "no answer")
				})

				since := r.Now()
				r.run(compose+"start --wait").Want(t, exit.Failed, "is unhealthy on n0: no answer")
				if took := r.Now().Sub(since); took > 10*time.Second {
					t.Errorf("start failed after %s, want at most 10s", took)
				}
			})
		})
	}
}

func TestDeployPrintsTheNextRun(t *testing.T) {
	compose := composeIn(t, "\nservices: {dump: {image: dump, environment: {TZ: Asia/Tokyo}, x-orch-schedule: '0 3 * * *'}}")
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must(compose+"up -d", "shop-dump runs next at", "03:00 JST")
	})
}

func TestRunRemovesOrphans(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must(composeIn(t, "\nservices: {web: {image: web}, old: {image: old}}") + "up -d")
		compose := composeIn(t, "\nservices: {web: {image: web}}")
		r.must(compose + "run -d --name first web")

		r.must(compose + "run -d --name second --remove-orphans web")
		r.must("jobs -o name").WantOut(t, "first\nsecond\nshop-web\n")
	})
}

func TestRenewalSparesTheVolumesOfDependencies(t *testing.T) {
	peertest.Short(t)
	const file = `
services:
  db: {image: db, volumes: [/data]}
  web: {image: web, volumes: [/modules], depends_on: [db]}
`
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		compose := composeIn(t, file)
		r.must(compose + "up -d")
		r.writeAt("shop-db.0", "/data")
		r.writeAt("shop-web.0", "/modules")

		r.must(compose + "up -d -V web")
		r.wantAt("shop-db.0", "/data", "shop-db.0")
		r.wantAt("shop-web.0", "/modules", "")
	})
}
