package rig

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/exitae337/orchestergo/scenarios/lab"
)

// A forwarding is an orch port-forward that runs.
type forwarding struct {
	t      testing.TB
	cmd    *exec.Cmd
	stderr *bufio.Scanner
	At     []string // its address for each port
}

// forwardCommand returns orch port-forward for the API of n. The token may be empty.
func forwardCommand(ctx context.Context, t testing.TB, n *lab.Node, token string, words ...string) *exec.Cmd {
	t.Helper()
	binary, err := OrchBinary()
	must(t, err)
	cmd := exec.CommandContext(ctx, binary, append([]string{"port-forward", "--address", "127.0.0.1"}, words...)...)
	cmd.Env = []string{"ORCH_API=" + n.APIAddr(), "ORCH_TOKEN=" + token, "HOME=" + t.TempDir()}
	return cmd
}

// StartForward starts orch port-forward, and waits until its ports are open.
func StartForward(ctx context.Context, t testing.TB, n *lab.Node, token, name string, ports ...string) *forwarding {
	t.Helper()
	f := &forwarding{t: t, cmd: forwardCommand(ctx, t, n, token, append([]string{name}, ports...)...)}
	stdout, err := f.cmd.StdoutPipe()
	must(t, err)
	stderr, err := f.cmd.StderrPipe()
	must(t, err)
	must(t, f.cmd.Start())
	t.Cleanup(func() { _, _ = f.cmd.Process.Kill(), f.cmd.Wait() })
	f.stderr = bufio.NewScanner(stderr)
	for lines := bufio.NewScanner(stdout); len(f.At) < len(ports); {
		if !lines.Scan() {
			said, _ := io.ReadAll(stderr)
			t.Fatalf("orch port-forward %s %v has ended: %s", name, ports, said)
		}
		f.At = append(f.At, strings.Fields(lines.Text())[1])
	}
	return f
}

// Says waits until the command has printed a line with that text on standard error.
func (f *forwarding) Says(text string) {
	f.t.Helper()
	for f.stderr.Scan() {
		f.t.Log(f.stderr.Text())
		if strings.Contains(f.stderr.Text(), text) {
			return
		}
	}
	f.t.Fatalf("orch port-forward never said %q", text)
}

// Ends presses Ctrl-C while a connection is open, and checks that the command ends well.
func (f *forwarding) Ends() {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.At[0])
	if err == nil { // a stopped job resets it at once
		defer conn.Close()
	}
	must(f.t, f.cmd.Process.Signal(os.Interrupt))
	must(f.t, f.cmd.Wait())
}

// ForwardFails checks that orch port-forward ends at once with an error that has that text.
func ForwardFails(ctx context.Context, t *testing.T, n *lab.Node, token, name, text string) {
	t.Helper()
	if out, err := forwardCommand(ctx, t, n, token, name, ":80").CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		t.Errorf("orch port-forward %s at %s: %v, %q; want an error with %q", name, n.Name, err, out, text)
	}
}

// AskOnce sends text to an address, ends its writing, and returns the whole answer.
func AskOnce(at, text string) (string, error) {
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

// RepeatsAtOnce does that with n connections, which are all open before the first one sends.
func RepeatsAtOnce(t *testing.T, at string, n int) {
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
