package year

// This file tests tasks whose data is also mounted by a container that orch did not start.

import (
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// wantTaskOfA waits until the task of the job a is as described.
func (y *year) wantTaskOfA(what string, ok func(api.Task) bool) {
	y.expect("the task of a "+what, func() bool {
		tasks, _ := y.asked().Agent.Tasks(y.t.Context(), api.TaskFilter{Job: "a"})
		return slices.ContainsFunc(tasks, ok)
	})
}

// wantWaitingForWriter checks that the task of the job a waits on m2, and has neither run nor failed.
func (y *year) wantWaitingForWriter() {
	y.wantTaskOfA("waits on m2", func(task api.Task) bool {
		return task.ReasonCode == api.ReasonAwaitsWriter && task.NodeName == "m2" && task.StartedAt == nil && task.Failures == 0
	})
}

func TestNewServiceWaitsForAnotherWriter(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("write m2 va")
		y.do("container m2 legacy docker.io/library/a:0 va")
		y.do("remote orch run --name a -v va:/va --start-timeout 20s --copies 1 a:1").want(5, "docker stop legacy")
		y.wantAlert(api.AlertTaskUnserved, "legacy")

		for _, step := range []string{"wait 2m", "orch update a -e V=2", "orch restart a", "crash m2\nwait 1m\nboot m2"} {
			y.play(step)
			y.wantWaitingForWriter()
		}

		y.do("remove m2 legacy")
		y.wantOn("a", y.named("m2"))
		y.wantNoAlert(api.AlertTaskUnserved)
		y.wantCopies("va", 1)
	})
}

func TestFailedSearchForWritersIsRepeated(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			write m2 va
			container m2 legacy a:1 va
			fail m2 ForeignWriters`)
		y.do("orch run --name a -v va:/va a:1").want(5, "legacy")

		y.do("remove m2 legacy")
		y.do("fail m2 ForeignWriters")
		y.do("orch wait a").want(0)
	})
}

func TestStoppedServiceWaitsForAnotherWriter(t *testing.T) {
	for stop, start := range map[string]string{"orch stop a": "orch restart a", "orch scale a=0": "orch scale a=1"} {
		t.Run(stop, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch run --name a -v va:/va --constraint node.name==m2 a:1").want(0)
				y.do("container m2 legacy a:1 va")
				for range 2 { // the second round stops a task that is waiting
					y.do("%s", stop).want(0)
					y.do("%s", start).want(5, "legacy")
					y.wantWaitingForWriter()
				}

				y.do("remove m2 legacy")
				y.do("orch wait a").want(0)
			})
		})
	}
}

func TestNewMountWaitsForAnotherWriter(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name a -v va:/va --constraint node.name==m2 a:1").want(0)
		y.do("container m2 legacy a:1 vb")
		y.do("orch update a -v va:/va -v vb:/vb").want(5, "legacy")
		y.wantWaitingForWriter()
		y.do("orch update a -v va:/va -v vb:/vb:ro").want(0)
	})
}

func TestRestartBesideAnotherWriterWarns(t *testing.T) {
	for _, restart := range []string{"orch restart a", "orch restart --in-place a", "orch update a -e V=2", "crash m2\nwait 1m\nboot m2"} {
		t.Run(restart, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch run --name a -v va:/va --constraint node.name==m2 a:1").want(0)
				y.do("container m2 legacy a:1 va")
				if strings.HasPrefix(restart, "orch") {
					y.do("%s", restart).want(0, "warning:", "legacy")
				} else {
					y.play(restart)
				}
				y.wantOn("a", y.named("m2"))
				y.wantAlert(api.AlertSecondWriter, "legacy")

				y.do("remove m2 legacy")
				y.wantNoAlert(api.AlertSecondWriter)
				y.wantTaskOfA("has no warning", func(task api.Task) bool { return task.OtherWriter == "" })
			})
		})
	}
}

func TestLegitimateWritersDoNotBlock(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			write m2 va
			container m2 a-reader a:1 va:ro
			container m2 backup restic:1 va`)
		y.do("orch run --name a -v va:/va a:1").want(0, "warning:", "container backup")
		y.wantNoAlert(api.AlertSecondWriter)

		y.do("orch run --name once --type batch -v va:/va restic:1 sleep 1").want(0, "warning:", "container backup")
	})
}

func TestPreStartStopsAnOutdatedTaskThatSharesItsData(t *testing.T) {
	const file = `compose shop {services: {db: {image: "db:1", %s}}, volumes: {store: {}, logs: {}, uploads: {}}}`
	const deploy = "m1: orch deploy $SRV/shop/compose.yaml -p shop"

	for volume, want := range map[string]bool{"store": true, "uploads": false} {
		t.Run(volume, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do(file, `volumes: ["store:/data"]`)
				y.do(deploy).want(0)

				// No node can run this version, so the task keeps writing to the first volume.
				y.do(file, `volumes: ["logs:/data"], deploy: {resources: {reservations: {cpus: "500"}}}`)
				y.do(deploy + " -d").want(0)

				y.do(file, `volumes: ["`+volume+`:/data"], deploy: {resources: {reservations: {cpus: "0.1"}}}, pre_start: [{command: sleep 2}]`)
				last := y.do(deploy)
				last.want(0)
				if got := last.says("Stopping job shop-db"); got != want {
					y.report(checkScript, "the service is stopped for its step: got %v, want %v", got, want)
				}
			})
		})
	}
}
