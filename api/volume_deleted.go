package api

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// The data of a removed volume stays on its node for a day, under a name that no live volume can have. To restore it, pass that name as
// VolumeCreation.From.

// DeletedVolumes is the deleted data that the nodes of a cluster keep.
type DeletedVolumes struct {
	Volumes     []DeletedVolume `json:"volumes"`
	Unreachable []string        `json:"unreachable,omitempty"` // the names of the nodes that did not answer, and may keep more
}

// DeletedVolume is the data that one node keeps of a removed volume or copy.
type DeletedVolume struct {
	Name      string    `json:"name"`              // identifies this deletion, such as pgdata@3f9a2c1b
	Volume    string    `json:"volume"`            // the name that the volume had
	Project   string    `json:"project,omitempty"` // the project that used the volume first
	Node      NodeID    `json:"node"`
	NodeName  string    `json:"node_name"`
	Kind      string    `json:"kind"` // "volume", "outdated" (left behind by a move), "copy", or "snapshots" (saved before a move)
	DeletedAt time.Time `json:"deleted_at"`
	// ExpiresAt is when the data is purged, if the node's agent keeps running and its disk does not run low.
	ExpiresAt time.Time   `json:"expires_at"`
	Size      Bytes       `json:"size,omitempty"`      // the disk space in use; omitted until it has been measured
	Snapshots []time.Time `json:"snapshots,omitempty"` // the snapshots that VolumeCreation.At can select, oldest first

	// The next fields are omitted if they were not recorded with the deletion.
	CreatedAt time.Time `json:"created_at,omitzero"` // when the volume was created on this node
	Copies    int       `json:"copies,omitempty"`    // how many copies the volume had; a restore does not bring them back
	Job       string    `json:"job,omitempty"`       // the job that asked for those copies, or whose anonymous volume this was
	Path      string    `json:"path,omitempty"`      // where that job mounted the anonymous volume
}

// SpareName returns a name under which the data can be restored while another volume has its former name.
func (d DeletedVolume) SpareName() string {
	volume, id, _ := strings.Cut(d.Name, "@")
	return fmt.Sprintf("%.100s-%s", volume, id)
}

// The kinds of a [DeletedVolume].
const (
	DeletedKindVolume    = "volume"
	DeletedKindOutdated  = "outdated"
	DeletedKindCopy      = "copy"
	DeletedKindSnapshots = "snapshots"
)

// VolumeDeletion predicts what removing a volume does to its data on one node.
type VolumeDeletion struct {
	Name    string          `json:"name"`   // the name that the deleted data gets
	Engine  string          `json:"engine"` // identifies the entry in the volume's listing
	Outcome DeletionOutcome `json:"outcome"`
	Reason  string          `json:"reason,omitempty"` // why the outcome is "final", "unknown" or "blocked"
	// Leftover is true for the data that a move has left behind. It does not keep a deleted primary from being restored under its name.
	Leftover bool `json:"leftover,omitempty"`
	// Copy is true for a copy. It follows a deleted primary that is restored under its name.
	Copy bool `json:"copy,omitempty"`
	// KeepsSnapshots is true for a copy whose snapshots can be saved before a move turns it into the primary.
	KeepsSnapshots bool `json:"keeps_snapshots,omitempty"`
	// Size is the disk space that restorable data keeps using. It is a lower bound if the volume has too many files to measure quickly.
	Size Bytes `json:"size,omitempty"`
	// LinkTarget is set if the volume's directory is a symbolic link. Only the link is deleted, and the files stay in this directory.
	LinkTarget string `json:"link_target,omitempty"`
}

// DeletionOutcome says whether data can be restored after its deletion.
type DeletionOutcome string

// The outcomes of a deletion.
const (
	DeletionRestorable DeletionOutcome = "restorable"
	DeletionFinal      DeletionOutcome = "final"   // the node cannot keep the data
	DeletionUnknown    DeletionOutcome = "unknown" // the node did not answer
	DeletionNoData     DeletionOutcome = "no_data" // the volume is empty, or its files stay in place
	DeletionBlocked    DeletionOutcome = "blocked" // the volume leaves the list, but its node cannot delete it until Reason is resolved
)

var deletedVolumeName = regexp.MustCompile(`^(.+)@[0-9a-f]{8}$`)

// IsDeletedVolumeName reports whether s has the form of DeletedVolume.Name.
func IsDeletedVolumeName(s string) bool {
	match := deletedVolumeName.FindStringSubmatch(s)
	return match != nil && ValidVolumeName(match[1])
}
