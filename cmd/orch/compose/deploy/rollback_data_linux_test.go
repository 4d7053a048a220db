package deploy_test

import (
	"maps"
	"path/filepath"
	"slices"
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

// services writes a Compose file with the volumes old and new. Each argument is a service, such as "web: image: app:1, scale: 2".
func (h *hookCluster) services(all ...string) {
	file := "volumes: {old: , new: }\nservices:\n"
	for _, s := range all {
		name, keys, _ := strings.Cut(s, ": ")
		file += "  " + name + ": {" + keys + ", deploy: {update_config: {monitor: 1s}}}\n"
	}
	h.file("%s", file)
}

// release deploys these services, and removes all others.
func (h *hookCluster) release(services ...string) {
	h.T.Helper()
	h.services(services...)
	h.want("deploy --prune", exit.Done)
}

// wantService checks that a service runs, and compares its image, its variable V and its mounts with want.
func (h *hookCluster) wantService(name, want string) {
	h.T.Helper()
	job := h.job("shop-" + name)
	words := []string{job.Image, job.Env["V"]}
	for _, v := range job.Volumes {
		words = append(words, v.Source+":"+v.Target)
	}

	got := strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
	if got != want || job.Status.State != api.JobRunning {
		h.T.Fatalf("%s is %s with %q, want running with %q", name, job.Status.State, got, want)
	}
}

func TestRollbackKeepsMounts(t *testing.T) {
	peertest.Short(t)
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("db: image: db:1, environment: [V=1], volumes: ['old:/d']", "backup: image: tar:1, volumes: ['old:/d:ro']")
		h.release("db: image: db:1, environment: [V=2], volumes: ['new:/d']", "backup: image: tar:2, volumes: ['new:/d:ro']")
		h.want("rollback -p shop --dry-run", exit.Done, "db keeps shop_new mounted at /d", "update shop-db: env\n")
		h.want("rollback -p shop", exit.Done, "db keeps shop_new mounted at /d")
		h.wantService("db", "db:1 1 shop_new:/d")
		h.wantService("backup", "tar:1 shop_new:/d")

		// A mount that was changed by hand counts like that of a good release.
		h.want("update shop-db -v restored:/d", exit.Done)
		h.want("rollback -p shop 2", exit.Done, "db keeps restored mounted at /d")
		h.wantService("db", "db:1 2 restored:/d")
	})
}

func TestRollbackKeepsAReaderOnTheDataOfAnAddedService(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("web: image: web:1, volumes: ['old:/d:ro']")
		h.release("web: image: web:2, volumes: ['new:/d:ro']", "app: image: app:1, volumes: ['new:/d']")
		h.want("rollback -p shop", exit.Done, "web keeps shop_new mounted at /d")
		h.wantService("web", "web:1 shop_new:/d")
	})
}

func TestRollbackPassesAReleaseThatOnlyChangedAMount(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("db: image: db:1, environment: [V=1], volumes: ['old:/d']")
		h.release("db: image: db:1, environment: [V=2], volumes: ['old:/d']")
		h.release("db: image: db:1, environment: [V=2], volumes: ['new:/d']")
		h.want("rollback -p shop", exit.Done, "db keeps shop_new mounted at /d")
		h.want("rollback -p shop", exit.Done, "(rollback to 1)")
		h.wantService("db", "db:1 1 shop_new:/d")
	})
}

func TestRollbackKeepsTheNodeDirectory(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		first, second := t.TempDir(), t.TempDir()
		h.services("web: image: app:1, environment: [V=1], volumes: ['./data:/data']")
		h.want("deploy --node-directory "+h.Nodes[0].Name+":"+first, exit.Done)
		writeIn(t, first, "data/rows", "1")
		writeIn(t, second, "data/rows", "1 2")
		h.services("web: image: app:1, environment: [V=2], volumes: ['./data:/data']")
		h.want("deploy --node-directory "+h.Nodes[1].Name+":"+second, exit.Done)

		h.want("rollback -p shop", exit.Done)
		h.wantData(h.Nodes[1].Name, filepath.Join(second, "data"))
		h.want("deploy", exit.Usage, "--node-directory "+h.Nodes[1].Name+":"+second)
	})
}

func TestMountsOfAFailedReleaseGoBack(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("db: image: db:1, volumes: ['old:/d']", "files: image: mysql:1, volumes: ['new:/var/lib/mysql']", "web: image: app:1")
		h.services("db: image: db:2, volumes: ['/d']", "files: image: mysql:2, volumes: ['new:/var/lib/mysql', '/cache']", "web: image: app:bad")
		h.want("deploy --atomic", exit.Failed, "warning: db no longer mounts shop-db_d at /d", "files is not rolled back and keeps mysql:2")
		h.wantService("db", "db:1 shop_old:/d") // db:2 has never seen this data
		h.wantService("files", "mysql:2 shop_new:/var/lib/mysql")
	})
}

