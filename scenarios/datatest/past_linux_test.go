package datatest

// This file has the years with a past or with engine faults that have failed, as scripts.

import (
	"testing"

	"github.com/exitae337/orchestergo/api"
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
