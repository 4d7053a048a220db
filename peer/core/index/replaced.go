package index

import (
	"encoding/json"
	"fmt"

	"github.com/exitae337/orchestergo/gossip"
)

// Replaced has the earlier versions of a job, oldest first. It never changes.
type Replaced []Version

// ReplacedFile is the content of a job's file.
type ReplacedFile struct {
	Cluster  string         `json:"cluster"`
	Versions []replacedLine `json:"versions"`
}

type replacedLine struct {
	Stamp  gossip.Stamp    `json:"stamp"`
	ETag   string          `json:"etag"`
	Void   bool            `json:"void,omitempty"` // it lost to a write made at the same time
	Record json.RawMessage `json:"record"`         // a [record.Job]
}

// Encode returns the content of the job's file in that cluster.
func (r Replaced) Encode(cluster string) ([]byte, error) {
	f := ReplacedFile{Cluster: cluster}
	for _, v := range r {
		b, err := json.Marshal(v.Job)
		if err != nil {
			return nil, fmt.Errorf("encode generation %d of job %s: %w", v.Version(), v.Spec.Name, err)
		}
		f.Versions = append(f.Versions, replacedLine{v.Stamp, v.ETag, v.Void, b})
	}
	return json.Marshal(f)
}
