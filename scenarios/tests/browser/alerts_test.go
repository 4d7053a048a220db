package browser_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestAttention runs a project, breaks things beside it, and mends them.
func TestAttention(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, cluster := openBrowser(ctx, t), startLab(ctx, t, 3, lab.Config{})
	n, port := cluster.Nodes()[0], testkit.FreePort(t)
	service, url := n.Service(), "http://"+n.APIAddr()+"/"
	inShop := func(j *api.Job) { j.Labels[api.LabelProject] = "shop" }
	submit(ctx, t, n, "shop-worker", []string{"sleep", "1000"}, 3, inShop)
	submit(ctx, t, n, "shop-web", []string{"sleep", "1000"}, 1, inShop, func(j *api.Job) {
		j.Ports, j.Constraints = []api.Port{{Published: port}}, []string{"node.hostname==" + n.Name}
	})
	submit(ctx, t, n, "other", []string{"sleep", "1000"}, 1)
	const allWell, unknown = "Nothing needs attention.", "Alerts are unavailable."

	t.Run("ports are links", func(t *testing.T) {
		const link = `document.querySelector("#job-shop-web .mono a")?.href === "http://%s:%d/"`
		tab := openTab(t, browser, url)
		tab.await(fmt.Sprintf(link, "127.0.0.1", port))
		tab.reads("#headline", allWell)
		tab.picture("well")
		proxy := strings.Replace(startNginx(ctx, t, n.APIAddr()), "127.0.0.1", publicName, 1)
		openTab(t, browser, "http://"+proxy+"/").await(fmt.Sprintf(link, publicName, port))
	})
	t.Run("tasks show what they use", func(t *testing.T) {
		tab := openTab(t, browser, url+"?job=shop-worker")
		tab.await(`[...document.querySelectorAll("td.use")].filter((td) => /^[1-9].* [KM]iB$/.test(td.innerText)).length === 3`)
		tab.picture("job")
		tab = openTab(t, browser, url+"?task=shop-web.0")
		tab.reads("#used", "iB")
		tab.picture("task")
	})
	t.Run("a project stops and starts as a whole", func(t *testing.T) {
		tab := openTab(t, browser, url)
		tab.press("[data-do=stop-project]", "orch stop -p shop")
		tab.reads("#job-shop-web", "stopped")
		tab.reads("#job-shop-worker", "stopped")
		tab.press("[data-do=restart-project]", "orch restart --in-place -p shop")
		tab.reads("#job-shop-web", "1/1")
		tab.reads("#job-shop-worker", "3/3")
		if j, err := service.Job(ctx, "other"); err != nil || j.Generation != 1 {
			t.Errorf("the job outside the project has version %d, %v, want 1", j.Generation, err)
		}
	})
	t.Run("a job that crashes is red, and shows its last lines", func(t *testing.T) {
		submit(ctx, t, n, "crash", []string{"sh", "-c", `echo starting; echo "$TEXT" >&2; sleep 1; exit 3`}, 1)
		tab := openTab(t, browser, url)
		tab.reads("[id^=alert-task_crashing] code", "orch ")
		tab.await(`document.querySelector("#job-crash .state.bad") && document.querySelector("[id^=alert-] time")`)
		tab.do(`document.querySelector("[id^=alert-task_crashing] a").click()`)
		tab.reads("#last pre", nasty)
		tab.picture("crash-job")
		tab = openTab(t, browser, url+"?task=crash.0")
		tab.reads("#last pre", nasty)
		tab.await(`document.querySelector("h2").innerText.startsWith("Last lines") && !document.querySelector("main img, main script")`)
		tab.picture("crash-task")
	})
	t.Run("a failed run is dismissed, but not by a reader", func(t *testing.T) {
		submit(ctx, t, n, "backup", []string{"false"}, 1, func(j *api.Job) {
			j.Type, j.Schedule, j.Restart.Policy = api.BatchJob, "0 3 1 1 *", "no"
		})
		_, err := service.Restart(ctx, "backup", api.WriteOptions{}) // it runs now
		testkit.Must(t, err)
		token, err := service.CreateToken(ctx, api.TokenRequest{Name: "reader", Role: api.ReadRole})
		testkit.Must(t, err)
		tab := openTab(t, browser, url)
		tab.do(fmt.Sprintf(`session.now = { token: %q, expires_at: "9999-01-01" }`, token.Value))
		tab.await(`document.querySelector("[id^=alert-run_failed]") && !document.querySelector("[data-do]")`)
		tab.do(`localStorage.clear()`)

		tab = openTab(t, browser, url)
		tab.picture("trouble")
		tab.press("[id^=alert-run_failed] [data-do=dismiss]", "orch status --dismiss ")
		tab.await(`!document.querySelector("[id^=alert-run_failed]")`)
		_, err = service.Remove(ctx, "crash", api.WriteOptions{})
		testkit.Must(t, err)
		tab.reads("#headline", allWell)
	})
	t.Run("all is not well while the node does not answer", func(t *testing.T) {
		tab := openTab(t, browser, url)
		tab.reads("#headline", allWell)
		testkit.Must(t, cluster.Pause(n)) // its connections stay open
		tab.reads("#headline", unknown)
		tab.picture("silent")
		testkit.Must(t, cluster.Resume(n))
		tab.reads("#headline", allWell)
	})
}
