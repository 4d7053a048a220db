package year

// This file draws what a year has besides new, fast and permissive machines: data and containers
// from outside orch, permissions, engine faults, joins and remote clients.

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

var forcedCircumstances = flag.String("with", "",
	"the circumstances of all years, in place of drawn ones: past, permissions, engines or remote, with commas")

// Circumstances are drawn once for a year, independently of each other.
type circumstances struct {
	past        bool // the machines have volumes and containers from outside orch
	permissions bool // they have different --allow lists
	engines     bool // their engines are slow at times, or fail a call
	remote      bool // some deploys come from another computer
}

// circumstanceRand returns the source of the circumstances of a step. No other draw depends on it.
func (y *year) circumstanceRand(step uint64) *rand.Rand {
	const stream = 9 << 32
	return rand.New(rand.NewPCG(y.seed, stream+step))
}

// drawBeginning draws the circumstances of a year, and does the steps with which they begin.
func (y *year) drawBeginning() circumstances {
	d := y.dice(y.circumstanceRand(0))
	oneIn := func(years int, name string) bool {
		drawn := d.IntN(years) == 0
		if *forcedCircumstances == "" {
			return drawn
		}
		return slices.Contains(strings.Split(*forcedCircumstances, ","), name)
	}

	has := circumstances{
		past: oneIn(2, "past"), permissions: oneIn(3, "permissions"), engines: oneIn(3, "engines"), remote: oneIn(3, "remote"),
	}
	if has.permissions {
		y.play(d.permissions())
	}
	if has.past {
		y.drawArrival(d)
	}
	return has
}

// permissions draws the --allow of each machine. Most projects need host-mounts on m1.
func (d dice) permissions() string {
	steps := "allow m1 host-mounts" + d.of("", " privileged")
	for _, name := range d.up[1:] {
		steps += "\nallow " + name + d.of("", " host-mounts") + d.of("", " privileged")
	}
	return steps + "\nwait 20s"
}

// drawArrival draws the first deploy on machines that Docker Compose or Swarm has used. The operator
// then removes each obstacle, after which the service has to run.
func (y *year) drawArrival(d dice) {
	for _, later := range []string{"vb", "vc", "shop_uploads"} {
		for _, holder := range d.holders(0, 0, 0, 1, 1, 2) {
			y.do("write %s %s", holder, later)
		}
	}

	job, volume, image := "a", "va", "a"
	if d.IntN(2) == 0 {
		job, volume, image = "shop-db", "shop_store", d.database
	}
	holders := d.holders(0, 1, 1, 1, 1, 2, 2, 3)
	for _, holder := range holders {
		y.do("write %s %s", holder, volume)
	}

	// One machine is hard to search or to use, and another one gets the command.
	hard := first(slices.Concat(holders, d.up))
	obstacle, remedy := d.obstacle(hard, image, volume)
	asked := d.of(where(d.up, func(name string) bool { return name != hard })...)

	chosen := d.of(slices.Concat(holders, holders, d.up)...)
	constraint := d.of("", "", "", "node.hostname=="+chosen)
	command := "orch run --name a -v va:/va" + d.of("", d.copyFlags())
	if constraint != "" {
		command += " --constraint " + constraint
	}
	command += " a:1"
	if job != "a" {
		y.do(`compose shop {services: {db: {image: "%s:1", volumes: ["store:/data"], deploy: {%s, placement: {constraints: [%s]}}%s}}, `+
			`volumes: {store: {}}}`, image, quickly, constraint, d.of("", ", x-orch-copies: 1"))
		command = d.of("", "remote ") + "orch " + d.of("deploy $SRV/shop/compose.yaml -p shop", "compose up -d"+d.shopFile())
	}

	y.play(obstacle)
	attempt := y.do("%s: %s", asked, command)
	y.play(remedy)
	if attempt.code == 0 {
		return
	}

	for _, m := range y.those(func(m *machine) bool { return m.Volumes.DirOf(volume) != "" && !m.allows(api.AllowHostMounts) }) {
		y.do("allow %s host-mounts %s", m, strings.Join(m.Allow, " "))
	}
	several := len(y.those(func(m *machine) bool { return m.Volumes.DirOf(volume) != "" })) > 1
	if several && y.homeOf(volume) == nil {
		y.do("orch volume create %s --node %s", volume, chosen)
	}
	if y.viewOf(y.asked()).job(job).Name == "" {
		y.do("%s: %s", asked, command)
	}
	y.do("await %s", job)
}

var choiceOfData = regexp.MustCompile(`orch volume create \w+ --node `)

// drawChoice mostly has the operator choose a machine, if the last command has asked for that.
func (y *year) drawChoice(d dice) {
	if y.last == nil || len(d.up) == 0 || d.IntN(4) == 0 {
		return
	}
	if command := choiceOfData.FindString(y.last.out.String()); command != "" {
		y.play(command + d.of(d.up...))
	}
}

// holders draws one of the numbers, and that many machines.
func (d dice) holders(numbers ...int) []string {
	names := slices.Clone(d.up)
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names[:numbers[d.IntN(len(numbers))]]
}

