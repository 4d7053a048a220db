package core

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// Names of tags. They are short since all tags share 512 bytes with their values.
const (
	tagName     = members.TagName
	tagVersion  = "v"
	tagState    = "s"
	tagDrivers  = "d" // usable ones, separated by commas
	tagFault    = "e" // why others are not usable
	tagAllow    = "a" // separated by commas
	tagCapacity = "c" // milli-cores/MiB
	tagFree     = "f"
	tagTasks    = "t"
	tagZone     = "z"
	tagReads    = "r"  // the newest format of a job's record that the node reads
	tagKeeps    = "k"  // set by nodes that set data aside rather than replace them; those of the third release do not
	tagLost     = "l"  // "1" while its table is lost
	tagDisk     = "df" // see encodeDisk
	tagSnap     = "sn" // "1" if its container engine was installed from snap
)

// Limits in bytes, so that all tags fit beside their names and what gossip adds.
const (
	tagRoom  = 400 // for all values together
	maxFault = 120
	maxZone  = 128
)

// maxCPUs is the most that api.CPUs can be in JSON. A greater figure from another node would make
// every answer with it unreadable.
const maxCPUs = int64(1e6 * api.Core)

func encodeResources(r api.Resources) string {
	return fmt.Sprintf("%d/%d", int64(r.CPUs), int64(r.Memory)>>20)
}

func decodeResources(s string) api.Resources {
	c, m, _ := strings.Cut(s, "/")
	cpus, err1 := strconv.ParseInt(c, 10, 64)
	mib, err2 := strconv.ParseInt(m, 10, 64)
	if err1 != nil || err2 != nil || cpus < 0 || cpus > maxCPUs || mib < 0 || mib > math.MaxInt64>>20 {
		return api.Resources{}
	}
	return api.Resources{CPUs: api.CPUs(cpus), Memory: api.Bytes(mib << 20)}
}

// Outdated reports whether a node that gossips these tags is of the first release. All later ones say what
// they read.
func Outdated(tags map[string]string) bool { return tags[tagReads] == "" }

// Tags returns what this node gossips about itself.
func (c *Core) Tags() map[string]string {
	var drivers, faults []string
	for _, name := range c.cfg.Drivers {
		if why := c.faults[name]; why != "" {
			faults = append(faults, name+": "+why)
		} else {
			drivers = append(drivers, name)
		}
	}
	ledger, tasks := c.Ledger()
	tags := map[string]string{
		tagName: c.cfg.Name, tagVersion: c.cfg.Version, tagState: c.state(),
		tagDrivers: strings.Join(drivers, ","), tagAllow: strings.Join(c.cfg.Allow, ","), tagCapacity: encodeResources(c.cfg.Capacity),
		tagFree: encodeResources(ledger.Free()), tagTasks: strconv.Itoa(tasks), tagZone: c.zone(),
		tagReads: strconv.Itoa(record.Format), tagKeeps: "1", tagLost: "", tagDisk: encodeDisk(c.disk.Disk, c.disk.shortage),
	}
	if c.loss != nil {
		tags[tagLost] = "1"
	}
	if c.cfg.Snap {
		tags[tagSnap] = "1"
	}
	room := tagRoom
	for _, v := range tags {
		room -= len(v)
	}
	tags[tagFault] = reason.Shorten(strings.Join(faults, "; "), min(room, maxFault))
	return tags
}

// Urgent reports whether new tags are worth gossiping at once: the free resources have changed by a
// twentieth of the capacity, or anything else has, apart from the number of tasks and the free bytes of the disk.
func (c *Core) Urgent(old, tags map[string]string) bool {
	for k, v := range tags {
		if k != tagFree && k != tagTasks && k != tagDisk && old[k] != v {
			return true
		}
	}
	if shortageIn(old[tagDisk]) != shortageIn(tags[tagDisk]) {
		return true
	}
	if (old[tagTasks] == "0") != (tags[tagTasks] == "0") {
		return true // somebody may be waiting for a drain to end
	}
	d := decodeResources(old[tagFree]).Sub(decodeResources(tags[tagFree]))
	return max(d.CPUs, -d.CPUs)*20 >= c.cfg.Capacity.CPUs || max(d.Memory, -d.Memory)*20 >= c.cfg.Capacity.Memory
}

// SetFault says why a driver cannot be used, or "" if it can.
func (c *Core) SetFault(driver, why string) { c.faults[driver] = why }

// Fault returns why a driver cannot be used, or "".
func (c *Core) Fault(driver string) string { return c.faults[driver] }

func (c *Core) hasDriver(name string) bool { return slices.Contains(c.cfg.Drivers, name) }
