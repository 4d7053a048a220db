package cluster_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/peer/identity"
)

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
		"PowerShell":       func(s string) string { return clitest.PowerShell(s + "\r\n") },
		"old Mac line end": func(s string) string { return s + "\r" },
	} {
		file := filepath.Join(t.TempDir(), "token")
		for token, want := range map[string]string{secret.Token(): secret.APIToken(), secret.APIToken(): secret.APIToken(),
			"of-a.proxy~1": "of-a.proxy~1"} {
			testkit.Write(t, file, form(token))
			for variable, value := range map[string]string{"ORCH_TOKEN_FILE": file, "ORCH_TOKEN": form(token)} {
				f := clitest.ExampleCluster()
				if got := clitest.Call(f, clitest.Setup{Env: map[string]string{variable: value}, Args: []string{"jobs"}}); got.Code != 0 ||
					f.Token != want {
					t.Errorf("%s in %s, %.11s: sent %q, want %q (%s)", name, variable, token, f.Token, want, got.Text())
				}
			}
		}

		saved := form(secret.Token())
		testkit.Write(t, file, saved)
		for _, s := range []clitest.Setup{
			{Args: []string{"--token-file", file}},
			{Args: []string{"--token-file", "-"}, Stdin: saved},
			{Args: []string{"--token", saved}},
			{Env: map[string]string{"ORCH_TOKEN_FILE": file}},
			{Env: map[string]string{"ORCH_TOKEN_FILE": "-"}, Stdin: saved},
			{Env: map[string]string{"ORCH_TOKEN": saved}},
		} {
			f := clitest.NewCluster(nil)
			f.Joined = api.Joined{Cluster: api.Cluster{ID: "p7nsv65s"}}
			s.Args = append([]string{"join", "n1"}, s.Args...)
			got := clitest.Call(f, s)
			if want := "join " + secret.Token() + " [n1] 9s"; got.Code != 0 || got.Calls != want {
				t.Errorf("%s, with %v: asked %q, want %q (%s)", name, s.Env, got.Calls, want, got.Transcript())
			}
		}
	}
}

// TestTokensThatCannotBeRead wants an error that does not repeat the token, and nothing to
// be sent.
func TestTokensThatCannotBeRead(t *testing.T) {
	token, other := identity.NewSecret().Token(), identity.NewSecret().Token()
	for _, c := range []struct{ name, saved, words string }{
		{"cp1252", "# f\xfcr vps1\n" + token, "line 1 is not valid UTF-8"},
		{"a program", "\x7fELF\x02\x01\x01\x00\x00", "line 1 contains a NUL byte"},
		{"UTF-16 without its mark", clitest.PowerShell("a\nb")[2:], "line 1 contains a NUL byte"},
		{"UTF-16 cut in a character", clitest.PowerShell("one\ntwo")[:13], "line 2 is not valid UTF-8"},
		{"two tokens", token + "\n" + other, "found 2 join tokens"},
		{"too much", strings.Repeat("x", 2<<20), "input exceeds the limit"},
		{"mistyped", "Bearer " + token[:40], "join token"},
		{"capitals", strings.ToUpper(token), "join token"},
		{"a later form", "orch-join-2-abcdefgh", "join token"},
	} {
		file := clitest.Save(t, c.saved)
		for _, s := range []clitest.Setup{
			{Env: map[string]string{"ORCH_TOKEN_FILE": file}, Args: []string{"jobs"}},
			{Args: []string{"join", "n1", "--token-file", file}},
		} {
			f := clitest.ExampleCluster()
			got := clitest.Call(f, s)
			if got.Code == 0 || !strings.Contains(got.Err, c.words) || len(f.Calls) > 0 || f.Token != "" {
				t.Errorf("%s, %s: sent %q, %q and %s, want %q", c.name, s.Args[0], f.Token, f.Calls, got.Text(), c.words)
			}
			if strings.Contains(got.Err, token[20:30]) {
				t.Errorf("%s, %s: the error repeats the token: %s", c.name, s.Args[0], got.Err)
			}
		}
	}
}

// A token in place of a file name does not get into the error.
func TestATokenIsNoFileName(t *testing.T) {
	token := identity.NewSecret().Token()
	for _, s := range []clitest.Setup{
		{Env: map[string]string{"ORCH_TOKEN_FILE": token}, Args: []string{"jobs"}},
		{Args: []string{"join", "n1", "--token-file", token}},
	} {
		if got := clitest.Call(clitest.ExampleCluster(), s); got.Code != exit.Error || !strings.Contains(got.Err, "expected a file name") ||
			strings.Contains(got.Err, token) {
			t.Errorf("%s: got %s", s.Args[0], got.Text())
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
		clitest.Call(&clitest.Fake{}, clitest.Setup{Env: env, Args: args}).Want(t, exit.Done).WantOut(t, want+"\n")
	}
}