// obstacle draws steps that make a volume on a machine hard to find or to use, and the steps that
// end this. Both may be empty.
func (d dice) obstacle(machine, image, volume string) (steps, remedy string) {
	switch d.IntN(9) {
	case 0:
		return d.of("crash ", "kill ", "isolate ") + machine + d.of("", "\nwait 30s"), "boot " + machine
	case 1:
		return "orch node cordon " + machine, "orch node resume " + machine
	case 2:
		return "slow " + machine + " 5s", "repair " + machine
	case 3:
		return "fail " + machine + " " + d.of(volumeCalls...), "repair " + machine
	case 4, 5:
		return d.container(machine, image, volume) + d.of("", "", " shop"), "remove " + machine + " old"
	case 6:
		return "allow " + machine + "\nwait 20s", ""
	case 7:
		return d.join(volume), ""
	}
	return "", ""
}

// container draws the start of a container named old. It mostly writes, and mostly has that image.
func (d dice) container(machine, image, volume string) string {
	return fmt.Sprintf("container %s old %s:0 %s%s", machine, d.of(image, image, image, "restic"), volume, d.rarely(":ro"))
}

// join draws the arrival of a fourth machine, with or without a volume. It returns "" if there are
// four already.
func (d dice) join(volume string) string {
	if !slices.Equal(d.up, []string{"m1", "m2", "m3"}) {
		return ""
	}
	return "join m4" + d.of("", " "+volume)
}

// The driver methods that can fail.
var (
	volumeCalls = []string{"VolumeFiles", "LostVolumes", "MakeVolume"}
	otherCalls  = []string{"", "List", "Start", "Stop", "Remove", "Freeze", "RemoveVolume", "TaskVolumes", "MakeTaskVolume"}
)

// under returns the steps of a draw as they happen under the circumstances, and at times further
// steps before them.
func (d dice) under(has circumstances, steps string) string {
	if has.remote && d.IntN(2) == 0 {
		steps = d.fromAnotherComputer(steps)
	}

	further := none
	switch roll := d.IntN(20); {
	case has.past && roll < 2:
		further = d.strayWrite()
	case has.past && roll == 2:
		further = d.restartBesideContainer()
	case has.past && roll == 3:
		further = d.outageOfUnnamed()
	case has.permissions && roll >= 17:
		further = "orch update " + d.ownJob() + " --privileged" + d.rarely("=false")
	case has.engines && roll == 4:
		further = d.join(d.of(volumeNames...))
	}
	if !strings.Contains(further, none) {
		steps = further + "\n" + steps
	}

	if victim := d.victim(); has.engines && victim != none && d.IntN(3) == 0 {
		fault := d.of("slow "+victim+" 5s", "fail "+victim+" "+d.of(slices.Concat(volumeCalls, volumeCalls, otherCalls)...))
		steps = fault + "\n" + steps + "\nrepair " + victim
	}
	return steps
}

var deployOnFirst = regexp.MustCompile(`(?m)^m1: (orch (?:deploy|compose up) .*?)( &)?$`)

// fromAnotherComputer has the deploys among steps come from a computer that is no node.
func (d dice) fromAnotherComputer(steps string) string {
	flags := ""
	if strings.Contains(steps, `"./data:`) {
		flags = " --node-directory m1:$$SRV/" + d.project
	}
	return deployOnFirst.ReplaceAllString(steps, "m1: remote ${1}"+flags+"${2}")
}

// runningWithVolume draws a running service, and returns it with one of its named volumes.
func (d dice) runningWithVolume() (api.Job, string) {
	j := d.job(d.jobWith(func(j api.Job) bool {
		return serves(j) && j.Status.State == api.JobRunning && !j.Attended && hasStorage(j)
	}))
	volume := d.of(where(slices.Concat(volumeNames, projectVolumes), func(name string) bool {
		return j.Mounts(name) && slices.Contains(d.up, d.home(name))
	})...)
	return j, volume
}

// strayWrite draws a move to a machine on which something else has written to a volume of the same
// name. That is either a new volume, or the leftover of a move.
func (d dice) strayWrite() string {
	j, volume := d.runningWithVolume()
	home := d.home(volume)
	other := d.of(where(d.up, func(name string) bool { return name != home })...)
	return d.of(
		fmt.Sprintf("stray %s %s\norch move %s.0 %[1]s", other, volume, j.Name),
		fmt.Sprintf("orch move %s.0 %s\nstray %s %s\norch move %[1]s.0 %[3]s", j.Name, other, home, volume),
	)
}

// restartBesideContainer draws the start of a stopped service whose volume another container mounts.
func (d dice) restartBesideContainer() string {
	j, volume := d.runningWithVolume()
	container := d.container(d.home(volume), repositoryOf(j.Image), volume)
	return fmt.Sprintf("orch stop %s\n%s\norch restart %[1]s --timeout 15s\nremove %[3]s old", j.Name, container, d.home(volume))
}

// outageOfUnnamed draws a short outage of the machine of a task whose only storage is a VOLUME.
func (d dice) outageOfUnnamed() string {
	if d.job("store").Name != "" {
		return none
	}
	const steps = "orch run --name store %s:1\norch move store.0 %s\ncrash %[2]s\nwait 45s\nboot %[2]s"
	return fmt.Sprintf(steps, d.of("redis", databaseImage), d.spared())
}
