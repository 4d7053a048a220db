package browser_test

import (
	"context"
	"flag"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// full is for a machine that does nothing else, see make test-all.
var full = flag.Bool("page.full", false, "show 30 nodes with 400 tasks, and follow a log for a minute")

// TestCrowd shows a large cluster, and kills five of its nodes.
func TestCrowd(t *testing.T) {
	testkit.Integration(t)
	if !*full {
		t.Skip("starts 30 nodes: make test-all")
	}
	t.Parallel()
	const nodes, lost, jobs, replicas = 30, 5, 20, 20
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, lab := openBrowser(ctx, t), startLab(ctx, t, nodes, lab.Config{Profile: "lan"})
	first := lab.Nodes()[0]
	for i := range jobs {
		submit(ctx, t, first, fmt.Sprintf("job%02d", i), []string{"sleep", "1000"}, replicas)
	}
	tab := openTab(t, browser, "http://"+first.APIAddr()+"/")
	allRun := fmt.Sprintf(`document.querySelectorAll("[id^=node-] [id^=task-] .chip:not(.bad)").length === %d`, jobs*replicas)
	tab.await(fmt.Sprintf(`document.querySelectorAll("[id^=node-]").length === %d && %s`, nodes, allRun))
	tab.picture("crowd")
	for _, n := range lab.Nodes()[nodes-lost:] {
		testkit.Must(t, lab.KillHost(ctx, n))
	}
	for _, n := range lab.Nodes()[nodes-lost:] {
		tab.await(fmt.Sprintf(`!document.querySelector("#node-%s [id^=task-]")`, n.ID()))
	}
	tab.await(allRun)
	tab.picture("crowd-after")
}
