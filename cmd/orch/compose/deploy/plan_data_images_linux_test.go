package deploy_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// In these tests, the tag db:1 moves from the digest 1 to the digest 2 while a service has data but no job.

const dataImageFile = `services:
  db: {image: "%s", volumes: ["%s:/data"], deploy: {update_config: {monitor: 1s}}}
  worker: {image: "db:1", deploy: {update_config: {monitor: 1s}}}
  web: {image: "web:1"}
  tools: {image: "db:1", profiles: [tools]}
volumes: {data: }
`

const (
	keptImage  = "db keeps the image that last ran on its data"
	newerImage = "a newer db:1 exists. To upgrade: orch deploy --pull"
)

func digestOf(digit string) string { return "sha256:" + strings.Repeat(digit, 64) }

// pulledImage returns db:1 as a node lists it after a pull by digest.
func pulledImage(digit string) runtime.ListedImage {
	return runtime.ListedImage{ID: digestOf("a"), Digests: []string{"db@" + digestOf(digit)}, PulledFor: []string{"docker.io/library/db:1"}}
}

// withMovedTag deploys the project with its data in source, and then moves both tags. The nodes have the old db:1.
func withMovedTag(t *testing.T, nodes int, source string, test func(*hookCluster, *fake.Registry)) {
	withHookCluster(t, nodes, func(_ *testing.T, h *hookCluster) {
		h.dial = h.Nodes[0].Agent.ServeLocalAPI()
		push := h.withRegistry()
		push("db:1", "1")
		push("db:2", "5")
		push("web:1", "3")
		h.file(dataImageFile, "db:1", source)
		h.want("deploy", exit.Done)

		push("db:1", "2")
		push("web:1", "4")
		registry := h.Nodes[0].Engine.Registry
		registry.Pulled = []runtime.ListedImage{pulledImage("1")}
		test(h, registry)
	})
}

// wantDigests checks the images of db and worker.
func (h *hookCluster) wantDigests(digit string) {
	h.T.Helper()
	h.wantDigest("shop-db", digit)
	h.wantDigest("shop-worker", digit)
}

func TestDataKeepsItsImage(t *testing.T) {
	for _, source := range []string{"data", "./data"} {
		t.Run(source, func(t *testing.T) {
			withMovedTag(t, 1, source, func(h *hookCluster, _ *fake.Registry) {
				h.want("compose down", exit.Done)
				if got, want := h.Nodes[0].Agent.ReleasedImages(), "db:1@"+digestOf("1"); !slices.Contains(got, want) {
					h.T.Errorf("got the spared images %q, want %s among them", got, want)
				}

				// Replace the removed job, which the cluster remembers for only a week, so that the record of the data has to name the image.
				h.want("run -d --name shop-db web:1", exit.Done)
				h.want("rm -f shop-db", exit.Done)

				h.want("deploy --dry-run", exit.Done, keptImage, newerImage)
				h.want("compose up -d", exit.Done, keptImage, newerImage, "worker gets the same image as shop-db")
				h.wantDigests("1")
				h.wantDigest("shop-web", "4")

				h.want("deploy --pull", exit.Done)
				h.want("compose down", exit.Done)
				h.want("compose up -d", exit.Done)
				h.wantDigests("2")
			})
		})
	}
}

func TestUpgradesAfterDown(t *testing.T) {
	for _, lines := range []string{
		"compose down; deploy --pull",
		"compose down; compose pull; compose up -d",
		"compose down; compose pull db; compose up -d",
		"compose pull; compose down; compose up -d",
		"compose down -v; compose up -d",
		"compose down; compose run -d --pull always db; compose down --remove-orphans; compose up -d",
	} {
		t.Run(lines, func(t *testing.T) {
			withMovedTag(t, 1, "data", func(h *hookCluster, _ *fake.Registry) {
				for line := range strings.SplitSeq(lines, "; ") {
					h.want(line, exit.Done)
					h.Pass(2 * time.Second)
				}
				h.wantDigests("2")
			})
		})
	}
}

