package compose_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/types"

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
		"build --tag shop-a --file DIR/src/Dockerfile DIR/src",
		"build --tag registry.example.com/b:1 --build-arg BUILDKIT_INLINE_CACHE=1 --build-arg VERSION --target dev --no-cache --file DIR/b.Dockerfile DIR",
		"build --tag shop-c --file - DIR",
		"build --tag shop-e --file DIR/Dockerfile DIR",
		"build --tag shop-d --ssh default --ulimit nofile=1024:1024 --secret id=token,src=DIR/token.txt --secret id=id,src=DIR/token.txt " +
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

func TestValuesOfABuild(t *testing.T) {
	const content = `services:
  web:
    build:
      dockerfile_inline: FROM scratch
      args: {TOKEN: public, UNSET: file, HTTP_PROXY: "http://proxy", HTTPS_PROXY: "http://me:pw@proxy"}
      secrets: [token, key]
secrets:
  token: {environment: TOKEN}
  key: {environment: KEY}
`
	dir := write(t, "compose.yaml", content)
	testkit.Write(t, filepath.Join(dir, ".env"), "TOKEN=dotenv\nKEY=dotenv\n")
	testkit.Write(t, filepath.Join(dir, ".dockerignore"), ".env\n")
	build := func(environ ...string) (command, hash string) {
		p := read(t, dir, compose.Source{Environ: environ})
		plan := compose.Make(p)
		plan.SetBuildArgs([]string{"UNSET"}, p.Environment)
		args, env := plan.Services[0].BuildArgs()
		return strings.Join(slices.Concat(env, args[:len(args)-1]), " "), plan.BuildHashes()["web"]
	}

	const want = "HTTPS_PROXY=http://me:pw@proxy TOKEN=public ORCH_BUILD_SECRET_10=dotenv ORCH_BUILD_SECRET_12=shell " +
		"build --tag shop-web --build-arg HTTPS_PROXY --build-arg HTTP_PROXY=http://proxy --build-arg TOKEN " +
		"--secret id=token,env=ORCH_BUILD_SECRET_10 --secret id=key,env=ORCH_BUILD_SECRET_12 --file -"
	got, hash := build("KEY=shell")
	if got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if _, other := build("KEY=rotated"); other != hash {
		t.Errorf("with another secret: got the hash %s, want %s", other, hash)
	}
}

