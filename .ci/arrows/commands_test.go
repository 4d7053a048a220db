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
		{internal + "jobcmd", "github.com/spf13/cobra", ""},
		{internal + "jobcmd", internal + "deploy", ""},
		{commandTable, internal + "jobcmd", ""},
		{internal + "deploy", "github.com/spf13/cobra", "a library takes values"},
		{orch + "/compose", "github.com/spf13/pflag", "a library takes values"},
		{internal + "composecmd", internal + "jobcmd", "move the shared code"},
		{internal + "cli", internal + "jobcmd", "move the shared code"},
		{internal + "cli", internal + "agent", "the whole node"},
	} {
		p := pkg{ImportPath: tt.from, Imports: []string{tt.to}, Deps: []string{tt.to}}
		wantFault(t, tt.from+" on "+tt.to, checkCommandImports(p), tt.want)
	}
}

func TestCommandSource(t *testing.T) {
	for _, tt := range []struct{ pkg, code, want string }{
		{"jobcmd", `c := &cobra.Command{}; c.RunE = run`, ""},
		{"jobcmd", `fmt.Fprintln(env.Stdout); env.Report().Warnf("x")`, ""},
		{"cli", `c := &cobra.Command{}`, `ends in "cmd"`},
		{"cli", `run := c.RunE`, "read or replace RunE"},
		{"jobcmd", `c.RunE = wrap(c.RunE)`, "read or replace RunE"},
		{"jobcmd", `c := &cobra.Command{RunE: a}; c.RunE = b`, "read or replace RunE"},
		{"deploy", `fmt.Fprintf(p.env.Stderr, "x")`, "to stderr"},
		{"jobcmd", `io.WriteString(c.ErrOrStderr(), "x")`, "to stderr"},
		{"jobcmd", `os.Stderr.WriteString("x")`, "to stderr"},
		{"jobcmd", `c.PrintErrln("x")`, "to stderr"},
	} {
		p := pkg{ImportPath: internal + tt.pkg, Dir: t.TempDir(), GoFiles: []string{"f.go"}}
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
