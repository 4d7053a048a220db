// Command headers fails if the header of an if or a switch does more than declare variables, or set err and ok. A
// reader looks there for a condition, and overlooks a change. The arguments are the directories to check.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

func main() {
	failed := false
	for _, dir := range os.Args[1:] {
		found, err := checkDir(dir)
		if err != nil {
			fmt.Fprintln(os.Stderr, "headers:", err)
			os.Exit(1)
		}
		for _, at := range found {
			fmt.Fprintf(os.Stderr, "%s: this header changes something: give that a statement of its own\n", at)
			failed = true
		}
	}
	if failed {
		os.Exit(1)
	}
}

// checkDir returns the faulty headers in the Go files below dir, except generated ones.
func checkDir(dir string) (found []token.Position, err error) {
	files := token.NewFileSet()
	err = filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil || ast.IsGenerated(file) {
			return err
		}
		for n := range ast.Preorder(file) {
			if s := header(n); s != nil && changes(s) {
				found = append(found, files.Position(s.Pos()))
			}
		}
		return nil
	})
	return found, err
}

// header returns the statement in the header of n, or nil.
func header(n ast.Node) ast.Stmt {
	switch n := n.(type) {
	case *ast.IfStmt:
		return n.Init
	case *ast.SwitchStmt:
		return n.Init
	case *ast.TypeSwitchStmt:
		return n.Init
	}
	return nil
}

// changes reports whether s does more than declare variables, or set err and ok.
func changes(s ast.Stmt) bool {
	assignment, ok := s.(*ast.AssignStmt)
	if !ok {
		return true
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	for _, target := range assignment.Lhs {
		id, ok := target.(*ast.Ident)
		if !ok || !slices.Contains([]string{"_", "err", "ok"}, id.Name) {
			return true
		}
	}
	return false
}
