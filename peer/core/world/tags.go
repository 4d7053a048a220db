package world

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
	"github.com/exitae337/orchestergo/peer/core/index"
)

// The names of the tags in which a node gossips about itself. They are short, since all names and values share 512 bytes.
const (
	TagName      = members.TagName
	TagVersion   = "v" // the node's release and commit, see EncodeVersion
	TagState     = "s" // StateReady or another state
	TagDrivers   = "d" // the drivers that work, separated by commas
	TagFault     = "e" // why other drivers do not work
	TagAllow     = "a" // what the node allows tasks, separated by commas
	TagCapacity  = "c" // all resources of the node, see EncodeResources
	TagFree      = "f" // the resources that no task has reserved, see EncodeResources
	TagTasks     = "t" // the number of tasks
	TagZone      = "z"
	TagReads     = "r"  // the newest format of a job's record that the node reads
	TagKeeps     = "k"  // "1" if the node keeps diverged data, as version 0.3.0 does not; "2" if it also moves by volume; "3" anonymous ones too
	TagTableLost = "l"  // "1" while the node's table is lost
	TagStale     = "o"  // "1" while the node's view is not current
	TagDisk      = "df" // the disk with the data directory, see EncodeDisk
	TagSnap      = "sn" // "1" if the node's container engine was installed from snap
	TagOldAgents = "g"  // how many old agents stay for their connections; missing if none does, or the tags are full
)

// ReadTags fills in the node's fields from the tags that it gossips.
func (n *Node) ReadTags(tags map[string]string) {
	n.Name = tags[TagName]
	n.State = tags[TagState]
	n.Zone = tags[TagZone]
	n.Fault = tags[TagFault]
	n.Version, n.Commit, _ = strings.Cut(tags[TagVersion], "+")

	n.Capacity, n.Free = DecodeResources(tags[TagCapacity]), DecodeResources(tags[TagFree])
	if d := tags[TagDrivers]; d != "" {
		n.Drivers = strings.Split(d, ",")
	}
	if a := tags[TagAllow]; a != "" {
		n.Allow = strings.Split(a, ",")
	}

	n.TableLost = tags[TagTableLost] != ""
	n.DiskFree, n.DiskSize, n.Shortage = DecodeDisk(tags[TagDisk])
	n.Stale = tags[TagStale] != ""
	n.Snap = tags[TagSnap] != ""
	n.OldAgents, _ = strconv.Atoi(tags[TagOldAgents])

	n.ReadsFormat, _ = strconv.Atoi(tags[TagReads])

	// TagKeeps is a feature level. Each level includes the features of the lower ones.
	n.SetsAside = tags[TagKeeps] != ""
	n.MovesByVolume = n.SetsAside && tags[TagKeeps] != "1"
	n.MovesAnonymous = n.MovesByVolume && tags[TagKeeps] != "2"
	n.MeasuresCPU = n.MovesAnonymous // both came with 0.6.0, and the tags have no space for another one
	n.KnowsSpares = DetectsSilence(tags)
	n.Tasks, _ = strconv.Atoi(tags[TagTasks])
}

// DetectsSilence reports whether a node with these tags detects unresponsive nodes, and takes its tasks back from spares. Both features
// were added in 0.6.0, which gossips feature level 3 in [TagKeeps].
func DetectsSilence(tags map[string]string) bool {
	return !slices.Contains([]string{"", "1", "2"}, tags[TagKeeps])
}

// Reserve corrects the node's gossiped free capacity and task count with the reservations in the table, keeping whichever shows more load.
// The table shows new tasks sooner than gossip, but omits tasks that are stopping.
func (n *Node) Reserve(r index.Reserved) {
	left := n.Capacity.Sub(r.Resources).Max(api.Resources{})
	n.Free = api.Resources{CPUs: min(n.Free.CPUs, left.CPUs), Memory: min(n.Free.Memory, left.Memory)}
	n.Tasks = max(n.Tasks, r.Tasks)
}

// OnlyUsageDiffers reports whether two sets of tags of a node are equal apart from its free resources, the number of its tasks, and the
// size and free bytes of its disk.
func OnlyUsageDiffers(a, b map[string]string) bool {
	for k, v := range b {
		if k != TagFree && k != TagTasks && k != TagDisk && a[k] != v {
			return false
		}
	}
	return len(a) == len(b) && ShortageIn(a[TagDisk]) == ShortageIn(b[TagDisk])
}

// IsFirstRelease reports whether a node that gossips these tags runs version 0.1.0 of orch. All later ones set
// [TagReads].
func IsFirstRelease(tags map[string]string) bool { return tags[TagReads] == "" }

// EncodeVersion returns the value of [TagVersion], such as "0.4.0+1a2b3c4". The short commit is appended as SemVer build metadata, because
// there is no space for another tag. Older versions of orch display the whole string as the version.
func EncodeVersion(version, commit string) string {
	if commit == "" {
		return version
	}
	return fmt.Sprintf("%s+%.7s", version, commit)
}

// maxCPUs is the largest api.CPUs value that is valid in JSON. A larger value from another node would make every API response that contains
// it unreadable.
const maxCPUs = int64(1e6 * api.Core)

// EncodeResources formats resources as a tag value in millicores and whole MiB, such as "2000/4096".
func EncodeResources(r api.Resources) string {
	return fmt.Sprintf("%d/%d", int64(r.CPUs), int64(r.Memory)>>20)
}

// DecodeResources reads what [EncodeResources] returns. A value that is malformed or out of range counts as no resources.
func DecodeResources(s string) api.Resources {
	c, m, _ := strings.Cut(s, "/")
	cpus, err1 := strconv.ParseInt(c, 10, 64)
	mib, err2 := strconv.ParseInt(m, 10, 64)
	validCPUs := err1 == nil && 0 <= cpus && cpus <= maxCPUs
	validMemory := err2 == nil && 0 <= mib && mib <= math.MaxInt64>>20
	if !validCPUs || !validMemory {
		return api.Resources{}
	}
	return api.Resources{CPUs: api.CPUs(cpus), Memory: api.Bytes(mib << 20)}
}
