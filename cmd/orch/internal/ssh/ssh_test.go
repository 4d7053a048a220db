package ssh

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for s, want := range map[string]Target{
		"first":                  {Host: "first"},
		"ssh://root@first/":      {User: "root", Host: "first"},
		"me@corp@10.0.0.5:2222":  {User: "me@corp", Host: "10.0.0.5", Port: "2222"},
		"root@fd00::1":           {User: "root", Host: "fd00::1"},
		"root@[fd00::1]":         {User: "root", Host: "fd00::1"},
		"ssh://[fe80::1%eth0]:2": {Host: "fe80::1%eth0", Port: "2"},
	} {
		got, err := Parse(s)
		if got != want || err != nil {
			t.Errorf("Parse(%q) = %+v, %v; want %+v", s, got, err, want)
		}
		if again, _ := Parse(got.String()); again != want {
			t.Errorf("Parse(%q) = %+v, want %+v", got.String(), again, want)
		}
	}
	for _, s := range []string{"", "ssh://", "root@", "@first", "-oProxyCommand=x", "root@-x", "first:0", "first:ssh", "first/path", "a b",
		"root:hunter2@first"} {
		if got, err := Parse(s); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("Parse(%q) = %+v, %v; want an error without the password", s, got, err)
		}
	}
}

// fakeSSH puts an ssh in the PATH that runs body, with the remote command in $remote.
func fakeSSH(t *testing.T, body string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\nfor remote; do :; done\n"+body+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

func TestRun(t *testing.T) {
	fakeSSH(t, `exec sh -c "$remote"`)
	const word = `it's "$HOME" \n`
	got, err := Target{Host: "first"}.Run(t.Context(), "cat; printf %s "+Quote(word), strings.NewReader("in "))
	if want := "in " + word; string(got.Stdout) != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	_, err = Target{Host: "first"}.Run(t.Context(), "echo no room >&2; exit 3", nil)
	if want := "no room (exit status 3)"; err == nil || err.Error() != want || errors.Is(err, ErrConnection) {
		t.Errorf("got the error %v, want %s", err, want)
	}
}

func TestRunWithoutLogin(t *testing.T) {
	fakeSSH(t, `echo "Permission denied (publickey)." >&2; exit 255`)
	_, err := Target{Host: "first"}.Run(t.Context(), "true", nil)
	if !errors.Is(err, ErrConnection) || !strings.Contains(err.Error(), "Permission denied") {
		t.Errorf("got the error %v, want ErrConnection with the words of ssh", err)
	}
}
