package record

import "time"

// An ImageUse records the image with which a job last wrote to a volume or directory. It is part of the data's record, so it outlives the
// job. Records that 0.8.0 and earlier have stored lack it.
type ImageUse struct {
	Job    string    `json:"job"`
	Image  string    `json:"image"`            // as the job spells it, without the digest
	Digest string    `json:"digest,omitempty"` // "" if the job was not pinned
	Since  time.Time `json:"since"`            // when a task first ran with this image
}
