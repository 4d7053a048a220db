package deploy_test

import (
	"os"
	"testing"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

func TestDeployRefusesHugeFiles(t *testing.T) {
	testkit.Long(t)
	const limit = "larger than the limit of 16 MiB"
	for name, want := range map[string]string{"compose.yaml": limit, ".env": limit, "web.env": limit, "key": "at most 512000",
		"labels": limit, "base.yaml": limit, "more/a.yaml": limit, "more/b.yaml": limit} {
		clitest.Shop(t, "include: [more/a.yaml]\nservices:\n  web: {extends: {file: base.yaml, service: base}, env_file: web.env, label_file: labels, secrets: [key]}\n"+
			"secrets:\n  key: {file: key}\n")
		for _, file := range []string{".env", "web.env", "labels", "key"} {
			testkit.Write(t, file, "A=1\n")
		}
		testkit.Must(t, os.Mkdir("more", 0o755))
		testkit.Write(t, "base.yaml", "services:\n  base: {image: x}\n")
		testkit.Write(t, "more/a.yaml", "include: [b.yaml]\n")
		testkit.Write(t, "more/b.yaml", "services:\n  b: {image: x}\n")
		testkit.Must(t, os.Truncate(name, 17<<20))
		runDeploy(t, clitest.ObedientCluster("")).Want(t, exit.Usage, want).WantCalls(t, "")
	}
}
