package systemdtest

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
)

//go:embed build-vm.sh
var buildVMScript string

// A VM is a machine with a kernel of its own: Debian 13 in QEMU, with cgroup v2 and Debian's Docker. It reaches nothing outside, and its
// SSH port is forwarded from the host's loopback. DockerHost and NetworkNamespace do not apply to it.
type VM struct {
	*Machine

	image string // the directory that build-vm.sh has filled
	dir   string // has the disk and the console's log
	port  int    // of SSH, on the host
	qemu  *exec.Cmd
}

// BootVM starts a virtual machine with a fresh disk, and returns when its Docker answers. The machine ends with the test. Its root file
// system is built on first use, and kept in the directory cache.
func BootVM(t testing.TB, cache string) *VM {
	t.Helper()
	testkit.Must(t, checkVMHost())

	vm := &VM{image: buildVMImage(t, cache), dir: t.TempDir(), port: testkit.FreePort(t)}
	vm.Machine = &Machine{Name: "vm", enter: vm.ssh}
	mkfs := exec.Command("mkfs.ext4", "-q", "-d", filepath.Join(vm.image, "root"), filepath.Join(vm.dir, "disk"), "6G")
	if out, err := mkfs.CombinedOutput(); err != nil {
		t.Fatalf("create the disk: %v\n%s", err, out)
	}

	t.Cleanup(func() {
		if t.Failed() {
			console, _ := os.ReadFile(filepath.Join(vm.dir, "console")) // missing if QEMU did not start
			t.Logf("the end of the console:\n%s", console[max(0, len(console)-4000):])
		}
		vm.CutPower()
	})
	vm.PowerOn(t)
	return vm
}

// checkVMHost returns why the host cannot build and run the virtual machine, or nil if it can.
func checkVMHost() error {
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" || os.Geteuid() != 0 {
		return errors.New("the virtual machine needs root on Linux for amd64")
	}
	for _, program := range []string{"debootstrap", "qemu-system-x86_64", "mkfs.ext4", "ssh"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("%w: install the packages debootstrap, qemu-system-x86, e2fsprogs and openssh-client", err)
		}
	}
	return nil
}

// buildVMImage returns the directory below cache that the present build script has filled, and runs the script if there is none.
func buildVMImage(t testing.TB, cache string) string {
	t.Helper()
	dir, err := filepath.Abs(filepath.Join(cache, fmt.Sprintf("vm-%.4x", sha256.Sum256([]byte(buildVMScript)))))
	testkit.Must(t, err)
	if _, err := os.Stat(filepath.Join(dir, "complete")); err == nil {
		return dir
	}

	if out, err := exec.CommandContext(t.Context(), "sh", "-c", buildVMScript, "build-vm.sh", dir).CombinedOutput(); err != nil {
		t.Fatalf("build the virtual machine: %v\n%s", err, out[max(0, len(out)-4000):])
	}
	return dir
}

// PowerOn boots the machine from its disk, and returns when its Docker answers.
func (vm *VM) PowerOn(t testing.TB) {
	t.Helper()
	// The processor is emulated, so that the test runs where KVM is missing. With two emulated processors the guest's kernel can panic.
	// setpriv has QEMU killed if this program dies.
	vm.qemu = exec.Command("setpriv", "--pdeathsig", "KILL", "qemu-system-x86_64",
		"-accel", "tcg", "-cpu", "max,la57=off", "-smp", "1", "-m", "2048", "-nodefaults", "-no-reboot", "-display", "none",
		"-kernel", filepath.Join(vm.image, "root", "vmlinuz"), "-initrd", filepath.Join(vm.image, "root", "initrd.img"),
		"-append", "root=/dev/vda rw console=ttyS0 net.ifnames=0 mitigations=off panic=-1 quiet",
		"-serial", "file:console", "-drive", "file=disk,format=raw,if=virtio", "-device", "virtio-rng-pci",
		"-nic", fmt.Sprintf("user,model=virtio-net-pci,restrict=on,hostfwd=tcp:127.0.0.1:%d-10.0.2.15:22", vm.port))
	vm.qemu.Dir = vm.dir
	vm.qemu.Stderr = os.Stderr
	testkit.Must(t, vm.qemu.Start())

	vm.Await(t, "systemctl is-active docker", `^active`)
}

// CutPower stops the machine at once. What its kernel has not written to the disk is lost.
func (vm *VM) CutPower() {
	if vm.qemu == nil || vm.qemu.Process == nil {
		return
	}
	_ = vm.qemu.Process.Kill() // it may have exited
	_ = vm.qemu.Wait()         // reports the signal
	vm.qemu = nil
}

// ssh returns a command that runs a line on the machine. All commands share one connection, since a login takes seconds there. That
// connection ends with the machine.
func (vm *VM) ssh(ctx context.Context, line string) *exec.Cmd {
	args := []string{"-F", "none", "-i", filepath.Join(vm.image, "key"), "-p", strconv.Itoa(vm.port)}
	for _, option := range []string{
		"IdentitiesOnly=yes", "StrictHostKeyChecking=no", "UserKnownHostsFile=/dev/null", "LogLevel=error", "ConnectTimeout=20",
		"ControlMaster=auto", "ControlPersist=yes", "ControlPath=" + filepath.Join(vm.dir, "ssh"),
	} {
		args = append(args, "-o", option)
	}
	return exec.CommandContext(ctx, "ssh", append(args, "root@127.0.0.1", line)...)
}
