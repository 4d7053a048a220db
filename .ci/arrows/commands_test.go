package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func wantFault(t *testing.T, what string, faults []string, want string) {
	t.Helper()
	if got := strings.Join(faults, "\n"); (want == "") != (got == "") || !strings.Contains(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestCommandImports(t *testing.T) {
	for _, tt := range []struct{ from, to, want string }{
		{commandTable + "/job", "github.com/spf13/cobra", ""},
		{commandTable + "/job", orch + "/compose/deploy", ""},
		{commandTable, commandTable + "/job", ""},
		{orch + "/compose/deploy", "github.com/spf13/cobra", "a library takes values"},
		{orch + "/compose", "github.com/spf13/pflag", "a library takes values"},
		{commandTable + "/compose", commandTable + "/job", "move the shared code"},
		{internal + "cli", commandTable + "/job", "move the shared code"},
		{internal + "cli", orch + "/agent", "the whole node"},
	} {
		p := pkg{ImportPath: tt.from, Imports: []string{tt.to}, Deps: []string{tt.to}}
		wantFault(t, tt.from+" on "+tt.to, checkCommandImports(p), tt.want)
	}
}

func TestCommandSource(t *testing.T) {
	for _, tt := range []struct{ pkg, code, want string }{
		{"commands/job", `c := &cobra.Command{}; c.RunE = run`, ""},
		{"commands/job", `fmt.Fprintln(env.Stdout); env.Report().Warnf("x")`, ""},
		{"internal/cli", `c := &cobra.Command{}`, "belongs below cmd/orch/commands"},
		{"internal/cli", `run := c.RunE`, "read or replace RunE"},
		{"commands/job", `c.RunE = wrap(c.RunE)`, "read or replace RunE"},
		{"commands/job", `c := &cobra.Command{RunE: a}; c.RunE = b`, "read or replace RunE"},
		{"compose/deploy", `fmt.Fprintf(p.env.Stderr, "x")`, "to stderr"},
		{"commands/job", `io.WriteString(c.ErrOrStderr(), "x")`, "to stderr"},
		{"commands/job", `os.Stderr.WriteString("x")`, "to stderr"},
		{"commands/job", `c.PrintErrln("x")`, "to stderr"},
	} {
		p := pkg{ImportPath: orch + "/" + tt.pkg, Dir: t.TempDir(), GoFiles: []string{"f.go"}}
		if err := os.WriteFile(filepath.Join(p.Dir, "f.go"), []byte("package p\nfunc f() {"+tt.code+"}"), 0o600); err != nil {
			t.Fatal(err)
		}

		faults, err := checkCommandSource(p)
		if err != nil {
			t.Fatal(err)
		}
		wantFault(t, tt.code, faults, tt.want)
	}
}
