package effect

import "time"

// DemoteVolumes makes copies of volumes of this node where they lie. It can be repeated.
type DemoteVolumes struct {
	Volumes []string
	Left    time.Time // when the tasks left them
	Sent    time.Time // the moment that this node handed over after the tasks had stopped; zero if another node took over

	Demoted []string // without those that are lost or have to stay as they are
}
