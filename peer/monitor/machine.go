package monitor

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/action"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/crash"
	"github.com/exitae337/orchestergo/peer/reload"
	"github.com/exitae337/orchestergo/peer/state"
	"github.com/exitae337/orchestergo/runtime"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
	"github.com/exitae337/orchestergo/runtime/util/disk"
)

// variedFile is the file in the data directory that says since when the members have run different versions, in RFC 3339. It exists only
// while they do.
const variedFile = "versions.vary"

// dirsEvery is how often the driver is asked for its directories, for which it reads the table of mounts.
const dirsEvery = time.Minute

// machine finds the conditions of this node. One goroutine at a time may use it.
type machine struct {
	state    *state.State
	services state.Services
	counts   func() map[string]alerts.RequestCount
	sources  []func() []alerts.Condition // of the other parts of the node

	last     []alerts.Condition // the result of the last look
	memory   alerts.MemoryWatch
	links    alerts.Links
	requests alerts.Requests
	overlaps alerts.Overlaps
	dirs     []string  // of the driver
	dirsAt   time.Time // when the driver named them
	varied   time.Time // since when the members have run different versions, or zero
	stored   time.Time // what variedFile says
}

// look returns the conditions that this node has now. Nobody may change the result.
func (m *machine) look(w *world.World) []alerts.Condition {
	var data world.Disk
	var sample world.MemorySample
	var local alerts.LocalObservations
	var listing action.Listing
	var reserved api.Resources
	m.state.Read(func(c *core.Core) {
		data, listing = c.Machine.Disk(), c.Machine.Listing()
		sample = c.Usage.MemorySample(w.Now)
		local = m.state.Local(c, m.services)
		reserved = c.Table.ReservedOn(w.Self) // a snapshot must not read this
	})
	m.noteVersions(w)
	found := local.Conditions(w)
	found = append(found, m.memory.Observe(sample, m.state.Config.Capacity.Memory, listing, w.Now)...)
	found = append(found, alerts.ExceedsCapacity(reserved, m.state.Config.Capacity)...)
	found = append(found, alerts.FinishingConditions(w)...)
	for _, source := range m.sources {
		found = append(found, source()...)
	}
	found = slices.Concat(found, m.lowDisks(data, w.Now), m.links.Observe(w, m.state.RPC.Connected), alerts.NarrowPaths(w),
		alerts.VersionsVary(m.varied, w.Now), alerts.RouteConditions(w), m.requests.Observe(w, m.counts()), m.overlaps.Observe(w, listing))
	if c, ok := crash.Latest(m.state.Config.Dir.Path); ok {
		found = append(found, alerts.Crashed(alerts.Crash{At: c.At, Trace: c.Trace, Stuck: c.Stuck}, w.Now)...)
	}
	if reload.HasFailed(m.state.Config.Dir.Path) {
		found = append(found, alerts.Condition{Fact: alerts.FailedReload{}})
	}
	if d := m.state.DriverWith[runtime.LimitDriver](); d != nil && d.DropsMemoryLimits() {
		found = append(found, alerts.NoMemoryLimit(w)...)
	}
	m.last = alerts.PrepareConditions(m.last, found, w.Now)
	return m.last
}

// lowDisks returns the conditions of the disk with the data directory, and of the other disks that the driver fills.
func (m *machine) lowDisks(data world.Disk, now time.Time) []alerts.Condition {
	if d := m.state.DriverWith[runtime.DiskDriver](); d != nil && (len(m.dirs) == 0 || now.Sub(m.dirsAt) >= dirsEvery) {
		if dirs := d.Dirs(); len(dirs) > 0 {
			m.dirs, m.dirsAt = dirs, now
		}
	}
	out := alerts.DiskLow(alerts.DataDisk, data, m.last)
	if len(m.dirs) == 0 {
		return out
	}
	own, _ := disk.RoomAt(m.state.Config.Dir.Path) // zero if it cannot be asked
	seen := []disk.Room{own}
	for _, dir := range m.dirs {
		r, err := disk.RoomAt(dir) // it fails if the agent does not see the engine's files
		if err != nil || slices.ContainsFunc(seen, func(other disk.Room) bool { return sameDisk(r, other) }) {
			continue
		}
		seen = append(seen, r)
		d := world.Disk{Free: r.Free, Size: r.Size, FreeInodes: r.FreeInodes, Inodes: r.Inodes}
		out = append(out, alerts.DiskLow(dir, d, m.last)...)
	}
	return out
}

// sameDisk reports whether two measurements, taken one right after the other, are of one disk. The numbers of devices would not tell,
// since each subvolume of Btrfs has its own.
func sameDisk(a, b disk.Room) bool {
	near := func(x, y, all int64) bool { return max(x-y, y-x) <= all/256 }
	return a.Size == b.Size && near(a.Free, b.Free, a.Size) && near(a.FreeInodes, b.FreeInodes, a.Inodes)
}

// loadVaried reads what an earlier agent has noted of the versions. If it cannot, the day begins anew.
func (m *machine) loadVaried() {
	text, err := os.ReadFile(m.state.Config.Dir.File(variedFile))
	if err == nil {
		m.stored, err = time.Parse(time.RFC3339, strings.TrimSpace(string(text)))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		m.state.Log.WithError(err).Warn("failed to read how long the nodes have run different versions")
	}
	m.varied = m.stored
}

// noteVersions notes since when the members have run different versions, also on the disk. If that fails, it tries at the next call.
func (m *machine) noteVersions(w *world.World) {
	m.varied = alerts.MixedVersionsSince(w, m.varied)
	if m.varied.Equal(m.stored) {
		return
	}
	var err error
	if path := m.state.Config.Dir.File(variedFile); m.varied.IsZero() {
		err = os.RemoveAll(path)
	} else {
		err = atomicfile.Replace(path, []byte(m.varied.UTC().Format(time.RFC3339)+"\n"))
	}
	if err != nil {
		m.state.Log.WithError(err).Debug("failed to store how long the nodes have run different versions")
		return
	}
	m.stored = m.varied
}
