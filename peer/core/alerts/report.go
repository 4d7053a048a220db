package alerts

import (
	"time"

	"github.com/exitae337/orchestergo/api"
)

// A Condition is a fault that a node sees on its own machine. Kind and Subject identify it there. Nodes ignore kinds that they do not know.
type Condition struct {
	Kind    api.AlertKind `json:"kind"`
	Subject string        `json:"subject,omitempty"` // such as a port, a volume or an image
	// Detail says more, in a form that Kind defines. Each change is sent to all nodes, so it has no figure that changes all the time.
	Detail string `json:"detail,omitempty"`
	// Since is when the condition began, by the clock of the node that has this value. Who finds a condition may leave it zero.
	Since time.Time `json:"-"`
}
