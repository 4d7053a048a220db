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
	"github.com/exitae337/orchestergo/peer/peertest"
)

func writeIn(t *testing.T, dir, name, content string) {
	t.Helper()
	name = filepath.Join(dir, name)
	testkit.Must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	testkit.Must(t, os.WriteFile(name, []byte(content), 0o644))
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// wantData checks that the task of shop-web runs on that node, with that directory as its only data.
func (h *hookCluster) wantData(node, dir string) {
	h.T.Helper()
	task, err := h.Nodes[0].Agent.Task(h.T.Context(), "shop-web.0")
	testkit.Must(h.T, err)
	if got := h.job("shop-web").Data(); task.NodeName != node || task.State != api.Running || !slices.Equal(got, []string{dir}) {
		h.T.Fatalf("web is %s on %s with %q, want on %s with %s", task.State, task.NodeName, got, node, dir)
	}
}

func TestNodeDirectory(t *testing.T) {
	peertest.Short(t)
	const file = `services:
  web:
    image: "app:1"
    volumes: ["./data:/data", "./app.conf:/etc/app.conf:ro"]
    deploy: {update_config: {monitor: 1s}}
`
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		n1, n2, root := h.Nodes[0].Name, h.Nodes[1].Name, t.TempDir()
		first, second := filepath.Join(root, "first"), filepath.Join(root, "second")
		h.file(file)
		writeIn(t, h.project, "app.conf", "a")
		writeIn(t, h.project, "data/of-the-laptop", "a")
		h.want("deploy", exit.Usage, "x-orch-node-directory: "+n1+":/srv/shop", "--node-directory "+n1+":/srv/shop")
		h.want("deploy", exit.Usage, "hint: for code or configuration, add :ro")
		h.want("deploy --node-directory shop", exit.Usage, "such as n1:/srv/shop")
		h.want("deploy --node-directory nowhere:/srv/shop", exit.NotFound, "nowhere")

		h.want("deploy --dry-run --node-directory "+n2+":"+first, exit.Done, "create the empty directory "+first+"/data on "+n2)
		if exists(first) {
			t.Fatal("a dry run has made the directory")
		}
		h.want("deploy --node-directory "+n2+":"+first, exit.Done, "created an empty directory", "are uploaded only if")
		h.wantData(n2, first+"/data")
		if got := h.job("shop-web").Secrets; !exists(first+"/data") || len(got) != 1 {
			t.Fatalf("got the files %v, want the directory and a copy of app.conf", got)
		}
		writeIn(t, first, "data/rows", "1")

		h.want("deploy", exit.Usage, "--node-directory "+n2+":"+first)
		h.file("x-orch-node-directory: %s:%s/\n"+file, n2, first)
		h.want("deploy", exit.Done, "is up to date")
		h.want("deploy --node-directory "+n1+":"+first, exit.Refused, "web has its data on "+n2+", not on "+n1,
			"orch stop shop-web && orch move shop-web.0 "+n1)
		h.want("deploy -p other", exit.Usage, "at the same time as shop-web", "orch stop -p shop")
		for _, node := range []string{n1, n2} { // as the hint says
			h.want("stop shop-web", exit.Done)
			h.want("move shop-web.0 "+node, exit.Done)
			h.want("deploy --node-directory "+node+":"+first, exit.Done)
			h.wantData(node, first+"/data")
		}
		h.want("deploy --node-directory "+n1+":"+second, exit.Refused, "would start with the empty directory "+second+"/data on "+n1)
		h.wantData(n2, first+"/data")

		testkit.Must(t, os.Rename(first, second))
		h.want("deploy --node-directory "+n2+":"+second, exit.Done)
		h.wantData(n2, second+"/data")
		h.want("rollback -p shop", exit.Done, "web keeps "+second+"/data mounted at /data")
		h.wantData(n2, second+"/data")
		h.want("deploy --without-data", exit.Done, "created an empty directory")
		h.wantData(n2, first+"/data")

		h.want("stop shop-web", exit.Done)
		testkit.Must(t, os.RemoveAll(first))
		h.want("deploy", exit.Refused, first+"/data on "+n2+" no longer exists")

		h.want("rm -p shop", exit.Done)
		h.want("deploy --node-directory "+n2+":"+second, exit.Done)
		h.want("rm -p shop", exit.Done)
		h.want("deploy --node-directory "+n1+":"+second, exit.Done, "web starts on "+n2+", where its data is, instead of "+n1)
		h.wantData(n2, second+"/data")
		h.want("rm -p shop", exit.Done)
		h.want("deploy", exit.Refused, "but "+second+"/data on ", "to use those files, add --node-directory ")
	})
}

func TestNodeDirectoryLacksWhatIsNotSent(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		const file = `x-orch-node-directory: %s:%s
services:
  web: {image: "app:1", volumes: ["./acme.json:/acme.json"], deploy: {update_config: {monitor: 1s}}}
  tools: {image: "app:1", profiles: [tools], volumes: ["./dumps:/dumps"], command: work 1s 0}
`
		node, dir := h.Nodes[0].Name, t.TempDir()
		h.file(file, node, dir)
		writeIn(t, h.project, "acme.json", "")
		h.want("deploy", exit.Usage, "mounts the file "+dir+"/acme.json on "+node+", which does not exist")
		writeIn(t, dir, "acme.json", "")
		h.want("deploy", exit.Done)
		h.wantData(node, dir+"/acme.json")
		if code := h.run("run -d --like tools", time.Minute); code != 0 || !exists(dir+"/dumps") {
			t.Errorf("got the exit code %d, want a command with the directory dumps", code)
		}
	})
}

func TestNodeDirectoryWithCopies(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		node, dir := h.Nodes[1].Name, t.TempDir()
		const file = "x-orch-node-directory: %s:%s\nservices:\n  web: {image: \"app:1\", volumes: [\"./data:/data\"], x-orch-copies: 1}\n"
		h.file(file, node, dir)
		h.want("deploy", exit.Done, "web starts on "+node+": it mounts "+dir+"/data")
		h.want("deploy -p other", exit.Usage, "at the same time as shop-web")
		if got := h.job("shop-web"); got.Volumes[0].Directory() != dir+"/data" || len(got.Constraints) > 0 {
			t.Errorf("got the mounts %v and the constraints %q, want a volume in %s that can move", got.Volumes, got.Constraints, dir)
		}
		h.file(file, "removed", dir)
		h.want("deploy", exit.Done)
	})
}

func TestPathsNeedTheRightToMountThem(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		dir := filepath.Join(t.TempDir(), "data")
		for _, c := range []struct {
			allow, path string
			want        api.Code
		}{
			{"", dir, api.Forbidden},
			{api.AllowHostMounts, "data", api.Invalid},
			{api.AllowHostMounts, dir, ""},
		} {
			ctx := api.WithCaller(t.Context(), api.Token{Name: "ci", Role: api.DeployRole, Allow: strings.Fields(c.allow)})
			_, err := h.Nodes[0].Agent.PreparePath(ctx, api.PathRequest{Path: c.path, Create: true})
			if (err == nil) != (c.want == "") || err != nil && api.CodeOf(err) != c.want || exists(dir) != (err == nil) {
				t.Errorf("%s with --allow %q: got %v, want the code %q", c.path, c.allow, err, c.want)
			}
		}
	})
}
