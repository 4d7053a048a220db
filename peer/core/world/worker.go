package world

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// IsSingleWorker reports whether the task may rely on being the only instance: its job is a service with one replica, no domain and no
// published port, and the task is not known to listen on a port. The task may be nil.
func IsSingleWorker(spec *api.Job, task *record.Assignment) bool {
	return isSingleWorker(spec) && len(spec.Ports) == 0 && !task.IsKnownToListen()
}
