package record

import (
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/runtime"
)

// PlatformsPrefix begins the key of the record of an image's platforms. It sorts before the keys of jobs, and so arrives first in a sync.
const PlatformsPrefix = "i/"

// PlatformsKey identifies an image together with the places where nodes may get it.
type PlatformsKey string

// PlatformsKeyOf returns the key for the job's image. The pull policy is part of it, because the
// platforms in a registry are of no use to a job that never pulls.
func PlatformsKeyOf(spec *api.Job) PlatformsKey {
	source := "registry "
	if spec.Pull == "never" {
		source = "nodes "
	}
	return PlatformsKey(digest([]byte(source + spec.PinnedImage())))
}

// Platforms is the record of which nodes can run an image, see package platforms. It is not part of
// the job's record, so that it can change without a new version of the job.
type Platforms struct {
	// Archs are the architectures for which the nodes or the registry have the image. It is empty if they are unknown.
	Archs runtime.Architectures `json:"archs,omitempty"`
	// Published is the last response of the registry, or nil.
	Published *runtime.Published `json:"published,omitempty"`
	// Possible are the nodes of other architectures that may be able to emulate the image.
	Possible []api.NodeID `json:"possible,omitempty"`
	// Proven are the nodes of other architectures on which the image has worked.
	Proven []api.NodeID `json:"proven,omitempty"`

	Key     PlatformsKey `json:"-"`
	Stamp   gossip.Stamp `json:"-"`
	Removed bool         `json:"-"`
}

// PlatformsKind declares the records i/HASH.
var PlatformsKind = declare(Kind[PlatformsKey, *Platforms]{
	Prefix:    PlatformsPrefix,
	Transient: true,
	ParseKey:  nameIn[PlatformsKey],
	Decode:    decodePlatforms,
})

func (p *Platforms) stamp() *gossip.Stamp { return &p.Stamp }

// Excludes reports whether the node is known to be unable to run the image. The record may be nil.
func (p *Platforms) Excludes(node api.NodeID, arch string) bool {
	if p == nil || p.Removed || p.Archs.RunOn(arch) {
		return false
	}
	return !slices.Contains(p.Possible, node) && !slices.Contains(p.Proven, node)
}

// Record encodes the platforms for the table.
func (p *Platforms) Record(now time.Time) (gossip.Record, error) {
	return Encode(PlatformsPrefix+string(p.Key), p, p.Stamp, p.Removed, now)
}

func decodePlatforms(r gossip.Record) (*Platforms, error) {
	platforms, key, err := decode[Platforms](r, nameIn[PlatformsKey])
	if err != nil {
		return nil, err
	}

	platforms.Key = key
	platforms.Stamp = r.Stamp
	platforms.Removed = r.Removed
	return platforms, nil
}
