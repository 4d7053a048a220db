package scenarios_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/scenarios/lab"
)

// TestPortForwardDocker forwards ports of a container that publishes none, with the token of its project, through the node that has
// it and through another.
func TestPortForwardDocker(t *testing.T) {
	parallel(t)
	ctx, l := startDocker(t, 2, lab.Config{})
	asked, has := l.Nodes()[0], l.Nodes()[1]
	job := ownNetwork(boxes(t, "shop-db", 1, "repeat", "5432"))
	job.Labels[api.LabelProject], job.Constraints = "shop", []string{"node.hostname==" + has.Name}
	job.Update.Order = api.StopFirst // so that for a moment no task runs
	place(ctx, t, l, asked, job, engineTime)
	tokenOf := func(project string) string {
		token, err := asked.Service().CreateToken(ctx, api.TokenRequest{Name: project, Role: api.DeployRole, Projects: []string{project}})
		must(t, err)
		return token.Value
	}

	f := startForward(ctx, t, asked, tokenOf("shop"), "db", ":5432", ":"+strings.Split(has.APIAddr(), ":")[1])
	repeatsAtOnce(t, f.at[0], 200)
	repeatsAtOnce(t, startForward(ctx, t, has, "", "shop-db.0", ":5432").at[0], 3)
	if got, err := askOnce(f.at[1], "GET /healthz HTTP/1.0\r\n\r\n"); err == nil {
		t.Errorf("the port of the node's API answers %q, want a reset", got)
	}
	f.says("does not listen on port")
	forwardFails(ctx, t, asked, tokenOf("blog"), "shop-db", "belongs to project shop")

	before := taskAt(ctx, t, asked, "shop-db.0")
	_, err := asked.Service().Restart(ctx, "shop-db", api.WriteOptions{})
	must(t, err)
	awaitTask(ctx, t, asked, "shop-db.0", engineTime, func(now api.Task) bool {
		return now.Epoch > before.Epoch && now.State == api.Running
	})
	repeatsAtOnce(t, f.at[0], 3)
	f.ends()
}

// TestPortForwardProcess forwards the port of a process through another node. When the process's
// node dies, a new connection waits for the task that replaces it.
func TestPortForwardProcess(t *testing.T) {
	parallel(t)
	ctx, l := startLab(t, 3, lab.Config{})
	asked, owner, port := l.Nodes()[0], l.Nodes()[2], testkit.FreePort(t)
	job := sleeper("db", 1)
	job.Command, job.Ports = []string{tinyProgram(t), "repeat", fmt.Sprint("127.0.0.1:", port)}, []api.Port{{Published: port}}
	job.Constraints = []string{"node.hostname==" + owner.Name}
	place(ctx, t, l, asked, job, patience)
	forwardFails(ctx, t, asked, "", "nosuch", "nosuch")
	forwardFails(ctx, t, asked, "", "db.1", "has no task 1")

	f := startForward(ctx, t, asked, "", "db", fmt.Sprint(":", port), ":"+strings.Split(owner.APIAddr(), ":")[1])
	repeatsAtOnce(t, f.at[0], 20)
	if got, err := askOnce(f.at[1], "GET /healthz HTTP/1.0\r\n\r\n"); err == nil {
		t.Errorf("a port of the node that the job does not publish answers %q, want a reset", got)
	}
	f.says("only the ports that its job publishes")

	job.Constraints = []string{"node.hostname==nowhere"}
	job.Update.Order = api.StopFirst
	must(t, l.KillHost(ctx, owner))
	_, err := asked.Service().Put(ctx, job, api.WriteOptions{})
	must(t, err)
	awaitTask(ctx, t, asked, "db.0", patience, func(now api.Task) bool { return !now.Runs() })
	var waiting errgroup.Group
	waiting.Go(func() error { return repeats(f.at[0], "meanwhile") })
	job.Constraints = []string{"node.hostname==n2"}
	_, err = asked.Service().Put(ctx, job, api.WriteOptions{})
	must(t, err)
	must(t, waiting.Wait())

	_, err = asked.Service().Stop(ctx, "db", api.WriteOptions{})
	must(t, err)
	eventually(ctx, t, "db has no task", patience, func(ctx context.Context) error {
		if left := tasksOf(ctx, t, asked, "db"); len(left) > 0 {
			return errors.New(lab.Brief(left))
		}
		return nil
	})
	forwardFails(ctx, t, asked, "", "db", "job db has no running tasks")
	f.ends()
}

