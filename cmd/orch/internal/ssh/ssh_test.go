package ssh

import (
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

// fakeSSH puts an ssh in the PATH that prints a banner and runs body, with the remote command in $remote.
func fakeSSH(t *testing.T, body string) (logins func() int) {
	t.Helper()
	dir := t.TempDir()
	log := filepath.Join(dir, "logins")
	body = "echo >>" + Quote(log) + "; echo Welcome to orch-session; " + body
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte("#!/bin/sh\nfor remote; do :; done\n"+body+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	return func() int { b, _ := os.ReadFile(log); return len(b) }
}
