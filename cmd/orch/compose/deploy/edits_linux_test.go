package deploy_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withFiles is a Compose file whose arguments are the image of web, its mounted file, and the content of its inline config.
const withFiles = `services:
  db: {image: "db:1"}
  web:
    image: %s
    depends_on: [db]
    volumes: ["./%s:/app.conf:ro", "./keys:/keys:ro"]
    secrets: [password]
    configs: [inline]
secrets: {password: {file: password}}
configs: {inline: {content: "%s"}}
`

// A filesCluster is a hookCluster whose service web uses local files, and crashes if one of them has the content "bad".
type filesCluster struct {
	*hookCluster
	started []string // PATH=CONTENT for each file of the last container of web
}

func withFilesCluster(t *testing.T, f func(*testing.T, *filesCluster)) {
	withHookCluster(t, 1, func(t *testing.T, hooks *hookCluster) {
		h := &filesCluster{hookCluster: hooks}
		h.Play(h.noteFiles)
		h.checkOut("1")
		h.want("deploy", exit.Done)
		f(t, h)
	})
}

func (h *filesCluster) noteFiles(s runtime.Spec) fake.Behaviour {
	if s.Labels.Job != "shop-web" {
		return fake.Behaviour{}
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.started = []string{s.Image}
	for _, file := range s.Secrets {
		h.started = append(h.started, filepath.Base(file.Path)+"="+string(file.Value))
	}
	slices.Sort(h.started[1:])
	return fake.Behaviour{Ends: slices.Contains(h.started, "app.conf=bad"), RunFor: time.Second / 2, ExitCode: 1}
}

// checkOut moves the user to a new directory, whose files all have that content.
func (h *filesCluster) checkOut(content string) {
	h.project = h.T.TempDir()
	h.file(withFiles, "app:1", "app.conf", "1")
	testkit.Must(h.T, os.Mkdir(filepath.Join(h.project, "keys"), 0o700)) // a private directory becomes configs
	h.edit(content, "app.conf", "keys/key", "password")
}

func (h *filesCluster) edit(content string, names ...string) {
	for _, name := range names {
		testkit.Must(h.T, os.WriteFile(filepath.Join(h.project, name), []byte(content), 0o644))
	}
}

// wantFiles checks the image and the files with which web has last started.
func (h *filesCluster) wantFiles(want string) {
	h.T.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if got := strings.Join(h.started, " "); got != want {
		h.T.Fatalf("got %q in web, want %q", got, want)
	}
}

const firstFiles = "app:1 app.conf=1 inline=1 key=1 password=1"

func TestRestartBringsOnlyEditedFiles(t *testing.T) {
	for name, lines := range map[string][]string{
		"restart": {"compose restart"},
		"start":   {"compose stop", "compose start"},
		"up":      {"compose stop", "compose up -d --no-recreate"},
	} {
		t.Run(name, func(t *testing.T) {
			withFilesCluster(t, func(t *testing.T, h *filesCluster) {
				db := h.job("shop-db").Template
				h.file(withFiles, "app:2", "app.conf", "2")
				h.edit("2", "app.conf", "keys/key", "keys/new", "password")

				for _, line := range lines[:len(lines)-1] {
					h.want(line, exit.Done)
				}
				h.want(lines[len(lines)-1], exit.Done, "Sending edited files to web", "app.conf", "keys", "password", "release 2")
				h.wantFiles("app:1 app.conf=2 inline=1 key=2 new=2 password=2")
				if got := h.job("shop-db"); got.Template != db || got.Status.State != api.JobRunning {
					t.Errorf("got db %s with the template %s, want it running with %s", got.Status.State, got.Template, db)
				}

				// Neither another restart nor a deploy of the same files has anything to replace.
				h.file(withFiles, "app:1", "app.conf", "1")
				h.wantContainers("compose restart", sameContainers)
				h.wantContainers("deploy", sameContainers)

				h.want("rollback -p shop", exit.Done)
				h.wantFiles(firstFiles)
			})
		})
	}
}

func TestRestartRollsBackABadFile(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		want := h.job("shop-web").Template
		h.edit("bad", "app.conf")
		h.want("compose restart web", exit.Failed)
		h.wantWeb(api.JobRunning, "app:1")
		if got := h.job("shop-web").Template; got != want {
			t.Errorf("got the template %s, want %s", got, want)
		}

		h.edit("2", "app.conf")
		h.want("compose restart web", exit.Done)
		h.wantFiles("app:1 app.conf=2 inline=1 key=1 password=1")
	})
}