func TestOtherImagesAfterDown(t *testing.T) {
	tests := map[string]func(*hookCluster, *fake.Registry){
		"changed tag": func(h *hookCluster, _ *fake.Registry) {
			h.file(dataImageFile, "db:2", "data")
			h.want("deploy", exit.Done)
			h.wantDigest("shop-db", "5")
			h.wantDigest("shop-worker", "2")
		},
		"pushed image": func(h *hookCluster, registry *fake.Registry) {
			registry.Pulled = append(registry.Pulled, runtime.ListedImage{ID: digestOf("2"), Tags: []string{"db:1"}})
			h.want("deploy", exit.Done)
			h.wantDigests("2")
		},
		"orch run": func(h *hookCluster, _ *fake.Registry) {
			h.want("run -d --name shop-db --project shop -v shop_data:/data db:1", exit.Done)
			h.wantDigest("shop-db", "2")
		},
		"gone": func(h *hookCluster, registry *fake.Registry) {
			registry.Pulled = nil
			h.want("deploy", exit.Refused, "the image that last ran on the data of db", "is gone", "orch deploy --pull")
			h.want("deploy --pull", exit.Done)
			h.wantDigests("2")
		},
		"slow registry": func(h *hookCluster, registry *fake.Registry) {
			registry.Takes = 10 * time.Second
			registry.Pulled = append(registry.Pulled, runtime.ListedImage{ID: digestOf("b"), Digests: []string{"web@" + digestOf("3")}})
			h.want("deploy", exit.Done, keptImage, newerImage)
			h.wantDigests("1")
			h.wantDigest("shop-web", "4")
		},
		"withdrawn tag": func(h *hookCluster, registry *fake.Registry) {
			delete(registry.Digests, "db:1")
			h.want("run -d --name cache db:1", exit.Done)
			if got := h.job("cache").Digest; got != "" {
				h.T.Errorf("got the digest %s, want none", got)
			}
		},
		"after a command outside the project": func(h *hookCluster, _ *fake.Registry) {
			h.want("run -d --type batch --name look -v shop_data:/data db:1 ls", exit.Done)
			h.Pass(5 * time.Second)
			h.want("rm -f look", exit.Done)
			h.want("deploy", exit.Done, keptImage)
			h.wantDigests("1")
		},
		"only in the registry": func(h *hookCluster, registry *fake.Registry) {
			registry.Pulled = nil
			registry.Digests["db:1@"+digestOf("1")] = digestOf("1")
			h.want("deploy", exit.Done, keptImage)
			h.wantDigests("1")
		},
		"one service at a time": func(h *hookCluster, _ *fake.Registry) {
			h.want("deploy worker", exit.Done)
			h.want("deploy db", exit.Done, keptImage)
			h.want("deploy tools", exit.Done, "tools gets the same image as shop-db", newerImage)
			h.wantDigests("1")
			h.wantDigest("shop-tools", "1")
		},
		"one-off command": func(h *hookCluster, _ *fake.Registry) {
			h.want("compose run -d --name check db", exit.Done, keptImage)
			h.wantDigest("check", "1")
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			withMovedTag(t, 1, "data", func(h *hookCluster, registry *fake.Registry) {
				h.want("compose down", exit.Done)
				test(h, registry)
			})
		})
	}
}

func TestDataImageWhileANodeIsDown(t *testing.T) {
	withMovedTag(t, 3, "./data", func(h *hookCluster, registry *fake.Registry) {
		h.want("compose down", exit.Done)
		h.Crash(h.Nodes[2])
		h.Pass(time.Minute)

		registry.Pulled = nil
		h.want("deploy", exit.Done, "warning: "+keptImage, "was not found on the reachable nodes")
		h.wantDigests("1")
	})
}