// A forwarding is an orch port-forward that runs.
type forwarding struct {
	t      testing.TB
	cmd    *exec.Cmd
	stderr *bufio.Scanner
	at     []string // its address for each port
}

// forwardCommand returns orch port-forward for the API of n. The token may be empty.
func forwardCommand(ctx context.Context, t testing.TB, n *lab.Node, token string, words ...string) *exec.Cmd {
	t.Helper()
	binary, err := orchBinary()
	must(t, err)
	cmd := exec.CommandContext(ctx, binary, append([]string{"port-forward", "--address", "127.0.0.1"}, words...)...)
	cmd.Env = []string{"ORCH_API=" + n.APIAddr(), "ORCH_TOKEN=" + token, "HOME=" + t.TempDir()}
	return cmd
}

// startForward starts orch port-forward, and waits until its ports are open.
func startForward(ctx context.Context, t testing.TB, n *lab.Node, token, name string, ports ...string) *forwarding {
	t.Helper()
	f := &forwarding{t: t, cmd: forwardCommand(ctx, t, n, token, append([]string{name}, ports...)...)}
	stdout, err := f.cmd.StdoutPipe()
	must(t, err)
	stderr, err := f.cmd.StderrPipe()
	must(t, err)
	must(t, f.cmd.Start())
	t.Cleanup(func() { _, _ = f.cmd.Process.Kill(), f.cmd.Wait() })
	f.stderr = bufio.NewScanner(stderr)
	for lines := bufio.NewScanner(stdout); len(f.at) < len(ports); {
		if !lines.Scan() {
			said, _ := io.ReadAll(stderr)
			t.Fatalf("orch port-forward %s %v has ended: %s", name, ports, said)
		}
		f.at = append(f.at, strings.Fields(lines.Text())[1])
	}
	return f
}

// says waits until the command has printed a line with that text on standard error.
func (f *forwarding) says(text string) {
	f.t.Helper()
	for f.stderr.Scan() {
		f.t.Log(f.stderr.Text())
		if strings.Contains(f.stderr.Text(), text) {
			return
		}
	}
	f.t.Fatalf("orch port-forward never said %q", text)
}

// ends presses Ctrl-C while a connection is open, and checks that the command ends well.
func (f *forwarding) ends() {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.at[0])
	if err == nil { // a stopped job resets it at once
		defer conn.Close()
	}
	must(f.t, f.cmd.Process.Signal(os.Interrupt))
	must(f.t, f.cmd.Wait())
}

// forwardFails checks that orch port-forward ends at once with an error that has that text.
func forwardFails(ctx context.Context, t *testing.T, n *lab.Node, token, name, text string) {
	t.Helper()
	if out, err := forwardCommand(ctx, t, n, token, name, ":80").CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		t.Errorf("orch port-forward %s at %s: %v, %q; want an error with %q", name, n.Name, err, out, text)
	}
}

// askOnce sends text to an address, ends its writing, and returns the whole answer.
func askOnce(at, text string) (string, error) {
	conn, err := net.Dial("tcp", at)
	if err != nil {
		return "", err
	}
	return finishAsking(conn, text)
}

// finishAsking does that on a connection, and closes it.
func finishAsking(conn net.Conn, text string) (string, error) {
	defer conn.Close()
	if _, err := io.WriteString(conn, text); err != nil {
		return "", err
	}
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		return "", err
	}
	answer, err := io.ReadAll(conn)
	return string(answer), err
}

// repeats checks that the step repeat of tiny answers at an address. Without a newline it does so only after the end of the text.
func repeats(at, text string) error {
	if got, err := askOnce(at, text); err != nil || got != text+"\n" {
		return fmt.Errorf("%s answers %q, %w; want %q", at, got, err, text)
	}
	return nil
}

// repeatsAtOnce does that with n connections, which are all open before the first one sends.
func repeatsAtOnce(t *testing.T, at string, n int) {
	t.Helper()
	conns := make([]net.Conn, n)
	for i := range conns {
		var err error
		conns[i], err = net.Dial("tcp", at)
		must(t, err)
	}
	var all errgroup.Group
	for i, conn := range conns {
		all.Go(func() error {
			want := fmt.Sprint("number ", i)
			if got, err := finishAsking(conn, want); err != nil || got != want+"\n" {
				return fmt.Errorf("%s answers %q, %w; want %q", at, got, err, want)
			}
			return nil
		})
	}
	must(t, all.Wait())
}
