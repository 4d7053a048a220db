package main

import (
	"os"
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/exit"
	"github.com/exitae337/orchestergo/scenarios/testkit"
)

func TestDeployRefusesHugeFiles(t *testing.T) {
	const limit = "larger than the limit of 16 MiB"
	for name, want := range map[string]string{"compose.yaml": limit, ".env": limit, "web.env": limit, "key": "at most 512000"} {
		shop(t, "services:\n  web: {image: x, env_file: web.env, secrets: [key]}\nsecrets:\n  key: {file: key}\n")
		for _, file := range []string{".env", "web.env", "key"} {
			testkit.Write(t, file, "A=1\n")
		}
		testkit.Must(t, os.Truncate(name, 17<<20))
		deploy(t, obedientCluster("")).want(t, exit.Usage, want).wantCalls(t, "")
	}
}
