package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	gotypes "go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	orch         = module + "/cmd/orch"
	internal     = orch + "/internal/"
	commandTable = orch + "/commands"
)

// flagLibraries parse command lines.
var flagLibraries = []string{"github.com/spf13/cobra", "github.com/spf13/pflag"}

// commandSupport are the packages that may use flagLibraries, besides the command packages. All others below cmd/orch are libraries.
var commandSupport = []string{orch, commandTable, internal + "cli", internal + "clitest", internal + "machine"}

func isCommandPackage(path string) bool { return strings.HasPrefix(path, commandTable+"/") }

// checkCommandImports returns the imports by which p ties commands to each other, or a library to the command line.
func checkCommandImports(p pkg) (faults []string) {
	if !within(p.ImportPath, orch) {
		return nil
	}
	refuse := func(path, why string) {
		fault := fmt.Sprintf("%s must not depend on %s: %s", p.ImportPath, path, why)
		faults = append(faults, strings.ReplaceAll(fault, module+"/", ""))
	}

	for _, path := range p.Imports {
		if isCommandPackage(path) && p.ImportPath != commandTable {
			refuse(path, "move the shared code to a library")
		}
	}

	isLibrary := !isCommandPackage(p.ImportPath) && !slices.Contains(commandSupport, p.ImportPath)
	for _, path := range p.Deps {
		switch {
		case isLibrary && slices.Contains(flagLibraries, path):
			refuse(path, "a library takes values, not flags")
		case p.ImportPath == internal+"cli" && path == orch+"/agent":
			refuse(path, "every command would depend on the whole node")
		}
	}
	return faults
}

// checkCommandSource applies [checkFile] to the files of p, if it is part of the command line.
func checkCommandSource(p pkg) (faults []string, _ error) {
	if !within(p.ImportPath, orch) || p.ImportPath == internal+"clitest" { // its fake plays the tasks, which have a stderr too
		return nil, nil
	}

	positions := token.NewFileSet()
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		checkFile(p.ImportPath, file, func(at ast.Node, fault string) {
			faults = append(faults, fmt.Sprintf("%s: %s", positions.Position(at.Pos()), fault))
		})
	}
	return faults, nil
}

// checkFile reports misplaced commands, wrappers of RunE, and direct prints in a file of the package with that path. It goes by syntax, so
// it does not follow stderr into a variable of another name.
func checkFile(path string, file *ast.File, report func(at ast.Node, fault string)) {
	for _, decl := range file.Decls {
		checkRunE(decl, report)
	}

	mayDefineCommands := isCommandPackage(path) || path == commandTable
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.CompositeLit:
			if !mayDefineCommands && n.Type != nil && gotypes.ExprString(n.Type) == "cobra.Command" {
				report(n, "a package that defines commands belongs below cmd/orch/commands")
			}
		case *ast.CallExpr:
			if printsToStderr(n) {
				report(n, "do not print to stderr directly: use an output.Reporter")
			}
		}
		return true
	})
}

// checkRunE reports each read of a RunE in decl, and each assignment to one after decl has set one already.
func checkRunE(decl ast.Decl, report func(at ast.Node, fault string)) {
	var assigned []ast.Expr
	isSet := false
	ast.Inspect(decl, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.AssignStmt:
			assigned = append(assigned, n.Lhs...)
		case *ast.KeyValueExpr:
			isSet = isSet || gotypes.ExprString(n.Key) == "RunE"
		case *ast.SelectorExpr:
			if n.Sel.Name != "RunE" {
				break
			}
			if isSet || !slices.Contains(assigned, ast.Expr(n)) {
				report(n, "do not read or replace RunE: let the command call what it needs")
			}
			isSet = true
		}
		return true
	})
}

var (
	printsToArgument = regexp.MustCompile(`^(fmt\.Fprint(f|ln)?|io\.WriteString)$`)
	printsByItself   = regexp.MustCompile(`^print(ln)?$|\.PrintErr(f|ln)?$|Stderr(\(\))?\.Write(String)?$`)
	namesStderr      = regexp.MustCompile(`(^|\.)([sS]tderr|RawStderr|ErrOrStderr)(\(\))?$`)
)

func printsToStderr(call *ast.CallExpr) bool {
	function := gotypes.ExprString(call.Fun)
	if printsToArgument.MatchString(function) && len(call.Args) > 0 {
		return namesStderr.MatchString(gotypes.ExprString(call.Args[0]))
	}
	return printsByItself.MatchString(function)
}
