package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/commands"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
)

// runWithInput runs a command on n2 with an archive as its standard input.
func (r *volumeRig) runWithInput(line, archive string, environ ...string) clitest.Result {
	var out, errs strings.Builder
	code := commands.Run(r.T.Context(), commands.Call{
		Args: strings.Fields(line), Environ: environ, Stdin: strings.NewReader(archive), Stdout: &out, Stderr: &errs,
		Dial: r.Nodes[2].Agent.ServeAPI(),
	})
	return clitest.Result{Line: line, Code: code, Out: out.String(), Err: errs.String()}
}

// wantInArchive imports an archive as a new volume, and checks the one file of that.
func (r *volumeRig) wantInArchive(archive, volume, want string) {
	r.T.Helper()
	r.runWithInput("volume import "+volume, archive).Want(r.T, exit.Done)
	if got := r.read(2, volume); got != want {
		r.T.Errorf("volume %s: got %.40q, want %.40q", volume, got, want)
	}
}

// The commands reach a node that has none of the data.
func TestExportAndImportThroughAnotherNode(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		_, err := r.Nodes[2].Volumes.MakeVolume(t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0)
		testkit.Must(t, err)
		firstAt := time.Now().UTC().Format(time.RFC3339)
		r.Pass(2 * time.Second)
		second := strings.Repeat("second", 200_000)
		r.write(0, "app", second)

		present := r.must("volume export app").Out
		r.wantInArchive(present, "present", second)
		r.wantCopies("app", "n1")
		past := r.must("volume export app --at " + firstAt).Out
		r.wantInArchive(past, "past", "first")

		r.runWithInput("volume import app", past).Want(t, exit.Refused, "--yes")
		r.runWithInput("volume import app --yes", present[:len(present)-1024]).Want(t, exit.Usage, "ends before the archive is complete")
		r.runWithInput("volume import other", "").Want(t, exit.Usage, "is empty")
		r.wantVolumes("app past present")
		r.wantDeleted(0)

		r.runWithInput("volume import app --yes", past).Want(t, exit.Done)
		r.awaitTask("db", 0)
		if got := r.read(0, "app"); got != "first" {
			t.Errorf("after the import: got %.40q, want %q", got, "first")
		}
		r.wantInArchive(r.must("volume export "+r.wantDeleted(1)[0]).Out, "former", second)
	})
}

func TestExportRefusals(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.run("volume export app").Want(t, exit.NotFound).WantOut(t, "")
		r.runAndAnswer("volume import app", "").Want(t, exit.Usage, "standard input")

		r.shrinkDisk(0)
		r.createWith(0, "app", strings.Repeat("x", 9<<20))
		r.run("volume export app --at 1m").Want(t, exit.NotFound, "no copy").WantOut(t, "")
		r.must("volume export app") // at rest, it needs no space

		r.must("run --name db -v app:/data db:1")
		r.run("volume export app").Want(t, exit.Refused, "more disk space").WantOut(t, "")
	})
}
