package year

// This file tests anti-affinity groups with tasks that have data.

import (
	"slices"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// machinesOf returns the machines in reach that run the job.
func (y *year) machinesOf(job string) []*machine {
	return y.those(func(m *machine) bool { return m.reachable() && len(m.running(job)) > 0 })
}

// wantApart waits until each job runs on one machine, and these differ.
func (y *year) wantApart(a, b string) {
	y.expect(a+" and "+b+" run apart", func() bool {
		onA, onB := y.machinesOf(a), y.machinesOf(b)
		return len(onA) == 1 && len(onB) == 1 && onA[0] != onB[0]
	})
}

// runPair runs a on m1 and b on m2. Both have a volume, and are in one group.
func (y *year) runPair() {
	y.do("orch volume create va --node m1").want(0)
	y.do("orch volume create vb --node m2").want(0)
	y.do("orch run --name a -v va:/va --apart g a:1").want(0)
	y.do("orch run --name b -v vb:/vb --apart g b:1").want(0)
}

func TestApartYieldsToTheOnlyCopy(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runPair()
		y.do("orch node cordon m3").want(0)
		y.do("orch update a --copies 1 %s", soon).want(0)
		y.wantCopies("va", 1)
		y.do("orch node resume m3").want(0)
		y.wantEventually("orch explain --without m1", 0, "latest copy", "another job with --apart g")

		y.do("crash m1")
		y.wantOn("a", y.named("m2"))
		y.wantAlert(api.AlertNotApart, "share node m2")
		y.do("orch update b -e K=1").want(0)

		y.do("orch move b.0 m3").want(0)
		y.wantApart("a", "b")
		y.wantNoAlert(api.AlertNotApart)
	})
}

func TestApartTaskWithoutDataLeavesAfterAFailover(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.do("orch run --name b --apart g --constraint node.name==m2 b:1").want(0)
		y.do("orch update b --constraint node.name!=m1").want(0)
		y.runWithCopyOnM2()
		y.do("orch update a --apart g").want(0)

		y.do("crash m1")
		y.wantOn("a", y.named("m2"))
		y.wantApart("a", "b")
	})
}

func TestApartCopiesAndFailoversPreferAFreeNode(t *testing.T) {
	for used, free := range map[string]string{"m2": "m3", "m3": "m2"} {
		t.Run(used, func(t *testing.T) {
			inYear(t, setup{machines: 3}, func(y *year) {
				y.do("orch run --name b --apart g --constraint node.name==%s b:1", used).want(0)
				y.do("orch volume create va --node m1").want(0)
				y.do("orch run --name a -v va:/va --apart g --copies 1 %s a:1", soon).want(0)
				y.wantCopies("va", 1)
				y.expect("the copy is on "+free, func() bool { return slices.Contains(y.copiesOf("va"), y.named(free)) })

				// A newer copy would win, so the two have to be of one snapshot.
				y.do("orch update a --copies 2").want(0)
				y.wantCopies("va", 2)
				y.do("orch update a --copy-every 1h").want(0)
				y.do("wait 15s")
				y.do("crash m1")
				y.wantOn("a", y.named(free))
			})
		})
	}
}

func TestApartCopyBesideTheGroupIsTheExtraOne(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runWithCopyOnM2()
		y.do("orch run --name b --apart g --constraint node.name==m2 b:1").want(0)
		y.do("orch update a --apart g").want(0)
		y.do("orch update a --constraint node.name!=m2").want(0)
		y.wantCopies("va", 2)

		// The older copy, on m2, is usable again.
		y.do("orch rollback a").want(0)
		y.do("wait 30s")
		y.wantEventually("orch volume ls", 0, "orch volume rm va --node m2")
	})
}

func TestApartStandbyAvoidsTheCopy(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runWithCopyOnM2()
		y.do("orch update a --apart g").want(0)
		y.do("orch run --name c --reserve-cpu 0.6 --constraint node.name==m3 c:1").want(0)
		y.do("orch run --name b -v vb:/vb --apart g b:1").want(0)
		y.wantOn("b", y.named("m3"))
	})
}

func TestApartDataDoesNotMoveTogether(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.runPair()
		y.do("orch move a.0 m2").want(4, "runs b.0, which also has --apart g")

		// Both drains can only choose m3.
		y.do("m1: orch node drain m1 -d &")
		y.do("m2: orch node drain m2 -d")
		y.wantEventually("orch ps", 0, "m3: runs", "--apart g")
		y.wantApart("a", "b")
	})
}

