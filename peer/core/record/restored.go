package record

import (
	"path"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// A cluster restored from a backup has the former cluster's jobs, but none of its nodes. Records of data locations point to a placeholder
// node and engine instead. Tasks therefore wait as they would for an unreachable node, until a user specifies where the data is now.

// FormerNode is the placeholder node for data that a restored cluster is waiting for.
const FormerNode api.NodeID = "former"

// FormerEngine is the placeholder engine for data that a restored cluster is waiting for.
const FormerEngine = "formercluster"

// AwaitsRestore reports whether the volume comes from a restored backup and no node has adopted it yet. The volume may be nil.
func (v *Volume) AwaitsRestore() bool { return v != nil && !v.Removed && v.Key.Engine == FormerEngine }

// AwaitsRestore reports whether the pin comes from a restored backup and no node has adopted its data yet. The pin may be nil.
func (p *Pin) AwaitsRestore() bool { return p != nil && p.Node == FormerNode }

// AnonymousOf lists the paths of the anonymous volumes from before a restore that still tie the task to the pinned node. A path stops
// counting once the spec mounts something there, or once the task has run.
func (p *Pin) AnonymousOf(spec *api.Job) []string {
	if p == nil || !p.Unused {
		return nil
	}
	isMounted := func(target string) bool { return mountsAt(spec, target) }
	return slices.DeleteFunc(slices.Clone(p.AnonymousPaths), isMounted)
}

// mountsAt reports whether the spec mounts something at the given path in the container.
func mountsAt(spec *api.Job, target string) bool {
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return path.Clean(v.Target) == target })
}

// OriginKey is the key of the [Origin] in the table. Only restored clusters have one, and it never changes.
const OriginKey = "origin"

// Origin is the record that says from which backup a cluster was restored.
type Origin struct {
	// Clusters lists the ID of the backed-up cluster, followed by any clusters that it was itself restored from. Their containers may
	// still be running on a host, and writing to volumes with the same names as this cluster's volumes.
	Clusters []string  `json:"clusters"`
	BackupAt time.Time `json:"backup_at"` // when the backup was made

	Stamp gossip.Stamp `json:"-"`
}

// OriginKind declares the record with the key "origin".
var OriginKind = declare(Kind[string, *Origin]{
	Prefix:   OriginKey,
	ParseKey: nameIn[string],
	Decode:   DecodeOrigin,
})

func (o *Origin) stamp() *gossip.Stamp { return &o.Stamp }

// Record encodes the origin for the table.
func (o *Origin) Record(now time.Time) (gossip.Record, error) {
	return Encode(OriginKey, o, o.Stamp, false, now)
}

// DecodeOrigin decodes the record of a cluster's origin.
func DecodeOrigin(r gossip.Record) (*Origin, error) {
	origin, _, err := decode[Origin](r, nameIn[string])
	if err != nil {
		return nil, err
	}

	origin.Stamp = r.Stamp
	return origin, nil
}
