package loop

import "github.com/exitae337/orchestergo/peer/internal/rpc"

// registerHandlers has the loop serve the operations that nodes call for their own work, and those that need its volumes or flows.
func (l *Loop) registerHandlers() {
	e := l.state.RPC
	rpc.Time.Handle(e, serveTime)
	rpc.Goodbye.Handle(e, l.serveGoodbye)
	rpc.Release.Handle(e, l.serveRelease)
	rpc.Coordinates.Handle(e, l.serveCoordinates)
	rpc.Announce.Handle(e, l.serveAnnounce)
	rpc.CompareEngine.Handle(e, l.serveCompareEngine)
	rpc.RequestLeases.Handle(e, l.serveLeaseRequests)
	rpc.ReplicaState.Handle(e, l.serveReplicaState)
	rpc.ListReplicas.Handle(e, l.serveListReplicas)
	rpc.ListSnapshots.Handle(e, l.serveListSnapshots)
	rpc.ReplicateNow.Handle(e, l.serveReplicateNow)
	rpc.Promote.Handle(e, l.servePromote)
	rpc.Verify.HandleStream(e, l.serveVerify)
	rpc.CheckVolumes.Handle(e, l.serveCheckVolumes)
	rpc.CreateVolume.Handle(e, l.serveCreateVolume)
	rpc.RestoreVolume.Handle(e, l.serveRestoreVolume)
	rpc.CheckDiverged.Handle(e, l.serveCheckDiverged)
	rpc.RestartTask.Handle(e, l.serveRestart)
}
