package commands_test

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// oldestSnapshot returns the time of the first snapshot of the volume app.
func (r *volumeRig) oldestSnapshot() time.Time {
	r.T.Helper()
	all, err := r.Nodes[2].Agent.Volume(r.T.Context(), "app")
	testkit.Must(r.T, err)
	for _, v := range all {
		if v.NodeName == "n1" && len(v.Past) > 0 {
			return v.Past[0]
		}
	}
	r.T.Fatalf("got %+v, want a copy with snapshots on n1", all)
	return time.Time{}
}

func TestOtherJobsKeepTheCopyOfAVolume(t *testing.T) {
	const onCopy = " --constraint node.hostname==n1"
	for name, steps := range map[string][]string{
		"global reader":  {"run --name r --type global -v app:/d:ro r", "restart r", "rm r"},
		"global writer":  {"run --name r --type global -v app:/d -d r"},
		"scratch reader": {"run --name r -v app:/d:ro --scratch /d" + onCopy + " r"},
		"scratch writer": {"run --name r -v app:/d --scratch /d -d" + onCopy + " r"},
		"one-off reader": {"run --rm -v app:/d:ro --scratch /d" + onCopy + " r true"},
		"fewer copies":   {"rm db", "run --name r -v app:/d:ro --copies 1 --copy-every 1h r", "update r --copies 0"},
		"more copies":    {"rm db", "run --name r -v app:/d:ro --copies 2 r", "update r --copies 0"},
		"longer times":   {"rm db", "run --name r -v app:/d:ro --copies 1 --copy-every 1h r"},
		"rm --volumes":   {"rm db", "run --name r -v app:/d:ro r", "rm --volumes r"},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.runWithCopy()
				oldest := r.oldestSnapshot()
				r.write(0, "app", "second")
				for _, step := range steps {
					r.must(step)
					r.Pass(15 * time.Second)
				}

				r.wantCopies("app", "n1")
				if got := r.oldestSnapshot(); !got.Equal(oldest) {
					t.Errorf("got snapshots since %v, want them since %v", got, oldest)
				}
			})
		})
	}
}

func TestReaderDoesNotPreventCopies(t *testing.T) {
	for name, reader := range map[string]string{
		"global":      "run --name r --type global -v app:/d:ro r",
		"constrained": "run --name r -v app:/d:ro --constraint node.hostname==n0 r",
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.must("volume create app --node n0")
				r.write(0, "app", "first")
				r.must(reader)
				r.must("run --name db -v app:/data --copies 2 --copy-every 10s --failover-after 1m db:1")
				r.wantCopies("app", "n1", "n2")

				r.Crash(r.Nodes[0])
				r.Within(4*time.Minute, "db fails over", peertest.Running(1, "db", r.Live()...))
				if got := r.read(1, "app") + r.read(2, "app"); got != "first" {
					t.Errorf("got %q after the failover, want %q", got, "first")
				}
			})
		})
	}
}
