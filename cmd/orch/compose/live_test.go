package compose_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

// monorepo returns a directory with the git checkout repo, which has the project repo/shop, and with the directory host beside it.
func monorepo(t *testing.T) (root string) {
	t.Helper()
	testkit.NeedPrograms(t, "git")
	root, err := filepath.EvalSymlinks(t.TempDir())
	testkit.Must(t, err)

	tracked := []string{"shared/nginx.conf", "shared/a*/b c.conf", "web/index.html", "db/db.conf", "shop/kept/.gitkeep"}
	for _, name := range append(tracked, "web/dist/app.js", "db/own.conf", "shop/app.conf", "../host/cert.pem") {
		put(t, filepath.Join(root, "repo", name), "text", 0o644)
	}
	testkit.Must(t, os.MkdirAll(filepath.Join(root, "repo/shop/dumps/daily"), 0o755))
	testkit.Must(t, syscall.Mkfifo(filepath.Join(root, "repo/shop/kept/pipe"), 0o644))
	for link, target := range map[string]string{
		"repo/shop/cert.pem": "../../host/cert.pem", "repo/shop/shared": "../shared", "repo/shop/alias.conf": "app.conf", "link": "repo",
	} {
		testkit.Must(t, os.Symlink(target, filepath.Join(root, link)))
	}

	for _, args := range [][]string{{"init", "-q"}, append([]string{"add", "shop/cert.pem"}, tracked...)} {
		if out, err := exec.Command("git", append([]string{"-C", filepath.Join(root, "repo")}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v, %s", args[0], err, out)
		}
	}
	return root
}

// kindOfMount says what the only service of the plan gets for its mount.
func kindOfMount(plan compose.Plan) string {
	web := plan.Services[0]
	switch {
	case len(plan.Refused()) > 0:
		return "refused"
	case slices.ContainsFunc(web.Job.Volumes, api.Volume.OfNode):
		return "mount"
	case len(web.Job.Secrets) > 0 || len(web.Trees) > 0:
		return "copy"
	}
	return "nothing"
}

func TestLiveFilesAreMounted(t *testing.T) {
	const (
		always     = "mount mount mount mount"
		never      = "copy copy copy copy"
		ifOnNode   = "mount mount mount copy"
		withoutGit = "copy mount copy copy"
		wouldPin   = "refused refused refused copy"
	)
	root := monorepo(t)
	put(t, filepath.Join(root, "repo/db/tracked.yaml"), "services: {web: {image: x, volumes: [./db.conf:/m:ro]}}", 0o644)
	put(t, filepath.Join(root, "repo/db/own.yaml"),
		"services: {web: {image: x, volumes: [{type: bind, source: own.conf, target: /m}]}}", 0o644)
	t.Setenv("HOME", filepath.Join(root, "host"))
	mount := func(text string) string { return "services: {web: {image: x, volumes: ['" + text + "']}}" }

	// The columns are deploys on the node, on the node without a checkout, remotely with a node directory, and remotely without one.
	cases := map[string]string{
		mount("./app.conf:/m:ro"):                 never,
		mount(root + "/repo/shop/app.conf:/m:ro"): never,
		mount("./alias.conf:/m:ro"):               never,
		mount("./dumps:/m:ro"):                    ifOnNode,
		mount("./kept:/m:ro"):                     ifOnNode,
		mount("./cert.pem:/m:ro"):                 ifOnNode,
		mount("./shared:/m:ro"):                   withoutGit,
		mount("../shared:/m:ro"):                  withoutGit,
		mount("../shared/a*:/m:ro"):               withoutGit,
		mount("../shared/nginx.conf:/m"):          withoutGit,
		mount("../web:/m:ro"):                     ifOnNode,
		mount("../web/dist:/m:ro"):                ifOnNode,
		mount("../../host/cert.pem:/m"):           ifOnNode,
		mount("${HOST}/../host/cert.pem:/m:ro"):   ifOnNode,
		mount(root + "/host/cert.pem:/m:ro"):      always,
		mount("${HOST}/cert.pem:/m:ro"):           always,
		mount("~/cert.pem:/m:ro"):                 "mount mount refused mount",
		"include: [../db/tracked.yaml]":           withoutGit,
		"include: [../db/own.yaml]":               ifOnNode,

		"services: {web: {extends: {file: ../db/tracked.yaml, service: web}}}": withoutGit,

		"services: {web: {image: x, secrets: [s]}}\nsecrets: {s: {file: " + root + "/host/cert.pem}}": never,
		"services: {web: {image: x, x-orch-copies: 1, volumes: [./data:/d, ../web/dist:/m:ro]}}":      wouldPin,

		"services: {web: {image: x, volumes: [data:/d, ../web/dist:/m:ro]}}\nvolumes: {data: {x-orch-copies: 1}}": wouldPin,
	}
	if _, err := os.Stat("/etc/localtime"); err == nil {
		cases[mount("/etc/localtime:/etc/localtime:ro")] = never
	}

	for file, want := range cases {
		for _, dir := range []string{"repo/shop", "link/shop"} {
			name := filepath.Join(root, dir, "compose.yaml")
			put(t, name, file, 0o644)

			var got []string
			checkout := filepath.Join(root, "repo")
			for _, from := range []struct {
				site    compose.Site
				nodeDir string
			}{
				{compose.Site{Checkout: checkout}, ""},
				{compose.Site{}, ""},
				{compose.Site{Checkout: checkout, IsRemote: true}, "n1:/srv/shop"},
				{compose.Site{Checkout: checkout, IsRemote: true}, ""},
			} {
				source := compose.Source{Files: []string{name}, NodeDir: from.nodeDir, Environ: []string{"HOST=" + root + "/host"}}
				p, err := compose.Load(t.Context(), source)
				testkit.Must(t, err)
				got = append(got, kindOfMount(compose.MakeFor(p, compose.Deployed{Site: &from.site})))
			}

			if got := strings.Join(got, " "); got != want {
				t.Errorf("%s in %s: got %s, want %s", file, dir, got, want)
			}
		}
	}
}
