package year

import (
	"math/rand/v2"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

const checkReach check = "reach" // the mesh of a client's machine allows just what orch explain --to says

// networkDice returns the source of a year's steps about networks, or nil if it has none. No other draw depends on it.
func (y *year) networkDice() *rand.Rand {
	const stream = 1 << 34 // beyond those of the steps
	if y.seed%6 != 3 {
		return nil
	}
	return rand.New(rand.NewPCG(y.seed, stream))
}

// networkStep draws a use of the switch, or a change of the networks of a job.
func (d dice) networkStep() string {
	job := d.ownJob()
	if job == none || d.IntN(3) == 0 {
		return "orch network " + d.of("isolate --yes", "isolate --yes", "open")
	}
	return "orch update -d " + job + " --network " + d.of("front", "back", "front,back", "shop_default")
}

// isolationDiffers says how the switch differs from what a command has asked for, or "".
func (y *year) isolationDiffers(c *call) string {
	if c.on.Agent.Enforces() != (c.verb == "network isolate") {
		return c.on.Name + " has not followed"
	}
	return ""
}

// compareReach ends all faults, and asks orch explain --to about each job that runs and each service.
func (y *year) compareReach() {
	y.finish()
	if !y.allReady() {
		return
	}
	jobs := where(y.viewOf(y.asked()).jobs, func(j api.Job) bool { return j.Type != api.BatchJob })
	for _, from := range jobs {
		for _, to := range jobs {
			asked := y.newCall(y.asked(), "orch explain "+from.Name+" --to "+unambiguous(to))
			y.launch(asked)
			<-asked.done
			differs := func(m *machine) bool {
				return m.reachable() && len(m.running(from.Name)) > 0 && m.Agent.Permits(from.Name, to.Name) != (asked.code == 0)
			}
			if !y.until(news, func() bool { return len(y.those(differs)) == 0 }) {
				y.report(checkReach, "%s has ended with %d, but %s does the opposite", asked.line, asked.code, y.those(differs))
			}
		}
	}
}

// unambiguous returns a name of j that means j for every client. The job web needs its project, since that name means shop-web for a client
// on the network of shop.
func unambiguous(j api.Job) string {
	if j.Project() == "" {
		return j.Name + "." + api.DefaultProject
	}
	return j.Name
}

func TestReachOfAJobWithTheNameOfAService(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.play(`
			compose shop {services: {web: {image: "web:1"}, db: {image: "db:1"}}}
			m1: orch deploy $SRV/shop/compose.yaml
			orch run --name web web:1
			orch network isolate --yes
			reach`)
		y.wantNow("orch explain shop-db --to web", 0, "shop-web")
	})
}

func TestNetworksChangeWhileAMachineIsAway(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(`
			orch run --name a --network front --constraint node.hostname==m3 a:1
			orch run --name side --network container:a side:1
			orch run --name b --network back b:1
			orch network isolate --yes
			reach`)
		y.wantNow("orch explain side --to b", 4, "side (front) shares no network with b (back)")
		y.play(`
			kill m3
			orch update -d a --network back
			reach`)
		y.wantEventually("orch explain side --to b", 0, "both are on back")
	})
}
