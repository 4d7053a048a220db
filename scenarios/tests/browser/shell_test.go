package browser_test

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// enter types a line into the shell.
func (b tab) enter(line string) {
	b.t.Helper()
	b.do(fmt.Sprintf(`{ const input = document.querySelector("#shell textarea"); input.value = %q;
		input.dispatchEvent(new KeyboardEvent("keydown", { key: "Enter" })); }`, line))
}

// openShell opens a shell in the task that the tab shows, and sees it work.
func (b tab) openShell() {
	b.t.Helper()
	b.click("[data-do=shell]")
	b.await(`/[$#] $/.test(document.querySelector("#shell pre").textContent)`)
	b.enter(`echo "$TERM $((6 * 7))"`)
	b.reads("#shell pre", "dumb 42")
}

func TestShell(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, cluster := openBrowser(ctx, t), startLab(ctx, t, 1, lab.Config{})
	n := cluster.Nodes()[0]
	submit(ctx, t, n, "web", []string{"sleep", "1000"}, 1)
	url := "http://" + n.APIAddr() + "/"

	t.Run("by lines", func(t *testing.T) {
		tab := openTab(t, browser, url+"?task=web.0")
		tab.openShell()
		tab.enter(`echo "$TEXT"; printf '10%%\r\033[1mall\033[0m done\n'`)
		tab.reads("#shell pre", nasty+"\nall done\n")
		tab.enter(`sh -c 'seq 30000; exec sleep 1000'`) // more than the window keeps
		tab.await(`/^.earlier output omitted.\n2\d{4}\n[^]*\n30000\n$/.test(document.querySelector("#shell pre").textContent)`)
		tab.click(`#shell [data-key="3"]`)
		tab.await(`/[$#] $/.test(document.querySelector("#shell pre").textContent)`)
		tab.picture("shell")
		tab.enter("exit 3")
		tab.reads("#shell [role=status]", "exited with code 3")
		tab.await(`!document.cookie && location.search === "?task=web.0" && !document.querySelector("#shell img")`)
	})
	t.Run("not from another origin", func(t *testing.T) {
		other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<!DOCTYPE html>") }))
		defer other.Close()
		tab := openTab(t, browser, other.URL)
		tab.do(fmt.Sprintf(`var socket = new WebSocket("ws://%s/v1/tasks/web.0/exec"), seen;
			socket.onopen = socket.onerror = (e) => seen ||= e.type;`, n.APIAddr()))
		tab.await(`seen`)
		tab.await(`seen === "error"`)
	})
	t.Run("behind nginx", func(t *testing.T) {
		for proxy, works := range map[string]bool{startNginx(ctx, t, n.APIAddr(), passWebSockets): true, startNginx(ctx, t,
			n.APIAddr()): false} {
			out, err := cluster.Orch(ctx, "ui", "--print", "--url", "http://"+proxy, "--api", n.APIAddr())
			testkit.Must(t, err)
			tab := openTab(t, browser, strings.Replace(strings.TrimSpace(out.Stdout), "#", "?job=web#", 1))
			if works {
				tab.openShell()
				continue
			}
			tab.click("[data-do=shell]")
			tab.reads("#shell [role=status]", passWebSockets)
		}
	})
}

// Orch ui is a proxy for an API on a Unix socket, and adds a path.
func TestShellBehindUI(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	browser, binary := openBrowser(ctx, t), orchBinary(ctx, t)
	n := startLab(ctx, t, 1, lab.Config{Sockets: true, Binary: binary}).Nodes()[0]
	submit(ctx, t, n, "web", []string{"sleep", "1000"}, 1)
	ui := exec.CommandContext(ctx, binary, "ui", "--print", "--api", n.APIAddr())
	out, err := ui.StdoutPipe()
	testkit.Must(t, err)
	testkit.Must(t, ui.Start())
	t.Cleanup(func() {
		_ = ui.Process.Kill()
		_ = ui.Wait()
	})
	url, err := bufio.NewReader(out).ReadString('\n')
	testkit.Must(t, err)
	openTab(t, browser, strings.TrimSpace(url)+"?task=web.0").openShell()
}
