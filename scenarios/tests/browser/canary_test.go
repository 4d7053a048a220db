package browser_test

import (
	"context"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

func TestPromote(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, cluster := openBrowser(ctx, t), startLab(ctx, t, 1, lab.Config{})
	n := cluster.Nodes()[0]
	orch := func(line string) string {
		t.Helper()
		out, err := cluster.Orch(ctx, append([]string{"--api", n.APIAddr()}, strings.Fields(line)...)...)
		if err != nil || out.Code != 0 {
			t.Fatalf("orch %s: got %+v and %v, want exit code 0", line, out, err)
		}
		return strings.TrimSpace(out.Stdout)
	}
	orch("run --driver process --name web --replicas 2 --priority 7 --update-monitor 1s sleep 600")
	orch("update web -e VERSION=2 --canary 1")

	tab := openTab(t, browser, "http://"+n.APIAddr()+"/")
	tab.reads("#headline", "1 update to promote")
	tab.picture("canary")
	tab.press(`[data-do="promote"]`, "orch promote web")
	tab.await(`!document.querySelector("#canary-web")`)

	if got, want := orch("jobs --format {{.Update.Canary}},{{.Priority}},{{.Env.VERSION}}"), "0,7,2"; got != want {
		t.Errorf("got the canaries, priority and version %s, want %s", got, want)
	}
}
