package commands_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/cli"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestHintsForHabitsOfDocker(t *testing.T) {
	for line, want := range map[string]string{
		"system prune -af":   "nodes automatically remove exited containers",
		"init":               "run: orch start",
		"system":             "to list the nodes, run: orch nodes",
		"volume prune":       "orch volume rm VOLUME",
		"container ls -a":    "to list them, run: orch ps",
		"container exec web": "omit container: orch exec",
		"container kill web": "orch stop -t 0 JOB",
		"container start a":  "orch restart JOB",
		"service logs web":   "omit service: orch logs",
		"config ls":          "configs are stored as secrets",
		"config --services":  "orch compose config",
		"node ps":            "orch ps -f node=NODE",
		"node up":            "orch node --help",
		"network create a":   "networks are managed automatically",
		"rmi nginx":          "--keep-images",
		"inspect -f x web":   "use --format",
		"volume rm -f data":  "omit the flag",
		"stop -s KILL web":   "--stop-signal",
		"ps -H ssh://a":      "use --api to select a node",
		"jobs -a":            "orch jobs --help",
		"ps --services":      "use: orch compose ps --services",
		"deploy -V":          "use: orch compose up -V",
	} {
		clitest.Orch(&clitest.Fake{}, strings.Fields(line)...).Want(t, exit.Usage, want)
	}
}

// TestHintsNameWhatExists checks the commands and flags that the hints for commands of docker name.
func TestHintsNameWhatExists(t *testing.T) {
	named := regexp.MustCompile(`\borch ((?:compose|image|network|node|secret|volume) [a-z]+|[a-z-]+ (?:JOB )?--[a-z-]+)`)
	root := commands.NewRoot(clitest.NewEnv(nil))
	for command, hint := range cli.DockerCommandHints {
		if _, rest, _ := root.Find(strings.Fields(command)); len(rest) == 0 {
			t.Errorf("orch %s exists, and has a hint", command)
		}
		for _, m := range named.FindAllStringSubmatch(hint, -1) {
			if err := findCommand(strings.Fields(m[1])); err != nil {
				t.Errorf("the hint for %s: %v", command, err)
			}
		}
	}
}
