package loop

import "github.com/exitae337/orchestergo/peer/internal/rpc"

// registerHandlers has the loop serve the operations that nodes call for their own work, and those that need its flows.
func (l *Loop) registerHandlers() {
	e := l.state.RPC
	rpc.Time.Handle(e, serveTime)
	rpc.Goodbye.Handle(e, l.serveGoodbye)
	rpc.Release.Handle(e, l.serveRelease)
	rpc.Coordinates.Handle(e, l.serveCoordinates)
	rpc.RestartTask.Handle(e, l.serveRestart)
}
