package year

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/peer/peertest"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/fake"
)

// databaseImage is the one image that orch knows as a database server.
const databaseImage = "mongo"

// imageVolumes has the VOLUME of each image that declares one. That of pg is below the path at which years mount a volume.
var imageVolumes = map[string]string{"redis": "/data", "pg": "/data/pg", databaseImage: "/data/db"}

// volumeOfImage returns the VOLUME of an image, or "".
func volumeOfImage(image string) string {
	name, _, _ := strings.Cut(image, ":")
	return imageVolumes[name]
}

// endsByItself reports whether a command is "sleep N" or "import N", which exit after N seconds.
func endsByItself(command []string) bool {
	return len(command) == 2 && (command[0] == "sleep" || overwrites(command))
}

// overwrites reports whether a command replaces the logs in its mounts. All other programs append to them.
func overwrites(command []string) bool { return first(command) == "import" }

// behaviour says what the containers of a year do.
func behaviour(spec runtime.Spec) (b fake.Behaviour) {
	if spec.Image == "bad" || configOf(spec) == "bad" {
		b.StartErr = errors.New("the release is bad")
	}
	if endsByItself(spec.Command) {
		b.RunFor, _ = time.ParseDuration(spec.Command[1] + "s") // what is no number ends at once
		b.Ends = !spec.Options.Attended
	}
	if spec.Image == busyImage {
		b.CPUs = 1000
	}
	if path := volumeOfImage(spec.Image); path != "" {
		b.AnonymousPaths = []string{path}
	}
	return b
}

// work has a container write until it ends. The odd nanoseconds give it instants at which nothing else runs.
func (y *year) work(c *container) {
	const soon, later = time.Millisecond + 137, 7*time.Second + 137
	for pause := soon; ; {
		time.Sleep(pause)
		switch {
		case y.t.Context().Err() != nil:
			return
		case c.on.Volumes.Frozen.Load() > 0:
			pause = 50 * soon
		case !y.writeOnce(c):
			return
		case overwrites(c.spec.Command):
			time.Sleep(behaviour(c.spec).RunFor)
			y.noteCompletion(c)
			return
		default:
			pause = later
		}
	}
}

// writeOnce has a container write to its own files, and to each mount that is not read-only. It reports false if the container has ended.
func (y *year) writeOnce(c *container) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	if !slices.Contains(y.containers, c) || !c.runs() {
		return false
	}

	for _, v := range where(c.mounts, func(v peertest.Mount) bool { return !v.ReadOnly }) {
		was, now := y.writeTo(c, v.Dir)
		y.notePathWrite(c, v, now)
		if y.holdsData(c, v) {
			y.dataOf(v.Volume).noteWrite(c, was, now)
		}
	}
	return true
}

// writeTo has a container change the files in a directory, and returns the log before and after that.
func (y *year) writeTo(c *container, dir string) (before, after string) {
	was, err := read(dir)
	now := maps.Clone(was)
	if overwrites(c.spec.Command) {
		clear(now)
	}

	n := len(y.states)
	now[logFile] += fmt.Sprintf("w%d ", n)
	now[fmt.Sprint("note", n%3)] = fmt.Sprint(n)
	delete(now, fmt.Sprint("note", (n+1)%3))
	if err := errors.Join(err, store(dir, was, now)); err != nil {
		y.fault(checkKept, "%v cannot write: %v", c, err)
	}

	y.states[now[logFile]] = state{time.Now(), now}
	y.lastLogs[dir] = now[logFile]
	return was[logFile], now[logFile]
}