func TestRollbackFollowsARenamedOrRemovedService(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("db: image: db:1, volumes: ['old:/d']")
		h.release("pg: image: db:1, volumes: ['new:/d']")
		h.want("rollback -p shop", exit.Done, "db keeps shop_new mounted at /d", "Stopping job shop-pg first")
		h.wantService("db", "db:1 shop_new:/d")

		h.release("db: image: db:2, volumes: ['new:/d']")
		h.release("web: image: app:1")
		h.want("rollback -p shop 1", exit.Done)
		h.wantService("db", "db:2 shop_new:/d")
	})
}

func TestRollbackRunsNothingASecondTime(t *testing.T) {
	const once, worker = "import: image: tool:1, command: work 5s 0", "worker: image: app:1"
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release(once, worker)
		h.Pass(10 * time.Second)
		h.wantWorks("shop-import tool:1")

		h.want("stop -p shop", exit.Done)
		h.want("rollback -p shop 1", exit.Done, "import is not run again")
		h.release("web: image: app:2")
		h.want("rollback -p shop 1", exit.Done, "import is not run again")
		h.wantService("worker", "app:1")
		h.wantWorks()

		// The release still knows it when the cluster has forgotten the job.
		first, err := h.Nodes[0].Agent.ProjectReleases(t.Context(), "shop", api.ReleaseQuery{Number: 1})
		testkit.Must(t, err)
		got := map[string]api.ServiceEnd{}
		for _, s := range first[0].Services {
			got[s.Service.Name] = s.End
		}
		if want := (map[string]api.ServiceEnd{"import": api.ServiceCompleted, "worker": api.ServiceStopped}); !maps.Equal(got, want) {
			t.Errorf("got the ends %v, want %v", got, want)
		}
	})
}

func TestRollbackSplitsNoServicesThatShareAnImage(t *testing.T) {
	version := func(tag, front string) []string {
		return []string{"web: image: app:" + tag + ", volumes: ['new:/uploads']", "worker: image: app:" + tag,
			"db: image: db:" + tag + ", volumes: ['old:/d']", "proxy: image: proxy:" + tag, "front: image: " + front}
	}
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release(version("1", "front:1")...)
		h.release(version("2", "front:1")...)
		since := h.Now()
		for _, line := range []string{"rollback -p shop --dry-run", "rollback -p shop"} {
			h.want(line, exit.Refused, "nothing was changed", "orch rollback -p shop 1 --with-image web\n")
		}
		h.WantStarts(since, 0, "after the refusal")
		h.want("rollback -p shop 1 --with-image web", exit.Done, "db is not rolled back")
		h.wantService("web", "app:1 shop_new:/uploads")
		h.wantService("worker", "app:1")

		// An atomic deploy keeps a new image only if that has written to the uploads.
		h.services(version("2", "app:bad")...)
		h.want("deploy --atomic", exit.Failed)
		h.wantService("web", "app:1 shop_new:/uploads")
		h.wantService("worker", "app:1")

		h.Nodes[0].Volumes.Started = func(_ string, s runtime.Spec, mounts []peertest.Mount) {
			if s.Labels.Job == "shop-web" {
				testkit.Write(t, filepath.Join(mounts[0].Dir, "converted"), "")
			}
		}
		h.services(version("3", "app:bad")...)
		h.want("deploy --atomic", exit.Failed, "warning: worker is not rolled back and keeps app:3")
		h.wantService("web", "app:3 shop_new:/uploads")
		h.wantService("worker", "app:3")
		h.wantService("proxy", "proxy:1")
	})
}

func TestRollbackCountsTheVolumeOfAnImageAsData(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.Play(func(s runtime.Spec) fake.Behaviour {
			if strings.HasPrefix(s.Image, "db:") {
				return fake.Behaviour{AnonymousPaths: []string{"/d"}}
			}
			return fake.Behaviour{}
		})
		h.release("db: image: db:1", "web: image: app:1")
		h.release("db: image: db:2", "web: image: app:2, volumes: ['/app/node_modules']")
		h.want("rollback -p shop", exit.Done, "db is not rolled back and keeps db:2", "--with-image db")
		h.wantService("db", "db:2")
		h.wantService("web", "app:1 shop-web_app_node_modules:/app/node_modules")
	})
}

func TestRollbackResumesAScheduleWithoutARun(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		h.release("report: image: app:1, command: work 1s 0, x-orch-schedule: '0 3 * * *'")
		h.want("stop shop-report", exit.Done)
		h.want("rollback -p shop 1", exit.Done)
		h.Pass(10 * time.Second)
		h.wantWorks()
		if got := h.job("shop-report").Status.State; got != api.JobScheduled {
			t.Errorf("got the state %s, want %s", got, api.JobScheduled)
		}
	})
}
