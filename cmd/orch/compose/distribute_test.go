package compose_test

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// shop makes a directory with files to mount, and returns the plan for a service that mounts some.
func shop(t *testing.T, dir, more string, mounts ...string) compose.Plan {
	t.Helper()
	large := strings.Repeat("x", api.MaxSecretSize+1)
	for _, f := range []struct {
		name, content string
		mode          os.FileMode
	}{
		{"compose.yaml", fmt.Sprintf("services:\n  web:\n    image: nginx:1\n    volumes: [%s]\n%s", strings.Join(mounts, ", "), more),
			0o644},
		{"site.conf", "x", 0o644}, {"key.pem", "x", 0o600}, {"empty.log", "", 0o644}, {"shop.sqlite", "SQLite format 3\x00", 0o644},
		{"dump.sql", large, 0o644}, {"pages/index.html", "hello", 0o644}, {"pages/de/index.html", "hallo", 0o644},
		{"certs/site.crt", "x", 0o644}, {"certs/site.key", "x", 0o600},
		{"pem/all.pem", "-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----\n", 0o644},
		{"large/key", large, 0o600},
	} {
		put(t, filepath.Join(dir, f.name), f.content, f.mode)
	}
	return compose.Make(read(t, dir, compose.Source{}))
}

// TestWhatIsHandedOut wants each machine to get what tasks only read, and data to stay where it is.
func TestWhatIsHandedOut(t *testing.T) {
	for _, tt := range []struct{ mount, more, want string }{
		{"./site.conf:/etc/site.conf:ro", "", "config /etc/site.conf 0644"},
		{"./site.conf:/etc/site.conf", "", "config /etc/site.conf 0644 hint"},
		{"./site.conf:/etc/site.conf", "    x-orch-scratch: /etc/site.conf\n", "config /etc/site.conf 0644 writable"},
		{"./site.conf:/etc/site.conf", "    x-orch-scratch: [/etc]\n", "config /etc/site.conf 0644 writable"},
		{"./site.conf:/etc/site.conf:ro", "    x-orch-scratch: /etc/site.conf\n", "config /etc/site.conf 0644"},
		{"./site.conf:/etc/site.conf, /etc", "", "config /etc/site.conf 0644 hint"}, // an anonymous volume is stored as scratch
		{"./key.pem:/key.pem:ro", "", "config /key.pem 0600"},
		{"./key.pem:/key.pem", "", "here"}, // as Traefik keeps its certificates
		{"./empty.log:/empty.log", "", "here"},
		{"./shop.sqlite:/shop.sqlite", "", "here"},
		{"./shop.sqlite:/shop.sqlite:ro", "", "config /shop.sqlite 0644"},
		{"./dump.sql:/seed/dump.sql:ro", "", "image"},
		{"./dump.sql:/seed/dump.sql", "", "here"},
		{"./pages:/pages:ro", "", "image"},
		{"./pages:/pages", "", "here"},
		{"./pages:/pages:ro", "  writer: {image: \"writer:1\", volumes: [\"./pages/de:/de\"]}\n", "here"},
		{"./pages/de:/pages:ro", "  writer: {image: \"writer:1\", volumes: [\".:/all\"]}\n", "here"},
		{"./certs:/certs:ro", "", "config /certs/site.crt 0644 config /certs/site.key 0600"},
		{"./pem:/certs:ro", "", "config /certs/all.pem 0644"},
		{"./large:/certs:ro", "", "here"},
		{"./large/key:/key:ro", "", "here"},
		{".:/all:ro", "", "here"}, // dump.sql is too large for a config
		{"./none:/pages:ro", "", "here"},
		{"/usr/share:/pages:ro", "", "here"},
		{"/etc/localtime:/etc/localtime:ro", "", "config /etc/localtime 0644"},
		{"../beside:/pages:ro", "", "image"},
		{"{type: bind, source: ../beside, target: /pages, read_only: true}", "", "image"},
	} {
		if _, err := os.Stat("/etc/localtime"); err != nil && strings.HasPrefix(tt.mount, "/etc/localtime") {
			continue // a machine without time zones
		}
		dir := t.TempDir()
		testkit.Must(t, os.MkdirAll(filepath.Join(dir, "beside"), 0o755))
		plan := shop(t, filepath.Join(dir, "shop"), tt.more, tt.mount)
		web := plan.Services[0]
		var all []string
		for _, f := range web.Job.Secrets {
			one := fmt.Sprintf("config %s %#04o", f.Path, f.Mode)
			if f.Writable {
				one += " writable"
			}
			if slices.Contains(web.Job.ReadOnlyCopies(), f.Path) {
				one += " hint"
			}
			all = append(all, one)
		}
		got := strings.Join(all, " ")
		if len(web.Trees) == 1 &&
			slices.ContainsFunc(web.Job.Volumes, func(v api.Volume) bool { return v.OfImage() && v.Source == web.Trees[0].Image }) {
			got += "image"
		}
		if len(web.Mounts) == 1 {
			got += "here"
		}
		if got != tt.want || len(plan.Refused()) > 0 {
			t.Errorf("%s %q: %s and the refusals %v, want %s", tt.mount, tt.more, got, plan.Refused(), tt.want)
		}
	}
}

