package year

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// growAfterFailover cuts off m1, the home of the job a, which then gets the volume vb and a copy on the third machine.
func (y *year) growAfterFailover() {
	to := y.runCopied(y.named("m1"))
	y.do("isolate m1")
	y.wantOn("a", to)
	y.do("orch update a -v va:/va -v vb:/vb").want(0)
	y.wantCopies("vb", 1)
}

func TestOldHomeFollowsAGroupThatHasGrown(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.growAfterFailover()
		y.do("boot m1")
		y.wantAlert(api.AlertDataSetAside, "on node m1")
		y.wantCopies("va", 2)
	})
}

func TestOldHomeThatCannotFollowHasAnAlertAndNoReader(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.growAfterFailover()
		y.named("m1").Volumes.Outsiders.Store("vb", "shell")
		y.do("boot m1")
		y.expect("m1 is a copy", func() bool { return len(y.copiesOf("va")) == 2 })
		y.do("orch run --name backup --type batch --constraint node.hostname==m1 -v va@copy:/in:ro --timeout 10s backup:1 sleep 1").
			want(5, "no complete copy")
		y.wantAlert(api.AlertCopyMissing, "container shell is using volume vb")
		y.named("m1").Volumes.Outsiders.Clear()
		y.wantAlert(api.AlertDataSetAside, "on node m1")
		y.do("orch wait --for complete backup").want(0)
	})
}

func TestOldHomeDoesNotWaitForALongInterval(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("isolate m1")
		y.wantOn("a", to)
		y.play(`
			orch update a --copy-every 1h
			wait 20s
			boot m1`)
		y.wantAlert(api.AlertDataSetAside, "on node m1")
	})
}

func TestOldHomeWithAVolumeInTheWayKeepsItsLateWrites(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.growAfterFailover()
		y.do("m1: orch volume create vb").want(0)
		y.do("boot m1")
		y.wantAlert(api.AlertCopyMissing, "orch volume rm vb --node m1")
		y.wantEventually("orch volume ls", 0, "may have writes that the new primary lacks")
		y.do("orch volume rm vb --node m1").want(0)
		y.wantAlert(api.AlertDataSetAside, "on node m1")
		y.wantCopies("vb", 2)
		y.wantEventually("orch volume ls", 0, "to delete it with its snapshots, run: orch volume rm va --node m2")
	})
}

func TestRemovedCopyOfAnOldHomeKeepsItsLateWrites(t *testing.T) {
	for maker, whileAway := range map[string]string{"orch": "so it would be set aside", "user": "its data would be kept"} {
		t.Run(maker, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				old := y.named("m1")
				if maker == "user" {
					_, err := old.Volumes.MakeVolume(y.t.Context(), api.NamedVolume("va", ""), 0)
					y.must(err)
				}
				y.growAfterFailover()
				late := y.filesOn(old, "va")[logFile]
				y.do("orch volume rm va --node m1 --dry-run").want(0, whileAway)
				y.do("m1: orch volume create vb").want(0) // keeps the first update away
				y.do("boot m1")
				y.expect("m1 is a copy", func() bool { return len(y.copiesOf("va")) == 2 })
				y.do("orch volume rm va --node m1").want(0, "so it is set aside")
				y.wantAlert(api.AlertDataSetAside, "on node m1")
				y.expect("the late writes are kept", func() bool { return late != "" && covers(y.keptLogs(), late) })
			})
		})
	}
}