func TestApartKeepsTheNodeOfAStoppedJobFromOtherData(t *testing.T) {
	inYear(t, setup{machines: 1}, func(y *year) {
		y.do("orch run --name a -v va:/va --apart g a:1").want(0)
		y.do("orch stop a").want(0)
		y.do("orch run --name b -v vb:/vb --apart g -d b:1").want(0)
		y.wantEventually("orch explain b.0", 0, "has the data of a")

		y.do("orch run --name c --apart g c:1").want(0)
		y.do("orch restart a").want(0)
		y.wantAlert(api.AlertNotApart, "c.0 has not found another node")
	})
}

func TestApartYieldsToFoundAndAnonymousData(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do("orch run --name a --apart g redis:1").want(0)
		home := y.machinesOf("a")[0]
		y.do("write %s vb", home)
		y.do("orch run --name b -v vb:/vb --apart g b:1").want(0)
		y.wantOn("b", home)
		y.wantAlert(api.AlertNotApart, "is stored there")

		other := first(y.those(func(m *machine) bool { return m != home }))
		y.do("orch move a.0 %s", other).want(0)
		y.wantApart("a", "b")
	})
}

func TestApartInADeploy(t *testing.T) {
	const (
		a      = `a: {image: "a:1", x-orch-apart: g, volumes: ["va:/va"]}, `
		b      = `b: {image: "b:1", x-orch-apart: g, volumes: ["vb:/vb"]}, `
		boundA = `a: {image: "a:1", x-orch-apart: g, volumes: ["./a:/a"]}, `
		boundB = `b: {image: "b:1", x-orch-apart: g, volumes: ["./b:/b"]}, `
		withA  = `c: {image: "c:1", volumes: ["va:/va:ro"]}, `
		withB  = `d: {image: "d:1", volumes: ["vb:/vb:ro"]}, `
		chain  = `c: {image: "c:1", volumes: ["va:/va:ro", "vb:/vb:ro"]}, `
	)
	for name, tt := range map[string]struct{ services, refusal string }{
		"both volumes are created first": {services: a + b + withA + withB},
		"one volume is created first":    {services: a + b + withB},
		"one bind mount":                 {services: a + boundB},
		"two bind mounts":                {boundA + boundB, "tie both to one node"},
		"a chain of volumes":             {a + b + chain, "tie a, b, c to one node"},
	} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				y.do("compose shop {services: {%s}, volumes: {va: {}, vb: {}}}", tt.services)
				const deploy = "m1: orch deploy $SRV/shop/compose.yaml"
				if tt.refusal != "" {
					y.do(deploy).want(2, tt.refusal)
					return
				}

				y.do(deploy+" --dry-run").want(0, "m1", "m2")
				y.do(deploy).want(0)
				y.wantApart("shop-a", "shop-b")
			})
		})
	}
}

// Without the group, both services would prefer the empty node.
func TestApartWithPreStart(t *testing.T) {
	for name, data := range map[string]string{"named": `image: "b:1", volumes: ["vb:/vb"]`, "anonymous": `image: "redis:1"`} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				const a = `a: {image: "a:1", x-orch-apart: g, volumes: ["va:/va"]}`
				const b = `x-orch-apart: g, depends_on: [a], pre_start: [{command: sleep 2}, {command: sleep 2}]`
				y.do("orch run --name c --reserve-cpu 0.6 --constraint node.name==m2 c:1").want(0)
				y.do("compose shop {services: {%s, b: {%s, %s}}, volumes: {va: {}, vb: {}}}", a, data, b)
				y.do("m1: orch deploy $SRV/shop/compose.yaml").want(0)
				y.wantApart("shop-a", "shop-b")
			})
		})
	}
}

func TestApartIsAddedByADeploy(t *testing.T) {
	for name, tag := range map[string]string{"alone": "1", "with an update": "2"} {
		t.Run(name, func(t *testing.T) {
			inYear(t, setup{machines: 2}, func(y *year) {
				const deploy = "m1: orch deploy $SRV/shop/compose.yaml"
				y.do("orch node cordon m2").want(0)
				y.do(`compose shop {services: {a: {image: "a:1"}, b: {image: "b:1"}}}`)
				y.do(deploy).want(0)
				y.do("orch node resume m2").want(0)

				y.do(`compose shop {services: {a: {image: "a:%s", x-orch-apart: g}, b: {image: "b:%[1]s", x-orch-apart: g}}}`, tag)
				y.do(deploy+" --dry-run").want(0, "m2")
				y.do(deploy).want(0)
				y.wantApart("shop-a", "shop-b")
			})
		})
	}
}
