package browser_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// need returns the path of a program. Without it the test is skipped, except in CI.
func need(t *testing.T, program string) string {
	t.Helper()
	testkit.Integration(t)
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath("/usr/sbin/" + program)
	}
	if err != nil && os.Getenv("CI") == "" {
		t.Skipf("there is no %[1]s: apt-get install %[1]s", program)
	}
	testkit.Must(t, err)
	return path
}

// publicName is a name of this machine that only the browser knows, and that it does not take for loopback.
const publicName = "orch.test"

// openBrowser starts Chromium without a window.
func openBrowser(ctx context.Context, t *testing.T) context.Context {
	t.Helper()
	path := need(t, "chromium")
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
		chromedp.NoSandbox, chromedp.WSURLReadTimeout(time.Minute),
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP "+publicName+" 127.0.0.1"))
	ctx, cancel := chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	return ctx
}

// A tab shows a page.
type tab struct {
	t   *testing.T
	ctx context.Context
}

// openTab opens a page in a new tab. The test fails if a script of the page does.
func openTab(t *testing.T, browser context.Context, url string) tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browser)
	t.Cleanup(cancel)
	err := chromedp.Listen(ctx, func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("%s: %s %+v", url, e.ExceptionDetails.Text, e.ExceptionDetails.Exception)
		}
	})
	if err == nil {
		err = chromedp.Do(ctx, chromedp.Navigate(url))
	}
	if err != nil {
		t.Fatalf("open %s: %v", url, err)
	}
	return tab{t, ctx}
}

// show puts the tab in front of the others, which are hidden then.
func (b tab) show() {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, page.BringToFront, cdp.Empty{}); err != nil {
		b.t.Fatal(err)
	}
}

// do runs a script.
func (b tab) do(script string) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, chromedp.Evaluate[chromedp.Void](script)); err != nil {
		b.t.Fatalf("%s: %v", script, err)
	}
}

// await waits until an expression is true in the page.
func (b tab) await(expression string) {
	b.t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool]("!!("+expression+")"))
		if ok {
			return
		}
		select {
		case <-tick.C:
		case <-b.ctx.Done():
			b.t.Fatalf("it never came to %s (%v)", expression, err)
		}
	}
}

// reads waits until the element that a selector finds has a text.
func (b tab) reads(selector, text string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`document.querySelector(%q)?.innerText.includes(%q)`, selector, text))
}

// click waits for the element that a selector finds, and clicks it.
func (b tab) click(selector string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`document.querySelector(%q)`, selector))
	b.do(fmt.Sprintf(`document.querySelector(%q).click()`, selector))
}

// fill waits for the field that a selector finds, and enters a value.
func (b tab) fill(selector, value string) {
	b.t.Helper()
	b.await(fmt.Sprintf(`document.querySelector(%q)`, selector))
	b.do(fmt.Sprintf(`{
		const field = document.querySelector(%q);
		field.focus();
		field.value = %q;
		field.dispatchEvent(new Event("input", { bubbles: true }));
	}`, selector, value))
}

// press presses a button, waits until the dialog names the command that does the same, and confirms.
func (b tab) press(selector, command string) {
	b.t.Helper()
	b.click(selector)
	b.reads("dialog[open] pre", command)
	b.do(`document.querySelector("dialog .main").click()`)
	b.await(`!document.querySelector("dialog[open]")`)
}

// orchBinary returns the program in ORCH_BIN, or else builds it.
func orchBinary(ctx context.Context, t *testing.T) string {
	t.Helper()
	testkit.Integration(t)
	binary := os.Getenv("ORCH_BIN")
	if binary == "" {
		binary = filepath.Join(t.TempDir(), "orch")
		build := exec.CommandContext(ctx, "go", "build", "-o", binary, "../../../cmd/orch")
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build orch: %v\n%s", err, out)
		}
	}
	return binary
}

// startLab starts a cluster.
func startLab(ctx context.Context, t *testing.T, nodes int, cfg lab.Config) *lab.Lab {
	t.Helper()
	if cfg.Binary == "" {
		cfg.Binary = orchBinary(ctx, t)
	}
	cfg.Log = t.Output()
	lab, err := lab.NewLab(cfg)
	testkit.Must(t, err)
	t.Cleanup(func() {
		if err := lab.Close(); err != nil {
			t.Error(err)
		}
	})
	testkit.Must(t, lab.Start(ctx, nodes))
	return lab
}

// submit runs processes. A label and a variable of the job have nasty in them. Changes are made to the job first.
func submit(ctx context.Context, t *testing.T, n *lab.Node, name string, command []string, replicas int, changes ...func(*api.Job)) {
	t.Helper()
	job := api.NewJob()
	job.Name, job.Driver, job.Command, job.Replicas = name, "process", command, replicas
	job.Labels, job.Env = map[string]string{"about": nasty}, map[string]string{"TEXT": nasty}
	for _, change := range changes {
		change(&job)
	}
	if _, err := n.Service().Submit(ctx, job, api.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
}

// The sizes of screens, in pixels.
var (
	desktop = [2]int64{1280, 800}
	phone   = [2]int64{390, 844}
)

// resize gives the tab the size of a screen.
func (b tab) resize(size [2]int64) {
	b.t.Helper()
	testkit.Must(b.t, chromedp.Do(b.ctx, chromedp.EmulateViewport(size[0], size[1])))
}

// picture writes how the page looks on a desktop and on a phone to the directory ORCH_PICTURES, if that is set.
func (b tab) picture(name string) {
	b.t.Helper()
	dir := os.Getenv("ORCH_PICTURES")
	if dir == "" {
		return
	}
	for screen, size := range map[string][2]int64{"desktop": desktop, "phone": phone} {
		b.resize(size)
		b.await(`!document.getAnimations().length`)
		picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name+"-"+screen+".png"), picture, 0o644)
		}
		testkit.Must(b.t, err)
	}
	testkit.Must(b.t, chromedp.Do(b.ctx, chromedp.ResetViewport()))
}
