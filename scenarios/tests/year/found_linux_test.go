package year

import (
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// These are years that have failed, shortened.

func TestCopyOnADrainedNodeFollowsWhenItsGroupGrows(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va --copies 1 --copy-every 10s app:1
			wait 6s
			orch node drain m2
			orch update a -v va:/va -v vb:/vb --constraint node.hostname==m1`)
		y.expect("vb has a copy", func() bool { return len(y.copiesOf("vb")) == 1 })
	})
}

func TestMoveWithoutDataToTheHomeGivesUpNothing(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va app:1
			orch stop a
			orch move a.0 m1 --without-data
			orch update a --copies 1 --copy-every 10s`)
		y.expect("va has a copy", func() bool { return len(y.copiesOf("va")) == 1 })
	})
}

func TestJobWithoutTasksAsksForCopies(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch run --name a -v va:/va app:1
			orch scale a=0
			orch update a --copies 1`)
		y.expect("va has a copy", func() bool { return len(y.copiesOf("va")) == 1 })
	})
}

func TestEarlierRemovalOfACopyLowersNoLaterNumber(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va --copies 1 --copy-every 10s app:1
			wait 6s
			orch update a --copies 0
			orch node drain m2
			orch update a --copies 1 --copy-every 10s
			orch rm a
			orch node resume m2`)
		y.expect("va has a copy", func() bool { return len(y.copiesOf("va")) == 1 })
	})
}

func TestMoveSetsAsideOldFilesInTheDirectoryOfAVolume(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			compose shop {services: {db: {image: "db:1", volumes: ["./data:/data"]}}}
			m1: orch deploy $SRV/shop/compose.yaml
			orch move shop-db.0 m2
			orch move shop-db.0 m1
			compose shop {services: {db: {image: "db:1", volumes: ["./data:/data"], x-orch-copies: 0}}}
			m1: orch deploy $SRV/shop/compose.yaml`)
		y.do("orch move shop-db.0 m2").want(0, "copies its data")
		y.wantAlert(api.AlertDataSetAside, "on node m2")
	})
}

func TestJobWithFewerCopiesLowersNoNumberByMountingAVolume(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch node drain m3
			orch run --name b -v vb:/vb --copies 2 --copy-every 10s app:1
			orch rm b
			orch run --name a -v va:/va --copies 1 --copy-every 10s app:1
			orch update a -v vb:/vb
			orch node resume m3`)
		y.expect("vb has two copies", func() bool { return len(y.copiesOf("vb")) == 2 })
	})
}

func TestAlertAboutFewCopiesOutlastsAChangeOfTheJob(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do("orch run --name a -v va:/va --copies 2 --copy-every 10s app:1")
		y.wantAlert(api.AlertCopyMissing, "va")
		y.do("orch stop a")
		y.wantNow("orch status", 6, "volume va")
		y.do("orch update a --copies 1")
		y.wantEventually("orch status", 0)
		if listed := y.do("orch volume ls"); listed.says("1 of 2") {
			y.report(checkScript, "got %q, want no fault of the task that has ended", &listed.out)
		}
	})
}

func TestCopyThatIsAwayIsNotSpareBesideAnOldOne(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		old := y.runCopied(y.named("m1"))
		y.do("crash %s", old)
		y.do("orch update a --constraint node.hostname!=%s", old)
		y.wantCopies("va", 1)
		fresh := y.copiesOf("va")[0]
		old.Volumes.Outsiders.Store("va", "shell") // it takes no update
		y.do("wait 2m")
		y.do("orch stop a")
		y.do("boot %s", old)
		y.do("kill %s", fresh)
		if listed := y.do("orch volume ls"); listed.says("extra copy beyond") {
			y.report(checkScript, "got %q, want no advice to remove a copy", &listed.out)
		}
		old.Volumes.Outsiders.Clear()
	})
}

func TestCopiesGoOnWhenASidecarLosesItsNetworkOwner(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch run --name a app:1
			orch run --name side --network container:a -v va:/va side:1
			orch rm a
			orch run --name b -v va:/va --copies 1 --copy-every 10s other:1`)
		y.wantCopies("va", 1)
	})
}

func TestMoveThatGivesUpTheDataOfAJobWithoutTasksIsNoRefusal(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch volume create va --node m3
			orch run --name a -v va:/va app:1
			orch rm a
			m3: orch leave
			orch run --name a -v va:/va -d app:1
			orch scale a=0`)
		y.do("orch move a.0 --without-data").want(0)
	})
}

func TestJobThatStartsDuringAHandoverLosesNoWrite(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va app:1`)
		y.nodes.Net.SetDelay(200*time.Millisecond, 201*time.Millisecond) // the handover takes longer than a start
		y.do("orch move a.0 m2 &")
		y.pass(4100 * time.Millisecond) // with this pause and this name, c starts while the last changes are on their way
		y.do("orch run --name c -v va:/va other:1")
		y.wantOn("c", y.named("m2"))
	})
}

func TestJobThatComesAndGoesDuringAHandoverLosesNoWrite(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		home := y.named("m1")
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va -v vb:/vb -v vc:/vc -v vd:/vd app:1`)
		y.nodes.Net.SetDelay(150*time.Millisecond, 150*time.Millisecond) // makes the handover long enough
		y.do("orch move a.0 m2 &")
		y.catch("a stops", time.Millisecond, func() bool { return len(home.running("a")) == 0 })
		y.launch(y.newCall(home, "orch run --name b -v va:/va -d other:1"))
		y.catch("b starts", time.Millisecond, func() bool { return len(home.running("b")) > 0 })
		y.pass(10 * time.Millisecond) // b writes

		_, err := home.Agent.Remove(y.t.Context(), "b", api.WriteOptions{}) // the command would first ask other nodes
		y.must(err)
		y.wantOn("a", y.named("m2"))
	})
}

