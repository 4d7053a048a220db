package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/exitae337/orchestergo/"

// A test is a function that go test runs: a test, an example, or a fuzz target with its seeds.
type test struct {
	pkg        string // relative to the module
	name       string
	file       string          // relative to the module
	begin, end int             // the offsets of its function in the file
	uses       map[string]bool // the names that it can reach; see mentions
	group      string          // to which it belongs

	traits        // of its package
	excluded bool // a flag leaves it out. It stays in the list, since go test has to be told to skip it
}

// traits are the properties of a package that decide the groups of its tests.
type traits struct {
	linksLibp2p bool // linking its test binary takes several times as long
	concurrent  bool // it or its tests use goroutines or package sync, or start a server
}

// filter returns the wanted tests.
func filter(tests []test, wanted func(test) bool) []test {
	return slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return !wanted(t) })
}

// keepOnly marks all other tests as excluded.
func keepOnly(tests []test, keep func(test) bool) {
	for i, t := range tests {
		tests[i].excluded = t.excluded || !keep(t)
	}
}

// in reports whether t is in one of these packages.
func (t test) in(packages ...string) bool { return slices.Contains(packages, t.pkg) }

// is reports whether t is in that package, and has one of these names.
func (t test) is(pkg string, names ...string) bool {
	return t.pkg == pkg && slices.Contains(names, t.name)
}

// A listedPackage is what go list prints about a package.
type listedPackage struct {
	ImportPath                         string
	GoFiles, TestGoFiles, XTestGoFiles []string
	Deps                               []string
}

// findTests returns the tests of the module for this system.
func findTests() ([]test, error) {
	checkers, err := filepath.Glob(".ci/*/*_test.go") // ./... leaves out hidden directories
	if err != nil {
		return nil, err
	}
	args := []string{"list", "-json=ImportPath,GoFiles,TestGoFiles,XTestGoFiles,Deps", "./..."}
	for _, file := range checkers {
		if _, err := os.Stat(path.Dir(file) + "/go.mod"); err != nil { // else it is another module
			args = append(args, "./"+path.Dir(file))
		}
	}
	out, err := output("go", args...)
	if err != nil {
		return nil, err
	}

	var tests []test
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		var p listedPackage
		if err := dec.Decode(&p); err != nil {
			return nil, fmt.Errorf("read go list: %w", err)
		}
		found, err := p.tests()
		if err != nil {
			return nil, err
		}
		tests = append(tests, found...)
	}
	return tests, nil
}

// tests parses the package's files, and returns its tests.
func (p listedPackage) tests() ([]test, error) {
	pkg := strings.TrimPrefix(p.ImportPath, module)
	pkgTraits := traits{linksLibp2p: slices.Contains(p.Deps, "github.com/libp2p/go-libp2p/core/host")}

	testFiles := map[string]*ast.File{}
	for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
		name = path.Join(pkg, name)
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		pkgTraits.concurrent = pkgTraits.concurrent || isConcurrent(f)
		if strings.HasSuffix(name, "_test.go") {
			testFiles[name] = f
		}
	}
	return testsOf(pkg, pkgTraits, testFiles), nil
}

// isConcurrent reports whether the file starts a goroutine, or uses something that implies goroutines, such as package sync.
func isConcurrent(f *ast.File) bool {
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.GoStmt:
			return true
		case *ast.SelectorExpr:
			if n.Sel.Name == "AfterFunc" {
				return true
			}
		case *ast.ImportSpec:
			if concurrentImport.MatchString(n.Path.Value) {
				return true
			}
		}
	}
	return false
}

var concurrentImport = regexp.MustCompile(`^"(sync|sync/atomic|net/http/httptest|golang.org/x/sync/.*)"$`)

// output runs a program and returns its standard output.
func output(program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return out, nil
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)($|[^a-z])`)

// testsOf returns the tests in the test files of a package, sorted by name. The files are keyed by path. It follows the
// functions, methods and variables of these files by name, without types. So a test may seem to
// use more than it does.
func testsOf(pkg string, pkgTraits traits, files map[string]*ast.File) (tests []test) {
	bodies := map[string][]ast.Node{}
	found := map[string]test{}
	for file, f := range files {
		for _, decl := range f.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				name := d.Name.Name
				if d.Recv != nil {
					name = "." + name
				} else if testName.MatchString(name) && name != "TestMain" {
					found[name] = test{pkg: pkg, name: name, file: file, begin: int(d.Pos() - f.FileStart), end: int(d.End() - f.FileStart)}
				}
				bodies[name] = append(bodies[name], d.Body)
			case *ast.GenDecl:
				for _, spec := range d.Specs {
					if v, ok := spec.(*ast.ValueSpec); ok {
						for _, name := range v.Names {
							bodies[name.Name] = append(bodies[name.Name], v)
						}
					}
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		uses := map[string]bool{}
		var reach func(string)
		reach = func(name string) {
			if !uses[name] {
				uses[name] = true
				for _, body := range bodies[name] {
					mentions(body, reach)
				}
			}
		}
		reach(name)
		t := found[name]
		t.uses = uses
		t.traits = pkgTraits
		t.group = owner(t)
		tests = append(tests, t)
	}
	return tests
}

// mentions calls f with each name in a piece of code. For x.y these are "x", ".y" and "x.y".
func mentions(code ast.Node, f func(string)) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			f(n.Name)
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				f(x.Name + "." + n.Sel.Name)
			}
			f("." + n.Sel.Name)
			mentions(n.X, f)
			return false
		}
		return true
	})
}
