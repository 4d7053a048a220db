package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// ReplicaDemand says which replicas a volume is to have. Jobs ask for them, and the primary records that, so that it
// outlasts the jobs. See [policy.ReplicaRules.DemandOf].
type ReplicaDemand struct {
	// Ask has the number of replicas, and a job that asks for just so many, if any does. Earlier releases record nothing
	// else, and delete replicas when that job asks for fewer.
	Ask
	Asks     []Ask        `json:"asks,omitempty"`  // all jobs that ask for replicas, sorted by name
	Every    api.Duration `json:"every,omitempty"` // the interval between snapshots
	MaxPause api.Duration `json:"pause,omitempty"` // for how long tasks may be paused to take one
	Group    string       `json:"group,omitempty"` // the first of the volumes with which tasks have last used this one
	// ForReaders is how many of the replicas only jobs that read the volume have asked for. Such a job can give up only these.
	ForReaders int `json:"for_readers,omitempty"`
}

// An Ask is the number of replicas for which one job asks.
type Ask struct {
	Job         string `json:"job"`
	Incarnation int64  `json:"life"`
	Count       int    `json:"count"`
}

// AllAsks lists what jobs ask for, whichever release has recorded d.
func (d *ReplicaDemand) AllAsks() []Ask {
	if len(d.Asks) == 0 && d.Job != "" {
		return []Ask{d.Ask}
	}
	return d.Asks
}

// OutlastsJobs reports whether d, which may be nil, was recorded by a release that replicates a volume for which no job
// asks any more.
func (d *ReplicaDemand) OutlastsJobs() bool { return d != nil && d.Every != 0 }

// Patience returns for how long a replica counts as current: it may miss one update, and be a minute later.
func (d *ReplicaDemand) Patience() time.Duration { return 2*time.Duration(d.Every) + time.Minute }
