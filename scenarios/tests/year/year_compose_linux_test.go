package year

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// meanings has, for each command of orch compose that a year draws, the command of orch whose checks hold for it too.
var meanings = map[string]string{
	"compose up": "deploy", "compose down": "rm", "compose rm": "rm", "compose stop": "stop", "compose kill": "stop",
	"compose start": "restart", "compose restart": "restart", "compose scale": "scale", "compose run": "run",
}

// withFile returns the flags with which orch compose reads the file of the project.
func (d dice) withFile() string {
	if len(d.services) == 0 {
		return none
	}
	return d.shopFile()
}

// withFileOrName is withFile, or only names the project.
func (d dice) withFileOrName() string {
	return d.of(d.withFile(), d.withFile(), strings.Replace(d.deployed(), "-p", "--project-name", 1))
}

// composeUp draws a Compose file, and brings all or a part of it up: on m1, or on another machine with the directory that m1 has.
func (d dice) composeUp() string {
	const app = `, app: {image: "app:%s", depends_on: [db], deploy: {update_config: {monitor: 2s}}}`
	const soon = ", x-orch-copy-every: 10s, x-orch-failover-after: 1m"
	file := d.composeFile(d.of("", soon, soon), fmt.Sprintf(app, d.of("1", "1", "2")))
	d.services = []string{"app", "db"}
	on, dir := "m1", ""
	if d.IntN(4) == 0 {
		on, dir = d.of(d.up...), " --node-directory m1:$SRV/"+d.project
	}
	services := d.of("", "", "", " db", " app", " app --no-deps")
	flags := d.of("", "", " --force-recreate") + dir
	if services != " db" {
		flags += d.rarely(" --scale app=2")
	}
	return file + "\n" + on + ": orch " + d.of(
		"compose up"+services+" -d"+d.withFile()+flags+d.of("", " --remove-orphans"),
		"compose up"+services+" --wait"+d.withFile()+flags,
		"deploy"+services+" --file $SRV/"+d.project+"/compose.yaml -p shop"+flags,
	)
}

// composeLifecycle draws a command that stops, starts or removes what is deployed.
func (d dice) composeLifecycle() string {
	service := d.of("", " "+d.of(d.services...))
	return "orch compose " + d.of(
		d.of("stop", "stop", "kill")+service, "start"+service, "start"+service, "restart"+service,
		"down"+service+d.rarely(" --remove-orphans"), "down"+service+" --volumes", d.of("down", "rm --stop"),
	) + d.withFileOrName() + d.rarely(" --dry-run")
}

// composeOnFile draws a command that takes a service from the file as it is now.
func (d dice) composeOnFile() string {
	run := "run --rm" + d.withFile() + d.rarely(" --no-deps") + d.of(" db", " "+d.of(d.services...))
	scaled := d.of(where(d.services, func(name string) bool { return name != "db" && name != "import" })...)
	return "m1: orch compose " + d.of(run+" sleep 3", run+" sleep 3", run+" sleep 170 &", "scale "+scaled+d.of("=0", "=2")+d.withFile())
}

func (c *call) isCompose() bool { return meanings[c.name] != "" }

// isOneOff reports whether c runs a command like a service.
func (c *call) isOneOff() bool { return c.has("--like") || c.name == "compose run" }

// isDetached reports whether c returns before its tasks run. With orch compose up, -d only means that it follows no logs.
func (c *call) isDetached() bool { return c.has("-d") && c.name != "compose up" }

// mayDeploy reports whether c can write the jobs of services from the file.
func (c *call) mayDeploy() bool {
	startsDependencies := c.name == "compose run" || c.name == "compose scale"
	return c.verb == "deploy" || startsDependencies && !c.has("--no-deps")
}

// service returns the service that c names, or "". It follows the name of the command, but with orch compose run it precedes "sleep".
func (c *call) service() string {
	at := len(strings.Fields(c.name))
	if c.name == "compose run" {
		at = slices.Index(c.args, "sleep") - 1
	}
	name, _, _ := strings.Cut(first(c.args[at:]), "=")
	if strings.HasPrefix(name, "-") || filepath.IsAbs(name) {
		return ""
	}
	return name
}

