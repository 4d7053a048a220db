package commands_test

import (
	"strings"
	"testing"
	"time"
)

// wantSays checks that the output of a command contains one text and lacks another.
func (r *volumeRig) wantSays(line, want, unwanted string) {
	r.T.Helper()
	if got := r.must(line).Out; !strings.Contains(got, want) || strings.Contains(got, unwanted) {
		r.T.Errorf("orch %s: got %q, want %q without %q", line, got, want, unwanted)
	}
}

func TestMessagesOfAFailoverToTheOnlyCopy(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.write(0, "app", "second")
		r.wantCopies("app", "n1")

		r.Crash(r.Nodes[0])
		r.awaitTask("db", 1)
		r.wantSays("events --since 1h --until 0s", "volume app on n1 is now in use", "snapshots")
	})
}

func TestForecastNamesTheDelayOfASharedVolume(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("run --name worker -v app:/data worker:1")
		if got := r.must("explain --without n0").Out; strings.Count(got, "after a failover delay of 1m") != 2 {
			t.Errorf("got %q, want the delay for both tasks", got)
		}
	})
}

func TestTutorialLeavesNoExtraCopy(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name db -v app:/data --copies 2 db:1")
		r.wantCopies("app", "n1", "n2")

		r.Crash(r.Nodes[0])
		r.Pass(3 * time.Minute)
		r.Nodes[0].Start()
		r.Pass(3 * time.Minute)
		r.wantSays("volume ls", "n0", "extra copy")
	})
}

func TestRestartedTaskIsNotCalledStopped(t *testing.T) {
	withVolumes(t, func(_ *testing.T, r *volumeRig) {
		r.must("run --name web web:1")
		r.must("stop web")
		r.must("restart -d web")
		r.wantSays("ps", "the previous instance was stopped", "the task was stopped")
	})
}
