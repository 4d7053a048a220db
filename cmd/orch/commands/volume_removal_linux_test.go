package commands_test

import (
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/clitest"
)

const shopWithData = `
services: {db: {image: db, volumes: ["data:/data"]}}
volumes: {data: }
`

const shopWithAllKinds = `
services:
  db: {image: db, volumes: ["data:/data", "fixed:/fixed", "archive:/archive", "/cache"]}
  web: {image: web, volumes: ["uploads:/uploads", "data:/data:ro"]}
volumes: {data: , uploads: , fixed: {name: fixed}, archive: {external: true}}
`

func TestRemovalKeepsTheVolumesOfOneOffCommands(t *testing.T) {
	compose := composeIn(t, shopWithData)
	for name, removal := range map[string]string{
		"with the file":    compose + "down -v --remove-orphans",
		"without the file": "compose -p shop down -v --remove-orphans",
		"rm":               "rm -p shop --volumes",
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				r.must("node cordon n1")
				r.must("node cordon n2")
				r.must("volume create backups --node n0")
				r.must(compose + "up -d")
				r.must(compose + "run -d -v backups:/b -v shop_dumps:/dumps db cp")

				dryRun := r.must(removal+" --dry-run", "backups", "shop_dumps", "shop_data")
				if strings.Contains(dryRun.Err, "volume rm backups shop") || strings.Contains(dryRun.Err, "backups on n0 would be deleted") {
					t.Errorf("got\n%swant that backups stays", dryRun.Err)
				}
				r.must(removal, "volume backups is kept", "volume shop_dumps is kept")
				r.wantVolumes("backups shop_dumps")
			})
		})
	}
}

func TestDownByNameDeletesWhatWasCreatedForTheProject(t *testing.T) {
	compose := composeIn(t, shopWithAllKinds)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create shop_notes")
		r.must("volume create archive")
		r.must(compose + "run --rm db migrate") // creates the volumes of db before any service does
		r.must(compose + "up -d")
		r.must(compose + "down")

		r.must("compose -p shop down -v", "Removed volume shop_data")
		r.wantVolumes("archive shop_notes")
	})
}

// The expected volumes are those that Docker Compose 2.40 leaves.
func TestDownWithAFileDeletesWhatItsServicesMount(t *testing.T) {
	before, after := composeIn(t, shopWithAllKinds), composeIn(t, shopWithData)
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create archive")
		r.must(before + "up -d")
		r.must(before+"down -v web", "volume shop_data is kept: in use by shop-db")
		r.wantVolumes("archive fixed shop-db_cache shop_data")

		r.must(after+"down -v", "volume fixed is kept")
		r.wantVolumes("archive fixed")

		r.must("compose -p shop down -v")
		r.wantVolumes("archive")
	})
}

func TestRemovalKeepsDeclaredVolumesOfOtherOwners(t *testing.T) {
	const file = `
services: {db: {image: db, volumes: ["fixed:/fixed", "backups:/backups"]}}
volumes: {fixed: {name: fixed}, backups: {name: backups}}
`
	shop, blog := composeIn(t, file), "compose -f "+clitest.Save(t, "name: blog"+file)+" "
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.must("volume create backups")
		r.must(shop + "up -d")
		r.must(shop + "down")
		r.must(blog + "up -d")
		r.must(blog+"down -v", "volume fixed is kept: it belongs to project shop")
		r.must("run --name look -v fixed:/fixed look")
		r.must("rm --volumes look", "volume fixed is kept: it belongs to project shop")

		r.must(shop+"down -v", "volume backups is kept")
		r.wantVolumes("backups")
	})
}

func TestRemovalKeepsAnAdoptedVolume(t *testing.T) {
	compose := composeIn(t, `
services: {db: {image: db, volumes: ["data:/data"], x-orch-copies: 1, x-orch-copy-every: 10s}}
volumes: {data: }
`)
	for name, steps := range map[string][]string{
		"in place":                nil,
		"moved to its copy":       {"move shop-db.0 n1"},
		"moved, original removed": {"move shop-db.0 n2", "volume rm shop_data --node n0"},
	} {
		t.Run(name, func(t *testing.T) {
			withVolumes(t, func(t *testing.T, r *volumeRig) {
				_, err := r.Nodes[0].Volumes.MakeVolume(t.Context(), api.NamedVolume("shop_data", ""), 0)
				testkit.Must(t, err)
				r.write(0, "shop_data", "orders")
				r.must("volume create shop_data --node n0")
				r.must("node cordon n2")
				r.must(compose + "up -d")
				r.wantCopies("shop_data", "n1")
				r.must("node resume n2")
				for _, step := range steps {
					r.must(step)
				}
				r.Pass(30 * time.Second)
				before := len(r.volumes())

				for _, removal := range []string{"rm -p shop --volumes", compose + "down -v", "compose -p shop down -v"} {
					r.must(compose + "up -d")
					got := r.must(removal, "volume shop_data is kept: it was adopted")
					saysRemoved := strings.Contains(got.Err, "Removed volume shop_data")
					if saysRemoved || len(r.volumes()) != before {
						t.Fatalf("%s: got\n%sand %+v, want all %d entries", removal, got.Err, r.volumes(), before)
					}
				}
			})
		})
	}
}

func TestRemovalOfAFormerPrimarySetsItsLateWritesAside(t *testing.T) {
	withVolumes(t, func(t *testing.T, r *volumeRig) {
		r.runWithCopy()
		r.Crash(r.Nodes[0])
		r.write(0, "app", "late")
		r.awaitTask("db", 1)

		r.must("volume rm app --node n0 --dry-run", "set aside")
		r.must("volume rm app --node n0", "set aside")
		r.Nodes[0].Start()
		r.Within(2*time.Minute, "the late writes are set aside", func() string {
			r.Pass(2 * time.Second)
			for _, v := range r.volumes() {
				if strings.HasPrefix(v.Name, "app.n0-") && r.read(0, v.Name) == "late" {
					return ""
				}
			}
			return "got the volumes " + r.names()
		})
	})
}
