package main

import (
	"bytes"
	"encoding/json"
	"errors"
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
	pkg   string // relative to the module
	name  string
	uses  map[string]bool // the names that it can reach; see mentions
	group string          // to which it belongs

	excluded bool // a flag leaves it out. It stays in the list, since go test has to be told to skip it
}

// filter returns the wanted tests.
func filter(tests []test, wanted func(test) bool) []test {
	return slices.DeleteFunc(slices.Clone(tests), func(t test) bool { return !wanted(t) })
}

// withNames excludes the tests whose names do not match the pattern.
func withNames(tests []test, pattern *regexp.Regexp) []test {
	for i, t := range tests {
		tests[i].excluded = t.excluded || !pattern.MatchString(t.name)
	}
	return tests
}

// in reports whether t is in one of these packages.
func (t test) in(packages ...string) bool { return slices.Contains(packages, t.pkg) }

// is reports whether t is in that package, and has one of these names.
func (t test) is(pkg string, names ...string) bool {
	return t.pkg == pkg && slices.Contains(names, t.name)
}

// findTests returns the tests of the module for this system. If commit is not "", it returns
// only those of packages that differ from it.
func findTests(commit string) ([]test, error) {
	checkers, err := filepath.Glob(".ci/*/*_test.go") // ./... leaves out hidden directories
	if err != nil {
		return nil, err
	}
	args := []string{"list", "-json=ImportPath,TestGoFiles,XTestGoFiles", "./..."}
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
		var p struct {
			ImportPath                string
			TestGoFiles, XTestGoFiles []string
		}
		if err := dec.Decode(&p); err != nil {
			return nil, fmt.Errorf("read go list: %w", err)
		}
		pkg := strings.TrimPrefix(p.ImportPath, module)
		var files []*ast.File
		for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			f, err := parser.ParseFile(token.NewFileSet(), path.Join(pkg, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
		tests = append(tests, testsOf(pkg, files)...)
	}
	if commit == "" {
		return tests, nil
	}
	return onlyChanged(tests, commit)
}

// onlyChanged returns the tests of the packages that have a file that differs from a commit.
func onlyChanged(tests []test, commit string) ([]test, error) {
	if exec.Command("git", "rev-parse", "--git-dir").Run() != nil {
		return nil, errors.New("this is no git checkout, so nothing says which packages have changed")
	}
	differ, err := output("git", "diff", "--name-only", commit, "--")
	if err != nil {
		return nil, err
	}
	added, err := output("git", "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	packages := map[string]bool{}
	for file := range strings.Lines(string(differ) + string(added)) {
		dir, _, _ := strings.Cut(path.Dir(file), "/testdata")
		packages[dir] = true
	}
	tests = slices.DeleteFunc(tests, func(t test) bool { return !packages[t.pkg] })
	if len(tests) == 0 {
		return nil, fmt.Errorf("no package with tests differs from %s: name an earlier commit, as in make stress BASE=HEAD~3", commit)
	}
	return tests, nil
}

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

// testsOf returns the tests in the test files of a package, sorted by name. It follows the
// functions, methods and variables of these files by name, without types. So a test may seem to
// use more than it does.
func testsOf(pkg string, files []*ast.File) (tests []test) {
	bodies := map[string][]ast.Node{}
	found := map[string]bool{}
	for _, f := range files {
		for _, decl := range f.Decls {
			switch d := decl.(type) {
			case *ast.FuncDecl:
				name := d.Name.Name
				if d.Recv != nil {
					name = "." + name
				} else if testName.MatchString(name) && name != "TestMain" {
					found[name] = true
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
		t := test{pkg: pkg, name: name, uses: uses}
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
