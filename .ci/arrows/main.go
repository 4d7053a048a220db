// Command arrows fails when a package imports what it must not. The pure cores
// stay pure, and the program stays graspable, only while every import points the
// way the table below says. Run it at the root of the module.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

const module = "github.com/exitae337/orchestergo"

// arrows says which packages of this module each package may import outside its
// tests. A package that is not in it is an error, so that a new one is a
// decision. Those with a star may import everything but commands.
var arrows = map[string][]string{
	"api":              {},
	"api/attach":       {"api"},
	"api/certs":        {},
	"api/dashboard":    {"api"},
	"api/forward":      {},
	"api/rest":         {"api", "api/attach", "api/certs", "api/dashboard", "api/forward"},
	"api/testkit":      {},
	"bidding":          {"api", "gossip/wire"},
	"bidding/auctions": {"api", "bidding", "gossip/p2p", "gossip/wire"},
	"cmd/orch":         {"*"},
	"cmd/orch/compose": {"api", "peer/volume/mounts"},
	"cmd/orch/internal/agent": {
		"api", "api/certs", "api/rest", "cmd/orch/internal/exit", "gossip/presence", "peer", "peer/crash", "peer/identity", "runtime",
		"runtime/docker", "runtime/process",
	},
	"cmd/orch/internal/auction": {"api", "cmd/orch/internal/output"},
	"cmd/orch/internal/check":   {"api", "cmd/orch/internal/output"},
	"cmd/orch/internal/cli": {
		"api", "api/rest", "cmd/orch/internal/agent", "cmd/orch/internal/exit", "cmd/orch/internal/output",
		"cmd/orch/internal/progress", "cmd/orch/internal/ssh", "cmd/orch/internal/token",
	},
	"cmd/orch/internal/deploy": {
		"api", "cmd/orch/compose", "cmd/orch/internal/check", "cmd/orch/internal/cli", "cmd/orch/internal/deploy/placement",
		"cmd/orch/internal/exit", "cmd/orch/internal/jobspec", "cmd/orch/internal/jobview", "cmd/orch/internal/output",
		"cmd/orch/internal/progress",
	},
	"cmd/orch/internal/deploy/placement": {"api", "cmd/orch/compose"},
	"cmd/orch/internal/exit":             {"api", "api/rest", "cmd/orch/internal/output", "gossip/presence"},
	"cmd/orch/internal/install": {
		"api", "cmd/orch/internal/cli", "cmd/orch/internal/exit", "cmd/orch/internal/machine", "cmd/orch/internal/output",
		"cmd/orch/internal/ssh", "gossip/p2p",
	},
	"cmd/orch/internal/machine": {
		"api", "cmd/orch/internal/agent", "cmd/orch/internal/cli", "cmd/orch/internal/exit", "cmd/orch/internal/output",
		"cmd/orch/internal/ssh",
	},
	"cmd/orch/internal/uninstall": {
		"api", "cmd/orch/internal/cli", "cmd/orch/internal/exit", "cmd/orch/internal/machine", "cmd/orch/internal/output",
	},
	"cmd/orch/internal/upgrade": {
		"api", "cmd/orch/internal/cli", "cmd/orch/internal/machine", "cmd/orch/internal/output", "cmd/orch/internal/ssh",
	},
	"cmd/orch/internal/jobspec": {
		"api", "api/rest", "cmd/orch/compose", "cmd/orch/internal/exit", "cmd/orch/internal/text",
	},
	"cmd/orch/internal/jobview": {"api", "cmd/orch/internal/cli", "cmd/orch/internal/exit", "cmd/orch/internal/output"},
	"cmd/orch/internal/labcmd": {
		"api", "cmd/orch/internal/cli", "cmd/orch/internal/exit", "cmd/orch/internal/output", "cmd/orch/internal/text",
		"scenarios/experiment", "scenarios/experiment/live", "scenarios/experiment/results", "scenarios/lab", "scenarios/lab/daemon",
		"scenarios/trace",
	},
	"cmd/orch/internal/output":   {},
	"cmd/orch/internal/overview": {"api", "cmd/orch/internal/output"},
	"cmd/orch/internal/progress": {"api", "api/rest", "cmd/orch/internal/exit", "cmd/orch/internal/output"},
	"cmd/orch/internal/ssh":      {},
	"cmd/orch/internal/text":     {},
	"cmd/orch/internal/token":    {"cmd/orch/internal/exit", "cmd/orch/internal/text", "peer/identity"},
	"gossip":                     {"gossip/wire"},
	"gossip/discover":            {},
	"gossip/fairlimit":           {},
	"gossip/internal/gossiptest": {"gossip"},
	"gossip/members":             {"gossip/wire"},
	"gossip/p2p":                 {"gossip/wire"},
	"gossip/p2p/p2ptest":         {"api/testkit", "gossip/p2p", "gossip/relay", "gossip/tunnel"},
	"gossip/presence": {
		"gossip/discover", "gossip/members", "gossip/p2p", "gossip/relay", "gossip/routes", "gossip/wire", "runtime/atomicfile",
	},
	"gossip/relay":   {"gossip/p2p", "gossip/wire"},
	"gossip/routes":  {"gossip/members", "gossip/p2p", "gossip/relay", "gossip/wire"},
	"gossip/tree":    {},
	"gossip/replica": {"gossip", "gossip/p2p", "gossip/tree", "gossip/wire", "runtime/atomicfile", "runtime/disk"},
	"gossip/tunnel":  {"gossip/fairlimit", "gossip/p2p", "gossip/wire"},
	"gossip/wire":    {},
	"peer": {
		"api", "gossip/discover", "gossip/p2p", "gossip/presence", "gossip/tunnel", "peer/core", "peer/core/record", "peer/core/status",
		"peer/core/world", "peer/internal/network/certifier", "peer/internal/loop", "peer/internal/network/mesh", "peer/internal/monitor/notifier",
		"peer/internal/requests", "peer/internal/rpc", "peer/internal/state", "runtime", "runtime/disk",
	},
	"peer/backup": {"api", "gossip", "gossip/replica", "gossip/wire", "peer/core/record", "peer/identity", "runtime/atomicfile"},
	"peer/core": {
		"api", "bidding", "gossip", "gossip/members", "gossip/wire", "peer/core/action", "peer/core/change", "peer/core/effect",
		"peer/core/flow", "peer/core/index", "peer/core/plan", "peer/core/planted", "peer/core/reason", "peer/core/reconcile",
		"peer/core/record", "peer/core/status", "peer/core/volumes", "peer/core/world", "runtime", "peer/core/rebalance",
	},
	"peer/core/action": {"api", "gossip", "peer/core/reason", "peer/core/record", "runtime"},
	"peer/core/alerts": {
		"api", "bidding", "peer/core/domains", "peer/core/notices", "peer/core/reason", "peer/core/record", "peer/core/status",
		"peer/core/world", "runtime",
	},
	"peer/core/change": {
		"api", "gossip", "peer/core/action", "peer/core/index", "peer/core/reason", "peer/core/record", "peer/core/status",
		"peer/core/world", "peer/internal/rights",
	},
	"peer/core/effect": {"api", "bidding", "gossip", "peer/core/action", "peer/core/record", "runtime"},
	"peer/core/flow":   {"api", "gossip", "peer/core/effect", "peer/core/record"},
	"peer/core/index":  {"api", "gossip", "gossip/wire", "peer/core/record", "peer/internal/rights"},
	"peer/core/internal/coretest": {
		"api", "gossip", "peer/core/action", "peer/core/plan", "peer/core/record", "peer/core/world",
	},
	"peer/core/domains": {"api", "gossip", "peer/core/reason", "peer/core/record", "peer/core/world"},
	"peer/core/notices": {"api", "peer/core/reason", "peer/core/record", "peer/core/world"},
	"peer/core/plan": {
		"api", "bidding", "peer/core/action", "peer/core/reason", "peer/core/record", "peer/core/world",
	},
	"peer/core/planted": {},
	"peer/core/reason":  {"api"},
	"peer/core/rebalance": {
		"api", "bidding", "gossip/wire", "peer/core/reason", "peer/core/record", "peer/core/world",
	},
	"peer/core/reconcile": {
		"api", "bidding", "gossip", "peer/core/action", "peer/core/reason", "peer/core/record", "runtime",
	},
	"peer/core/record": {"api", "gossip", "gossip/wire", "peer/core/reason", "runtime"},
	"peer/core/status": {
		"api", "bidding", "gossip/members", "peer/core/index", "peer/core/reason", "peer/core/record", "peer/core/world", "runtime",
	},
	"peer/core/volumes": {
		"api", "bidding", "gossip", "peer/core/action", "peer/core/effect", "peer/core/flow", "peer/core/index", "peer/core/planted",
		"peer/core/reason", "peer/core/record", "peer/core/world", "peer/internal/rights", "runtime",
	},
	"peer/core/world": {
		"api", "bidding", "gossip", "gossip/members", "peer/core/action", "peer/core/index", "peer/core/planted", "peer/core/reason",
		"peer/core/record", "peer/internal/rights", "runtime",
	},
	"peer/crash": {},
	"peer/identity": {
		"api", "api/certs", "gossip", "gossip/presence", "gossip/replica", "peer/core/record", "peer/volume/mounts", "runtime/atomicfile",
	},
	"peer/internal/monitor": {
		"api", "peer/core", "peer/core/alerts", "peer/core/reason", "peer/core/record", "peer/core/world", "peer/internal/rpc",
		"peer/crash", "peer/internal/state", "runtime", "runtime/atomicfile", "runtime/disk",
	},
	"peer/internal/events": {
		"api", "gossip", "peer/core", "peer/core/action", "peer/core/reason", "peer/core/record", "peer/core/status",
		"peer/core/world", "runtime", "runtime/disk",
	},
	"peer/internal/images": {"api", "gossip/p2p", "gossip/tunnel", "gossip/wire", "runtime", "runtime/disk"},
	"peer/internal/loop": {
		"api", "bidding", "bidding/auctions", "gossip", "gossip/members", "gossip/p2p", "gossip/tunnel", "gossip/wire", "peer/core",
		"peer/core/action", "peer/core/change", "peer/core/domains", "peer/core/effect", "peer/core/flow", "peer/core/index",
		"peer/core/reason", "peer/core/record", "peer/core/status", "peer/core/volumes", "peer/core/world", "peer/identity",
		"peer/internal/network/certifier", "peer/internal/events", "peer/internal/network/httpproxy", "peer/internal/images", "peer/internal/network/mesh",
		"peer/internal/rpc", "peer/internal/state", "peer/internal/survey", "peer/volume/aside", "peer/volume/erase",
		"peer/volume/migrate", "peer/volume/paths", "peer/volume/replicate", "peer/volume/scrub", "peer/volume/snapshot", "runtime",
		"runtime/atomicfile",
	},
	"peer/internal/monitor/metrics": {"api", "peer/internal/network/httpproxy", "runtime/disk"},
	"peer/internal/monitor/stats":   {"runtime"},
	"peer/internal/network/mesh":    {"api", "gossip/fairlimit", "runtime", "runtime/atomicfile"},
	"peer/internal/monitor/notifier": {
		"api", "gossip", "gossip/presence", "peer/core", "peer/core/change", "peer/core/notices", "peer/core/record", "peer/core/status",
		"peer/core/world", "peer/internal/rpc", "peer/internal/state", "peer/internal/monitor/webhook",
	},
	"peer/internal/requests": {
		"api", "api/attach", "bidding", "bidding/auctions", "gossip", "gossip/members", "gossip/p2p", "gossip/presence",
		"gossip/replica", "gossip/tunnel", "gossip/wire", "peer/core", "peer/core/alerts", "peer/core/change", "peer/core/domains",
		"peer/core/effect", "peer/core/reason", "peer/core/record", "peer/core/status", "peer/core/volumes", "peer/core/world",
		"peer/identity", "peer/internal/monitor", "peer/internal/network/certifier", "peer/internal/events", "peer/internal/network/httpproxy",
		"peer/internal/images", "peer/internal/network/mesh", "peer/internal/monitor/metrics", "peer/internal/rights", "peer/internal/rpc",
		"peer/internal/state", "peer/internal/monitor/stats", "peer/internal/survey", "runtime", "runtime/atomicfile", "runtime/disk",
		"peer/core/rebalance",
	},
	"peer/internal/rights":            {"api"},
	"peer/internal/retryafter":        {},
	"peer/internal/network/acme":      {"peer/internal/retryafter"},
	"peer/internal/network/httpproxy": {"api", "gossip/fairlimit"},
	"peer/internal/network/certifier": {
		"api", "api/certs", "gossip", "gossip/presence", "peer/core", "peer/core/domains", "peer/core/reason", "peer/core/record",
		"peer/core/world", "peer/identity", "peer/internal/network/acme", "peer/internal/state",
	},
	"peer/internal/survey": {"api", "peer/core/alerts", "peer/core/world"},
	"peer/internal/rpc": {
		"api", "gossip", "gossip/p2p", "gossip/tunnel", "gossip/wire", "peer/core/alerts", "peer/core/effect", "peer/core/status", "runtime",
		"peer/core/notices",
	},
	"peer/internal/state": {
		"api", "bidding", "gossip", "gossip/members", "gossip/p2p", "gossip/presence", "gossip/replica", "gossip/tree", "peer/core",
		"peer/core/action", "peer/core/change", "peer/core/record", "peer/core/status", "peer/core/world", "peer/identity",
		"peer/internal/events", "peer/internal/rpc", "runtime", "runtime/atomicfile", "runtime/disk",
	},
	"peer/internal/monitor/webhook": {"api", "peer/core/notices", "peer/core/reason", "peer/internal/retryafter"},
	"peer/volume":                   {},
	"peer/volume/aside":             {"api", "peer/volume/paths", "runtime"},
	"peer/volume/erase":             {"peer/volume/mounts"},
	"peer/volume/internal/dirsync":  {"peer/volume/erase", "peer/volume/internal/watch", "peer/volume/mounts", "runtime/disk"},
	"peer/volume/internal/dirtest":  {"api/testkit"},
	"peer/volume/internal/stream":   {"gossip/p2p", "gossip/tunnel", "gossip/wire"},
	"peer/volume/internal/timeline": {"peer/volume/paths"},
	"peer/volume/internal/watch":    {},
	"peer/volume/migrate": {
		"api", "gossip/p2p", "gossip/tunnel", "peer/volume/aside", "peer/volume/erase", "peer/volume/internal/dirsync",
		"peer/volume/internal/stream", "peer/volume/internal/timeline", "peer/volume/paths", "runtime", "runtime/atomicfile",
	},
	"peer/volume/mounts": {},
	"peer/volume/paths":  {"peer/volume/erase", "peer/volume/internal/dirsync", "peer/volume/mounts", "runtime"},
	"peer/volume/replicate": {
		"api", "gossip/p2p", "gossip/tunnel", "peer/volume/aside", "peer/volume/erase", "peer/volume/internal/dirsync",
		"peer/volume/internal/stream", "peer/volume/internal/timeline", "peer/volume/internal/watch", "peer/volume/mounts",
		"peer/volume/paths", "peer/volume/snapshot", "runtime", "runtime/atomicfile",
	},
	"peer/volume/scrub": {"api"},
	"peer/volume/snapshot": {
		"peer/volume/erase", "peer/volume/internal/dirsync", "peer/volume/mounts", "peer/volume/snapshot/retain",
		"peer/volume/snapshot/sstable",
	},
	"peer/volume/snapshot/retain":  {},
	"peer/volume/snapshot/sstable": {},
	"peer/volume/volumetest": {
		"api", "api/testkit", "gossip/p2p", "gossip/p2p/p2ptest", "gossip/tunnel", "peer/volume/aside", "runtime",
	},
	"runtime":            {"api"},
	"runtime/atomicfile": {},
	"runtime/disk":       {},
	"runtime/docker": {
		"api", "runtime", "runtime/docker/internal/cliconfig", "runtime/docker/internal/engine", "runtime/docker/internal/image",
		"runtime/docker/internal/listens", "runtime/docker/internal/mountinfo", "runtime/docker/internal/registry",
		"runtime/docker/tinyimage", "runtime/fence", "runtime/gateway", "runtime/internal/health", "runtime/internal/snat",
		"runtime/docker/internal/cgroup",
	},
	"runtime/docker/dockertest":         {"runtime/docker/tinyimage"},
	"runtime/docker/internal/cgroup":    {"api", "runtime", "runtime/docker/internal/mountinfo"},
	"runtime/docker/internal/cliconfig": {},
	"runtime/docker/internal/engine":    {},
	"runtime/docker/internal/image": {
		"api", "runtime", "runtime/atomicfile", "runtime/disk", "runtime/docker/internal/engine", "runtime/docker/internal/mountinfo",
		"runtime/docker/internal/registry",
	},
	"runtime/docker/internal/listens":   {"runtime"},
	"runtime/docker/internal/mountinfo": {},
	"runtime/docker/internal/registry":  {"api", "runtime", "runtime/docker/internal/cliconfig", "runtime/docker/internal/engine"},
	"runtime/docker/tinyimage":          {},
	"runtime/docker/tinyimage/tiny":     {"runtime/gateway"},
	"runtime/fake":                      {"api", "runtime"},
	"runtime/fence":                     {"runtime/atomicfile", "runtime/disk"},
	"runtime/gateway":                   {"runtime"},
	"runtime/internal/drivertest":       {"api", "api/testkit", "runtime"},
	"runtime/internal/health":           {"api", "runtime"},
	"runtime/internal/snat":             {},
	"runtime/process":                   {"api", "runtime", "runtime/atomicfile", "runtime/disk", "runtime/internal/health"},
	"scenarios":                         {},
	"scenarios/bare":                    {"gossip/p2p"},
	"scenarios/contract":                {},
	"scenarios/datatest":                {},
	"scenarios/e2e":                     {},
	"scenarios/experiment":              {"api"},
	"scenarios/experiment/live":         {"api", "scenarios/experiment", "scenarios/experiment/results", "scenarios/lab"},
	"scenarios/experiment/results":      {"api", "api/dashboard", "runtime/atomicfile", "scenarios/experiment"},
	"scenarios/internal/soak":           {"api", "api/rest", "scenarios/lab"},
	"scenarios/internal/systemdtest":    {"api/testkit", "scenarios/lab"},
	"scenarios/lab":                     {"api", "api/rest"},
	"scenarios/lab/daemon":              {"scenarios/lab"},
	"scenarios/internal/pebble":         {"api/certs"},
	"scenarios/memnet":                  {"gossip/p2p"},
	"scenarios/packages":                {},
	"scenarios/sim": {
		"api", "bidding", "gossip", "gossip/members", "gossip/tree", "gossip/wire", "peer/core", "peer/core/action", "peer/core/change",
		"peer/core/effect", "peer/core/flow", "peer/core/planted", "peer/core/reason", "peer/core/reconcile", "peer/core/record",
		"peer/core/status", "peer/core/volumes", "peer/core/world", "runtime", "peer/core/rebalance",
	},
	"scenarios/sim/run": {"scenarios/sim"},
	"scenarios/trace":   {"api", "bidding", "gossip/wire"},
}

