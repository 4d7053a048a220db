package api

import "time"

// ImageList lists the images on the nodes.
type ImageList struct {
	Images  []NodeImage  `json:"images"`  // newest first
	Missing []SilentNode `json:"missing"` // the nodes that did not report their images, sorted by name
}

// NodeImage describes an image under one of its names, and lists the nodes that have the image under that name.
type NodeImage struct {
	Repository string    `json:"repository,omitempty"` // such as "nginx" or "ghcr.io/me/app"; omitted if the image has no name
	Tag        string    `json:"tag,omitempty"`        // omitted if the image is untagged, for example if it was pulled by digest
	Digest     string    `json:"digest,omitempty"`     // the registry digest; omitted if the image did not come from a registry
	ID         string    `json:"id"`                   // the image ID ("sha256:…")
	Created    time.Time `json:"created"`              // when the image was built
	Size       Bytes     `json:"size"`                 // the unpacked size
	Nodes      []string  `json:"nodes"`                // the names of the nodes that have the image, sorted
	Jobs       []string  `json:"jobs"`                 // the jobs that run, reference or mount the image, sorted
}

// SilentNode is a node that did not report its images.
type SilentNode struct {
	Node     NodeID `json:"node"`
	NodeName string `json:"node_name"`
	Reason   string `json:"reason"` // a one-sentence explanation that includes the node name
}

// ImageReport shows which jobs run outdated images.
type ImageReport struct {
	Jobs    []JobImage   `json:"jobs"`    // sorted by name; includes jobs that are up to date
	Missing []SilentNode `json:"missing"` // the nodes that did not report their images, sorted by name
}

// ImageState indicates whether a job's tag still points to the image that the job runs.
type ImageState string

// Values of [ImageState].
const (
	ImageCurrent  ImageState = "current"  // the tag points to the image that the job runs
	ImageOutdated ImageState = "outdated" // the tag points to a different image
	ImageUnknown  ImageState = "unknown"  // the registry or a node could not be queried
	ImagePending  ImageState = "pending"  // the result is not available yet; never returned with refresh
)

// JobImage compares the image that a job runs with the image that its tag currently points to.
type JobImage struct {
	Job     string     `json:"job"`
	Project string     `json:"project,omitempty"`
	Image   string     `json:"image"` // the image name, such as "nginx:1.27"
	State   ImageState `json:"state"`
	Running string     `json:"running,omitempty"` // the digest of the running image, or its ID if it is not from a registry
	Latest  string     `json:"latest,omitempty"`  // the digest or ID of the image that the tag currently points to
	Source  string     `json:"source,omitempty"`  // where the tag was resolved: a registry ("docker.io") or a node ("node n2")
	Checked time.Time  `json:"checked,omitzero"`  // when the source was queried
	Reason  string     `json:"reason,omitempty"`  // why the state is unknown
	Hint    string     `json:"hint,omitempty"`    // how to update an outdated job
}
