package commands_test

import (
	"archive/tar"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
)

// backupOfRows returns an archive that has the one file of a volume in a directory, as tar -c DIR writes it.
func backupOfRows(t *testing.T, dir, content string) string {
	var archive strings.Builder
	w := tar.NewWriter(&archive)
	uid, gid := os.Getuid(), os.Getgid()
	testkit.Must(t, w.WriteHeader(&tar.Header{Name: dir + "/", Typeflag: tar.TypeDir, Mode: 0o700, Uid: uid, Gid: gid}))
	testkit.Must(t, w.WriteHeader(&tar.Header{Name: dir + "/rows", Mode: 0o600, Size: int64(len(content)), Uid: uid, Gid: gid}))
	_, err := io.WriteString(w, content)
	testkit.Must(t, err)
	testkit.Must(t, w.Close())
	return archive.String()
}

func TestImportGivesTheServiceItsFiles(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Did(r.Nodes[2].Volumes.MakeVolume(t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0))
		r.createWith(0, "app", "old")
		r.must("run --name db -v app:/var/lib/db db:1")
		starts := r.watchStarts(0)

		r.runWithInput("volume import app --yes", backupOfRows(t, "volume", "lost")).Want(t, exit.Usage, `"volume"`, "tar -cC DIRECTORY .")
		r.runWithInput("volume import new", backupOfRows(t, "data", "lost")).Want(t, exit.Usage, "Create that job first")
		r.Pass(10 * time.Second)
		r.wantVolumes("app")
		r.wantInTrash(0, "")

		// The rule is the node's, so it holds for any client.
		upload := strings.NewReader(backupOfRows(t, "var/lib/db", "recipe"))
		r.Did(r.Nodes[2].Agent.ImportVolume(t.Context(), api.VolumeImport{Name: "app", Replace: true}, upload))
		r.Pass(10 * time.Second)
		r.runWithInput("volume import app --yes", backupOfRows(t, "/backup/my-app", "nightly")).Want(t, exit.Done)
		r.Pass(10 * time.Second)
		r.must("stop db")
		r.runWithInput("volume import app --yes", backupOfRows(t, "var/lib/db", "stopped")).Want(t, exit.Done)
		r.wantRows(0, "app", "stopped")

		if got, want := strings.Join(starts(), " "), "db:nightly db:recipe"; got != want {
			t.Errorf("got the starts %q, want %q", got, want)
		}
	})
}

func TestImportKnowsThePathsOfCopiesAndTemplates(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.must("run -d --name backup -v app@copy:/source:ro backup:1")
		r.must("stop backup")
		r.runWithInput("volume import app --yes", backupOfRows(t, "source", "copy")).Want(t, exit.Done)
		r.wantRows(0, "app", "copy")

		r.must("run --name shard --constraint node.hostname==n0 -v part-{{.Task.Slot}}:/part shard:1")
		r.runWithInput("volume import part-0 --yes", backupOfRows(t, "part", "template")).Want(t, exit.Done)
		r.wantRows(0, "part-0", "template")
	})
}

func TestImportKnowsThePathOfAnAnonymousVolume(t *testing.T) {
	withAnonymous(t, func(t *testing.T, r anonymousRig) {
		r.must("run --name db --constraint node.hostname==n0 pg")
		_, anonymous := r.mounted("db.0", "/pg/data")
		r.runWithInput("volume import --yes "+anonymous, backupOfRows(t, "pg/data", "imported")).Want(t, exit.Done)
		r.wantRows(0, anonymous, "imported")
	})
}

func TestImportAndExportTakeShortNames(t *testing.T) {
	file := filepath.Join(t.TempDir(), "compose.yaml")
	testkit.Write(t, file, `
name: shop
services:
  db:
    image: db:1
    volumes: ["data:/dbdata", "files:/files"]
volumes:
  data:
  files: {name: uploads}
`)

	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.Did(r.Nodes[2].Volumes.MakeVolume(t.Context(), api.NamedVolume(runtime.EngineVolume, ""), 0))
		inProject := func(line, archive string) clitest.Result {
			t.Helper()
			defer r.Pass(10 * time.Second)
			return r.runWithInput(line, archive, "COMPOSE_FILE="+file).Want(t, exit.Done)
		}

		inProject("volume import data", archiveOfRows(t, "seed").String()).WantOut(t, "shop_data\n")
		inProject("deploy", "")
		r.awaitTask("shop-db", 2)
		r.wantRows(2, "shop_data", "seed")

		inProject("volume import data --yes", backupOfRows(t, "dbdata", "restored")).WantOut(t, "shop_data\n")
		r.wantRows(2, "shop_data", "restored")
		export := inProject("volume export data", "").Out
		inProject("volume import files --yes", export).WantOut(t, "uploads\n")
		r.wantRows(2, "uploads", "restored")
		inProject("volume import other", export).WantOut(t, "other\n")
		r.wantVolumes("other shop_data uploads")

		// A file that cannot be loaded still names its project.
		testkit.Write(t, file, "{name: shop, services: {db: {image: db, env_file: missing.env}}}")
		r.wantInArchive(inProject("volume export data", "").Out, "second", "restored")

		r.createWith(0, "data", "exact")
		r.wantInArchive(inProject("volume export data", "").Out, "third", "exact")
		inProject("volume import data --yes", export).WantOut(t, "data\n")
	})
}