// pure are the packages whose functions only depend on their arguments. They do no I/O, start
// nothing and draw nothing; the linter sees to it that they ask no clock.
var pure = []string{
	"peer/core", "peer/core/action", "peer/core/change", "peer/core/effect", "peer/core/flow", "peer/core/index", "peer/core/plan",
	"peer/core/planted", "peer/core/reason", "peer/core/reconcile", "peer/core/record", "peer/core/status", "peer/core/volumes",
	"peer/core/world", "peer/core/alerts", "peer/core/notices", "peer/core/domains", "peer/core/rebalance",
}

// impure are the packages of the standard library that pure ones must not import.
var impure = []string{"context", "io", "math/rand", "math/rand/v2", "net",
	"net/http", "os", "os/exec", "runtime", "sync", "sync/atomic", "syscall"}

// free are the packages without a network or a disk. They must not depend on a library of either, also not
// through other packages.
var free = append([]string{"bidding", "gossip", "gossip/members", "gossip/wire"}, pure...)

// transport are the libraries by which nodes talk, keep their table, and run containers.
var transport = []string{"github.com/docker/docker", "github.com/hashicorp/memberlist",
	"github.com/hashicorp/serf", "github.com/libp2p", "go.etcd.io/bbolt"}

// commands are the packages that nobody imports, tests included.
var commands = []string{"cmd/orch", "runtime/docker/tinyimage/tiny", "scenarios/bare", "scenarios/sim/run", "scenarios/internal/pebble"}