// services returns the services of its file that c acts on.
func (c *call) services() []string { return c.servicesIn(c.file) }

// servicesIn returns the services of a file that c acts on: the one that it names, with those that this needs if c starts them. If it
// names none, these are all whose profiles are enabled.
func (c *call) servicesIn(file release) []string {
	name := c.service()
	if name == "" {
		return where(slices.Collect(maps.Keys(file.Services)), func(name string) bool {
			profiles := file.Services[name].Profiles
			return len(profiles) == 0 || slices.Contains(profiles, c.value("--profile"))
		})
	}

	services := []string{name}
	if c.mayDeploy() && !c.has("--no-deps") {
		services = append(services, file.Services[name].DependsOn...)
		services = append(services, file.Services[name].lender())
	}
	return where(services, func(name string) bool { return name != "" })
}

// noteFile notes the Compose file of c, and what of it c ships.
func (c *call) noteFile() {
	c.file = releaseIn(c.composeFile())
	if c.verb != "deploy" {
		return
	}
	c.ships = c.file
	c.ships.Services = maps.Clone(c.file.Services)
	services := c.services()
	for name := range c.file.Services {
		if !slices.Contains(services, name) {
			delete(c.ships.Services, name)
		}
	}
}

// composeJobsIn returns the jobs that a command of orch compose means.
func (c *call) composeJobsIn(v view) []api.Job {
	services := c.services()
	return where(v.jobs, func(j api.Job) bool {
		service := strings.TrimPrefix(cmp.Or(j.Labels[api.LabelPreStartOf], j.Name), "shop-")
		oneOff := j.Attended || slices.ContainsFunc(c.y.history, func(o *call) bool { return o.isOneOff() && o.value("--name") == j.Name })
		return j.Project() == "shop" && !oneOff && (len(services) == 0 || slices.Contains(services, service))
	})
}

// projectVolumes are the named volumes in the Compose files of a year.
var projectVolumes = []string{"shop_store", "shop_logs", "shop_uploads"}

// projectAnonymous are the anonymous volumes in those files. The ledger knows them by these names once they were restored.
var projectAnonymous = []string{"shop-db_anon", "shop-kv_anon"}

// volumesOfDown returns the volumes that orch compose down --volumes may delete, and those that it must delete unless another job
// uses them. A mounted directory is never among them, and neither is a volume that only a one-off command has named, or that a
// service of the file besides the named one mounts.
func (y *year) volumesOfDown(c *call) (may, must []string) {
	whole, byName := c.service() == "", c.composeFile() == ""
	jobs := c.jobsIn(c.before)
	for _, volume := range projectVolumes {
		has := func(l layout) bool { return slices.Contains(slices.Collect(maps.Values(l)), volume) }
		inFile := slices.ContainsFunc(c.services(), func(service string) bool { return has(c.file.layoutOf(service)) })
		inJob := slices.ContainsFunc(jobs, func(j api.Job) bool { return j.Mounts(volume) })
		earlier := slices.ContainsFunc(y.layouts["shop-"+c.service()], func(a asked) bool { return has(a.layout) })

		isOtherUser := func(service string) bool { return service != c.service() && has(c.file.layoutOf(service)) }
		if !whole && slices.ContainsFunc(slices.Collect(maps.Keys(c.file.Services)), isOtherUser) {
			continue
		}

		if inFile || byName && (inJob || whole) { // as with Docker, a volume that the file no longer has stays
			must = append(must, volume)
		}
		if inFile || inJob || whole || earlier {
			may = append(may, volume)
		}
	}

	for _, volume := range projectAnonymous {
		if whole || strings.HasPrefix(volume, "shop-"+c.service()) {
			may = append(may, volume)
		}
	}
	return may, must
}