func TestMoveToItsOwnNodeSaysThatTheDrainGoesOn(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch volume create va --node m1
			orch run --name a -v va:/va app:1
			orch node drain m2
			orch move a.0 m2 -d
			orch node drain m1 -d`)
		y.do("orch move a.0 m1").want(0, "to keep it there, run: orch node resume m1")
		y.wantOn("a", y.named("m3"))
	})
}

func TestNoFailoverIsPromisedToANodeThatDrains(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch node drain %s", to).want(0)
		y.do("crash m1")
		y.wantAlert(api.AlertNodeAway, "will not start elsewhere automatically")
		y.wantAlert(api.AlertTaskUnserved, "orch node resume "+to.Name)
		y.do("orch node resume %s", to).want(0)
		y.wantOn("a", to)
	})
}

func TestCopiesFollowAnIdleVolumeThatFailedOverAndMovedBack(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch run --name c -v va:/va -v vc:/vc --copies 1 %s c:1", soon).want(0)
		y.wantCopies("vc", 1)
		y.do("isolate m1")
		y.do("orch stop c -d")
		y.wantOn("a", to)
		y.wantCopies("vc", 1) // on the third machine
		y.do("boot m1")
		y.wantAlert(api.AlertDataSetAside, "from volume vc")
		y.do("orch move c.0 m1").want(0)
		y.wantCopies("vc", 2)
	})
}

func TestAnonymousVolumeStaysWhileAnotherServiceMountsIt(t *testing.T) {
	for name, db := range map[string]string{
		"in the file":  `{image: "db:1", volumes: ["/anon"]}`,
		"in the image": `{image: "pg:1"}`,
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				y.do(`compose shop {services: {db: %s, backup: {image: "backup:1", volumes_from: ["db:ro"], profiles: [tools]}}}`, db)
				y.do("m1: orch compose up -d %s --profile tools", ofShop).want(0)
				y.do("m1: orch compose down --volumes %s", ofShop).want(0, "is kept: in use by shop-backup")
				y.do("m1: orch compose up -d %s", ofShop).want(0)

				y.do("orch rm shop-db --volumes").want(0, "is kept: in use by shop-backup")
			})
		})
	}
}

func TestAnonymousVolumeOfARemovedServiceStaysWhileAnotherMountsIt(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		const db, backup = `{image: "db:1", volumes: ["/anon"]}`, `{image: "backup:1", volumes_from: ["db:ro"], profiles: [tools]}`
		y.do("compose shop {services: {db: %s}}", db) // a volume that is shared from the start is an ordinary named one
		y.do("m1: orch compose up -d %s", ofShop).want(0)
		y.do("compose shop {services: {db: %s, backup: %s}}", db, backup)
		y.do("m1: orch compose up -d %s --profile tools", ofShop).want(0)
		y.do("m1: orch compose down %s", ofShop).want(0)

		const refusal = "is used by shop-backup, through volumes_from"
		y.do("orch volume rm shop-db_anon").want(4, refusal)
		y.do("m1: orch compose down --volumes %s", ofShop).want(4, refusal)

		y.do("orch rm shop-backup").want(0)
		y.do("orch volume rm shop-db_anon").want(0)
	})
}

// The name of db_test's volume begins like those of db, which backup mounts.
func TestVolumesFromDoesNotHoldTheVolumeOfASimilarlyNamedService(t *testing.T) {
	inYear(t, setup{machines: 1}, func(y *year) {
		const db, backup = `{image: "db:1", volumes: ["/anon"]}`, `{image: "backup:1", volumes_from: ["db:ro"]}`
		y.do("compose shop {services: {db: %[1]s, db_test: %[1]s, backup: %[2]s}}", db, backup)
		y.do("m1: orch compose up -d %s", ofShop).want(0)

		y.do("orch rm shop-db_test").want(0)
		y.do("orch volume rm shop-db_test_anon").want(0)
	})
}

func TestLeftoverStepDoesNotRunBesideItsService(t *testing.T) {
	const file = `compose shop {services: {db: {image: "db:%d", volumes: ["store:/data"]%s}}, volumes: {store: {}}}`
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do(file, 1, "")
		y.do("m1: orch compose up -d %s", ofShop).want(0)
		y.do(file, 2, ", pre_start: [{command: sleep 15}]")
		y.play("m1: orch compose up -d " + ofShop + ` &
			wait 3s
			interrupt
			orch restart shop-db`)

		for _, command := range []string{"restart shop-db-pre-start", "update shop-db-pre-start -e K=1"} {
			y.do("orch %s", command).want(4, "would write to shop_store while job shop-db uses it", "orch stop shop-db")
		}
		y.do("orch stop shop-db").want(0)
		y.do("orch restart shop-db-pre-start").want(0)
	})
}
