package browser_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestWayBack makes releases of a project, compares them, and goes back.
func TestWayBack(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, cluster := openBrowser(ctx, t), startLab(ctx, t, 1, lab.Config{})
	n := cluster.Nodes()[0]
	c, err := rest.NewClient([]string{n.APIAddr()}, "")
	testkit.Must(t, err)
	t.Cleanup(c.Close)
	url := "http://" + startNginx(ctx, t, n.APIAddr()) + "/"
	for _, password := range []string{"hunter1", "hunter2"} {
		release(ctx, t, c, password)
	}
	hasPassword := func(t *testing.T, want string) {
		t.Helper()
		if j, err := c.Job(ctx, "shop-web"); err != nil || j.Env["PASSWORD"] != want {
			t.Errorf("shop-web has the password %q, %v, want %s", j.Env["PASSWORD"], err, want)
		}
	}
	signedIn := func(t *testing.T, request api.TokenRequest, query string) tab {
		t.Helper()
		token, err := c.CreateToken(ctx, request)
		testkit.Must(t, err)
		tab := openTab(t, browser, url)
		tab.do(fmt.Sprintf(`session.now = { token: %q, expires_at: "9999-01-01" }; go(%q)`, token.Value, query))
		return tab
	}
	deployer := func(name string) api.TokenRequest {
		return api.TokenRequest{Name: name, Role: api.DeployRole, Projects: []string{"shop"}, Allow: []string{api.AllowProcess}}
	}

	t.Run("a project goes back to a release", func(t *testing.T) {
		tab := signedIn(t, deployer("ann"), "./")
		tab.do(`{ const list = document.querySelector("#filter select"); list.value = "shop"; list.dispatchEvent(new Event("change", { bubbles: true })); }`)
		tab.click(`#releases [href^="?release=1"]`)
		tab.reads("#way-back", "PASSWORD (hidden)")
		tab.click("#values")
		tab.reads("#way-back .added", "PASSWORD hunter1")
		tab.picture("release")
		tab.click("[data-do=rollback-project]")
		tab.reads("#ask .output", "dry run: update shop-web: env")
		tab.reads("#ask .command", "orch rollback -p shop 1")
		hasPassword(t, "hunter2")
		tab.click("#ask .main:enabled")
		tab.reads("#ask .output", "shop is running release 3 (rollback to 1)")
		tab.reads("#ask", "Done.")
		hasPassword(t, "hunter1")
		tab.do(`document.querySelector("#ask").close(); go("?project=shop")`)
		tab.reads("#releases tbody tr", "by ann")
	})
	t.Run("a job goes back to a version", func(t *testing.T) {
		tab := signedIn(t, deployer("bob"), "?job=shop-web")
		tab.click(`#versions [data-version="2"]`)
		tab.reads("#ask .output", "shop-web would roll back to version 2")
		tab.click("#ask .main:enabled")
		tab.reads("#ask", "Done.")
		hasPassword(t, "hunter2")
		tab.reads("#versions tbody tr", "by bob")
	})
	t.Run("a refusal of the command is shown", func(t *testing.T) {
		tab := signedIn(t, deployer("eve"), "?job=shop-web")
		tab.await(`document.querySelector("#versions")`)
		tab.do(`actions.rollback({ job: "shop-web", version: "--help" })`)
		tab.reads("#ask .output", "error: cannot roll back shop-web")
		tab.reads("#ask [role=alert]", "The dry run failed")
	})
	t.Run("a phone shows the state of each version", func(t *testing.T) {
		tab := signedIn(t, api.TokenRequest{Name: "reader", Role: api.ReadRole}, "?job=shop-web")
		tab.await(`document.querySelector("#versions") && !document.querySelector("[data-do]")`)
		tab.resize(phone)
		tab.await(`[...document.querySelectorAll("#versions .state, nav a")].every((e) => e.offsetWidth && e.getBoundingClientRect().right <= 390)`)
	})
	t.Run("a scheduled job runs now", func(t *testing.T) {
		submit(ctx, t, n, "shop-report", []string{"sh", "-c", `echo "run $$"`}, 1, func(j *api.Job) {
			j.Type, j.Schedule, j.Labels[api.LabelProject] = api.BatchJob, "0 3 1 1 *", "shop"
		})
		tab := signedIn(t, deployer("joe"), "?job=shop-report")
		tab.reads(".facts", "0 3 1 1 *")
		for runs := 1; runs <= 2; runs++ {
			tab.press("[data-do=run]", "orch restart shop-report")
			tab.await(fmt.Sprintf(`document.querySelector("#runs")?.innerText.match(/complete/g)?.length === %d`, runs))
		}
		tab.picture("runs")
		var written []string
		testkit.Must(t, c.Logs(ctx, []string{"shop-report"}, api.LogOptions{Tail: -1}, func(l api.LogLine) error {
			written = append(written, l.Line)
			return nil
		}))
		if len(written) != 2 {
			t.Fatalf("the runs have written %q, want two lines", written)
		}
		for i, row := range []string{"last-child", "first-child"} {
			tab.do(`go("?job=shop-report")`)
			tab.click("#runs tbody tr:" + row + " a")
			tab.await(fmt.Sprintf(`[...document.querySelectorAll("#lines span")].map((e) => e.textContent).join() === %q`, written[i]))
		}
	})
	t.Run("logs of another project are refused", func(t *testing.T) {
		tab := signedIn(t, api.TokenRequest{Name: "blog", Role: api.DeployRole, Projects: []string{"blog"}}, "?logs=shop-web")
		tab.reads("#lines", "token blog is limited to blog")
		tab.await(`document.querySelector("#broken").hidden`)
	})
}

// release deploys the project shop, whose only job has that password, and waits until it runs.
func release(ctx context.Context, t *testing.T, c *rest.Client, password string) {
	t.Helper()
	deploy := "deploy" + password
	job := api.NewJob()
	job.Name, job.Driver, job.Command = "shop-web", "process", []string{"sleep", "1000"}
	job.Labels[api.LabelProject], job.Env["PASSWORD"] = "shop", password
	_, err := c.LockProject(ctx, "shop", api.LockRequest{Deploy: deploy, Action: api.LockTake, By: "ci"})
	testkit.Must(t, err)
	_, err = c.BeginRelease(ctx, "shop", api.ReleaseBegin{Deploy: deploy, Services: []api.DeployedService{{Name: "web", Job: job.Name}}})
	testkit.Must(t, err)
	_, err = c.Put(ctx, job, api.WriteOptions{})
	testkit.Must(t, err)
	_, _, err = c.WaitJob(ctx, job.Name, api.GoalRunning)
	testkit.Must(t, err)
	_, err = c.EndRelease(ctx, "shop", api.ReleaseEnd{Deploy: deploy, Outcome: api.DeploySucceeded})
	testkit.Must(t, err)
	_, err = c.LockProject(ctx, "shop", api.LockRequest{Deploy: deploy, Action: api.LockGiveUp})
	testkit.Must(t, err)
}
