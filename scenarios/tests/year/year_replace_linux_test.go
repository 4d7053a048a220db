package year

// This file has an operator who exports volumes and takes them back, and checks what the volumes have afterwards.

import (
	"archive/tar"
	"bytes"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime"
)

const (
	checkExport   check = "export"   // an archive has files that the volume had at one moment, and no older ones than were asked for
	checkReplaced check = "replaced" // an import or a restore in place leaves what was asked for in the volume and in all its copies
)

// takeBack draws an export with an import, or a restore in place.
func (d dice) takeBack() string {
	name := d.of(where(volumeNames, func(name string) bool { return d.home(name) != "" })...)
	copied := d.copied()
	return d.of(
		"orch volume export "+name+"\nwait 12s\norch volume import "+d.of(name+" --yes", name+" --yes", name, "old", "old --yes"),
		"orch volume export "+copied+" --at 20s\norch volume import "+copied+" --yes",
		"orch volume restore "+copied+" --as "+copied+d.of("", " --at 20s", " --at 20s")+d.of(" --yes", " --yes", " --yes", ""),
	)
}

// A replacement is a command that may give a volume new data.
type replacement struct {
	of          *data
	name        string
	dirs        map[*machine]os.FileInfo // the directories that the volume had before
	hadData     map[*machine]bool
	archive     files     // of an import
	steadySince time.Time // since when the tasks had continued the same data; never if that is unknown

	on        *machine // where the data was replaced; nil until then
	at        time.Time
	old, data string // the logs before and after that
}

// filesIn returns the regular files in an archive, or nil if it is invalid.
func filesIn(archive []byte) files {
	all := files{}
	r := tar.NewReader(bytes.NewReader(archive))
	for {
		header, err := r.Next()
		if err == io.EOF {
			return all
		}
		if err != nil {
			return nil
		}

		if content, _ := io.ReadAll(r); header.Typeflag == tar.TypeReg { // Next reports an error again
			all[path.Clean(header.Name)] = string(content)
		}
	}
}

// intendReplacement prepares for a command that may replace the data of a volume.
func (y *year) intendReplacement(c *call) {
	name := c.operand(0)
	if c.verb != "volume import" && (c.verb != "volume restore" || c.value("--as") != name) {
		return
	}

	r := &replacement{of: y.dataOf(api.NamedVolume(name, "")), name: name, dirs: map[*machine]os.FileInfo{}, hadData: map[*machine]bool{}}
	r.steadySince = never
	if r.of.judged() && !r.of.harmed {
		r.steadySince = r.of.since
	}
	if c.verb == "volume import" {
		c.archive.Write(y.archive)
		r.archive = filesIn(y.archive)
	}
	for _, m := range y.machines {
		r.dirs[m], _ = os.Stat(m.Volumes.DirOf(name)) // nil if there is none
		r.hadData[m] = len(y.filesOn(m, name)) > 0
	}
	c.replaces = r
}

// noteReplacements looks for the effects of recent replacements. A node finishes one even if its command has failed.
func (y *year) noteReplacements() {
	for _, c := range y.history {
		r := c.replaces
		if r == nil || r.on != nil || time.Since(c.ended) > time.Minute || c.refused {
			continue
		}
		for _, m := range y.machines {
			if r.on == nil && y.hasHappened(r, m) {
				y.noteReplaced(r, m)
			}
		}
	}
}

// hasHappened reports whether a volume has got new data on m. Its former directory then has to be in the trash, unless that was empty.
func (y *year) hasHappened(r *replacement, m *machine) bool {
	now, err := os.Stat(m.Volumes.DirOf(r.name))
	if err != nil || os.SameFile(now, r.dirs[m]) {
		return false
	}

	trashed, _ := filepath.Glob(filepath.Join(m.Volumes.OwnDir(runtime.EngineVolume), "orch-deleted", r.name+"@*", "_data"))
	for _, dir := range trashed {
		if info, err := os.Stat(dir); err == nil && os.SameFile(info, r.dirs[m]) {
			r.old = first(y.logsIn(dir))
			return true
		}
	}
	return !r.hadData[m] && r.archive != nil && maps.Equal(y.filesOn(m, r.name), r.archive) && len(r.archive) > 0
}

