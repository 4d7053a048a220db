package record

import (
	"path"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// A cluster that is restored from a backup has the jobs of the former cluster, but none of its machines. The records that said where
// data are name a node and an engine that do not exist instead. So the tasks wait as for any node that is away, also on nodes of earlier
// releases, until a user says where the data are now.

// FormerNode is the node of the data that a restored cluster waits for.
const FormerNode api.NodeID = "former"

// FormerEngine is the engine of these data.
const FormerEngine = "formercluster"

// Awaited reports whether v stands for a volume of the former cluster that no node has taken yet. The record may be nil.
func (v *Volume) Awaited() bool { return v != nil && !v.Removed && v.Key.Engine == FormerEngine }

// Awaited reports whether p stands for data of the former cluster that no node has taken yet. The pin may be nil.
func (p *Pin) Awaited() bool { return p != nil && p.Node == FormerNode }

// AnonymousOf lists the paths in p.Anonymous that still tie a task of spec to the pinned node: spec mounts nothing there, and the task
// has not run since the restore.
func (p *Pin) AnonymousOf(spec *api.Job) []string {
	if p == nil || !p.Unused {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Anonymous), func(at string) bool {
		return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return path.Clean(v.Target) == at })
	})
}

// OriginKey is the key of the [Origin] in the table. Only restored clusters have one, and it never changes.
const OriginKey = "origin"

// Origin is the record that says from which backup a cluster was restored.
type Origin struct {
	// Clusters has the id of the cluster of the backup, and then those from which that was restored in turn. Their containers may still
	// run on a machine, and write to volumes that have the names of this cluster's.
	Clusters []string  `json:"clusters"`
	BackupAt time.Time `json:"backup_at"` // when the backup was made

	Stamp gossip.Stamp `json:"-"`
}

// OriginKind declares the record with the key "origin".
var OriginKind = declare(Kind[string, *Origin]{
	Traits: Traits{Prefix: OriginKey},
	Key:    nameIn[string],
	Decode: DecodeOrigin,
})

func (o *Origin) stamp() *gossip.Stamp { return &o.Stamp }

// Record encodes the origin for the table.
func (o *Origin) Record(now time.Time) (gossip.Record, error) {
	return Encode(OriginKey, o, o.Stamp, false, now)
}

// DecodeOrigin decodes the record of a cluster's origin.
func DecodeOrigin(r gossip.Record) (*Origin, error) {
	o, _, err := decode[Origin](r, nameIn[string])
	if err == nil {
		o.Stamp = r.Stamp
	}
	return o, err
}
