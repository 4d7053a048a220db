// Command arrows fails when a package imports what it must not. The pure cores
// stay pure, and the program stays graspable, only while every import points the
// way that layers.go says. It also enforces the rules of commands.go for the command line.
// Run it at the root of the module.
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

// impure are the packages of the standard library that the core must not import. The linter sees to it that the
// core asks no clock.
var impure = []string{"context", "io", "math/rand", "math/rand/v2", "net",
	"net/http", "os", "os/exec", "runtime", "sync", "sync/atomic", "syscall"}

// transport are the libraries by which nodes talk, keep their table, and run containers. The core and the layers below
// it must not depend on them, also not through other packages.
var transport = []string{"github.com/docker/docker", "github.com/hashicorp/memberlist",
	"github.com/hashicorp/serf", "github.com/libp2p", "go.etcd.io/bbolt"}

// grpc is only for the tests of the proxy. It would add megabytes to the program.
const grpc = "google.golang.org/grpc"

// topLevel is all that lies at the root, beside dot files and what is built.
var topLevel = []string{
	"api", "bidding", "cmd", "gossip", "peer", "runtime", "scenarios",
	"go.mod", "go.sum", "Makefile", "README.md", "LICENSE", "bin", "dist",
}

// pkg is what go list says of a package, as far as it is needed here.
type pkg struct {
	ImportPath string
	Dir        string
	GoFiles    []string // in Dir, without tests
	Imports    []string
	Deps       []string // Imports, and what they import in turn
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
			inSource, err := checkCommandSource(p)
			if err != nil {
				return nil, 0, err
			}
			faults = slices.Concat(faults, check(p), checkCommandImports(p), inSource)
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
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,GoFiles,Imports,Deps", "./...")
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

// check returns what is wrong with the imports of one package, outside its tests.
func check(p pkg) (faults []string) {
	self := strings.TrimPrefix(p.ImportPath, module+"/")
	own := layerOf(self)
	if own == nil {
		return []string{self + " is in no layer of .ci/arrows/layers.go"}
	}
	for _, path := range p.Imports {
		to, ours := strings.CutPrefix(path, module+"/")
		switch {
		case ours && !own.mayImport(layerOf(to)):
			faults = append(faults, fmt.Sprintf("%s must not import %s: it is not below the layer %q", self, to, own.name))
		case ours && own != support && within(self, "api") && !within(to, "api"):
			faults = append(faults, fmt.Sprintf("%s must not import %s: the packages under api import only each other", self, to))
		case own == core && slices.Contains(impure, path):
			faults = append(faults, fmt.Sprintf("%s must not import %s: it only decides", self, path))
		case self == "api" && !allowedInAPI(path):
			faults = append(faults, fmt.Sprintf("api must not import %s: it has only types, and parsers for them", path))
		}
	}
	if self == "cmd/orch" && slices.Contains(p.Deps, grpc) {
		faults = append(faults, fmt.Sprintf("%s must not depend on %s: it is only for tests", self, grpc))
	}
	if !core.mayImport(own) {
		return faults
	}
	for _, path := range p.Deps {
		if slices.ContainsFunc(transport, func(lib string) bool { return within(path, lib) }) {
			faults = append(faults, fmt.Sprintf("%s must not depend on %s: go list -deps ./%[1]s shows why it does", self, path))
		}
	}
	return faults
}

// allowedInAPI keeps the nouns free of everything that does something.
func allowedInAPI(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	parsers := []string{"github.com/docker/go-units", "github.com/distribution/reference", module + "/api/urlpath"}
	isStandard := !strings.Contains(first, ".")
	return slices.Contains(parsers, path) || isStandard && path != "net/http"
}