// noteReplaced notes that the user has given up the data that a volume had on m for what it has now.
func (y *year) noteReplaced(r *replacement, m *machine) {
	has := y.filesOn(m, r.name)
	r.on, r.at, r.data = m, time.Now(), has[logFile]
	y.tell("%s on %s has %s in place of %s", r.name, m, lastWrite(r.data), lastWrite(r.old))
	if !y.wasWritten(has) || r.archive != nil && !maps.Equal(has, r.archive) {
		y.fault(checkReplaced, "%s on %s has got the files %v, want those of one moment or %v", r.name, m, has, r.archive)
	}

	d := r.of
	for _, other := range y.data { // a volume that was restored or imported has the logs of another
		maps.DeleteFunc(other.owed, func(log string, _ bool) bool { return covers([]string{r.old}, log) })
	}
	y.outside.release(func(w *outsideWrite) bool { return w.on == m && w.volume == r.name })
	if d.home == nil {
		d.born = time.Now()
		d.forked = !y.calmSince(time.Now())
	}
	d.settle(m, r.data)
	d.since = time.Now()
	d.owed[r.data] = true
}

// noteExport keeps the archive of a successful export for the next import.
func (y *year) noteExport(c *call) {
	if c.verb == "volume export" && c.code == 0 {
		y.archive = c.archive.Bytes()
	}
}

// exportDiffers says what is wrong with the archive that c has written, or "".
func (y *year) exportDiffers(c *call) string {
	got := filesIn(c.archive.Bytes())
	if got == nil || !y.wasWritten(got) {
		return "the archive has files that the volume never had together"
	}

	due := c.began.Add(-time.Second)
	d := y.dataNamed(c.operand(0))
	if c.has("--at") {
		due = c.began.Add(-y.duration(c.value("--at")))
		if y.states[got[logFile]].since.After(due.Add(time.Second)) {
			return "the archive has later writes"
		}
		due = due.Add(-d.patience())
	}
	steady := d.judged() && !d.harmed && d.since.Before(due) && y.wellSince(due)
	if steady && !strings.HasPrefix(got[logFile], y.asOf(y.logAtHome(d), due)) {
		return "the archive has only " + lastWrite(got[logFile])
	}
	return ""
}

var restoredSnapshot = regexp.MustCompile(`snapshot taken at (\S+)`)

// notReplaced says how a volume and its copies differ from what the replacement c has asked for, or "".
func (y *year) notReplaced(c *call, v view) string {
	r := c.replaces
	if r.on == nil {
		if home := y.named(v.home(r.name)); !r.hadData[home] && len(r.archive) == 0 {
			return "" // an empty directory is not kept, so there is no trace
		}
		return "the volume has no new data, or its former data is not in the trash"
	}

	if taken := restoredSnapshot.FindStringSubmatch(c.stderr.String()); taken != nil {
		at, err := time.Parse(time.RFC3339, taken[1])
		y.must(err)
		isLater := y.states[r.data].since.After(at.Add(2 * time.Second))
		isEarlier := r.steadySince.Before(at) && y.calmSince(at) && !strings.HasPrefix(r.data, y.asOf(r.old, at.Add(-time.Second)))
		if isLater || isEarlier {
			return "the volume has got " + lastWrite(r.data)
		}
	}

	descends := func(log string) bool {
		return log == r.data || strings.HasPrefix(log, r.data) && !strings.HasPrefix(r.old, log)
	}
	for _, e := range c.before.copies(r.name) {
		m := y.named(e.NodeName)
		isListed := slices.ContainsFunc(v.copies(r.name), func(now api.VolumeCopy) bool { return now.NodeName == e.NodeName })
		if isListed && r.data != "" && !slices.ContainsFunc(y.logsIn(m.partsOf(r.name)...), descends) {
			return "the copy on " + e.NodeName + " lacks the new data"
		}
	}
	return ""
}

func TestScriptThatTakesAVolumeBack(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch run --name a -v va:/va --copies 2 --copy-every 10s --failover-after 1m app:1
			wait 40s`)
		y.do("orch volume export va").want(0)
		y.do("orch volume import old").want(0)
		y.do("orch volume import va").want(4, "--yes")
		y.do("wait 20s")
		y.do("orch volume import va --yes").want(0)
		y.do("wait 40s")
		y.do("orch volume restore va --as va --at 20s --yes").want(0)
		y.do("crash %s", y.homeOf("va"))
		y.do("wait 90s")
		y.do("await a")
	})
}
