package main

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// withTokens returns a cluster of one node with two tokens for the API.
func withTokens() *fake {
	f := withJobs(steps([]api.Task{task(0, api.Running, "n1")}), "web")
	f.nodes = []api.Node{{ID: "a", Name: "n1", Status: api.NodeReady}}
	until := time.Date(2000, 1, 31, 12, 0, 0, 0, time.UTC) // virtual time begins 30 days before
	f.tokens = []api.Token{
		{Name: "ci", Role: api.DeployRole, Projects: []string{"shop", "blog"}, Allow: []string{"process"}, ExpiresAt: &until},
		{Name: "grafana", Role: api.ReadRole}, {Name: "old", Role: api.ReadRole, Expired: true},
	}
	return f
}

// TestRotateAsks wants nothing to happen before a person has said that all members are known, and which tokens go on.
func TestRotateAsks(t *testing.T) {
	const whole = "rotate without [], revoke [], keep []"
	for name, c := range map[string]struct {
		line     string
		terminal bool
		stdin    string
		tokens   bool
		code     int
		rotates  string // "" if nothing happens
		says     string
	}{
		"a person says yes":      {"token rotate", true, "y\n", false, exit.Done, whole, "Do you know all of them?"},
		"a person says no":       {"token rotate", true, "\n", false, exit.Done, "", "n1"},
		"a script does not know": {"token rotate", false, "", false, exit.Usage, "", "--yes"},
		"a script knows":         {"token rotate --yes", false, "", false, exit.Done, whole, "Members with the new secret: 1"},
		"no such node":           {"token rotate --yes --without n9", false, "", false, exit.NotFound, "", "n9"},

		"a person revokes one": {"token rotate", true, "y\nci\n", true, exit.Done,
			"revoke [ci], keep [grafana old]", "ci       deploy  shop,blog"},
		"a person revokes both": {"token rotate", true, "y\nci, grafana\n", true, exit.Done,
			"revoke [ci grafana], keep [old]", "(orch token --ca)"},
		"a person mistypes, and says all": {"token rotate", true, "y\ncd\n\nall\n", true, exit.Done,
			"revoke [ci grafana old], keep []", "There is no token cd."},
		"a person revokes none": {"token rotate", true, "y\nnone\n", true, exit.Done, "revoke [], keep [ci grafana old]",
			"orch api-token rm ci && orch api-token create ci --role deploy --project shop,blog --allow process --expires 30d\n"},
		"a person says no more": {"token rotate", true, "y\n", true, exit.Done, "", "wrong hands"},
		"a script forgets the tokens": {"token rotate --yes", false, "", true, exit.Usage, "",
			"add --revoke with some of ci,grafana, or all, or none"},
		"a script revokes one": {"token rotate --yes --revoke ci", false, "", true, exit.Done,
			"revoke [ci], keep [grafana old]", "orch api-token create grafana --role read\n"},
		"a script revokes all": {"token rotate --yes --revoke all", false, "", true, exit.Done,
			"revoke [ci grafana old], keep []", ""},
	} {
		f := withTokens()
		if !c.tokens {
			f.tokens = nil
		}
		got := inTime(t, f, setup{args: strings.Fields(c.line), terminal: c.terminal, stdin: c.stdin})
		if got.code != c.code || !strings.Contains(got.calls, c.rotates) ||
			strings.Contains(got.calls, "rotate") != (c.rotates != "") || !strings.Contains(got.err, c.says) {
			t.Errorf("%s: the calls are %q, want %q, exit code %d and %q; got %s", name, got.calls, c.rotates, c.code, c.says, got.text())
		}
	}
}