// TestMountLive has a service that needs a directory of this machine, and so mounts all others as they are.
func TestMountLive(t *testing.T) {
	dir := t.TempDir()
	plan := shop(t, dir, "", "./pages:/pages:ro", "./site.conf:/etc/site.conf", "./certs:/certs:ro", "./data:/data")
	plan.MountLive(&plan.Services[0])
	web, got := plan.Services[0], []string{}
	for _, v := range web.Job.Volumes {
		got = append(got, strings.TrimPrefix(v.Source, dir+"/")+":"+v.Target+map[bool]string{true: ":ro"}[v.ReadOnly])
	}
	if want := "data:/data pages:/pages:ro site.conf:/etc/site.conf certs:/certs:ro"; strings.Join(got, " ") != want {
		t.Errorf("mounts %q, want %s", got, want)
	}
	if len(web.Trees)+len(web.Copies)+len(web.Job.Secrets)+len(plan.Values) > 0 || !slices.Equal(web.Job.Data(), []string{dir + "/data"}) {
		t.Errorf("got %+v and the values %v, want no copies, and only data as data", web, plan.Values)
	}
	if got := web.Job.Labels[api.LabelReadOnlyCopies]; got != "" {
		t.Errorf("got the read-only copies %q, want none", got)
	}
	if err := web.Job.Validate(); err != nil {
		t.Error(err)
	}
}

// TestTree wants an image to have the files at their place, and a name that only the content changes.
func TestTree(t *testing.T) {
	dir := t.TempDir()
	tree := func() compose.Tree { return shop(t, dir, "", "./pages:/srv/pages:ro").Services[0].Trees[0] }
	first := tree()
	var archive bytes.Buffer
	testkit.Must(t, first.Archive(&archive))
	var got []string
	for in := tar.NewReader(&archive); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		testkit.Must(t, err)
		got = append(got, h.Name)
	}
	if want := []string{"srv/pages/", "srv/pages/de/", "srv/pages/de/index.html", "srv/pages/index.html"}; !slices.Equal(got, want) {
		t.Errorf("the archive has %q, want %q", got, want)
	}
	index := filepath.Join(dir, "pages/index.html")
	testkit.Must(t, os.Chtimes(index, time.Time{}, time.Unix(1, 0)))
	if same := tree(); same.Image != first.Image {
		t.Errorf("a new time makes %s of %s", same.Image, first.Image)
	}
	changed := shop(t, dir, "", "./pages/de:/srv/pages:ro").Services[0].Trees[0]
	if changed.Image == first.Image || !strings.HasPrefix(first.Image, "orch-files:") {
		t.Errorf("other content has the image %s too", changed.Image)
	}
}