func TestRestartSendsFilesOnlyFromTheLastDeploy(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		first := h.project
		h.checkOut("1")
		h.edit("2", "app.conf")
		h.wantContainers("compose restart", sameContainers, "not sent to web", "app.conf")
		h.wantFiles(firstFiles)

		// A deploy that changes nothing makes no release, but it is the last deploy.
		h.edit("1", "app.conf")
		h.wantContainers("deploy", sameContainers)
		h.edit("2", "app.conf")
		h.wantContainers("compose restart", newContainers)

		h.project = first
		h.wantContainers("compose restart", sameContainers, "not sent to web", "app.conf")
		h.wantFiles("app:1 app.conf=2 inline=1 key=1 password=1")
	})
}

func TestStartWithEditsKeepsTheOrder(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, hooks *hookCluster) {
		h := &filesCluster{hookCluster: hooks}
		h.Script(fake.Behaviour{StartTakes: time.Second})
		h.file(`services:
  a: {image: "app:1"}
  b: {image: "app:1", depends_on: [a], volumes: ["./app.conf:/app.conf:ro"]}
  c: {image: "app:1", depends_on: [b]}
  d: {image: "app:1", depends_on: [c], volumes: ["./app.conf:/app.conf:ro"]}
  e: {image: "app:1", depends_on: [d]}
`)
		h.edit("1", "app.conf")
		h.want("deploy", exit.Done)
		h.want("compose stop", exit.Done)

		since := h.Now()
		h.edit("2", "app.conf")
		h.want("compose start", exit.Done, "release 2")

		var got []string
		for _, e := range h.History() {
			if e.Event == fake.Ran && e.At.After(since) {
				got = append(got, e.Labels.Job)
			}
		}
		if want := []string{"shop-a", "shop-b", "shop-c", "shop-d", "shop-e"}; !slices.Equal(got, want) {
			t.Errorf("got the starts %q, want %q", got, want)
		}
	})
}

func TestRestartLeavesOtherFilesAlone(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		h.edit("2", "other.conf")
		h.file(strings.Replace(withFiles, "file: password", "file: other.conf", 1), "app:1", "other.conf", "1")
		h.wantContainers("compose restart", sameContainers, "not sent to web", "other.conf")

		h.file(withFiles, "app:1", "app.conf", "1")
		testkit.Must(t, os.Remove(filepath.Join(h.project, "password")))
		h.wantContainers("compose restart", sameContainers, "web keeps its copy of", "password")

		h.edit("2", "password")
		h.wantContainers("compose --dry-run restart", sameContainers)
		h.wantContainers("compose start", sameContainers, "already running", "password")
		h.wantFiles(firstFiles)
	})
}

func TestRestartThroughALinkToTheProject(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		link := filepath.Join(t.TempDir(), "link")
		testkit.Must(t, os.Symlink(h.project, link))
		h.project = link
		h.wantContainers("compose restart", sameContainers)
		h.wantContainers("deploy", sameContainers)

		h.edit("2", "keys/key")
		h.want("compose restart", exit.Done)
		h.wantFiles("app:1 app.conf=1 inline=1 key=2 password=1")
	})
}

func TestRollbackKeepsWhoMaySendFiles(t *testing.T) {
	withFilesCluster(t, func(_ *testing.T, h *filesCluster) {
		first := h.project
		h.checkOut("2")
		last := h.project
		h.want("deploy", exit.Done)
		h.want("rollback -p shop", exit.Done)

		h.project = first
		h.edit("3", "app.conf")
		h.wantContainers("compose restart", sameContainers, "not sent to web")

		h.project = last
		h.want("compose restart", exit.Done)
		h.wantFiles("app:1 app.conf=2 inline=1 key=2 password=2")
	})
}

