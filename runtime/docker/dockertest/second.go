package dockertest

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/docker/docker/client"
)

// SecondConfig configures a second engine.
type SecondConfig struct {
	Disk        int64  // size in bytes of its own disk; 0 means that it uses the machine's
	LiveRestore bool   // its containers go on when it stops
	DaemonJSON  string // its configuration file; "" means an empty one
	Storage     string // its storage driver; "" means vfs, which works everywhere, but copies the image for each container

	// Machine, if it is set, makes it a whole machine of that name, with its own /var/lib
	// and with a network for its containers.
	Machine string
}

// Second is an engine beside the machine's own, which tests can stop, freeze or kill. It
// has its own network, mount and process namespaces. Without its own network namespace it
// would delete the bridge of the machine's engine. When the first process in the namespaces
// ends, all others there end as well. Its containers have no network unless it is a whole
// machine.
type Second struct {
	t    testing.TB
	cfg  SecondConfig
	dir  string
	name string // the name of its control groups

	holder      *exec.Cmd       // keeps the namespaces open until its standard input closes, at the latest when this program ends
	holderInput io.Closer       // the holder's standard input
	stderr      strings.Builder // the holder's stderr; to be read when it has ended
	pid         string          // the ID of the first process in the namespaces, as seen from outside

	daemon *exec.Cmd     // the command that runs dockerd; nil while the engine is stopped
	ended  chan struct{} // closed when daemon has ended
	frozen bool
	cli    *client.Client
}

// holderScript creates the namespaces. When the first process in them has ended, it removes what is
// left. $0 is the script for that process, $1 the engine's directory, $2 the size of its
// disk, $3 the name of its control groups, and $4 the name of the machine, or nothing. The
// kernel keeps the control groups busy for a moment, hence the loop.
const holderScript = `unshare --net --mount --pid --uts --fork sh -c "$0" sh "$1/data" "$2" "$4" "$1/lib"
groups() { find /sys/fs/cgroup -maxdepth 2 -type d -name "$1"; }
for try in $(seq 100); do
	left=$(groups "$3")
	[ -n "$left" ] || break
	find $left -depth -type d -exec rmdir {} + 2>/dev/null
	sleep 0.1
done
rm -rf "$1" && [ -z "$(groups "$3")" ]`

// namespaces is the script for the first process in the namespaces. It prints its process
// number as seen from outside, mounts /proc, /run and /dev/shm, and waits. A shell that waits also
// collects the exit codes of processes without a parent. $1 is where to mount a disk of $2
// bytes, unless $2 is 0. $3 is the name of the machine, if it is one, and $4 the directory
// for its /var/lib.
const namespaces = `read -r pid rest </proc/self/stat &&
mount -t proc proc /proc && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm &&
mkdir "$1" && if [ "$2" != 0 ]; then mount -t tmpfs -o "size=$2" tmpfs "$1"; fi &&
if [ -n "$3" ]; then echo "$3" >/proc/sys/kernel/hostname && mkdir "$4" && mount --bind "$4" /var/lib; fi &&
echo "$pid" && exec 3<&0 && { cat <&3 & wait; }`

// NewSecond starts an engine that ends with the test, or at the latest with this program.
// It needs Linux, root and dockerd. Without them the test is skipped, or fails if the
// variable CI is true.
func NewSecond(t testing.TB, cfg SecondConfig) *Second {
	t.Helper()
	if why := cannot(); why != "" {
		if os.Getenv("CI") == "true" {
			t.Fatalf("no second docker engine, and CI must have one: %s", why)
		}
		t.Skipf("no second docker engine: %s", why)
	}
	dir, err := os.MkdirTemp("", "engine-") // short: a socket's path has at most 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	s := &Second{t: t, cfg: cfg, dir: dir, name: "orch-test-" + unique()}
	t.Cleanup(s.end)
	s.Configure(cmp.Or(cfg.DaemonJSON, "{}")) // without a file it would read the machine's, which may contradict the flags
	s.separate()
	s.cli, err = client.NewClientWithOpts(client.WithHost(s.Host()), client.WithAPIVersionNegotiation())
	if err != nil {
		t.Fatalf("docker client: %v", err)
	}
	s.Start()
	return s
}

// Configure replaces the engine's daemon.json, which the engine reads at its next start.
func (s *Second) Configure(daemonJSON string) {
	s.t.Helper()
	if err := os.WriteFile(s.file("config.json"), []byte(daemonJSON), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// cannot says why this machine cannot have a second engine, or "" if it can.
func cannot() string {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return "it takes root on linux"
	}
	for _, program := range []string{"dockerd", "containerd", "unshare", "nsenter"} {
		if _, err := exec.LookPath(program); err != nil {
			return err.Error()
		}
	}
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		return fmt.Sprintf("no namespaces: %v %s", err, out)
	}
	return ""
}

func (s *Second) file(name string) string { return filepath.Join(s.dir, name) }

// separate creates the engine's network, mount, process and hostname namespaces.
func (s *Second) separate() {
	s.t.Helper()
	s.holder = exec.Command("sh", "-c", holderScript, namespaces, s.dir, fmt.Sprint(s.cfg.Disk), s.name, s.cfg.Machine)
	s.holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that it can clean up when this program is interrupted
	s.holder.Stderr = &s.stderr
	in, err := s.holder.StdinPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	out, err := s.holder.StdoutPipe()
	if err != nil {
		s.t.Fatal(err)
	}
	if err := s.holder.Start(); err != nil {
		s.t.Fatalf("make namespaces: %v", err)
	}
	s.holderInput = in
	s.pid, err = bufio.NewReader(out).ReadString('\n')
	if err != nil {
		s.t.Fatalf("make namespaces: %v", err) // the cleanup reports the reason
	}
	s.pid = strings.TrimSpace(s.pid)
}

