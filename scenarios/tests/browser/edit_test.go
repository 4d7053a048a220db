package browser_test

import (
	"context"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestEdit edits a job while somebody else changes it, behind a proxy that adds a path.
func TestEdit(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, n := openBrowser(ctx, t), startLab(ctx, t, 1, lab.Config{}).Nodes()[0]
	submit(ctx, t, n, "web", []string{"sleep", "1000"}, 2)
	proxy := httptest.NewServer(http.StripPrefix("/orch", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.APIAddr()})))
	t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})

	tab := openTab(t, browser, proxy.URL+"/orch/?jobs")
	replace := func(old, text string) {
		t.Helper()
		tab.await(`editor() && !editor().hasAttribute("aria-busy")`)
		tab.do("editor().file.value = editor().file.value.replace(`" + old + "`, `" + text + "`)")
		tab.do(`editor().file.dispatchEvent(new Event("input", { bubbles: true }))`)
	}
	tab.reads("#job-web", "2/2")
	tab.click("#job-web a")
	tab.click("#edit")
	replace("TEXT: (hidden)", "TEXT: (hidden)\n  VERSION: 1.10")
	tab.click("[value=preview]")
	tab.reads("#preview", "+ VERSION 1.10")
	tab.reads("#preview", "web.1 is replaced")
	tab.picture("edit")

	_, err := n.Service().Scale(ctx, "web", 3, api.WriteOptions{})
	testkit.Must(t, err)
	tab.do(`load().then(() => document.querySelector("[value=save]").click())`)
	tab.reads("#refused", "nothing was saved")
	tab.reads("#preview", "+ 3")
	tab.picture("conflict")
	tab.resize(phone)
	tab.await(`document.documentElement.scrollWidth <= 390`)

	replace("replicas: 2", "replicas: 3")
	tab.click("[data-do=rebase]")
	tab.reads("#preview", "web.2")
	tab.click("[value=save]")
	tab.reads("#said", "Saved web.")
	job, err := n.Service().Job(ctx, "web")
	testkit.Must(t, err)
	if want := map[string]string{"TEXT": nasty, "VERSION": "1.10"}; !maps.Equal(job.Env, want) || job.Replicas != 3 {
		t.Errorf("got %d replicas with %v, want 3 with %v", job.Replicas, job.Env, want)
	}

	// A pasted job whose name is taken gets the same preview.
	tab.click("#run")
	tab.fill("#new-job [name=file]", "name: web\ndriver: process\ncommand: [sleep, 2000]\nenv:\n  KEY: ${KEY}\n")
	tab.click("[value=run]")
	tab.reads("#edit-job + #preview", "+ sleep 2000")
	tab.reads("#preview .wait", "${KEY}")
	tab.click("[data-do=discard]")
	tab.await(`editor()?.file.value.includes("VERSION: (hidden)")`)
}
