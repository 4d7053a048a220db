package runtime

import (
	"context"
	"errors"

	"github.com/exitae337/orchestergo/api"
)

// A Filterer controls the traffic that does not pass the agent: between the containers in the network of the tasks, and out of it.
type Filterer interface {
	// CanFilter returns why isolation could not be enforced, or nil. It changes nothing.
	CanFilter() error
	// SetFilter enforces f, also after the agent has ended. It is cheap if f is in force, and restores rules that somebody has deleted.
	SetFilter(ctx context.Context, f Filter) error
}

// A FilterPredictor is a [Filterer] that finds most obstacles without opening the network of the tasks, which takes seconds.
type FilterPredictor interface {
	// PredictFilter returns why CanFilter is going to fail, or nil if it has found no reason. It changes nothing.
	PredictFilter(ctx context.Context) error
}

// ErrNetworkNotOpen is the error of a Filterer until OpenNetwork has succeeded, or has found that the tasks get no network.
var ErrNetworkNotOpen = errors.New("the task network is not ready yet")

// A Filter says whom containers reach. The zero value restricts nothing.
type Filter struct {
	Isolated bool           // a container reaches only the gateway, and the members with which it shares a network
	Members  []FilterMember // the running containers
	// HasInternal says that containers may be internal, now or when they start. Only members that are not have egress then.
	HasInternal bool
}

// A FilterMember is a container with its networks.
type FilterMember struct {
	Container
	api.Attachment
}
