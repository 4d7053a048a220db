package year

import (
	"regexp"
	"testing"
	"time"
)

// deployDB deploys the project shop from a directory of m1. Its service db mounts ./data, and has these further keys.
func (y *year) deployDB(dir, keys, flags string) *call {
	y.do(`compose %s {services: {db: {image: "db:1", volumes: ["./data:/data"]%s}}}`, dir, keys)
	return y.do("m1: orch deploy $SRV/%s/compose.yaml -p shop%s", dir, flags)
}

func TestDeployRefusesADirectoryThatHasMoved(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.deployDB("shop", `, x-orch-copies: 1}, web: {image: "web:1", volumes: ["./data:/data:ro"]`, "").want(0)
		name := y.viewOf(y.asked()).volumes[0].Name
		y.do("orch move shop-db.0 m2").want(0)
		y.do("wait 10s")
		for _, flags := range []string{" --dry-run", " --prune", " --without-data"} {
			y.deployDB("shop", "", flags).want(4, "on node m2", "x-orch-copies: 1")
		}
		y.wantCopies(name, 1)
		y.wantOn("shop-web", y.named("m2"))
		y.deployDB("shop", ", x-orch-copies: 1", " --prune").want(0)
		y.wantOn("shop-db", y.named("m2"))
	})
}

func TestDeployRefusesARenamedProjectWhoseDataHaveMoved(t *testing.T) {
	for _, key := range []string{", x-orch-copies: 0", ", x-orch-copies: 1"} {
		t.Run(key, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				y.deployDB("shop", key, "").want(0)
				y.play(`
					orch move shop-db.0 m2
					wait 15s
					orch rm -p shop
					rename shop prod`)
				y.deployDB("prod", key, "").want(4, "shop/data is on node m2", "--without-data")
				y.deployDB("prod", "", "").want(4, "shop/data is on node m2", "--without-data")
				y.deployDB("prod", key, " --without-data --dry-run").want(0, "would start with the data on node m1")
				y.do("rename prod shop")
				y.deployDB("shop", key, "").want(0)
				y.wantOn("shop-db", y.named("m2"))
			})
		})
	}
}

func TestCopiesForAMovedDirectoryBeginWithItsNewestData(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.deployDB("shop", "", "").want(0)
		y.do("orch move shop-db.0 m2").want(0)
		refused := y.deployDB("shop", ", x-orch-copies: 0", "")
		refused.want(4, "is on node m2", "--without-data")
		y.do("%s", regexp.MustCompile(`orch volume create [^;]*`).FindString(refused.out.String())).want(0)
		y.deployDB("shop", ", x-orch-copies: 0", "").want(0)
		y.wantOn("shop-db", y.named("m2"))
	})
}

func TestRollbackRefusesADirectoryThatHasMoved(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.deployDB("shop", "", "").want(0)
		y.deployDB("shop", ", x-orch-copies: 0", "").want(0)
		y.do("orch stop shop-db").want(0)
		y.do("orch move shop-db.0 m2").want(0)
		y.do("orch rollback shop-db 1").want(4, "on node m2", "Nothing was changed")
	})
}

func TestDryRunsSayWhatBecomesOfData(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.runCopied(y.named("m1"))
		y.do("orch run --dry-run --name b -v va:/va -v vb:/vb b:1").
			want(0, "b.0 keeps using volume va on node m1", "volume vb (created if missing)")
		y.do("orch update a --dry-run --copies 0").want(0, "va will lose 1 of its copies on m2")
		y.do("orch update a --dry-run -v vb:/va").want(0, "no longer uses volume va", "va keeps its copies on m2")
		y.do("orch move a.0 m2 --dry-run").want(0, "copies its data to m2")
		y.do("orch move a.0 --dry-run").want(4, "specify a target node")
		y.do("orch rm a --dry-run").want(0, "volume va on m1 would be kept")
		y.do("orch rm a --volumes --dry-run").want(0, "volume va on m1 would be deleted", "the copy of va on m2 would be deleted")
		y.do("orch volume rm va --node m2 --dry-run").want(0, "the copy of va on m2 would be deleted")
		y.do("orch volume rm va --dry-run").want(4, "is used by a")
		y.wantCopies("va", 1)
		y.wantHome("m1", "va")

		y.do("orch run --name b -v vb:/vb --constraint node.hostname==m1 b:1").want(0)
		y.do("orch update b -v vc:/vb").want(0, "warning: b.0 no longer uses volume vb, which stays on node m1")
		y.do("orch rollback b --dry-run").want(0, "keeps using volume vb", "no longer uses volume vc")

		y.do("crash m1")
		y.do("wait 30s")
		y.do("orch move a.0 --dry-run").want(0, "in the copy on m2")
		y.do("orch move b.0 m2 --dry-run").want(4, "--without-data")
		y.do("orch move b.0 m2 --dry-run --without-data").want(0, "starts without the data of volume vc on node m1")
		y.do("orch node rm m2 --dry-run").want(4, "only an unreachable node")
		y.do("orch node rm m1 --dry-run").want(0, "volume vc on m1 has no copy")
		y.wantHome("m1", "va", "vc")
		y.do("orch node rm m1 --yes").want(0, "volume vc on m1 has no copy", "newer data than its copy on m2")

		// The listing still names the removed node, so that name has to work.
		y.do("orch rm b").want(0)
		y.do("wait 10m")
		y.do("orch volume rm vb --node m1 --dry-run").want(0, "volume vb on m1 would be deleted")
		y.do("orch volume rm vb --node m1").want(0)
	})
}

func TestReplacingAJobEndsCopiesOnlyByANumber(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.runCopied(y.named("m1"))
		y.do("orch run --name a --if-match * -v va:/va a:2").want(0, "a keeps its current number of volume copies (1)")
		y.wantCopies("va", 1)
		y.do("orch run --name b -v va:/va:ro b:1").want(0)
		y.do("orch update b --copies 0").want(0, "because job a requests 1")
		y.do("orch run --name a --if-match * -v va:/va --copies 0 a:2").want(0, "will lose 1 of its copies")
		y.wantCopies("va", 0)
	})
}

func TestReaderOfASlowCopySucceeds(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		home := y.named("m1")
		y.runCopied(home)
		home.Volumes.Lags.Store(int64(95 * time.Second))
		y.do("wait 90s")
		home.Volumes.Lags.Store(0)
		if age := time.Since(*y.viewOf(y.asked()).copies("va")[0].Shows); age <= 2*copyEvery+time.Minute {
			y.report(checkScript, "got a copy that is %s old, want one that is late", age)
		}
		y.do("orch run --name backup --type batch --restart no -v va@copy:/in:ro backup:1 sleep 1").want(0)
	})
}
