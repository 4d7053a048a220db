package year

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/volumes/paths"
)

// These tests compare what users are told about data with what happens.

func TestOneOffIsHeldWhileItsVolumeIsFilled(t *testing.T) {
	scripted(t, 1, func(y *year, _ *atomic.Bool) {
		y.takeEmpty()
		y.do("orch run --name fetch --type batch -v va:/va -d fetch sleep 25")
		y.do("wait 2s")
		y.do("orch run --rm -v va:/va:ro --timeout 5s look:1 sleep 1").want(0)
		y.do("orch run --like db -- sleep 1").want(125, "while job fetch fills")
		y.do("orch wait --for complete fetch").want(0)
		y.do("orch run --like db -- sleep 1").want(0)
		y.do("orch restart db").want(0)
	})
}

func TestMovedDirectoryIsNamedWhereItIs(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.deployDB("shop", "", "").want(0, "db runs only on m1")
		y.deployDB("shop", ", x-orch-copies: 1", "").want(0)
		y.do("orch move shop-db.0 m2").want(0)
		y.deployDB("shop", "", "").want(0, "db has its data on m2")
		y.wantOn("shop-db", y.named("m2"))
		y.wantNow("orch volume ls --no-trunc", 0, "mounted by shop-db")
		y.do("orch volume rm $SRV/shop/data --dry-run").want(0, "its files would stay in", "shop/data, mounted by shop-db")
		y.do("orch volume rm $SRV/shop/data").want(0, "On node m2, the files of", "shop/data, mounted by shop-db")
	})
}

func TestUpdateWithVolumesApartAdvisesAMove(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch volume create vb --node m2
			orch run --name a -v va:/va a:1`)
		y.do("orch update a -v va:/va -v vb:/vb --dry-run").want(5, "orch move a.0 NODE")
		y.do("orch update a -v va:/va -v vb:/vb --timeout 5s").want(5, "orch move a.0 NODE")
		y.do("orch move a.0 m2").want(0)
	})
}

func TestLeftoverOfAMoveIsCalledUnchanged(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va a:1
			orch move a.0 m2`)
		y.must(os.Remove(filepath.Join(y.named("m2").Volumes.OwnDir("va"), string(paths.LineageFile)))) // as an earlier release has none
		y.do("orch update a --copies 1 --copy-every 10s")
		y.wantCopies("va", 1)
		y.wantEventually("orch volume ls --no-trunc", 0, "unchanged since it was fully copied during a move")
	})
}

func TestOneOffDoesNotFailOver(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.play(`
			orch run -d --name once --like a -- sleep 900
			wait 5s
			isolate m1
			wait 50s`)
		y.wantEventually("orch status", 6, "1 will fail over")
		y.wantOn("a", to)
		y.do("boot m1")
		y.wantAlert(api.AlertTaskUnserved, "orch rm once")
		y.do("orch restart once -d").want(0)
		y.wantOn("once", to)
	})
}