// composeDiffers says what a command of orch compose, or a deploy, has asked for by its own words and is not so, or "".
func (y *year) composeDiffers(c *call, v view) string {
	if !y.calmSince(c.began) {
		return ""
	}
	if c.verb == "rm" {
		return y.volumesLeftDiffer(c, v)
	}
	for _, size := range append(c.values("--scale"), c.operand(0)) {
		if service, want, ok := strings.Cut(size, "="); ok && fmt.Sprint(v.job("shop-"+service).Replicas) != want {
			return fmt.Sprintf("%s has %d tasks", service, v.job("shop-"+service).Replicas)
		}
	}
	for _, j := range where(c.jobsIn(v), func(j api.Job) bool { return j.Type == api.ServiceJob }) {
		if c.verb == "restart" && j.Status.State == api.JobStopped {
			return j.Name + " is stopped"
		}
		isOld := func(o *container) bool {
			return o.spec.Labels.Job == j.Name && o.began.Before(c.began) && !o.on.gone && o.runs()
		}
		if c.renews(j) && slices.ContainsFunc(y.containers, isOld) {
			return "an old task of " + j.Name + " still runs"
		}
	}
	return ""
}

// volumesLeftDiffer says which volume orch compose down or rm has wrongly deleted or kept, or "".
func (y *year) volumesLeftDiffer(c *call, v view) string {
	var doomed []string
	if c.has("--volumes") {
		_, must := y.volumesOfDown(c)
		doomed = where(must, func(volume string) bool { return !c.leavesUserOf(volume, v) })
	}
	for _, e := range c.before.volumes {
		switch goes := slices.Contains(doomed, e.Name); {
		case goes && !y.isUsersOwn(e.Name, c.before) && len(v.entries(e.Name)) > 0:
			return e.Name + " is still listed"
		case !goes && e.Used && y.dataNamed(e.Name).judged() && v.home(e.Name) == "":
			return e.Name + " is deleted"
		}
	}
	return ""
}

// isUsersOwn reports whether a volume may predate its project, or come from orch volume create. Such
// a volume outlasts the project, also after it has moved.
func (y *year) isUsersOwn(volume string, v view) bool {
	created := slices.ContainsFunc(y.history, func(c *call) bool { return c.verb == "volume create" && c.operand(0) == volume })
	adopted := slices.ContainsFunc(v.entries(volume), func(e api.VolumeCopy) bool { return e.Adopted })
	return created || adopted || y.outside.unlabelled[volume]
}

// renews reports whether c asks to replace all tasks of j.
func (c *call) renews(j api.Job) bool {
	forces := c.has("--force-recreate") && (c.service() == "" || "shop-"+c.service() == j.Name)
	return (forces || c.name == "compose restart") && !hasCanaries(j)
}

// shop is a project with a directory and a volume, both with copies.
const shop = `compose shop {services: {db: {image: "db:1", volumes: ["./data:/data", "store:/store"], x-orch-copies: 1, ` +
	`x-orch-copy-every: 10s, x-orch-failover-after: 1m}}, volumes: {store: {}}}`

const ofShop = "--file $SRV/shop/compose.yaml --project-name shop"

func TestComposeFollowsAFailover(t *testing.T) {
	inYear(t, setup{machines: 3}, func(y *year) {
		y.play(shop)
		y.do("m1: orch compose up -d %s", ofShop).want(0)
		y.wantCopies("shop_store", 1)
		to := y.copiesOf("shop_store")[0]
		y.do("crash m1")
		y.wantOn("shop-db", to)
		y.do("boot m1")
		for _, command := range []string{"restart", "stop", "start", "down"} {
			y.do("m1: orch compose %s %s", command, ofShop).want(0)
		}
		y.do("m1: orch compose run --rm %s db sleep 3", ofShop).want(0)
		y.do("m1: orch compose up -d %s", ofShop).want(0)
		y.wantOn("shop-db", to)
		y.do("m1: orch compose down --volumes %s", ofShop).want(0)
	})
}

func TestDownOfOneServiceKeepsASharedVolume(t *testing.T) {
	inYear(t, setup{machines: 2}, func(y *year) {
		y.do(`compose shop {services: {db: {image: "db:1", volumes: ["store:/store"]}, ` +
			`web: {image: "web:1", volumes: ["store:/store:ro"]}}, volumes: {store: {}}}`)
		y.do("m1: orch compose up -d %s", ofShop).want(0)
		y.do("m1: orch compose down db %s", ofShop).want(0)
		y.do("m1: orch compose down web --volumes %s", ofShop).want(0, "shop_store is kept")
		y.do("m1: orch compose up -d %s", ofShop).want(0)
	})
}