// A job without a digest has run the image with the tag on its node, which only that node can name.
func TestDataImageOfAnUnreachableNode(t *testing.T) {
	withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
		push := h.withRegistry()
		h.file("services: {db: {image: 'db:1', volumes: ['data:/d']}}\nvolumes: {data: }")
		h.want("volume create shop_data --node n2", exit.Done)
		h.want("deploy", exit.Done)
		h.want("compose down", exit.Done)
		h.Crash(h.Nodes[2])
		h.Pass(time.Minute)

		push("db:1", "2")
		h.want("deploy -d", exit.Done, "did not list its images")
		if got := h.job("shop-db").Digest; got != "" {
			t.Errorf("got the digest %s, want none", got)
		}
	})
}

func TestImagesWithoutTheRegistry(t *testing.T) {
	for name, fault := range map[string]fake.Registry{
		"down": {Err: errors.New("503")}, "wrong login": {Err: runtime.ErrRefused}, "hangs": {Takes: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			withMovedTag(t, 1, "data", func(h *hookCluster, registry *fake.Registry) {
				h.want("compose down", exit.Done)
				registry.Err, registry.Takes = fault.Err, fault.Takes
				web := runtime.ListedImage{ID: digestOf("b"), Digests: []string{"web@" + digestOf("3")}}
				registry.Pulled = append(registry.Pulled, web)

				h.want("deploy", exit.Done, keptImage, "could not be checked", "web may run an outdated image")
				h.wantDigests("1")
				h.wantDigest("shop-web", "3")

				h.want("run -d --name cache db:1", exit.Done, "cache may run an outdated image")
				h.wantDigest("cache", "1")

				// A request for the newest image never settles for an earlier one.
				h.want("compose down", exit.Done)
				h.want("deploy --pull", exit.Done, "each node pulls the image of db on its own")
				h.want("run -d --name newest --pull always db:1", exit.Done)
				for _, job := range []string{"shop-db", "shop-worker", "newest"} {
					if got := h.job(job).Digest; got != "" {
						h.T.Errorf("got the digest %s for %s, want none", got, job)
					}
				}
			})
		})
	}
}

func TestDataFromComposeKeepsItsImage(t *testing.T) {
	for _, source := range []string{"data", "./data"} {
		t.Run(source, func(t *testing.T) {
			withHookCluster(t, 3, func(t *testing.T, h *hookCluster) {
				home := h.Nodes[1]
				push := h.withRegistry()
				push("db:1", "2")
				push("web:1", "4")
				if source == "data" {
					testkit.Must(t, home.Volumes.WriteVolume("shop_data", map[string]string{"rows": "old"}))
				} else {
					h.dial = home.Agent.ServeLocalAPI()
					testkit.Must(t, os.Mkdir(filepath.Join(h.project, "data"), 0o755))
					testkit.Write(t, filepath.Join(h.project, "data", "rows"), "old")
				}
				h.file(dataImageFile, "db:1", source)

				tagged := pulledImage("1")
				tagged.Tags = []string{"db:1"}
				home.Engine.Registry = &fake.Registry{Digests: home.Engine.Registry.Digests, Pulled: []runtime.ListedImage{tagged}}
				h.want("deploy", exit.Done, keptImage, newerImage)
				h.wantDigests("1")
			})
		})
	}
}

func TestNewDataGetsTheNewestImage(t *testing.T) {
	withHookCluster(t, 1, func(t *testing.T, h *hookCluster) {
		push := h.withRegistry()
		push("db:1", "2")
		push("web:1", "4")
		tagged := pulledImage("1")
		tagged.Tags = []string{"db:1"}
		h.Nodes[0].Engine.Registry.Pulled = []runtime.ListedImage{tagged}
		h.file(dataImageFile, "db:1", "data")

		h.want("compose run --rm db work 1s 0", exit.Done)
		h.want("deploy", exit.Done)
		h.wantDigests("2")
		if got := h.out.String(); strings.Contains(got, "last ran") {
			t.Errorf("got %q, want nothing about an earlier image", got)
		}
	})
}