// PID returns the ID of the first process in the engine's namespaces, for nsenter.
func (s *Second) PID() string { return s.pid }

// Inside returns a command that runs a program in the engine's namespaces.
func (s *Second) Inside(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"--target", s.pid, "--net", "--mount", "--pid", "--uts"}, args...)...)
}

// Host returns the engine's address, as in DOCKER_HOST.
func (s *Second) Host() string { return "unix://" + s.file("docker.sock") }

// Client returns a client of the engine. The test must not close it.
func (s *Second) Client() *client.Client { return s.cli }

// Start starts the engine and returns when it answers.
func (s *Second) Start() {
	s.t.Helper()
	args := []string{
		"--host", s.Host(), "--config-file", s.file("config.json"), "--data-root", s.file("data"), "--exec-root", s.file("exec"),
		"--pidfile", s.file("pid"),
		"--storage-driver=" + cmp.Or(s.cfg.Storage, "vfs"), "--exec-opt=native.cgroupdriver=cgroupfs", "--cgroup-parent=/" + s.name,
	}
	if s.cfg.Machine == "" {
		args = append(args, "--bridge=none", "--iptables=false", "--ip6tables=false", "--ip-forward=false")
	}
	if s.cfg.LiveRestore {
		args = append(args, "--live-restore")
	}
	log, err := os.OpenFile(s.file("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close() // the engine has its own copy
	// nsenter stops itself when its child is stopped. With a shell between them Freeze does
	// not stop nsenter.
	daemon := s.Inside(context.Background(), append([]string{"sh", "-c", `"$0" "$@" & wait`, "dockerd"}, args...)...)
	ended := make(chan struct{})
	daemon.Stdout, daemon.Stderr = log, log
	if err := daemon.Start(); err != nil {
		s.t.Fatalf("start the second engine: %v", err)
	}
	go func() {
		_ = daemon.Wait() // however it ends
		close(ended)
	}()
	s.daemon, s.ended = daemon, ended
	s.await("the second engine answers", func(ctx context.Context) bool {
		_, err := s.cli.Ping(ctx)
		return err == nil
	})
}

// await waits until ok returns true. It fails the test if the engine ends before.
func (s *Second) await(what string, ok func(context.Context) bool) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for !ok(ctx) {
		select {
		case <-tick.C:
			continue
		case <-s.ended:
		case <-ctx.Done():
		}
		s.t.Fatalf("%s: that did not happen; the end of its log:\n%s", what, s.endOfLog())
	}
}

func (s *Second) endOfLog() string {
	b, err := os.ReadFile(s.file("log"))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

// Stop ends the engine in the ordinary way, and returns when it has ended.
func (s *Second) Stop() {
	s.t.Helper()
	s.halt("TERM")
}

// Kill ends the engine as a crash does, so its containers go on.
func (s *Second) Kill() {
	s.t.Helper()
	s.halt("KILL")
}

func (s *Second) halt(signal string) {
	s.t.Helper()
	s.signal(signal)
	select {
	case <-s.ended:
	case <-time.After(wait):
		s.t.Fatalf("the second engine does not end; the end of its log:\n%s", s.endOfLog())
	}
	s.daemon = nil
}

// Freeze suspends the engine. Its socket still accepts connections, but nobody answers.
func (s *Second) Freeze() {
	s.t.Helper()
	s.signal("STOP")
	s.frozen = true
	s.t.Cleanup(s.Thaw) // the cleanup of the test may need it
}

// Thaw lets a frozen engine go on. It then does all that was asked of it meanwhile.
func (s *Second) Thaw() {
	s.t.Helper()
	if s.frozen {
		s.frozen = false
		s.signal("CONT")
	}
}

func (s *Second) signal(name string) {
	s.t.Helper()
	s.run("kill -"+name+` "$(cat "$0")"`, s.file("pid"))
}

// FillDisk fills the engine's own disk (SecondConfig.Disk) until only leave bytes are free.
func (s *Second) FillDisk(leave int64) {
	s.t.Helper()
	s.run(`cat /dev/zero >"$0" 2>/dev/null; truncate -s "-$1" "$0"`, s.file("data/filling"), fmt.Sprint(leave))
}

// FreeDisk reverts FillDisk.
func (s *Second) FreeDisk() {
	s.t.Helper()
	s.run(`rm "$0"`, s.file("data/filling"))
}

// run runs a script in the namespaces.
func (s *Second) run(script string, args ...string) {
	s.t.Helper()
	if out, err := s.Inside(context.Background(), append([]string{"sh", "-c", script}, args...)...).CombinedOutput(); err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// end ends all processes in the namespaces, and removes what is left.
func (s *Second) end() {
	if s.cli != nil {
		s.cli.Close()
	}
	if s.holderInput == nil {
		os.RemoveAll(s.dir)
		return
	}
	s.holderInput.Close()
	if err := s.holder.Wait(); err != nil {
		s.t.Errorf("clear up after the second engine: %v %s", err, s.stderr.String())
	}
	if s.daemon != nil {
		<-s.ended
	}
}
