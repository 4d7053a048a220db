package world

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/members"
)

// Names of tags. They are short since all tags share 512 bytes with their values.
const (
	TagName     = members.TagName
	TagVersion  = "v"
	TagState    = "s"
	TagDrivers  = "d" // usable ones, separated by commas
	TagFault    = "e" // why others are not usable
	TagAllow    = "a" // separated by commas
	TagCapacity = "c" // milli-cores/MiB
	TagFree     = "f"
	TagTasks    = "t"
	TagZone     = "z"
	TagReads    = "r"  // the newest format of a job's record that the node reads
	TagKeeps    = "k"  // set by nodes that set data aside rather than replace them; those of the third release do not
	TagLost     = "l"  // "1" while its table is lost
	TagDisk     = "df" // see EncodeDisk
	TagSnap     = "sn" // "1" if its container engine was installed from snap
)

// maxCPUs is the most that api.CPUs can be in JSON. A greater figure from another node would make
// every answer with it unreadable.
const maxCPUs = int64(1e6 * api.Core)

func EncodeResources(r api.Resources) string {
	return fmt.Sprintf("%d/%d", int64(r.CPUs), int64(r.Memory)>>20)
}

func DecodeResources(s string) api.Resources {
	c, m, _ := strings.Cut(s, "/")
	cpus, err1 := strconv.ParseInt(c, 10, 64)
	mib, err2 := strconv.ParseInt(m, 10, 64)
	if err1 != nil || err2 != nil || cpus < 0 || cpus > maxCPUs || mib < 0 || mib > math.MaxInt64>>20 {
		return api.Resources{}
	}
	return api.Resources{CPUs: api.CPUs(cpus), Memory: api.Bytes(mib << 20)}
}

// IsFirstRelease reports whether a node that gossips these tags is of the first release. All later ones say what
// they read.
func IsFirstRelease(tags map[string]string) bool { return tags[TagReads] == "" }
