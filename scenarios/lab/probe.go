package lab

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// ErrRoot is what [ProbeNetwork] and [ProbeFirewall] return to a user for whom sudo is the next thing to try.
var ErrRoot = errors.New("root")

// ProbeNetwork returns nil if this process can give nodes their own networks ([Config.Network]). It finds out by creating one, because
// the user ID proves nothing: root in a container usually may not. The error names what is missing, to follow the word "requires".
func ProbeNetwork() error { return probeNetwork() }

// ProbeFirewall is like [ProbeNetwork], and also checks that the networks can drop packets, as cuts, power cuts and NAT require.
func ProbeFirewall() error { return probeFirewall() }

var (
	probeNetwork = sync.OnceValue(func() error {
		return probe(createSwitch, "ip", "nsenter", "unshare")
	})
	probeFirewall = sync.OnceValue(func() error {
		const load = " && iptables-restore --wait <<END\n*filter\n" + dropAll + "COMMIT\nEND\n"
		return probe("{ "+createSwitch+load+"}", "ip", "iptables-restore", "nsenter", "unshare")
	})
)

// packageOf has the Debian package of each program that node networks use.
var packageOf = map[string]string{"ip": "iproute2", "iptables-restore": "iptables", "nsenter": "util-linux", "unshare": "util-linux"}

// probe checks that the programs are installed, and that a shell script succeeds in a new network namespace.
func probe(script string, programs ...string) error {
	if runtime.GOOS != "linux" {
		return errors.New("a Linux host")
	}

	found := findings{isRoot: os.Geteuid() == 0, capabilities: missingCapabilities()}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			found.packages = append(found.packages, packageOf[program])
		}
	}
	found.packages = slices.Compact(found.packages)

	if len(found.packages) == 0 {
		ns, err := newNamespace(script)
		if err == nil {
			return ns.close()
		}
		found.refusal = err
	}
	return found.requirement()
}

// findings are what a failed probe has learned about this process and its host.
type findings struct {
	isRoot       bool
	capabilities []string // those that the process lacks
	packages     []string // those that are not installed
	refusal      error    // of the attempt; nil if none was made, because packages are missing
}

// requirement returns an error that names everything that is missing, so that the user can fix it in one go.
func (f findings) requirement() error {
	if !f.isRoot && len(f.capabilities) > 0 {
		return ErrRoot // this user's PATH may not show which packages root has
	}

	missing := slices.Clone(f.capabilities)
	for _, name := range f.packages {
		missing = append(missing, "the package "+name)
	}

	switch last := len(missing) - 1; last {
	case -1:
		return fmt.Errorf("network namespaces, which the kernel or a security profile such as seccomp refuses here (%w)", f.refusal)
	case 0:
		return errors.New(missing[0])
	default:
		return errors.New(strings.Join(missing[:last], ", ") + " and " + missing[last])
	}
}
