package record

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// CopyDemand describes the copies that a volume should have. Jobs request copies, and the primary records their requests so that the
// copies outlive the jobs. See [policy.CopyRules.DemandOf].
type CopyDemand struct {
	// Ask holds the number of copies, and a job that requests exactly that number, if any. Records that early releases have stored have
	// only this field.
	Ask
	Requests []Ask        `json:"asks,omitempty"`  // all jobs that ask for copies, sorted by name
	Interval api.Duration `json:"every,omitempty"` // the interval between snapshots
	MaxPause api.Duration `json:"pause,omitempty"` // for how long tasks may be paused to take one
	Group    string       `json:"group,omitempty"` // the first of the volumes with which tasks have last used this one
	// ForReaders is the number of copies requested only by jobs that read the volume. Such jobs can give up only these copies.
	ForReaders int `json:"for_readers,omitempty"`
	// FormerJob is the last job that asked for the copies, once none does. It only serves hints.
	FormerJob string `json:"former_job,omitempty"`
}

// An Ask is the number of copies for which one job asks.
type Ask struct {
	Job         string `json:"job"`
	Incarnation int64  `json:"life"`
	Count       int    `json:"count"`
}

// CopyRequests lists each job's request for copies. It also handles records of early releases, which have only a single request.
func (d *CopyDemand) CopyRequests() []Ask {
	if len(d.Requests) == 0 && d.Job != "" {
		return []Ask{d.Ask}
	}
	return d.Requests
}

// OutlastsJobs reports whether the record was written by a version of orch that keeps copying a volume after no job requests copies. Only
// those versions set Interval. The receiver may be nil.
func (d *CopyDemand) OutlastsJobs() bool { return d != nil && d.Interval != 0 }

// MaxCopyAge returns how long a copy counts as up to date. It allows for one missed update, plus one minute.
func (d *CopyDemand) MaxCopyAge() time.Duration {
	return 2*time.Duration(d.Interval) + time.Minute
}
