package main

import (
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

// powerShell encodes s as PowerShell writes it to a file.
func powerShell(s string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(s)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

// TestSavedTokens reads tokens as people save them, from all places. It wants an API token
// to be sent as it is, and a join token never.
func TestSavedTokens(t *testing.T) {
	secret := identity.NewSecret()
	for name, form := range map[string]func(string) string{
		"plain":           func(s string) string { return s },
		"byte-order mark": func(s string) string { return "\ufeff" + s + "\r\n" },
		"quotes":          func(s string) string { return `"` + s + `"` + "\n" },
		"single quotes":   func(s string) string { return "'" + s + "'\n" },
		"variable":        func(s string) string { return "ORCH_TOKEN=" + s + "\n" },
		"exported":        func(s string) string { return "export ORCH_TOKEN=\"" + s + "\"\n" },
		"among variables": func(s string) string {
			return "# the orch-join-token of vps1\r\nORCH_NAME=n2\r\nORCH_TOKEN=" + s + "\r\n"
		},
		"PowerShell":       func(s string) string { return powerShell(s + "\r\n") },
		"old Mac line end": func(s string) string { return s + "\r" },
	} {
		file := filepath.Join(t.TempDir(), "token")
		for token, want := range map[string]string{secret.Token(): secret.APIToken(), secret.APIToken(): secret.APIToken(),
			"of-a.proxy~1": "of-a.proxy~1"} {
			testkit.Write(t, file, form(token))
			for variable, value := range map[string]string{"ORCH_TOKEN_FILE": file, "ORCH_TOKEN": form(token)} {
				f := exampleCluster()
				if got := call(f, setup{env: map[string]string{variable: value}, args: []string{"jobs"}}); got.code != 0 ||
					f.token != want {
					t.Errorf("%s in %s, %.11s: sent %q, want %q (%s)", name, variable, token, f.token, want, got.text())
				}
			}
		}

		saved := form(secret.Token())
		testkit.Write(t, file, saved)
		for _, s := range []setup{
			{args: []string{"--token-file", file}},
			{args: []string{"--token-file", "-"}, stdin: saved},
			{args: []string{"--token", saved}},
			{env: map[string]string{"ORCH_TOKEN_FILE": file}},
			{env: map[string]string{"ORCH_TOKEN_FILE": "-"}, stdin: saved},
			{env: map[string]string{"ORCH_TOKEN": saved}},
		} {
			f := newCluster(nil)
			f.joined = api.Joined{Cluster: api.Cluster{ID: "p7nsv65s"}}
			s.args = append([]string{"join", "n1", "--data-dir", t.TempDir()}, s.args...)
			got := call(f, s)
			if want := "join " + secret.Token() + " [n1] 9s"; got.code != 0 || got.calls != want {
				t.Errorf("%s, with %v: asked %q, want %q (%s)", name, s.env, got.calls, want, got.transcript())
			}
		}
	}
}

// TestTokensThatCannotBeRead wants an error that does not repeat the token, and nothing to
// be sent.
func TestTokensThatCannotBeRead(t *testing.T) {
	token, other := identity.NewSecret().Token(), identity.NewSecret().Token()
	for _, c := range []struct{ name, saved, words string }{
		{"cp1252", "# f\xfcr vps1\n" + token, "line 1 is not text"},
		{"a program", "\x7fELF\x02\x01\x01\x00\x00", "line 1 is not text"},
		{"UTF-16 without its mark", powerShell("a\nb")[2:], "line 1 is not text"},
		{"UTF-16 cut in a character", powerShell("one\ntwo")[:13], "line 2 is not text"},
		{"two tokens", token + "\n" + other, "there are 2 join tokens"},
		{"too much", strings.Repeat("x", 2<<20), "it is larger than the limit"},
		{"mistyped", "Bearer " + token[:40], "join token"},
		{"capitals", strings.ToUpper(token), "join token"},
		{"a later form", "orch-join-2-abcdefgh", "join token"},
	} {
		file := save(t, c.saved)
		for _, s := range []setup{
			{env: map[string]string{"ORCH_TOKEN_FILE": file}, args: []string{"jobs"}},
			{args: []string{"join", "n1", "--data-dir", t.TempDir(), "--token-file", file}},
		} {
			f := exampleCluster()
			got := call(f, s)
			if got.code == 0 || !strings.Contains(got.err, c.words) || len(f.calls) > 0 || f.token != "" {
				t.Errorf("%s, %s: sent %q, %q and %s, want %q", c.name, s.args[0], f.token, f.calls, got.text(), c.words)
			}
			if strings.Contains(got.err, token[20:30]) {
				t.Errorf("%s, %s: the error repeats the token: %s", c.name, s.args[0], got.err)
			}
		}
	}
}

// A token in place of a file name does not get into the error.
func TestATokenIsNoFileName(t *testing.T) {
	token := identity.NewSecret().Token()
	for _, s := range []setup{
		{env: map[string]string{"ORCH_TOKEN_FILE": token}, args: []string{"jobs"}},
		{args: []string{"join", "n1", "--data-dir", t.TempDir(), "--token-file", token}},
	} {
		if got := call(exampleCluster(), s); got.code != exit.Error || !strings.Contains(got.err, "not the name of a file") ||
			strings.Contains(got.err, token) {
			t.Errorf("%s: got %s", s.args[0], got.text())
		}
	}
}

// orch token reads the directory of ORCH_DATA_DIR, as orch start
// does, unless a flag names another.
func TestTokenOfADataDirectory(t *testing.T) {
	first, second := identity.NewSecret(), identity.NewSecret()
	dirs := map[identity.Secret]string{first: t.TempDir(), second: t.TempDir()}
	for secret, dir := range dirs {
		testkit.Must(t, (&identity.Dir{Path: dir}).SetSecret(secret))
	}
	env := map[string]string{"ORCH_DATA_DIR": dirs[first]}
	for want, args := range map[string][]string{
		first.Token():     {"token"},
		first.APIToken():  {"token", "--api"},
		second.Token():    {"token", "--data-dir", dirs[second]},
		second.APIToken(): {"token", "--api", "--data-dir", dirs[second]},
	} {
		call(&fake{}, setup{env: env, args: args}).want(t, exit.Done).wantOut(t, want+"\n")
	}
}
