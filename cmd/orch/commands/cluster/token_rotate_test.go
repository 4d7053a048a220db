package cluster_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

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
		"a person says yes":      {"token rotate", true, "y\n", false, exit.Done, whole, "Do you recognize all of these nodes?"},
		"a person says no":       {"token rotate", true, "\n", false, exit.Done, "", "n1"},
		"a script does not know": {"token rotate", false, "", false, exit.Usage, "", "--yes"},
		"a script knows":         {"token rotate --yes", false, "", false, exit.Done, whole, "Nodes with the new secret: 1"},
		"no such node":           {"token rotate --yes --without n9", false, "", false, exit.NotFound, "", "n9"},

		"a person revokes one": {"token rotate", true, "y\nci\n", true, exit.Done,
			"revoke [ci], keep [grafana old]", "ci       deploy  shop,blog"},
		"a person revokes both": {"token rotate", true, "y\nci, grafana\n", true, exit.Done,
			"revoke [ci grafana], keep [old]", "(orch token --ca)"},
		"a person mistypes, and says all": {"token rotate", true, "y\ncd\n\nall\n", true, exit.Done,
			"revoke [ci grafana old], keep []", "Token cd not found."},
		"a person revokes none": {"token rotate", true, "y\nnone\n", true, exit.Done, "revoke [], keep [ci grafana old]",
			"orch api-token rm ci && orch api-token create ci --role deploy --project shop,blog --allow process --expires 30d\n"},
		"a person says no more": {"token rotate", true, "y\n", true, exit.Done, "", "may be compromised"},
		"a script forgets the tokens": {"token rotate --yes", false, "", true, exit.Usage, "",
			"add --revoke with all, none, or any of ci,grafana"},
		"a script revokes one": {"token rotate --yes --revoke ci", false, "", true, exit.Done,
			"revoke [ci], keep [grafana old]", "orch api-token create grafana --role read\n"},
		"a script revokes all": {"token rotate --yes --revoke all", false, "", true, exit.Done,
			"revoke [ci grafana old], keep []", ""},
	} {
		f := clitest.WithTokens()
		if !c.tokens {
			f.TokenList = nil
		}
		got := clitest.InTime(t, f, clitest.Setup{Args: strings.Fields(c.line), Terminal: c.terminal, Stdin: c.stdin})
		if got.Code != c.code || !strings.Contains(got.Calls, c.rotates) ||
			strings.Contains(got.Calls, "rotate") != (c.rotates != "") || !strings.Contains(got.Err, c.says) {
			t.Errorf("%s: the calls are %q, want %q, exit code %d and %q; got %s", name, got.Calls, c.rotates, c.code, c.says, got.Text())
		}
	}
}
