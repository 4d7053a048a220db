package docker_test

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/runtime/docker/dockertest"
	"github.com/exitae337/orchestergo/scenarios/tests/releasetest"
	"github.com/exitae337/orchestergo/scenarios/tests/rig"
)

// pythonImage is the base image of BenchmarkOneLineDeploy. The host's own engine has to have it.
const pythonImage = "python:3"

// BenchmarkOneLineDeploy changes one line of a Python application, and deploys it from a laptop to three nodes. It reports the most bytes
// that a node has received, as a share of the image's size, and the time from the end of the build until all nodes have the image.
func BenchmarkOneLineDeploy(b *testing.B) {
	base, err := dockertest.Client(b).ImageInspect(b.Context(), pythonImage)
	if err != nil {
		b.Skipf("needs the image %s: %v", pythonImage, err)
	}
	ours, err := rig.OrchBinary()
	must(b, err)
	binaries := [bothBuilds]string{thisBuild: ours, lastRelease: releasetest.Latest.Binary(b)}

	for _, flavor := range []dockertest.Flavor{dockertest.Current, dockertest.Classic} {
		b.Run(string(flavor), func(b *testing.B) {
			var sites [bothBuilds]*pythonSite
			for side, binary := range binaries {
				sites[side] = newPythonSite(b, flavor, binary)
				sites[side].deploy()
			}

			var times costs
			var most [bothBuilds]int64
			for b.Loop() {
				for _, side := range []int{thisBuild, lastRelease, lastRelease, thisBuild, thisBuild, lastRelease} {
					site := sites[side]
					received := mostReceived(site.nodes, func() { times[side] = append(times[side], site.deploy()) })
					most[side] = max(most[side], received)
				}
			}

			compareCosts(b, "ms", times)
			b.ReportMetric(float64(base.Size)/(1<<20), "image-MiB")
			b.ReportMetric(100*float64(most[thisBuild])/float64(base.Size), "sent-%")
			b.ReportMetric(100*float64(most[lastRelease])/float64(base.Size), "release-sent-%")
		})
	}
}

// A pythonSite is a cluster of three nodes, and a laptop with a Python application.
type pythonSite struct {
	b       *testing.B
	laptop  *rig.Machine
	nodes   []*rig.Machine
	app     layeredApp
	orch    string // begins a command line for the cluster
	version int
}

func newPythonSite(b *testing.B, flavor dockertest.Flavor, binary string) *pythonSite {
	ctx := b.Context()
	net := rig.NewNetwork(b)
	s := &pythonSite{b: b, laptop: net.MachineWith(flavor, "laptop", "203.0.113.1/24"), app: layeredApp{b, b.TempDir()}}
	for i := range 3 {
		s.nodes = append(s.nodes, net.MachineWith(flavor, fmt.Sprint("n", i), fmt.Sprintf("203.0.113.%d/24", 10+i)))
	}

	bin := b.TempDir()
	must(b, os.Symlink(binary, filepath.Join(bin, "orch")))
	for _, m := range append(s.nodes, s.laptop) {
		m.Env = append(m.Env, "PATH="+bin+":"+m.Path())
	}

	first := s.nodes[0]
	first.Agent(ctx, "orch start --api 203.0.113.10:7070")
	for _, m := range s.nodes[1:] {
		m.Agent(ctx, "orch join 203.0.113.10 --token-file -", first.Types(ctx, "orch token").Stdout)
	}
	token := strings.TrimSpace(first.Types(ctx, "orch token --api").Stdout)
	s.orch = s.app.in("ORCH_API=https://203.0.113.10:7070 ORCH_TOKEN=" + token + " orch ")

	base, err := dockertest.Client(b).ImageSave(ctx, []string{pythonImage})
	must(b, err)
	defer base.Close()
	load := s.laptop.Shell(ctx, "docker load")
	load.Stdin = base
	must(b, load.Run())

	useBuildx(s.laptop, flavor)
	s.app.write("Dockerfile", "FROM "+pythonImage+"\nCOPY app.py /\nCMD [\"python3\", \"/app.py\"]\n")
	s.app.write("compose.yaml", "name: site\nservices:\n  web: {build: ., stop_grace_period: 1s}\n")
	return s
}

// deploy builds and deploys the next version, and returns how long it took until the last node had the image.
func (s *pythonSite) deploy() (took time.Duration) {
	s.version++
	s.app.write("app.py", "import time\nprint("+strconv.Itoa(s.version)+")\ntime.sleep(86400)\n")
	s.laptop.Must(s.orch + "compose build")

	cmd := s.laptop.Shell(s.b.Context(), s.orch+"deploy 2>&1")
	output, err := cmd.StdoutPipe()
	must(s.b, err)
	began := time.Now()
	must(s.b, cmd.Start())

	done := 0
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if strings.HasSuffix(lines.Text(), " has the image of web") {
			done++
			took = time.Since(began)
		}
	}
	must(s.b, cmd.Wait())
	if done != len(s.nodes)-1 {
		s.b.Fatalf("%d nodes got the image from the first one, want %d", done, len(s.nodes)-1)
	}
	return took
}
