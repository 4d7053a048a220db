package compose_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func TestBuildArgs(t *testing.T) {
	const content = `services:
  a: {build: ./src}
  b:
    image: registry.example.com/b:1
    build:
      context: .
      dockerfile: b.Dockerfile
      target: dev
      args: {VERSION: "3", UNSET: null, BUILDKIT_INLINE_CACHE: 1}
      no_cache: true
  c:
    build: {dockerfile_inline: "FROM busybox:1\n"}
  d:
    build:
      context: git@example.com:shop.git
      additional_contexts: {base: "service:e", docs: /srv/docs}
      secrets: [token, {source: token, target: id}]
      ssh: [default]
      ulimits: {nofile: 1024}
  e:
    build: .
secrets:
  token: {file: token.txt}
`
	dir := write(t, "compose.yaml", content)
	testkit.Write(t, filepath.Join(dir, "b.Dockerfile"), "")
	p := read(t, dir, compose.Source{})
	for i, want := range []string{
		"build --quiet --tag shop-a --file DIR/src/Dockerfile DIR/src",
		"build --quiet --tag registry.example.com/b:1 --build-arg BUILDKIT_INLINE_CACHE=1 --build-arg VERSION --target dev --no-cache --file DIR/b.Dockerfile DIR",
		"build --quiet --tag shop-c --file - DIR",
		"build --quiet --tag shop-e --file DIR/Dockerfile DIR",
		"build --quiet --tag shop-d --ssh default --ulimit nofile=1024:1024 --secret id=token,src=DIR/token.txt --secret id=id,src=DIR/token.txt " +
			"--build-context base=docker-image://shop-e --build-context docs=/srv/docs --file Dockerfile git@example.com:shop.git",
	} {
		s := compose.Make(p).Services[i]
		args, env := s.BuildArgs()
		if got := strings.ReplaceAll(strings.Join(args, " "), dir, "DIR"); got != want {
			t.Errorf("%s: got %s\nwant %s", s.Name, got, want)
		}
		if s.Name == "b" && !slices.Equal(env, []string{"VERSION=3"}) {
			t.Errorf("the environment is %q, want the value of VERSION", env)
		}
	}
}

// TestImageWithoutSource reads a file that was copied without its repository.
func TestImageWithoutSource(t *testing.T) {
	p := read(t, write(t, "compose.yaml", "services:\n  web: {image: \"registry.example.com/web:1\", build: .}\n"), compose.Source{})
	s := compose.Make(p).Services[0]
	if s.Build != nil || s.Job.Pull == "never" || len(p.Warnings) != 1 ||
		!strings.Contains(p.Warnings[0], "using image registry.example.com/web:1 without building") {
		t.Errorf("got the build %v, pull %q and the warnings %q", s.Build, s.Job.Pull, p.Warnings)
	}
}

// TestBuildHash changes one thing after another, and wants another hash only where docker build would see it.
func TestBuildHash(t *testing.T) {
	const plain = "services:\n  web:\n    image: x\n    build: {context: ., args: {V: \"1\"}}\n"
	dir := write(t, "compose.yaml", plain)
	file := func(name, content string) { put(t, filepath.Join(dir, name), content, 0o644) }
	hash := func() string {
		t.Helper()
		p := read(t, dir, compose.Source{})
		got, err := compose.Make(p).Services[0].BuildHash()
		testkit.Must(t, err)
		return got
	}
	file("Dockerfile", "FROM scratch\n")
	file(".dockerignore", "data\n*.log\n!keep.log\ncompose.yaml\n")
	file("main.py", "1")
	last := hash()
	for _, c := range []struct {
		name, content string
		changes       bool
	}{
		{"main.py", "1", false},
		{"data/table", "1", false},
		{"a.log", "1", false},
		{"keep.log", "1", true},
		{"main.py", "2", true},
		{"lib/new.py", "1", true},
		{"Dockerfile", "FROM scratch\nCOPY . /\n", true},
		{"compose.yaml", plain + "    environment: {A: b}\n", false},
		{"compose.yaml", strings.ReplaceAll(plain, `"1"`, `"2"`), true},
		{"Dockerfile.dockerignore", "*\n", true},
		{"main.py", "3", false},
	} {
		file(c.name, c.content)
		got := hash()
		if got == "" || (got != last) != c.changes {
			t.Errorf("after a change of %s to %q: got %s, and %s before. Want a change: %v", c.name, c.content, got, last, c.changes)
		}
		last = got
	}
	file("compose.yaml", "services:\n  web: {build: {context: ., no_cache: true}}\n")
	if got := hash(); got != "" {
		t.Errorf("without the cache: got %s, want none", got)
	}
}
