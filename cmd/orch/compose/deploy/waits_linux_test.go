package deploy_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// withChain runs f on a node whose images app:checked, app:listens and app:brief become healthy after a second. The images app:brief and
// app:late crash after five seconds.
func withChain(t *testing.T, f func(h *hookCluster)) {
	withHookCluster(t, 1, func(_ *testing.T, h *hookCluster) {
		h.Play(func(s runtime.Spec) fake.Behaviour {
			b := h.behaviour(s)
			b.Listens = []uint16{}
			if s.Image == "app:checked" || s.Image == "app:brief" || s.Image == "app:listens" {
				b.HealthyAfter = time.Second
			}
			if s.Image == "app:listens" {
				b.Listens = []uint16{80}
			}
			if s.Image == "app:late" || s.Image == "app:brief" {
				b.Ends, b.RunFor, b.ExitCode = true, 5*time.Second, 1
			}
			return b
		})
		f(h)
	})
}

// chain writes a project of three services with the given images, each of which depends on the one before it.
func (h *hookCluster) chain(condition, db, api, web string) {
	h.file(`services:
  db: {image: "app:%[2]s"}
  api: {image: "app:%[3]s", depends_on: {db: {condition: service_%[1]s}}}
  web: {image: "app:%[4]s", depends_on: {api: {condition: service_%[1]s}}}
`, condition, db, api, web)
}

// wantTime runs a command that has to succeed, and to take from least to most seconds.
func (h *hookCluster) wantTime(line string, least, most float64) {
	h.T.Helper()
	began := h.Now()
	h.want(line, exit.Done)
	if got := h.Now().Sub(began).Seconds(); got < least || got > most {
		h.T.Errorf("orch %s: got %g s, want %g to %g s", line, got, least, most)
	}
}

func TestHealthyNewServicesAreNotMonitored(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.chain("healthy", "checked", "checked", "checked")
		h.wantTime("deploy --atomic", 3, 5) // there is no release to return to
		h.wantTime("deploy", 0, 1)
		h.wantTime("compose restart", 3, 6)
		h.wantTime("deploy --force-recreate --no-deps web", 10, 13)
	})
}

func TestUncheckedNewServicesAreMonitoredTogether(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.chain("started", "1", "1", "1")
		h.wantTime("deploy", 10, 14)
		h.wantTime("deploy", 0, 1)

		h.want("rm -p shop", exit.Done, "Removed 3 jobs")
		h.chain("started", "late", "1", "1")
		h.want("deploy", exit.Failed, "shop-db")
	})
}

func TestHealthyServiceThatCrashesDuringTheDeployFailsIt(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.chain("started", "brief", "1", "1")
		h.want("deploy", exit.Failed, "release 1 of shop failed")
	})
}

func TestLastTaskOfARestartIsMonitoredUnlessItShowsThatItWorks(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.file("services: {db: {image: 'app:listens'}, worker: {image: 'app:1'}}")
		h.want("deploy", exit.Done)
		h.wantTime("compose restart db", 1, 3)
		h.wantTime("compose restart worker", 10, 12)
	})
}

func TestHealthyServiceIsMonitoredUntilItsPortIsOpen(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		const service = "services: {%s: {image: 'app:%s', ports: [{target: 80, published: '%d', mode: host}]}}"
		h.file(service, "closed", "checked", 8080)
		h.wantTime("deploy", 10, 12)
		h.file(service, "open", "listens", 8081)
		h.wantTime("deploy", 1, 3)
	})
}

func TestAtomicDeployMonitorsAHealthyNewService(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.file("services: {db: {image: 'app:checked'}}")
		h.want("deploy", exit.Done)

		h.chain("healthy", "checked", "checked", "brief")
		h.want("deploy --atomic", exit.Failed, "Rolling back shop to release 1")
	})
}

func TestManyJobsAreAwaitedTogether(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		var names, documents []string
		for i := range 30 {
			names = append(names, fmt.Sprint("job", i))
			documents = append(documents, fmt.Sprintf("{name: %s, image: 'app:1'}\n", names[i]))
		}
		file := filepath.Join(h.project, "jobs.yaml")
		testkit.Write(h.T, file, strings.Join(documents, "---\n"))
		h.wantTime("apply -f "+file, 1, 3)

		testkit.Write(h.T, file, "{name: job0, image: 'app:1'}\n---\n{name: bad, image: 'app:bad'}\n")
		h.want("apply -f "+file, exit.Failed, "\njob0\n1 of 2 jobs did not reach the requested state: bad\n")

		h.want("rm "+strings.Join(names, " "), exit.Done)
		if got, want := h.out.String(), strings.Join(names, "\n")+"\nRemoved 30 jobs\n"; got != want {
			h.T.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestQuietDeployPrintsOnlyItsResult(t *testing.T) {
	withChain(t, func(h *hookCluster) {
		h.chain("healthy", "checked", "checked", "checked")
		h.want("deploy --progress loud", exit.Usage, "--progress")

		h.want("deploy --quiet", exit.Done)
		if got, want := h.out.String(), "shop: 3 of 3 services changed\nshop-api\nshop-db\nshop-web\nshop is running release 1\n"; got != want {
			h.T.Errorf("got %q, want %q", got, want)
		}

		h.chain("healthy", "checked", "checked", "late")
		h.want("deploy --progress quiet", exit.Failed, "Rolled back to the previous version")
	})
}
