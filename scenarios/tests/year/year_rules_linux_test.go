package year

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/exitae337/orchestergo/api/testkit"
)

// These tests show that the checks of a year are not blind. A general check has to fail, and no expectation of the script.

// Each script reaches a state in which one rule alone protects the data.
func TestEachDataRuleHolds(t *testing.T) {
	t.Parallel()
	plays := func(script string) func(*year) { return func(y *year) { y.play(script) } }

	for rule, script := range map[string]func(*year){
		"kept-copies": func(y *year) {
			y.runCopied(y.named("m1"))
			y.play("orch rm a\norch run --name a -v va:/va a:1")
		},
		"gate": plays(`
			orch run --name a -v va:/va --constraint node.hostname==m1 a:1
			orch update a --constraint node.hostname!=m1 --timeout 10s`),
		"failover-outranks": writeOnAnIsolatedPrimary,
		"failover-fits": func(y *year) {
			y.do("orch volume create va --node m1")
			y.do("orch run --name a -v va:/va --copies 1 %s -p 5003:80 a:1", soon)
			y.wantCopies("va", 1)
			y.do("orch run --name b -p 5003:80 --constraint node.hostname==%s b:1", y.copiesOf("va")[0])
			y.play("crash m1\nwait 90s")
		},
		"idle-volumes": plays(`
			orch run --name a -v va:/va --constraint node.hostname==m1 a:1
			orch stop a
			orch node drain m1`),
		"anonymous": plays(`
			orch run --name store --constraint node.hostname==m1 redis:1
			orch update store --constraint node.hostname==m2`),
		"directory-lease": plays(`
			compose shop {services: {db: {image: "db:1", volumes: ["./data:/data"], x-orch-copies: 1, x-orch-failover-after: 1m}}}
			m1: orch deploy $SRV/shop/compose.yaml -p shop
			wait 20s
			isolate m1
			wait 10s
			compose shop {services: {db: {image: "db:1", volumes: ["./data:/data"]}}}
			m1: orch deploy $SRV/shop/compose.yaml -p shop
			wait 90s`),
		"lost-primary": plays(`
			orch run --name a -v va:/va --constraint node.hostname==m1 a:1
			orch stop a
			prune m1 va
			orch run --name ship --type global -v va:/in:ro --timeout 10s ship:1
			orch restart a --timeout 10s`),
		"search": plays(`
			write m1 va
			write m2 va
			orch run --name a -v va:/va a:1`),
		"own-data": plays(`
			orch volume create va --node m1
			orch run --name a -v va:/va a:1
			orch move a.0 m2
			stray m1 va
			orch move a.0 m1`),
		"data-left": plays(`
			orch run --name store redis:1
			orch move store.0 m2
			crash m2
			wait 45s`),
		"other-writers": plays(`
			container m2 old a:0 va
			orch run --name a -v va:/va --constraint node.hostname==m2 a:1`),
		"permissions": func(y *year) {
			y.do("allow %s", y.runCopied(y.named("m1")))
			y.do("orch update a --privileged")
		},
		"group-lease": addSidecarAndMove,
		"demotion":    removeOldPrimaryOfAGrownGroup,
	} {
		t.Run(rule, func(t *testing.T) {
			inYear(t, setup{machines: 3}, script)
		})
	}
}

// writeOnAnIsolatedPrimary changes a job on its primary, while the other nodes fail over.
func writeOnAnIsolatedPrimary(y *year) {
	home := slices.MaxFunc(y.machines, func(a, b *machine) int { // its stamps win a tie
		return strings.Compare(string(a.ID), string(b.ID))
	})
	to := y.runCopied(home)

	y.do("isolate %s", home)
	y.do("%s: orch volume rm va --node %s", home, to)
	y.do("wait 80s")
	y.do("boot %s", home)
	y.do("wait 30s")
	y.do("orch move a.0 %s", home)
}

// addSidecarAndMove cuts a primary off as soon as the volume of a new sidecar has a copy, and moves the group by hand.
func addSidecarAndMove(y *year) {
	home := y.named("m1")
	to := y.runCopied(home)

	y.do("orch run -d --name side --network container:a -v vb:/vb side:1")
	y.catch("vb has a copy", 100*time.Millisecond, func() bool { return len(y.copiesOf("vb")) > 0 })
	time.Sleep(500 * time.Millisecond)

	y.do("isolate %s", home)
	y.do("wait 10s")
	y.do("%[1]s: orch move a.0 %[1]s -d", to)
	y.do("wait 150s")
}

// removeOldPrimaryOfAGrownGroup fails a volume over to a node whose job also has another volume, which has its copy on the old
// primary. It then removes what that node has, while it is still down. A round of replication passes before the node
// returns, and must not overwrite the removal.
func removeOldPrimaryOfAGrownGroup(y *year) {
	y.do("orch node cordon m3")
	y.do("orch volume create vc --node m2")
	y.do("orch run --name c -v vc:/vc --copies 1 %s c:1", soon)
	y.runCopied(y.named("m1"))
	y.wantCopies("vc", 1)

	y.play(`
		orch update c -v vc:/vc -v va:/va -d
		wait 17s
		crash m1
		wait 90s
		orch volume rm va --node m1
		wait 20s
		boot m1
		wait 30s`)
}

func TestNoFailoverToANodeThatFitsOnlyASidecar(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		to := y.runCopied(y.named("m1"))
		y.do("orch run --name side --network container:a side:1")
		y.do("orch run --name b -p 5003:80 --constraint node.hostname==%s b:1", to)
		y.do("orch update a -p 5003:80")
		y.play("crash m1\nwait 90s")
	})
}

func TestComposeStartFailsIfAServiceCannotStart(t *testing.T) {
	inYear(t, setup{machines: 1}, func(y *year) {
		y.do(`compose shop {services: {proxy: {image: "bad"}}}`)
		y.do("orch deploy $SRV/shop/compose.yaml -p shop").want(6)
		if start := y.do("orch compose start --file $SRV/shop/compose.yaml --project-name shop"); start.code == 0 {
			y.report(checkScript, "compose start has exit code 0, want a failure")
		}
	})
}

func TestComposeRunUsesTheDirectoryThatTheFileHasNow(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			orch volume create shop_store --node m2
			compose shop {services: {db: {image: "db:1", volumes: ["store:/data"]}}, volumes: {store: {}}}
			m1: orch deploy $SRV/shop/compose.yaml -p shop
			compose shop {services: {db: {image: "db:1", volumes: ["./data:/data"]}}}
			m1: orch compose run --rm --file $SRV/shop/compose.yaml --project-name shop db sleep 3
			m1: orch deploy $SRV/shop/compose.yaml -p shop`)
	})
}

func TestYearNoticesAnEmptyVolumeOfAnImage(t *testing.T) {
	testkit.Long(t)
	t.Parallel()
	for emptied, want := range map[bool]check{false: "", true: checkUnnamed} {
		_, found := try(t, setup{machines: 1}, func(y *year) {
			y.play("orch run --name store redis:1\norch update store -e K=1\norch stop store")
			if emptied {
				y.must(os.RemoveAll(y.trails[servicePath{"store", 0, "/data"}].mount.Dir))
			}
			y.do("orch restart store").want(0)
		})

		var got check
		if found != nil {
			got = found.check
		}
		if got != want {
			t.Errorf("emptied %t: got %v, want that the check %q fails", emptied, found, want)
		}
	}
}