// topLevel is all that lies at the root, beside dot files and what is built.
var topLevel = []string{
	"api", "bidding", "cmd", "gossip", "peer", "runtime", "scenarios",
	"go.mod", "go.sum", "Makefile", "README.md", "LICENSE", "bin", "dist",
}

// pkg is what go list says of a package, as far as it is needed here.
type pkg struct {
	ImportPath   string
	Imports      []string
	Deps         []string // Imports, and what they import in turn
	TestImports  []string
	XTestImports []string
}

func main() {
	faults, n, err := run()
	if err != nil {
		fmt.Fprintln(os.Stderr, "arrows:", err)
		os.Exit(1)
	}
	for _, f := range faults {
		fmt.Fprintln(os.Stderr, "arrows:", f)
	}
	if len(faults) > 0 {
		os.Exit(1)
	}
	fmt.Printf("arrows: %d packages import only what they may\n", n)
}

// run checks the module in the working directory for every system it is built
// for, since a file may be for one of them only.
func run() (faults []string, packages int, err error) {
	for _, goos := range []string{"linux", "darwin"} {
		pkgs, err := list(goos)
		if err != nil {
			return nil, 0, err
		}
		for _, p := range pkgs {
			faults = append(faults, check(p)...)
		}
		packages = max(packages, len(pkgs))
	}
	entries, err := os.ReadDir(".")
	if err != nil {
		return nil, 0, err
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") && !slices.Contains(topLevel, e.Name()) {
			faults = append(faults, e.Name()+" does not belong at the top level")
		}
	}
	slices.Sort(faults)
	return slices.Compact(faults), packages, nil
}

