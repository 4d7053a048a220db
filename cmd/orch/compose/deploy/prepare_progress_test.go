package deploy_test

import (
	"os"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestBuildProgress(t *testing.T) {
	testkit.Long(t)
	clitest.Shop(t, "services:\n  web: {build: {dockerfile_inline: FROM scratch}}\n")
	program(t, "docker", `#!/bin/sh
[ "$3" = --help ] && [ "$BUILDKIT_PROGRESS" != json ] && echo rawjson
[ "$1" = build ] || exec echo sha256:0123456789abcdef
echo "mode $BUILDKIT_PROGRESS"
[ "$FAIL" ] || exit 0
[ "$BUILDKIT_PROGRESS" = rawjson ] && echo '{"logs":[{"data":"c3ludGF4IGVycm9yCg=="}]}' >&2 || echo syntax error >&2
exit 1
`)
	for _, c := range []struct {
		line, variable string
		terminal       bool
		want           string // "" is no progress
	}{
		{"deploy", "", false, "plain"},
		{"deploy", "quiet", false, ""},
		{"compose build", "", true, "auto"},
		{"compose build", "plain", true, "plain"},
		{"compose --ansi never build", "", true, "plain"},
		{"compose --progress tty build", "plain", true, "auto"},
		{"compose --progress tty build", "", false, "plain"},
		{"compose build --progress plain", "quiet", true, "plain"},
		{"compose --progress json build", "", false, "rawjson"},
		{"compose build", "json", false, "plain"}, // with this value, the docker command is too old for JSON
		{"compose --progress quiet up -d", "", false, ""},
		{"compose --progress plain build -q", "", false, ""},
		{"compose up -d", "", false, "plain"},
		{"compose up -d --quiet-build", "", false, ""},
		{"compose run -d web", "", false, "plain"},
		{"compose run -d --quiet-build web", "", false, ""},
	} {
		run := func(fail string) clitest.Result {
			f := clitest.ObedientCluster("")
			f.NodeList = []api.Node{{ID: "12D3KooWhome", Name: "self", Status: api.NodeReady, Address: "127.0.0.1:7071"}}
			env := map[string]string{"PATH": os.Getenv("PATH"), "HOME": t.TempDir(), "BUILDKIT_PROGRESS": c.variable, "FAIL": fail}
			return clitest.InTime(t, f, clitest.Setup{Args: strings.Fields(c.line), Env: env, Terminal: c.terminal})
		}

		result := run("").Want(t, exit.Done)
		_, rest, _ := strings.Cut(result.Err, "mode ")
		if got, _, _ := strings.Cut(rest, "\n"); got != c.want || strings.Contains(result.Out, "mode ") {
			t.Errorf("orch %s with BUILDKIT_PROGRESS=%s: got %s, want the progress %q on stderr", c.line, c.variable, result.Text(), c.want)
		}
		if failed := run("yes").Want(t, exit.Error); strings.Count(failed.Err, "syntax error") != 1 {
			t.Errorf("orch %s: got %s, want the output of the failed step once", c.line, failed.Text())
		}
	}
}
