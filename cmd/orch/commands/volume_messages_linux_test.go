package commands_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer"
	"github.com/exitae337/orchestergo/peer/peertest"
)

// An inbox is a receiver that keeps the new alerts of each message.
type inbox struct {
	mu     sync.Mutex
	firing [][]api.Alert
}

func (in *inbox) RoundTrip(req *http.Request) (*http.Response, error) {
	var body struct{ Firing []api.Alert }
	if err := json.NewDecoder(req.Body).Decode(&body); err != nil {
		return nil, err
	}

	in.mu.Lock()
	defer in.mu.Unlock()
	in.firing = append(in.firing, body.Firing)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

// withKind returns the text of each message that has new alerts of that kind.
func (in *inbox) withKind(kind api.AlertKind) (texts []string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, alerts := range in.firing {
		text := ""
		for _, a := range alerts {
			if a.Kind == kind {
				text += a.Message + "\n"
			}
		}
		if text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

func TestReceiversAreToldOfAFailover(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		in := &inbox{}
		r.Reconfigure(func(_ *peertest.Node, cfg *peer.Config) { cfg.Webhooks = in })
		r.Settle(time.Minute, r.Nodes...)
		r.connect()
		r.must("notify add https://hook.example/test")
		r.runWithCopy()
		r.must("volume create logs --node n0")
		r.must("node cordon n2")
		r.must("run --name web -v logs:/logs --copies 1 --copy-every 10s --failover-after 1m web:1")
		r.wantCopies("logs", "n1")

		r.Crash(r.Nodes[0])
		var want []string
		for _, v := range r.volumes() {
			if v.Copy {
				want = append(want, "volume "+v.Name+" failed over from node n0 to node n1", v.Shows.UTC().Format(time.RFC3339))
			}
		}
		r.awaitTask("db", 1)
		r.awaitTask("web", 1)
		r.must("node rm n0")
		r.Pass(11 * time.Minute)

		got := in.withKind("failed_over")
		if len(got) != 1 || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(got[0], text) }) {
			t.Errorf("got the messages %q, want one with %q", got, want)
		}
		if status := r.run("status"); strings.Contains(status.Out, "failed over") {
			t.Errorf("got\n%swant the alerts to have ended", status.Out)
		}
	})
}

func TestOldDataOfAMoveBecomesACopyAfterAFailover(t *testing.T) {
	for name, replicated := range map[string]bool{"the copy has all writes": true, "the copy lacks the last writes": false} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				// The test cannot crash n2, to which its commands connect. So the data moves from n1 to n0, and its copy is on n2.
				r.must("volume create app --node n1")
				r.write(1, "app", "first")
				r.must("node cordon n0")
				r.must("run --name db -v app:/data --copies 1 --copy-every 10s --failover-after 1m db:1")
				r.wantCopies("app", "n2")
				r.must("node resume n0")
				if !replicated {
					r.Crash(r.Nodes[2])
				}

				r.write(1, "app", "second")
				dial := r.Nodes[1].Agent.ServeAPI()
				runOn(t, dial, "move db.0 n0").Want(t, 0)
				r.write(0, "app", "third")
				r.Pass(30 * time.Second)
				r.Crash(r.Nodes[0])
				if !replicated {
					r.Nodes[2].Start()
				}
				r.awaitTask("db", 2)
				r.Pass(11 * time.Minute)

				var aside []string
				for _, v := range r.volumes() {
					if v.Name != "app" {
						aside = append(aside, r.read(1, v.Name))
					}
				}
				if want := map[bool]string{false: "second"}[replicated]; strings.Join(aside, " ") != want {
					t.Errorf("got %q set aside, want %q: %+v", aside, want, r.volumes())
				}
			})
		})
	}
}

func TestOldDataOfAMoveIsNotSetAside(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create app --node n0")
		r.must("run --name db -v app:/data db:1")
		from := 0
		for _, to := range []int{1, 2, 0, 1} {
			r.write(from, "app", "before the move to "+r.Nodes[to].Name)
			r.must("move db.0 " + r.Nodes[to].Name)
			from = to
		}
		r.write(1, "app", "last")
		r.must("update db --copies 2 --copy-every 10s")
		r.wantCopies("app", "n0", "n2")
		r.wantVolumes("app")
	})
}
