package effect

import "github.com/exitae337/orchestergo/peer/core/action"

// The effects of leaving.
type (
	// EndAll stops containers all at once, each within its own stop timeout, and removes them.
	EndAll struct{ Containers []action.Container }

	// Withdraw leaves gossip, and removes what the engine has of the node itself, such as its network.
	Withdraw struct{}
)