// TestBuildHashIsStable wants the hash that 0.8.0 has stored in deployed jobs. Another one would rebuild their images.
func TestBuildHashIsStable(t *testing.T) {
	const content = `services:
  web:
    build:
      context: src
      dockerfile_inline: FROM scratch
      args: {V: "1", HTTP_PROXY: "http://proxy", BUILDKIT_INLINE_CACHE: 1}
      secrets: [token]
      extra_hosts: [a=192.0.2.1, b=192.0.2.2, c=192.0.2.3]
      ssh: [a=/a, b=/b, default]
secrets:
  token: {environment: TOKEN}
`
	dir := write(t, "compose.yaml", content)
	put(t, filepath.Join(dir, "src", "main.py"), "1", 0o644)
	testkit.Must(t, os.Chmod(filepath.Join(dir, "src"), 0o755))
	for range 10 { // the order of maps must not matter
		plan := compose.Make(read(t, dir, compose.Source{Environ: []string{"TOKEN=x"}}))
		if got, want := plan.BuildHashes()["web"], "865ddd90ee67d3629d15"; got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestImagesUsed(t *testing.T) {
	const shared = "FROM a AS Web\nFROM b AS tools\nFROM web AS worker\n"
	for _, c := range []struct{ dockerfile, target, want string }{
		{"from --platform=$BUILDPLATFORM a", "", "a"},
		{"FROM \\\r\n # b\r\n  a\r\n", "", "a"},
		{"# escape=`\nFROM `\n a\nWORKDIR c:\\\nCOPY --from=b / /", "", "a b"},
		{shared, "", "a"},
		{shared, "tools", "b"},
		{shared, "missing", ""},
		{shared + "COPY --link --from=1 / /\nCOPY --from=c:1 / /", "", "a b c:1"},
		{shared + "RUN --mount=type=bind,from=tools,target=/t --mount=from=c echo --from=d", "", "a b c"},
		{"FROM a AS a\nCOPY --from=a / /", "", "a"},
		{"ARG A=x GIVEN=y\nARG B=\"${A}-$GIVEN\"\nFROM ${B}:${TAG:-1}", "", "x-given:1"},
		{"FROM a${GIVEN}", "", "a"},
		{"FROM a\nRUN <<-'END' cat\nFROM b\n\tEND\nCOPY --from=c / /", "", "a c"},
		{"FROM a\nRUN echo \"1 <<2 3\"\nCOPY --from=c / /", "", "a c"},
		{"FROM a\nRUN python << END\nfrom os import path\nEND", "", "a"},
		{"FROM\nCOPY --from=7 / /\n\\", "", ""},
	} {
		got := compose.ImagesUsed(c.dockerfile, c.target, types.NewMappingWithEquals([]string{"GIVEN=given"}))
		if strings.Join(got, " ") != c.want {
			t.Errorf("%q with the target %q: got %q, want %q", c.dockerfile, c.target, got, c.want)
		}
	}
}

func TestBasesAreBuiltFirst(t *testing.T) {
	const content = `services:
  app: {build: {dockerfile_inline: "FROM docker.io/library/shop-web:latest\nCOPY --from=extra:1 / /\nCOPY --from=shop-off / /"}}
  cli: {build: {dockerfile_inline: FROM tools, additional_contexts: {tools: "service:tools"}}}
  lib: {build: {dockerfile_inline: FROM scratch, tags: ["extra:1"]}}
  off: {build: {dockerfile_inline: FROM scratch}, profiles: [build]}
  own: {build: {dockerfile_inline: FROM nginx}, image: nginx}
  tools: {build: {dockerfile_inline: FROM web, additional_contexts: {web: "service:web"}}, profiles: [build]}
  web: {build: {dockerfile_inline: FROM scratch}}
`
	names := func(builds []*compose.Service) (all []string) {
		for _, s := range builds {
			all = append(all, s.Name)
		}
		return all
	}
	for service, want := range map[string]string{
		"app": "builds [lib web app], declared [app], bases [extra:1 shop-off shop-web]",
		"cli": "builds [web tools cli], declared [web tools cli], bases [shop-tools]",
		"own": "builds [own], declared [own], bases []",
	} {
		plan := planOf(t, content)
		testkit.Must(t, plan.Select([]string{service}))
		if len(plan.Services) != 1 || len(plan.Refused()) > 0 {
			t.Fatalf("%s: got the services %q and the errors %v, want only that service", service, plan.ServiceNames(), plan.Refused())
		}

		got := fmt.Sprintf("builds %v, declared %v, bases %v", names(plan.Builds()), names(plan.DeclaredBuilds()), plan.Services[0].Bases)
		if got != want {
			t.Errorf("%s: got %s, want %s", service, got, want)
		}
	}
}

func TestMentionedImagesAreBases(t *testing.T) {
	const byPlatform = "FROM shop-base AS for-amd64\nFROM for-${TARGETARCH}"
	for what, c := range map[string]struct{ app, base, want string }{
		"a platform argument":        {byPlatform, "", "[base app]"},
		"a mark and a name in parts": {"\ufeffARG P=shop\nFROM ${P}-base AS for-amd64\nFROM for-${TARGETARCH}", "", "[base app]"},
		"a space after <<":           {"FROM shop-base\nRUN cat << END\nFROM users\nEND", "", "[base app]"},
		"an escaped delimiter":       {"FROM x\nRUN cat <<\\END\nEND\nCOPY --from=shop-base / /", "", "[base app]"},
		"a trimmed suffix":           {"ARG FILE=shop-base.tar\nFROM ${FILE%.tar}", "", "[base app]"},
		"an argument":                {"ARG GIVEN\nFROM ${GIVEN%.tar}", "", "[base app]"},
		"a comment":                  {"FROM x\n# like shop-base", "", "[base app]"},
		"no mention":                 {"FROM x", "", "[app base]"},
		"a cycle with a use":         {"FROM x\n# for shop-base", "FROM shop-app", "[app base]"},
		"a cycle with a likely use":  {"FROM x\nLABEL for=shop-base", "FROM shop-app AS for-amd64\nFROM for-${TARGETARCH}", "[app base]"},
		"a cycle of comments":        {"FROM x\n# shop-base", "FROM x\n# shop-app", "[base app]"},
	} {
		t.Run(what, func(t *testing.T) {
			dir := project(t, "app/Dockerfile", c.app, "base/Dockerfile", c.base,
				"compose.yaml", "services:\n  app: {build: app}\n  base: {build: base}\n")
			plan := compose.Make(read(t, dir, compose.Source{}))
			if strings.Contains(c.app, "GIVEN") {
				plan.SetBuildArgs([]string{"GIVEN=shop-base.tar"}, nil)
			}

			first, second := plan.Builds()[0], plan.Builds()[1]
			if got := fmt.Sprint([]string{first.Name, second.Name}); got != c.want || len(first.Bases) > 0 {
				t.Errorf("got the builds %s, and the bases %q for the first; want %s and none", got, first.Bases, c.want)
			}

			before := plan.BuildHashes()[second.Name]
			testkit.Write(t, filepath.Join(dir, first.Name, "main.py"), "")
			if got, want := plan.BuildHashes()[second.Name] != before, what != "no mention"; got != want {
				t.Errorf("after a change of %s, the hash of %s has changed: got %v, want %v", first.Name, second.Name, got, want)
			}
		})
	}
}

func TestSameBuildIsNoBase(t *testing.T) {
	dir := project(t, "Dockerfile", "FROM x\nWORKDIR /app\n",
		"compose.yaml", "services:\n  web: {image: app, build: .}\n  worker: {build: {dockerfile: ./Dockerfile}}\n")
	if got := compose.Make(read(t, dir, compose.Source{})).Services[1].Bases; len(got) > 0 {
		t.Errorf("got the bases %q, want none", got)
	}
}

func TestBuildIsKept(t *testing.T) {
	for what, c := range map[string]struct {
		keys, file string
		source     compose.Source
	}{
		"a name in lower case":  {"build: .", "dockerfile", compose.Source{}},
		"the same further down": {"build: {dockerfile: sub/Dockerfile}", "sub/dockerfile", compose.Source{}},
		"a path to clean":       {"build: {dockerfile: none/../Dockerfile}", "Dockerfile", compose.Source{}},
		"a remote context":      {"build: {context: 'https://example.com/a.git', dockerfile: /Dockerfile}", "", compose.Source{}},
		"a policy that builds":  {"build: .\n    pull_policy: build", "", compose.Source{}},
		"a command that builds": {"build: .", "", compose.Source{MustBuild: true}},
	} {
		t.Run(what, func(t *testing.T) {
			dir := write(t, "compose.yaml", webWith(c.keys))
			if c.file != "" {
				put(t, filepath.Join(dir, c.file), "FROM scratch\n", 0o644)
			}

			s := compose.Make(read(t, dir, c.source)).Services[0]
			if s.Build == nil {
				t.Fatal("got no build, want one")
			}
			if hash, err := s.BuildHash(); c.file != "" && hash == "" {
				t.Errorf("got no hash (%v), want one", err)
			}
		})
	}
}
