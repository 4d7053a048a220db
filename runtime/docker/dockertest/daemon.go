package dockertest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/docker/docker/client"
)

// SecondConfig configures an engine that runs beside the host's own.
type SecondConfig struct {
	Flavor      Flavor // "" means DefaultFlavor
	Disk        int64  // size in bytes of its own disk; 0 means that it uses the host's
	LiveRestore bool   // its containers keep running when it stops
	DaemonJSON  string // its configuration file; "" means an empty one

	// Machine, if it is set, makes it a whole machine of that name, with its own /var/lib
	// and with a network for its containers.
	Machine string
}

// A Daemon is a dockerd in its own network, mount and process namespaces. Without its own network namespace it
// would delete the bridge of the host's engine. When the first process in the namespaces exits, all others
// there are killed. Its containers have no network unless it is a whole machine.
//
// Tests use [Second], which wraps a Daemon.
type Daemon struct {
	cfg          SecondConfig
	installation Installation
	dir          string
	name         string // the name of its control groups

	holder      *exec.Cmd       // keeps the namespaces open until its standard input closes, at the latest when this program ends
	holderInput io.Closer       // the holder's standard input
	stderr      strings.Builder // the holder's stderr; to be read when it has ended
	pid         string          // the ID of the first process in the namespaces, as seen from outside

	ended chan struct{} // closed when dockerd has exited; nil before its first start
	cli   *client.Client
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

// ErrUnavailable means that this host cannot run an engine of the requested flavor.
var ErrUnavailable = errors.New("cannot start a Docker engine here")

// StartDaemon starts an engine and returns when it answers. The engine runs until Close, or at the latest until this program exits.
func StartDaemon(cfg SecondConfig) (*Daemon, error) {
	if err := checkNamespaces(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	installation, err := Find(cfg.Flavor)
	if err != nil {
		return nil, err
	}

	dir, err := os.MkdirTemp("", "engine-") // short: a socket's path has at most 107 bytes
	if err != nil {
		return nil, err
	}
	d := &Daemon{cfg: cfg, installation: installation, dir: dir, name: "orch-test-" + unique()}
	if err := d.boot(); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// checkNamespaces returns why this process cannot create namespaces, or nil if it can.
func checkNamespaces() error {
	if runtime.GOOS != "linux" || os.Geteuid() != 0 {
		return errors.New("it takes root on linux")
	}
	if _, err := exec.LookPath("nsenter"); err != nil {
		return err
	}
	if out, err := exec.Command("unshare", "--net", "--mount", "--pid", "--fork", "true").CombinedOutput(); err != nil {
		return fmt.Errorf("no namespaces: %w %s", err, out)
	}
	return nil
}

// boot creates the namespaces and starts dockerd for the first time.
func (d *Daemon) boot() error {
	// Without a file of its own, dockerd would read the host's, which may contradict the flags.
	if err := d.configure(cmp.Or(d.cfg.DaemonJSON, "{}")); err != nil {
		return err
	}
	if err := d.createNamespaces(); err != nil {
		return fmt.Errorf("create namespaces: %w", err) // Close reports the reason
	}

	cli, err := client.NewClientWithOpts(client.WithHost(d.Host()), client.WithAPIVersionNegotiation())
	if err != nil {
		return err
	}
	d.cli = cli
	return d.start()
}

// configure writes daemon.json, with the installation's image store added to the given settings.
func (d *Daemon) configure(daemonJSON string) error {
	settings := d.installation.Settings()
	if err := json.Unmarshal([]byte(daemonJSON), &settings); err != nil {
		return fmt.Errorf("daemon.json: %w", err)
	}

	merged, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	return os.WriteFile(d.file("config.json"), merged, 0o600)
}

func (d *Daemon) file(name string) string { return filepath.Join(d.dir, name) }

func (d *Daemon) createNamespaces() error {
	d.holder = exec.Command("sh", "-c", holderScript, namespaces, d.dir, fmt.Sprint(d.cfg.Disk), d.name, d.cfg.Machine)
	d.holder.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that it can clean up when this program is interrupted
	d.holder.Stderr = &d.stderr

	in, err := d.holder.StdinPipe()
	if err != nil {
		return err
	}
	out, err := d.holder.StdoutPipe()
	if err != nil {
		return err
	}
	if err := d.holder.Start(); err != nil {
		return err
	}
	d.holderInput = in

	pid, err := bufio.NewReader(out).ReadString('\n')
	d.pid = strings.TrimSpace(pid)
	return err
}

// PID returns the ID of the first process in the engine's namespaces, for nsenter.
func (d *Daemon) PID() string { return d.pid }

// Host returns the engine's address, as in DOCKER_HOST.
func (d *Daemon) Host() string { return "unix://" + d.file("docker.sock") }

// Client returns a client of the engine. The caller must not close it.
func (d *Daemon) Client() *client.Client { return d.cli }

// Path returns a PATH in which the engine's own programs, including its docker command, come first.
func (d *Daemon) Path() string { return d.installation.Path() }

// Inside returns a command that runs a program in the engine's namespaces.
func (d *Daemon) Inside(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"--target", d.pid, "--net", "--mount", "--pid", "--uts"}, args...)...)
	cmd.Env = append(os.Environ(), "PATH="+d.Path())
	return cmd
}

