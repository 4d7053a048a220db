package browser_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// forwardSocket returns a URL at which the browser reaches the Unix socket of a node.
func forwardSocket(t *testing.T, n *lab.Node) string {
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "localhost" },
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(n.APIAddr(), "unix://"))
		}},
	})
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL + "/"
}

// TestPowerLoss watches a repair. If the lab cannot drop packets, the node is frozen instead of unplugged.
func TestPowerLoss(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser := openBrowser(ctx, t)
	cluster := startLab(ctx, t, 3, lab.Config{Profile: "lan", Sockets: true, Network: lab.ProbeNetwork() == nil})
	server, victim := cluster.Nodes()[0], cluster.Nodes()[2]

	sleep := []string{"sleep", "1000"}
	submit(ctx, t, server, "db", sleep, 1, func(j *api.Job) {
		j.Constraints = []string{"node.hostname==" + victim.Name}
		j.FailoverAfter = api.Duration(time.Hour)
	})
	submit(ctx, t, server, "web", sleep, 6, func(j *api.Job) { j.MaxPerNode = 2 })

	tab := openTab(t, browser, forwardSocket(t, server))
	tab.await(`document.querySelectorAll(".chip.ok").length === 7`)

	// The limit has put two tasks on the victim, but would block their repair.
	web, err := server.Service().Job(ctx, "web")
	testkit.Must(t, err)
	web.MaxPerNode = 0
	_, err = server.Service().Put(ctx, web, api.WriteOptions{})
	testkit.Must(t, err)

	tab.click(fmt.Sprintf("#node-%s h3 a", victim.ID()))
	tab.reads("#loss", "1 task would stay down")
	tab.picture("node")
	tab.click(".mark")
	tab.reads("#headline", "Nothing needs attention.")

	// The page itself notes when the incident appears, so that the test's polling adds no delay.
	tab.do(`new MutationObserver(() => {
		const time = document.querySelector(".incidents time");
		if (time) window.delay ??= Date.now() - Date.parse(time.dateTime);
	}).observe(document.body, { childList: true, subtree: true })`)
	testkit.Must(t, cluster.UnplugHosts(ctx, func() {}, victim))

	tab.reads(".incidents", victim.Name)
	delay, err := chromedp.Run(tab.ctx, chromedp.Evaluate[int]("window.delay"))
	testkit.Must(t, err)
	t.Logf("the page showed the incident %d ms after its event; the goal is 1000 ms", delay)

	tab.reads(".incidents", "ran again")
	tab.await(`document.querySelector(".lanes .move")`)
	tab.reads(".incidents", "db.0 (earliest failover in 5")
	tab.reads("#job-db .state", "none running")
	tab.reads("#job-web", "6/6")
	tab.reads(".nodes", "from "+victim.Name)
	tab.picture("repair")

	tab.resize(phone)
	tab.await(`document.documentElement.scrollWidth <= innerWidth`)
	tab.await(`[...document.querySelectorAll(".lanes .label")].every((box) => box.getBBox().width + 6 <= box.width.baseVal.value)`)
}
