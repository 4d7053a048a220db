package deploy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func (h *hookCluster) wantPaths(job, dir, want string) {
	h.T.Helper()
	if got := describePaths(h.job(job), dir); got != want {
		h.T.Errorf("%s: got %q, want %q", job, got, want)
	}
}

func TestWrittenFileStaysMounted(t *testing.T) {
	const file = `x-orch-node-directory: %s:%s
services:
  web:
    image: "app:1"
    volumes: ["./state.json:/state.json", "./nginx.conf:/nginx.conf", "./logs:/logs"]
    pre_start: [{command: work 1s 0}]
    deploy: {update_config: {monitor: 1s}}
  count: {image: "app:1", command: work 1s 0, volumes: ["./count:/count"], deploy: {mode: replicated-job}}
  reader: {image: "app:1", profiles: [tools], volumes_from: ["web:ro"]}
`
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		dir := t.TempDir()
		h.file(file, h.Nodes[1].Name, dir)
		writeIn(t, h.project, "nginx.conf", "text")
		write := func(content string) {
			for _, name := range []string{"state.json", "count"} {
				writeIn(t, h.project, name, content)
				writeIn(t, dir, name, content)
			}
		}

		write("")
		h.want("compose up -d", exit.Done)
		h.wantPaths("shop-web", dir, "state.json, logs, copy")

		write("text")
		since := time.Now()
		h.want("compose up -d", exit.Done, "is up to date")
		if got := h.events("shop-web-pre-start", fake.Starting, since); len(got) > 0 {
			t.Errorf("got %v, want that pre_start does not run again", got)
		}

		h.want("compose down", exit.Done)
		h.want("compose run -d --no-deps --name once reader sleep", exit.Done)
		h.wantPaths("once", dir, "logs, state.json, copy")

		h.want("compose up -d", exit.Done)
		h.want("compose up -d", exit.Done, "is up to date")
		h.wantPaths("shop-web", dir, "logs, state.json, copy")
		h.wantPaths("shop-count", dir, "count")
	})
}

func TestOnePathInAllProfiles(t *testing.T) {
	const file = `x-orch-node-directory: %s:%s
services:
  backup: {image: "app:1", profiles: [backup], volumes: ["./dumps:/dumps"]}
  restore: {image: "app:1", profiles: [restore], volumes: ["./dumps:/dumps:ro"], deploy: {update_config: {monitor: 1s}}}
`
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		node, dir := h.Nodes[1].Name, t.TempDir()
		h.file(file, node, dir)
		writeIn(t, h.project, "dumps/of-the-laptop", "rows")
		h.want("deploy --dry-run restore", exit.Refused, "would read the empty directory "+dir+"/dumps on "+node)

		writeIn(t, dir, "dumps/of-the-node", "rows")
		for job, line := range map[string]string{
			"by-compose": "compose run -d --name by-compose restore sleep",
			"by-like":    "run -d --name by-like --like restore -- sleep",
		} {
			h.want(line, exit.Done)
			h.wantPaths(job, dir, "dumps")
		}
		h.want("compose up -d restore", exit.Done, "restore runs only on "+node)
		h.wantPaths("shop-restore", dir, "dumps")
	})
}

func TestScheduledBackupReadsTheLiveFile(t *testing.T) {
	const file = `x-orch-node-directory: %s:%s
services:
  db: {image: "app:1", volumes: ["./data:/data"], deploy: {update_config: {monitor: 1s}}}
jobs:
  backup: {image: "app:1", volumes: ["./data/app.db:/app.db:ro"], triggers: {schedule: [{cron: "0 3 * * *"}]}}
`
	withHookCluster(t, 2, func(t *testing.T, h *hookCluster) {
		dir := t.TempDir()
		h.file(file, h.Nodes[1].Name, dir)
		writeIn(t, h.project, "data/app.db", "old rows")
		writeIn(t, dir, "data/app.db", "rows")

		h.want("deploy", exit.Done)
		h.wantPaths("shop-backup", dir, "data/app.db")
		if got := strings.Join(h.job("shop-backup").Constraints, ","); got != strings.Join(h.job("shop-db").Constraints, ",") {
			t.Errorf("got the constraints %q for backup, want those of db", got)
		}
	})
}