// flags returns the arguments of dockerd.
func (d *Daemon) flags() []string {
	flags := []string{
		"--host", d.Host(), "--config-file", d.file("config.json"), "--data-root", d.file("data"), "--exec-root", d.file("exec"),
		"--pidfile", d.file("pid"), "--exec-opt=native.cgroupdriver=cgroupfs", "--cgroup-parent=/" + d.name,
	}
	if d.cfg.Machine == "" {
		flags = append(flags, "--bridge=none", "--iptables=false", "--ip6tables=false", "--ip-forward=false")
	}
	if d.cfg.LiveRestore {
		flags = append(flags, "--live-restore")
	}
	return flags
}

// start starts dockerd and returns when it answers.
func (d *Daemon) start() error {
	log, err := os.OpenFile(d.file("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the engine has its own copy

	// nsenter stops itself when its child is stopped. With a shell between them, Freeze does not stop nsenter.
	dockerd := d.Inside(context.Background(), append([]string{"sh", "-c", `"$0" "$@" & wait`, "dockerd"}, d.flags()...)...)
	dockerd.Stdout, dockerd.Stderr = log, log
	if err := dockerd.Start(); err != nil {
		return fmt.Errorf("start dockerd: %w", err)
	}

	ended := make(chan struct{})
	d.ended = ended
	go func() {
		_ = dockerd.Wait() // the log has the reason
		close(ended)
	}()

	return d.awaitAnswer()
}

// awaitAnswer waits until dockerd answers a ping. It fails if dockerd exits first.
func (d *Daemon) awaitAnswer() error {
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()

	for {
		if _, err := d.cli.Ping(ctx); err == nil {
			return nil
		}
		select {
		case <-tick.C:
		case <-d.ended:
			return fmt.Errorf("dockerd exited; the end of its log:\n%s", d.endOfLog())
		case <-ctx.Done():
			return fmt.Errorf("dockerd does not answer; the end of its log:\n%s", d.endOfLog())
		}
	}
}

func (d *Daemon) endOfLog() string {
	b, err := os.ReadFile(d.file("log"))
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(b)), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

// Close kills all processes in the namespaces, and removes the engine's files and control groups.
func (d *Daemon) Close() error {
	if d.cli != nil {
		d.cli.Close()
	}
	if d.holderInput == nil {
		return os.RemoveAll(d.dir)
	}

	d.holderInput.Close()
	err := d.holder.Wait()
	if d.ended != nil {
		<-d.ended
	}
	if err != nil {
		return fmt.Errorf("clean up after the engine: %w %s", err, d.stderr.String())
	}
	return nil
}
