package browser_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/exitae337/orchestergo/api/dashboard"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// nginxConf passes everything on to a node, and sets nothing else that a node could notice.
const nginxConf = `daemon off; master_process off; pid %[1]s/pid; error_log stderr;
events {}
http {
	access_log off; client_body_temp_path %[1]s; proxy_temp_path %[1]s;
	fastcgi_temp_path %[1]s; uwsgi_temp_path %[1]s; scgi_temp_path %[1]s;
	server { listen %[2]s; location / { proxy_pass http://%[3]s; %[4]s } }
}`

// passWebSockets is what nginx needs beside proxy_pass for a shell.
const passWebSockets = "proxy_http_version 1.1; proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;"

// startNginx passes what comes to the address that it returns on to another one.
func startNginx(ctx context.Context, t *testing.T, to string, directives ...string) string {
	t.Helper()
	path := need(t, "nginx")
	dir, at := t.TempDir(), fmt.Sprint("127.0.0.1:", testkit.FreePort(t))
	conf := filepath.Join(dir, "nginx.conf")
	testkit.Write(t, conf, fmt.Sprintf(nginxConf, dir, at, to, strings.Join(directives, " ")))
	nginx := exec.Command(path, "-p", dir, "-e", "stderr", "-c", conf)
	nginx.Stderr = t.Output()
	testkit.Must(t, nginx.Start())
	t.Cleanup(func() {
		_ = nginx.Process.Kill()
		_ = nginx.Wait()
	})
	testkit.Must(t, lab.Eventually(ctx, "nginx answers", func() error {
		c, err := net.Dial("tcp", at)
		if err == nil {
			err = c.Close()
		}
		return err
	}))
	return at
}

// passThrough signs in at a proxy, which changes the header Host. Logs arrive while they are written, and buttons work.
func passThrough(ctx context.Context, t *testing.T, browser context.Context, lab *lab.Lab) {
	node := lab.Nodes()[0].APIAddr()
	at := "http://" + startNginx(ctx, t, node)
	out, err := lab.Orch(ctx, "ui", "--print", "--url", at, "--api", node)
	if err != nil || out.Code != 0 {
		t.Fatalf("orch ui: %+v, %v", out, err)
	}
	tab := openTab(t, browser, strings.TrimSpace(out.Stdout))
	tab.await(`document.querySelectorAll("[id^='task-web.']").length > 0 && localStorage.getItem("orch-session") && !location.hash`)
	tab.picture("proxy")
	tab = openTab(t, browser, at+"/?logs=web")
	tab.await(`document.querySelector("#lines")?.innerText.includes("onerror=")`)
	tab = openTab(t, browser, at+"/?job=web")
	tab.do(`document.querySelector("[data-do=restart]").click()`)
	tab.await(`document.querySelector("dialog .main")`)
	tab.do(`document.querySelector("dialog .main").click()`)
	tab.await(`!document.querySelector("dialog[open]")`)
	if j, err := lab.Nodes()[0].Service().Job(ctx, "web"); err != nil || j.Generation != 2 {
		t.Errorf("web has generation %d, %v, want 2 since it was restarted", j.Generation, err)
	}
}

// loseNode follows logs through a proxy that first delays views, then responds to nothing, and then switches nodes. As after a power
// loss, no connection is closed.
func loseNode(ctx context.Context, t *testing.T, browser context.Context, first, second *lab.Node) {
	var target atomic.Pointer[lab.Node]
	var isSlow atomic.Bool
	streams := make(chan *lab.Node, 100)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := target.Load()
		if n == nil || isSlow.Load() && r.Header.Get(dashboard.HeaderPart) != "" {
			<-r.Context().Done()
			return
		}
		if r.URL.Path == "/v1/logs" {
			streams <- n
		}
		httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.APIAddr()}).ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})
	awaitStream := func(want *lab.Node) {
		t.Helper()
		for got := (*lab.Node)(nil); got != want; {
			select {
			case got = <-streams:
			case <-ctx.Done():
				t.Fatalf("the page did not read the logs from %s", want.Name)
			}
		}
	}

	target.Store(second)
	tab := openTab(t, browser, proxy.URL+"/?logs=web")
	awaitStream(second)
	target.Store(first)
	tab.do(`refresh(0)`)
	awaitStream(first)
	tab.do(`etag = ""; void load().then(() => window.isRefreshed = true)`)
	tab.await(`window.isRefreshed`)
	tab.reads("#switched", "Lost the connection to "+second.Name)

	// Frequent events ask for more views than the browser has connections.
	isSlow.Store(true)
	tab.do(`window.began = Date.now();
		window.busy = setInterval(noteEvent, 100, "node.silent");
		new MutationObserver(() => { if (!$("broken").hidden) window.lostAt ??= Date.now() }).observe($("broken"), { attributes: true })`)
	tab.await(`Date.now() - began > 6000`)

	target.Store(nil)
	tab.do(`clearInterval(busy); began = Date.now()`)
	tab.reads("#broken", first.Name+" is unreachable")
	delay, err := chromedp.Run(tab.ctx, chromedp.Evaluate[int]("lostAt - began"))
	testkit.Must(t, err)
	t.Logf("the page reported the loss after %d ms", delay)
	if delay < 0 || delay > 5000 {
		t.Errorf("got the report %d ms after the loss, want 0 to 5000", delay)
	}
	tab.await(`!document.querySelector(".seen").innerText.includes("nodes")`)

	isSlow.Store(false)
	target.Store(second)
	awaitStream(second)
	tab.reads("#server", second.Name)
	tab.await(`$("broken").hidden`)
}