// list asks the go command for the packages of the module.
func list(goos string) ([]pkg, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports,Deps,TestImports,XTestImports", "./...")
	cmd.Env = append(os.Environ(), "GOOS="+goos, "CGO_ENABLED=0")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list for %s: %w", goos, err)
	}
	var pkgs []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		err := dec.Decode(&p)
		switch {
		case errors.Is(err, io.EOF):
			if len(pkgs) == 0 {
				return nil, errors.New("go list names no package: run this at the root of the module")
			}
			return pkgs, nil
		case err != nil:
			return nil, fmt.Errorf("read go list: %w", err)
		}
		pkgs = append(pkgs, p)
	}
}

// check returns what is wrong with the imports of one package.
func check(p pkg) (faults []string) {
	self := strings.TrimPrefix(p.ImportPath, module+"/")
	allowed, known := arrows[self]
	if !known {
		return []string{self + " is not in the table of .ci/arrows: say there what it may import"}
	}
	for _, path := range p.Imports {
		to, ours := strings.CutPrefix(path, module+"/")
		switch {
		case ours && slices.Contains(commands, to):
			faults = append(faults, fmt.Sprintf("%s imports the command %s", self, to))
		case ours && !slices.Contains(allowed, to) && !slices.Contains(allowed, "*"):
			faults = append(faults, fmt.Sprintf("%s must not import %s", self, to))
		case slices.Contains(pure, self) && slices.Contains(impure, path):
			faults = append(faults, fmt.Sprintf("%s must not import %s: it only decides", self, path))
		case self == "api" && !ours && !allowedInAPI(path):
			faults = append(faults,
				fmt.Sprintf(
					"%s must not import %s: it is the standard library without net/http, and libraries that parse sizes and image names",
					self, path))
		}
	}
	for _, path := range p.Deps {
		if slices.Contains(free, self) && slices.ContainsFunc(transport,
			func(lib string) bool { return strings.HasPrefix(path+"/", lib+"/") }) {
			faults = append(faults,
				fmt.Sprintf("%s must not depend on %s: go list -deps ./%s shows through which package", self, path, self))
		}
	}
	for _, path := range append(slices.Clone(p.TestImports), p.XTestImports...) {
		to, ours := strings.CutPrefix(path, module+"/")
		if ours && to != self && slices.Contains(commands, to) {
			faults = append(faults, fmt.Sprintf("a test of %s imports the command %s", self, to))
		}
	}
	return faults
}

// allowedInAPI keeps the nouns free of everything that does something.
func allowedInAPI(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return path == "github.com/docker/go-units" || path == "github.com/distribution/reference" ||
		(!strings.Contains(first, ".") && path != "net/http")
}
