package api

import "time"

// DataImage describes the image that last ran on a job's existing data, under the job's tag. A newer image may convert the data
// irreversibly. The cluster resolves the tag regardless, so a client that wants this image must set the job's digest.
type DataImage struct {
	State  DataImageState `json:"state"`
	Digest string         `json:"digest,omitempty"` // omitted if the image is unknown, or only the data's node could name it
	Since  time.Time      `json:"since,omitzero"`   // the image did not run on the data before this time
	// Job is set if no image has run on the job's own data. It names a service of the same project that has data and the same tag.
	Job string `json:"job,omitempty"`
}

// DataImageState says whether tasks can still run a [DataImage].
type DataImageState string

// The states of a DataImage.
const (
	DataImageAvailable   DataImageState = "available"   // a node or the registry has the image
	DataImageUnconfirmed DataImageState = "unconfirmed" // the image was not found, but a node or the registry did not respond
	DataImageGone        DataImageState = "gone"        // neither the nodes nor the registry have the image
	DataImageUnknown     DataImageState = "unknown"     // the data exists, but the cluster cannot tell which image ran on it
)
