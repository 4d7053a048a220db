package year

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/runtime"
)

// kill ends the agent as kill -9 does. Its containers go on.
func (m *machine) kill() {
	m.c.note("the agent of %s is killed", m)
	m.endAgent()
}

// crash cuts the power of the machine.
func (m *machine) crash() {
	m.c.note("%s loses power", m)
	m.link(false) // nobody is told that its connections have ended
	m.killAgent() // first, or it would start the containers again
	m.Engine.Reboot(137)
	m.Wait()
}

// shutDown turns the machine off in good order: first the agent, and then the engine.
func (m *machine) shutDown() {
	m.c.note("%s shuts down", m)
	if m.Agent != nil {
		m.c.pass(0)
		m.stopAgentForShutdown()
	}
	m.link(false)
	m.Engine.ShutDown(143)
}

// stopAgentForShutdown ends the agent as systemd does when the machine shuts down.
func (m *machine) stopAgentForShutdown() {
	m.goAway()
	m.stopping.Store(true)
	m.Stop()
	m.stopping.Store(false)
}

// endAgent kills the agent, if one runs, and waits until it has let go of the disks.
func (m *machine) endAgent() {
	m.killAgent()
	m.Wait()
}

// killAgent kills the agent, if one runs.
func (m *machine) killAgent() {
	if m.Agent == nil {
		return
	}
	m.c.pass(0)
	m.goAway()
	m.c.nodes.Kill(m.Node)
}

// boot brings a machine back that is down or isolated.
func (m *machine) boot() {
	m.c.note("%s is back", m)
	if n := len(m.absences); n > 0 {
		m.absences[n-1].to = time.Now()
	}
	m.isolated = false
	m.link(true)
	if m.Agent == nil {
		m.Start()
	}
}

// isolate cuts the machine off. Its agent and its containers go on.
func (m *machine) isolate() {
	m.c.note("%s is cut off", m)
	m.goAway()
	m.isolated = true
	m.link(false)
}

// goAway notes that the machine is about to be out of reach.
func (m *machine) goAway() {
	m.c.model.shake(m)
	if m.reachable() {
		m.absences = append(m.absences, span{time.Now(), never})
	}
}

// link mends or cuts the links of m with the reachable machines.
func (m *machine) link(up bool) {
	for _, o := range m.c.machines {
		if up && o.reachable() {
			m.c.nodes.Net.Mend(m.Name, o.Name)
		} else if !up && o != m {
			m.c.nodes.Net.Cut(m.Name, o.Name)
		}
	}
}

// powerCut has all machines be off for a time, which costs the test nothing.
func (c *cluster) powerCut(d time.Duration) {
	up := c.those((*machine).reachable)
	for _, m := range c.machines {
		m.crash()
	}
	c.pass(d)
	for _, m := range up {
		m.boot()
	}
	c.await("the nodes are ready", 5*time.Minute, c.allReady)
}

const month = 30 * 24 * time.Hour

// jump has the clock of the machine be wrong for a while, in which the task writes. Only copies and their moments see that clock.
func (m *machine) jump(by, lasts time.Duration) {
	m.c.note("the clock of %s jumps by %s", m, by)
	m.c.jumps = append(m.c.jumps, span{time.Now(), time.Now().Add(lasts)})
	if by < 0 {
		m.behind = append(m.behind, m.c.jumps[len(m.c.jumps)-1])
	}
	m.skew.Store(int64(by))
	m.c.write()
	m.c.pass(lasts)
	m.skew.Store(0)
	m.c.note("the clock of %s is right again", m)
}

// snapshot is a machine as it was.
type snapshot struct {
	at      time.Time
	dir     string
	volumes map[string]runtime.Volume
	data    fs.FileInfo // of the directory of the volume, or nil
	empty   bool        // a user had just asked for an empty volume
}

// save takes a snapshot of the machine with all its disks.
func (m *machine) save() {
	m.c.pass(0)
	m.c.note("a snapshot is taken of %s", m)
	data, _ := os.Stat(m.Volumes.DirOf(volume)) // there may be none
	m.saved = &snapshot{time.Now(), m.Root + ".snapshot", m.Volumes.Known(), data, m.c.model.leave.empty}
	m.c.must(copyTree(m.saved.dir, m.Root))
}

// setBack crashes the machine, and gives it the disks of its snapshot. All files get other inodes, as from a backup. With exact,
// the directory of the volume keeps its inode if that still exists, as in the snapshot of a virtual machine.
func (m *machine) setBack(exact bool) {
	m.crash()
	m.c.note("%s is set back to its snapshot (exact: %t)", m, exact)
	kept := ""
	m.c.must(filepath.Walk(m.Root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && exact && m.saved.data != nil && os.SameFile(info, m.saved.data) {
			kept = m.Root + ".kept"
			return cmp.Or(os.Rename(path, kept), filepath.SkipAll)
		}
		return err
	}))
	m.c.must(copyTree(m.Root, m.saved.dir))
	m.Volumes.SetKnown(m.saved.volumes)
	if kept != "" {
		m.c.must(replaceDir(m.Volumes.DirOf(volume), kept))
	}
	all, err := m.Engine.List(m.c.t.Context())
	m.c.must(err)
	for _, c := range all {
		m.Engine.Vanish(c.ID)
	}
	m.setBackTo = m.saved.at
	m.c.model.wasSetBack(m)
	if m.saved.empty && m == m.c.model.last {
		m.c.model.allow(leave{empty: true})
	}
}

