package commands_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

func TestCrashNamesReadOnlyCopies(t *testing.T) {
	file := clitest.Save(t, `name: shop
services:
  plain: {image: 'app:1', restart: always, volumes: ['./db.json:/db.json']}
  marked: {image: 'app:1', restart: always, volumes: ['./db.json:/db.json:ro']}
  scratch: {image: 'app:1', restart: always, volumes: ['./db.json:/db.json'], x-orch-scratch: /db.json}`)
	testkit.Must(t, os.WriteFile(filepath.Join(filepath.Dir(file), "db.json"), []byte("[]"), 0o644))

	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Play(func(runtime.Spec) fake.Behaviour { return fake.Behaviour{Ends: true, ExitCode: 1, RunFor: time.Second} })
		const hint = "copied files are read-only: /db.json."
		if got := r.run("compose -f " + file + " up -d --wait").Err; !strings.Contains(got, hint) {
			t.Errorf("got\n%swant %q", got, hint)
		}

		for job, want := range map[string]bool{"shop-plain": true, "shop-marked": false, "shop-scratch": false} {
			for _, command := range []string{"ps --no-trunc ", "explain "} {
				if got := r.run(command + job).Out; strings.Contains(got, hint) != want {
					t.Errorf("orch %s%s: got\n%swant the hint: %t", command, job, got, want)
				}
			}
		}
	})
}
