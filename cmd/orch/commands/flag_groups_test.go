package commands_test

import (
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

func TestEveryJobFlagHasAGroup(t *testing.T) {
	for _, command := range []string{"run", "update"} {
		help := clitest.Orch(&clitest.Fake{}, command, "--help").Out

		if _, ungrouped, found := strings.Cut(help, "\nFlags:\n"); found {
			t.Errorf("orch %s: got flags without a group, want all in jobFlagGroups:\n%s", command, ungrouped)
		}

		_, network, _ := strings.Cut(help, "\nNetwork flags:\n")
		network, _, _ = strings.Cut(network, "\n\n")
		if !strings.Contains(network, "  -p, --publish ") {
			t.Errorf("orch %s: got the network flags %q, want --publish among them", command, network)
		}
	}
}

func TestHelpStartsWithCommonCommands(t *testing.T) {
	help := clitest.Orch(&clitest.Fake{}, "--help").Out

	_, common, _ := strings.Cut(help, "  orch COMMAND\n\nCommon commands:\n")
	common, _, _ = strings.Cut(common, "\n\n")
	var names []string
	for line := range strings.Lines(common) {
		if !strings.HasPrefix(line, "   ") {
			names = append(names, strings.Fields(line)[0])
		}
	}
	if got, want := strings.Join(names, " "), "apply deploy exec install join logs nodes ps rm rollback run start status ui"; got != want {
		t.Errorf("got the common commands %q after the usage line, want %q:\n%s", got, want, help)
	}
}
