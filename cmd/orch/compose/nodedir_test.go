package compose_test

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func TestPathsOnTheNode(t *testing.T) {
	for source, want := range map[string]string{
		"./data":               "/srv/shop/data",
		".":                    "/srv/shop",
		"../logs":              "/srv/logs",
		"${UNSET:-../../logs}": "/logs",
		"${PWD}/data":          "/srv/shop/data",
		"${PWD}/../logs":       "/srv/logs",
		"HERE/data":            "HERE/data",
		"/mnt/media":           "/mnt/media",
		"/var/log":             "/var/log",
		"bound":                "/srv/shop/bound",
		"~/no-such-media":      "cannot expand ~ on n1",
	} {
		dir := filepath.Join(t.TempDir(), "shop")
		testkit.Must(t, os.Mkdir(dir, 0o755))
		file := filepath.Join(dir, "compose.yaml")
		testkit.Write(t, file, `x-orch-node-directory: n1:/srv/shop
x-mounts: &mounts ["`+strings.Replace(source, "HERE", dir, 1)+`:/data"]
services: {web: {image: x, volumes: *mounts}}
volumes: {bound: {driver_opts: {type: none, o: bind, device: ./bound}, driver: local}}
`)
		p, err := compose.Load(t.Context(), compose.Source{Files: []string{file}, Environ: []string{"PWD=" + dir}})
		testkit.Must(t, err)
		plan := compose.Make(p)
		v := plan.Services[0].Job.Volumes[0]
		got := strings.Replace(cmp.Or(v.Directory(), v.Source), dir, "HERE", 1)
		if refused := plan.Refused(); len(refused) > 0 {
			got, _, _ = strings.Cut(refused[0].Text, ";")
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}

func TestParseNodeDir(t *testing.T) {
	for text, want := range map[string]string{
		"n1:/srv//a b/":                       "n1:/srv/a b",
		"":                                    "",
		"n1":                                  "expected NODE:DIR",
		"n1:~/shop":                           "expected NODE:DIR",
		":/srv":                               "expected NODE:DIR",
		"self:/srv":                           "put a node name",
		"n1:/":                                "is a system path",
		"n1:/srv/\n":                          "control characters",
		"n1:/srv/" + strings.Repeat("a", 190): "longer than 190 bytes",
	} {
		dir, err := compose.ParseNodeDir(text)
		if err == nil && dir.String() != want || err != nil && (want == "" || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got %q and %v, want %q", text, dir, err, want)
		}
	}
}
