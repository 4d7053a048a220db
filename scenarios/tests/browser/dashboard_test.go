// Package browser_test opens the page of a real cluster in a real browser.
package browser_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// patience is the time limit of each test.
const patience = 5 * time.Minute

// nasty is text that would run as a script if the page took it for HTML.
const nasty = `<img src=x onerror="document.title='taken'"><script>document.title='taken'</script>`

func TestPage(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser := openBrowser(ctx, t)
	lab := startLab(ctx, t, 3, lab.Config{})
	nodes := lab.Nodes()
	submit(ctx, t, nodes[0], "web", []string{"sh", "-c", `echo "$TEXT"; exec sleep 1000`}, 6)
	submit(ctx, t, nodes[0], "broken", []string{"/nosuch/" + nasty}, 1)

	url := "http://" + nodes[0].APIAddr() + "/"
	t.Run("text of users stays text", func(t *testing.T) {
		for query, where := range map[string]string{"": "main", "?job=broken": "main",
			"?job=web": ".facts", "?logs=web": "#lines", "?events": "main"} {
			tab := openTab(t, browser, url+query)
			want := "onerror="
			if query == "" || query == "?events" { // they have the reason only once the job has failed for good
				want = "broken"
			}
			tab.await(fmt.Sprintf(`document.querySelector(%q)?.innerText.includes(%q)`, where, want))
			tab.await(`document.title !== "taken" && !document.querySelector("main img, main script")`)
		}
	})
	t.Run("seven tabs see a node die", func(t *testing.T) {
		var tabs []tab
		for range 7 {
			tabs = append(tabs, openTab(t, browser, url))
			tabs[len(tabs)-1].await(`document.querySelectorAll("[id^='task-web.'] .chip:not(.bad)").length === 6`)
		}
		testkit.Must(t, lab.KillHost(ctx, nodes[2]))
		for _, tab := range tabs {
			tab.show()
			tab.await(fmt.Sprintf(`document.getElementById("node-%s").innerText.includes("unreachable")`, nodes[2].ID()))
			tab.await(`document.querySelector("[id^=alert-node_away] a")?.search === "?node=n3"`)
			tab.await(fmt.Sprintf(
				`!document.querySelector("#node-%s [id^='task-web.']") && document.querySelectorAll("[id^='task-web.'] .chip:not(.bad)").length === 6`, nodes[2].ID()))
		}
		tabs[len(tabs)-1].picture("node-away")
	})
	t.Run("nginx with nothing but proxy_pass", func(t *testing.T) { passThrough(ctx, t, browser, lab) })
	t.Run("a button says what it does, and does it", func(t *testing.T) {
		tab := openTab(t, browser, url+"?job=web")
		tab.do(`document.querySelector("[data-do=scale]").click()`)
		tab.await(`document.querySelector("dialog input")?.value === "6"`)
		tab.fill("dialog input", "7")
		tab.await(`document.querySelector("dialog").innerText.includes("web.6 starts on") && document.querySelector("dialog").innerText.includes("orch scale web=7")`)
		tab.do(`document.querySelector("dialog .main").click()`)
		tab.await(`document.querySelector(".facts").innerText.includes("7 of 7")`)
	})
	t.Run("the search keeps its focus", func(t *testing.T) {
		tab := openTab(t, browser, url)
		tab.fill("[name=q]", "BROK")
		tab.await(`document.querySelector("#job-broken") && !document.querySelector("#job-web")`)
		tab.fill("[name=q]", "absent "+nasty)
		tab.reads("#jobs", nasty)
		tab.await(`document.activeElement.name === "q"`)
	})
	t.Run("graphs collect samples", func(t *testing.T) {
		tab := openTab(t, browser, url+"?job=web")
		tab.do(`refresh(0)`)
		tab.await(`document.querySelectorAll(".graphs .line[d*=L]").length === 2`)
	})
	t.Run("a form previews and runs a job", func(t *testing.T) { runFromForm(ctx, t, browser, nodes[0]) })
	t.Run("a pasted job runs and is removed", func(t *testing.T) { pasteAndRemove(ctx, t, browser, nodes[0]) })
	t.Run("a slow node is not lost, but a mute one is", func(t *testing.T) { loseNode(ctx, t, browser, nodes[0], nodes[1]) })
	t.Run("a link leads on when the serving node dies", func(t *testing.T) {
		tab := openTab(t, browser, url)
		tab.reads("#server", "n1")
		testkit.Must(t, lab.KillHost(ctx, nodes[0]))
		tab.reads("#broken", "n1 is unreachable")
		tab.picture("server-away")
		tab.click("#broken a")
		tab.reads("#server", "n2")
	})
}
