package rpc

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// Operations on the deleted data that a node keeps.
var (
	// PlanDeletion asks a node whether it could keep the data of a live volume.
	PlanDeletion = Op[DeletionRequest, api.VolumeDeletion]{name: "plan deletion", protocol: dataProtocol}
	// ListDeleted lists a node's deleted volumes, one per response.
	ListDeleted = Op[Empty, DeletedResponse]{name: "deleted volumes", protocol: dataProtocol}
	// RestoreDeleted has a node turn a deleted volume into a new volume.
	RestoreDeleted = Op[RestoreDeletedRequest, Empty]{name: "restore deleted", protocol: dataProtocol}
	// PurgeDeleted has a node erase a deleted volume.
	PurgeDeleted = Op[DeletionRequest, Empty]{name: "purge deleted", protocol: dataProtocol}
	// SaveSnapshots has the target of a move duplicate its copy of a live volume, if the move would delete the only snapshots.
	SaveSnapshots = Op[DeletionRequest, SaveSnapshotsResponse]{name: "save snapshots", protocol: dataProtocol}
)

// DeletionRequest names a live or a deleted volume.
type DeletionRequest struct {
	Name string `json:"name"`
}

// DeletedResponse is a response to [ListDeleted].
type DeletedResponse struct {
	Volumes []api.DeletedVolume `json:"volumes,omitempty"`
}

// RestoreDeletedRequest is the request of [RestoreDeleted].
type RestoreDeletedRequest struct {
	Name string    `json:"name"`
	As   string    `json:"as"`
	At   time.Time `json:"at,omitzero"` // the snapshot of a deleted copy; zero for the files of a deleted volume
}

// SaveSnapshotsResponse is the response to [SaveSnapshots].
type SaveSnapshotsResponse struct {
	Saved bool `json:"saved,omitempty"`
	// Failure says why snapshots that exist nowhere else were not saved.
	Failure string `json:"failure,omitempty"`
}
