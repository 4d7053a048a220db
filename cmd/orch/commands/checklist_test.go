package commands_test

import (
	"testing"

	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

const barePriority = "has a priority but no memory reservation"

func TestWritesOfAJobShareWarnings(t *testing.T) {
	withReleases(t, 1, "", func(_ *testing.T, r *releaseRig) {
		r.do("run --dry-run --name web --priority 5 app:1", exit.Done, barePriority)
		r.do("run --name web --priority 5 app:1", exit.Done, barePriority)
		r.do("update web --priority 0", exit.Done)
		r.do("rollback web 1", exit.Done, barePriority)

		r.do("run -d --name wiki --domain a.lan,forward-auth=web:80 app:1", exit.Done)
		r.do("update -d web --replicas 0", exit.Done, "a.lan now rejects all requests")
	})
}

func TestWritesOfAProjectShareWarnings(t *testing.T) {
	const file = "name: shop\nservices:\n  web:\n    image: app:1\n    x-orch-priority: ${PRIORITY}\n"
	withReleases(t, 1, file, func(_ *testing.T, r *releaseRig) {
		r.do("PRIORITY=5 deploy", exit.Done, barePriority)
		r.do("PRIORITY=0 deploy", exit.Done)
		r.do("rollback -p shop", exit.Done, barePriority)
	})
}
