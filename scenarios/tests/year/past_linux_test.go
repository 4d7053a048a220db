package year

// This file has the years with a past or with engine faults that have failed, as scripts.

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/peertest"
)

func TestCopyOutlastsOtherDataUnderTheNameOfANewVolume(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch volume create vb --node m1
			orch run --name a -v va:/va --copies 1 --copy-every 10s a:1
			wait 30s
			write m2 vb
			orch update a -v va:/va -v vb:/vb
			wait 30s`)
		y.wantAlert(api.AlertCopyOld, "m2")
		y.do("orch volume restore va --as old").want(0)

		y.do("prune m2 vb")
		y.wantCopies("vb", 1)
	})
}

func TestAnonymousVolumeOfAFaultyEngineIsNotTakenForGone(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play("orch run --name store --constraint node.hostname==m2 redis:1\norch rm store")
		holder, volume := y.named("m2"), y.trails[servicePath{"store", 0, "/data"}].mount.Source

		holder.FailNextCall("TaskVolumes")
		if _, err := y.named("m1").Agent.RemoveVolume(y.t.Context(), volume, ""); api.CodeOf(err) != api.NodeUnreachable {
			y.report(checkScript, "with a failing engine: got %v, want %s", err, api.NodeUnreachable)
		}

		holder.SetEngineFaults(peertest.EngineFaults{Delay: 4 * time.Second})
		_, err := y.named("m1").Agent.RemoveVolume(y.t.Context(), volume, "")
		if dir := holder.Volumes.DirOf(volume); err != nil || dir != "" {
			y.report(checkScript, "with a slow engine: got %v and the directory %q, want neither", err, dir)
		}
	})
}

func TestDataIsReportedOnANodeThatRefusesItsCopy(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			write m2 va
			crash m2
			wait 30s
			orch run --name a -v va:/va --copies 2 --copy-every 10s a:1
			boot m2
			wait 1m`)
		y.wantAlert(api.AlertDataFound, "m2")
	})
}

func TestRestoreWaitsForASlowCopy(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		holder := y.runCopied(y.named("m1"))
		holder.SetEngineFaults(peertest.EngineFaults{Delay: 3 * time.Second})
		y.do("m1: orch volume restore va --as old").want(0)
	})
}

func TestDryRunForgetsASlowFindOnceItIsAdopted(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		const dryRun = "orch run --dry-run --name a -v va:/va a:1"
		holder := y.named("m2")
		y.do("write m2 va")
		holder.SetEngineFaults(peertest.EngineFaults{Delay: time.Second})
		y.do(dryRun).want(0, "starts on m2, which has its data")
		holder.RepairEngine()

		y.play(`
			orch volume create va --node m2
			orch volume rm va
			prune m2 va`)
		y.do(dryRun).want(0, "created if missing")
	})
}
