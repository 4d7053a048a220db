package peertest

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/api/rest"
)

// ServeReleasedAPI is like [Agent.ServeAPI] without the optional interfaces, so that commands act as with a node of an earlier release.
func (a *Agent) ServeReleasedAPI() rest.DialFunc { return a.serve(struct{ api.Service }{a.Peer}) }