// replaceDir puts the directory by in the place of dir, with the entries of dir in place of its own.
func replaceDir(dir, by string) error {
	own, err := os.ReadDir(by)
	for _, e := range own {
		err = errors.Join(err, os.RemoveAll(filepath.Join(by, e.Name())))
	}
	entries, fault := os.ReadDir(dir)
	for _, e := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(dir, e.Name()), filepath.Join(by, e.Name())))
	}
	return errors.Join(err, fault, os.Remove(dir), os.Rename(by, dir))
}

// copyTree replaces the directory to by a copy of from, with its permissions, hard links and times of modification.
func copyTree(to, from string) error {
	if err := os.RemoveAll(to); err != nil {
		return err
	}
	var infos []fs.FileInfo
	var paths []string
	err := filepath.Walk(from, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		clone := slices.IndexFunc(infos, func(o fs.FileInfo) bool { return os.SameFile(o, info) })
		target := to + strings.TrimPrefix(path, from)
		infos, paths = append(infos, info), append(paths, target)
		switch {
		case info.IsDir():
			return os.Mkdir(target, 0o700)
		case clone >= 0:
			return os.Link(paths[clone], target)
		}
		b, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(target, b, 0o600))
	})
	for i, info := range infos {
		err = errors.Join(err, os.Chmod(paths[i], info.Mode()), os.Chtimes(paths[i], time.Time{}, info.ModTime()))
	}
	return err
}

// prune deletes the volume or its copy behind the back of orch. It reports false if there is none, or a container uses it.
func (m *machine) prune() bool {
	c := m.c
	c.pass(0)
	parts := m.parts()
	if len(parts) == 0 || m.Volumes.Prune(volume) != nil {
		return false
	}
	m.c.note("somebody deletes volume %s on %s", volume, m)
	for _, dir := range parts {
		m.c.must(os.RemoveAll(dir))
	}
	m.c.model.destroyed(func(p place) bool { return p.on == m && p.name == volume })
	if m == m.c.primary() { // also if the task is only on its way there
		m = nil
	}
	c.model.shake(m)
	return true
}

// parts lists the directory of the volume and, after it, what orch keeps beside that.
func (m *machine) parts() []string { return m.partsOf(volume) }

// partsOf is parts for any volume.
func (m *machine) partsOf(name string) []string {
	dir := m.Volumes.DirOf(name)
	if _, err := os.Stat(dir); err != nil {
		return nil
	}
	pattern := "orch-*"
	if strings.HasPrefix(dir, m.disk()) {
		pattern = "." + filepath.Base(dir) + ".orch-*"
	}
	beside, err := filepath.Glob(filepath.Join(filepath.Dir(dir), pattern))
	m.c.must(err)
	return append([]string{dir}, beside...)
}

// The kinds of damage.
func zeroed(content string) string { return strings.Repeat("\x00", 4<<10) + content[4<<10:] }

func cutShort(content string) string { return content[:len(content)/2] }

// damage spoils a file of the volume or its copy, wherever m keeps it, and leaves its time of modification. The file is the
// first that has, or has had, a path with that prefix. Damage reports false if there is none.
func (m *machine) damage(prefix string, spoil func(string) string) bool {
	m.c.pass(0)
	if _, listed := m.c.model.seen[place{on: m, name: volume}]; m.removed && !listed {
		return false
	}
	for i, dir := range m.parts() {
		all, err := read(dir)
		m.c.must(err)
		for _, v := range all.versions() {
			name := m.c.model.pathOf(v.content)
			if len(v.content) < pageLen || !strings.HasPrefix(name, prefix) || name == "" {
				continue
			}
			path, bad := filepath.Join(dir, v.path), spoil(v.content)
			info, err := os.Stat(path)
			m.c.must(err)
			m.c.must(errors.Join(os.WriteFile(path, []byte(bad), 0o600), os.Chtimes(path, time.Time{}, info.ModTime())))
			m.c.note("on %s, %v becomes %v", m, version{name, v.content}, version{strings.TrimPrefix(path, m.Root), bad})
			if i == 0 {
				m.c.model.volumeDamaged(m, all, m.c.filesOn(m, volume))
			} else {
				m.c.model.copyDamaged(m, version{name, v.content})
			}
			return true
		}
	}
	return false
}

// loseDisk crashes the machine and takes its second disk away, which leaves an empty mount point.
func (m *machine) loseDisk() {
	m.crash()
	m.c.note("%s will boot without its disk", m)
	m.c.must(errors.Join(os.Rename(m.disk(), m.Root+".disk"), os.Mkdir(m.disk(), 0o755)))
	m.Engine.Mount(m.c.mountPoint(), false)
	m.diskless = true
	m.c.model.unplugged(m)
}

// findDisk crashes the machine and mounts its disk again. That hides what was written below the mount point.
func (m *machine) findDisk() {
	m.crash()
	m.c.note("%s will boot with its disk", m)
	m.c.must(errors.Join(os.RemoveAll(m.disk()), os.Rename(m.Root+".disk", m.disk())))
	m.Engine.Mount(m.c.mountPoint(), true)
	m.diskless = false
	m.c.model.plugged(m)
}
