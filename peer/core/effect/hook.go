package effect

import (
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/action"
)

// RunHooks runs commands in a container, one after the other. It fails with the first that does not exit with 0, or when Within has
// passed. The error names the command, and has the end of its output.
type RunHooks struct {
	Container action.Container
	Hooks     []api.Hook
	Within    time.Duration
}
