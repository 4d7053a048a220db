package deploy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

const readsNotes = `services:
  web:
    image: "app:%d"
    volumes: ["../notes/keys:/keys:ro", "../notes/log:/log:ro"]
    pre_start: [{command: work 1s 0}]
    deploy: {update_config: {monitor: 1s}}
`

// besideNotes moves the project beside the directory notes, and returns the directory of both.
func (h *hookCluster) besideNotes() (root string) {
	root = h.project
	writeIn(h.T, root, "notes/log", "line")
	writeIn(h.T, root, "notes/keys/key", "key")
	testkit.Must(h.T, os.Chmod(filepath.Join(root, "notes/keys"), 0o700)) // a private directory needs no image

	h.project = filepath.Join(root, "shop")
	testkit.Must(h.T, os.Mkdir(h.project, 0o755))
	h.file(readsNotes, 1)
	return root
}

func TestRollbackKeepsLiveMounts(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		root := h.besideNotes()
		h.want("deploy", exit.Done)
		h.wantPaths("shop-web", root, "copy, copy")

		h.dial = h.Nodes[0].Agent.ServeLocalAPI()
		h.file(readsNotes, 2)
		h.want("deploy", exit.Done, "web no longer gets a copy: "+root+"/notes/log is mounted", "web runs only on n0")
		h.wantPaths("shop-web", root, "notes/keys, notes/log")
		h.want("deploy", exit.Done, "is up to date")
		if got := h.out.String(); strings.Contains(got, "warning") {
			t.Errorf("got %q, want no warning", got)
		}

		h.want("rollback -p shop", exit.Done, "web keeps "+root+"/notes/log mounted")
		h.wantWeb(api.JobRunning, "app:1")
		h.wantPaths("shop-web", root, "notes/keys, notes/log")
		if got := h.job("shop-web").Constraints; len(got) != 1 {
			t.Errorf("got the constraints %q, want that of the node with the files", got)
		}

		h.file(readsNotes, 1)
		h.want("deploy --dry-run", exit.Done, "unchanged shop-web")
	})
}

func TestFormerCopyNeedsItsFilesOnTheNode(t *testing.T) {
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		h.besideNotes()
		h.want("deploy", exit.Done)
		before := h.job("shop-web").ETag

		there := t.TempDir()
		deploy := "deploy --node-directory n1:" + there + "/shop"
		h.want(deploy, exit.Refused, "outside the project's directory", "node n1 has no files in "+there+"/notes/keys")
		writeIn(t, there, "notes/keys/key", "key")
		h.want(deploy, exit.Usage, "node n1 does not have "+there+"/notes/log")
		h.want(deploy+" --without-data", exit.Usage, "node n1 does not have "+there+"/notes/log")
		testkit.Must(t, os.Mkdir(there+"/notes/log", 0o755))
		h.want(deploy, exit.Usage, there+"/notes/log is not a file")
		testkit.Must(t, os.Remove(there+"/notes/log"))
		writeIn(t, there, "notes/log", "line")

		admin := h.dial
		defer h.actAsDeployToken()()
		h.want(deploy, exit.Forbidden, "notes/keys is mounted instead of copied", "host-mounts", "token ci")
		if got := h.job("shop-web").ETag; got != before {
			t.Errorf("got the version %s after refused deploys, want %s", got, before)
		}

		h.dial = admin
		h.want(deploy, exit.Done)
		h.wantPaths("shop-web", there, "notes/keys, notes/log")
	})
}

func TestLiveMountDoesNotTakeAServiceFromItsData(t *testing.T) {
	const file = `services: {web: {image: "app:1", volumes: ["data:/data", "../notes/log:/log:ro"], deploy: {update_config: {monitor: 1s}}}}
volumes: {data: }`
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		root := h.besideNotes()
		h.file(file)
		h.want("volume create shop_data --node n1", exit.Done)
		h.want("deploy", exit.Done)

		h.dial = h.Nodes[0].Agent.ServeLocalAPI()
		h.want("deploy", exit.Usage, root+"/notes/log", "its volume shop_data is on node n1")
		h.wantPaths("shop-web", root, "volume shop_data, copy")
	})
}

func TestReloadIsRefusedWithEditedFiles(t *testing.T) {
	withFilesCluster(t, func(t *testing.T, h *filesCluster) {
		for _, name := range []string{"app.conf", "password"} {
			h.edit("2", name)
			for _, signal := range []string{"HUP", "sighup", "1"} {
				h.want("compose kill -s "+signal, exit.Refused, "web would reload its old copy of ", name, "orch compose restart web")
			}
			h.want("compose kill -s HUP db", exit.Done, "Sent HUP to shop-db")
			h.want("compose kill -s USR1 web", exit.Done, "Sent USR1 to shop-web")

			h.want("compose restart web", exit.Done)
			h.want("compose kill -s HUP web", exit.Done, "Sent HUP to shop-web")
		}

		h.checkOut("3")
		h.want("compose kill -s HUP web", exit.Done, "which is different here", "Sent HUP to shop-web")

		h.want("deploy", exit.Done)
		h.want("compose stop web", exit.Done)
		h.edit("4", "app.conf")
		h.want("compose kill -s HUP", exit.Done, "Sent HUP to shop-db")
	})
}

func TestRenewalFindsTheImageFirst(t *testing.T) {
	const file = `services: {web: {image: "%s", pull_policy: %s, volumes: [/modules], deploy: {update_config: {monitor: 1s}}}}`
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		unknownDigest := "app@sha256:" + strings.Repeat("9", 64)
		h.Play(func(s runtime.Spec) fake.Behaviour {
			if s.Image == unknownDigest {
				s.Image = "app:none"
			}
			return h.behaviour(s)
		})
		push := h.withRegistry()
		push("app:1", "1")
		push("app:2", "2")
		h.Nodes[0].Engine.Registry.Pulled = []runtime.ListedImage{{ID: "sha256:5", Tags: []string{"local:1"}}}

		h.file(file, "app:1", "missing")
		h.want("compose up -d", exit.Done)
		before := h.job("shop-web").ETag

		for _, tt := range []struct{ line, image, policy string }{
			{"compose up -d -V", "app:typo", "missing"},
			{"compose up -d -V", "app:typo", "always"},
			{"compose up -d -V --pull always", "app:typo", "missing"},
			{"compose --dry-run up -d -V", "app:typo", "missing"},
			{"compose up -d -V", unknownDigest, "missing"},
		} {
			h.file(file, tt.image, tt.policy)
			h.want(tt.line, exit.Error, "nothing was changed", "cannot find the image "+tt.image)
			if got := h.job("shop-web").ETag; got != before {
				t.Fatalf("%+v: got the version %s, want %s", tt, got, before)
			}
		}

		for _, image := range []string{"app:2", "local:1", "app@sha256:" + strings.Repeat("1", 64)} {
			h.file(file, image, "missing")
			h.want("compose up -d -V", exit.Done, "all tasks stopped")
			h.wantWeb(api.JobRunning, image)
		}
	})
}
