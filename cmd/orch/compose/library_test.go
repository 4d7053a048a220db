package compose_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/compose"
)

func webWith(keys string) string { return "services:\n  web:\n    image: nginx\n    " + keys + "\n" }

func TestMalformedFiles(t *testing.T) {
	for content, want := range map[string]string{
		webWith("env_file: [{path: 1}]"):         "compose.yaml:4: services.web.env_file.0: unexpected type int for path",
		webWith("labels: &a {<<: *a}"):           "compose.yaml:4: the value contains itself",
		"&a {<<: *a}":                            "compose.yaml:1: the value contains itself",
		"!reset {}":                              "line 1: !reset cannot be set on the whole document",
		"name: web\nimage: nginx\nvolumes: []\n": "orch apply -f",
		`[{"name": "web", "driver": "process"}]`: "orch apply -f",
		"image: {image: nginx}":                  "services belong under services:",
	} {
		_, err := load(t, write(t, "compose.yaml", content), compose.Source{})
		_, rawErr := compose.Uninterpolated(t.Context(), compose.Source{})
		if !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(fmt.Sprint(rawErr), want) {
			t.Errorf("%q: got %v and %v, want %q", content, err, rawErr, want)
		}
		if got := compose.Name(t.Context(), compose.Source{}); got != "shop" {
			t.Errorf("%q: got the name %q, want shop", content, got)
		}
	}
}

func TestEndlessAliasInOtherFile(t *testing.T) {
	for _, content := range []string{"include: [base.yaml]", webWith("extends: {file: base.yaml, service: web}")} {
		dir := write(t, "compose.yaml", content)
		put(t, filepath.Join(dir, "base.yaml"), webWith("labels: &a {<<: *a}"), 0o600)

		_, err := load(t, dir, compose.Source{})
		if want := "base.yaml:4: the value contains itself"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", content, err, want)
		}
	}
}

func TestTmpfsMode(t *testing.T) {
	for _, mode := range []string{`"1777"`, `"01777"`, `"${MODE:-1777}"`, "01777", "1023"} {
		dir := write(t, "compose.yaml", webWith("volumes: [{type: tmpfs, target: /t, tmpfs: {mode: "+mode+"}}]"))
		if got := read(t, dir, compose.Source{}).Services["web"].Volumes[0].Tmpfs.Mode; got != 0o1777 {
			t.Errorf("%s: got %o, want 1777", mode, got)
		}
	}
}

func TestBareNameAtEndOfEnvFile(t *testing.T) {
	dir := write(t, "compose.yaml", webWith("env_file: web.env"))
	put(t, filepath.Join(dir, "web.env"), "A=1\nB", 0o600)

	got := read(t, dir, compose.Source{Environ: []string{"B=2"}}).Services["web"].Environment.ToMapping()
	if want := map[string]string{"A": "1", "B": "2"}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestResetRemovesAVariable(t *testing.T) {
	for environments, want := range map[string]string{
		"[DEBUG=1]; {DEBUG: !reset null}":            "",
		"{DEBUG: 1}; {A: b}; {DEBUG: !reset null}":   "",
		"{DEBUG: 1}; {DEBUG: !reset null}":           "",
		"[DEBUG=1]; {DEBUG: !reset null}; [DEBUG=2]": "2",
		"[DEBUG=1]; !override {A: b}":                "",
	} {
		dir := t.TempDir()
		var source compose.Source
		for i, environment := range strings.Split(environments, "; ") {
			source.Files = append(source.Files, fmt.Sprint(i, ".yaml"))
			put(t, filepath.Join(dir, source.Files[i]), webWith("environment: "+environment), 0o600)
		}

		if got := read(t, dir, source).Services["web"].Environment.ToMapping()["DEBUG"]; got != want {
			t.Errorf("%s: got DEBUG=%q, want %q", environments, got, want)
		}
	}
}