func TestRestartAppliesTheModeOfASecretsFile(t *testing.T) {
	const plain, withMode = "[password]", "[{source: password, mode: 0400}]"
	for _, tt := range []struct {
		deployed, current string
		want              int
	}{
		{plain, plain, 0o555},
		{plain, withMode, 0o555},
		{withMode, withMode, 0o400},
		{withMode, plain, 0o400},
	} {
		t.Run(tt.deployed+tt.current, func(t *testing.T) {
			withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
				const file = "services: {web: {image: 'app:1', secrets: %s}}\nsecrets: {password: {file: password}}\n"
				password := filepath.Join(h.project, "password")
				testkit.Write(t, password, "1")
				h.file(file, tt.deployed)
				h.want("deploy", exit.Done)

				h.file(file, tt.current)
				testkit.Must(t, os.Chmod(password, 0o755))
				h.want("compose restart", exit.Done)
				if got := h.job("shop-web").Secrets[0].Mode; got != tt.want {
					t.Errorf("got the mode %o, want %o", got, tt.want)
				}
			})
		})
	}
}

func TestRestartAfterADeployWithoutSources(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		// A job that no release has written has no sources, like one that 0.9.0 has deployed.
		job := h.job("shop-web").Spec()
		job.Name = "shop-old"
		_, err := h.Nodes[0].Agent.Put(t.Context(), job, api.WriteOptions{})
		testkit.Must(t, err)
		h.Pass(time.Minute)

		h.file(strings.Replace(withFiles, "web:", "old:", 1), "app:1", "app.conf", "1")
		h.edit("2", "password")
		h.want("compose restart old", exit.Done, "The last deploy did not record its computer and directory")
	})
}

func TestRestartNamesCopiesThatItCannotCompare(t *testing.T) {
	for _, tt := range []struct{ old, current, want string }{
		{"", "", ""},
		{":/app.conf:ro", ":/other.conf:ro", "Compose file: /app.conf."},
		{`, "./keys:/keys:ro"`, "", "Compose file: /keys/key."},
		{"    secrets: [password]\n", "", "Compose file: /run/secrets/password."},
		{":/keys:ro", ":/keys", "keys: the Compose file now mounts it without :ro"},
	} {
		t.Run(tt.old, func(t *testing.T) {
			withFilesCluster(t, func(t *testing.T, h *filesCluster) {
				h.file(strings.Replace(withFiles, tt.old, tt.current, 1), "app:1", "app.conf", "1")
				h.wantContainers("compose restart", sameContainers, tt.want)
				if got, want := strings.Contains(h.out.String(), "warning"), tt.want != ""; got != want {
					t.Errorf("got a warning: %t, want %t", got, want)
				}
			})
		})
	}
}

func TestRestartWithEditsKeepsTheImage(t *testing.T) {
	withFilesCluster(t, func(_ *testing.T, h *filesCluster) {
		running := runtime.ListedImage{ID: "sha256:1", Tags: []string{"app:1", "app:old"}, Jobs: []string{"shop-web"}}
		registry := &fake.Registry{Pulled: []runtime.ListedImage{running}}
		h.Nodes[0].Engine.Registry = registry
		h.edit("2", "app.conf")
		h.wantContainers("compose restart", newContainers)

		running.Tags = []string{"app:old"}
		registry.Pulled = []runtime.ListedImage{running, {ID: "sha256:2", Tags: []string{"app:1"}}}
		h.wantContainers("compose restart", sameContainers)
		h.edit("3", "app.conf")
		h.want("compose restart", exit.Error, "the tag app:1 has moved", "orch compose up -d web")
		h.wantFiles("app:1 app.conf=2 inline=1 key=1 password=1")

		h.want("compose stop", exit.Done)
		registry.Pulled[0].Jobs = nil
		h.want("compose start", exit.Done, "web will use the image currently tagged app:1")
	})
}
