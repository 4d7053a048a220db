package year

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
)

// dice draw steps that fit what an operator sees. Names are few, so that features meet.
type dice struct {
	*rand.Rand
	view
	up, cutOff, down []string // machines
	saved            []string // those with a snapshot
	advice           []string
	project          string   // the directory of the Compose project
	services         []string // in its Compose file
	database         string   // the name of the image of its service db
	anonymous        bool     // its services mostly have anonymous volumes
}

// A theme is a kind of steps. Each year leaves out some themes, so that the others meet more often.
type theme int

const (
	always theme = iota
	ofProjects
	ofNodes
	ofOutages
	ofDisks
	ofSideJobs
	ofVolumes
	ofSettings
	ofReleases
	ofCompose
	ofStorage
)

// draws are what a year draws from, each as often as its weight says. A draw returns steps, one in a line. If they have the word
// none, they are not possible now.
var draws = []struct {
	theme  theme
	weight int
	draw   func(dice) string
}{
	{always, 8, dice.service},
	{always, 10, dice.update},
	{always, 10, dice.move},
	{always, 6, dice.rollback},
	{always, 4, func(d dice) string { return "orch " + d.of("stop ", "stop ", "restart ") + d.anyJob() }},
	{always, 3, func(d dice) string { return "orch rm " + d.anyJob() + d.rarely(" --volumes") + d.rarely(" --dry-run") }},
	{always, 1, func(d dice) string { return "orch scale " + d.ownJob() + d.of("=0", "=1", "=2") }},
	{always, 6, func(d dice) string { return d.of(d.advice...) }},
	{always, 4, func(d dice) string { return "wait " + d.of("12s", "12s", "30s") }},
	{ofProjects, 14, dice.deploy},
	{ofProjects, 2, func(d dice) string { return "orch " + d.of("rm", "rm", "stop", "restart") + " -p shop" }},
	{ofProjects, 3, dice.rename},
	{ofReleases, 10, dice.release},
	{ofReleases, 6, func(d dice) string {
		return "orch rollback" + d.of("", "", " 1") + d.deployed() + d.of("", " --with-image db")
	}},
	{ofReleases, 2, func(d dice) string { return "orch update " + d.jobWith(hasSeveralTasks) + " --image next:1 --canary 1" }},
	{ofReleases, 12, func(d dice) string {
		return "orch " + d.of("promote ", "promote ", "rollback ") + d.jobWith(hasCanaries)
	}},
	{ofCompose, 12, dice.composeUp},
	{ofCompose, 16, dice.composeLifecycle},
	{ofCompose, 6, dice.composeOnFile},
	{ofStorage, 12, dice.storageUp},
	{ofStorage, 8, dice.regret},
	{ofStorage, 6, dice.tool},
	{ofStorage, 3, dice.teardown},
	{ofStorage, 3, dice.interruptedMigration},
	{ofStorage, 6, dice.imageWithVolume},
	{ofNodes, 7, func(d dice) string { return "orch node drain " + d.victim() + d.rarely(" -d") }},
	{ofNodes, 5, func(d dice) string { return "orch node " + d.of("resume ", "resume ", "cordon ") + d.of(d.up...) }},
	{ofNodes, 1, func(d dice) string { return d.spared() + ": orch leave" }},
	{ofNodes, 1, func(d dice) string { return "orch node rm " + d.of(d.down...) + " --yes" }},
	{ofOutages, 12, func(d dice) string { return d.of("crash ", "shutdown ", "kill ", "isolate ", "isolate ") + d.spared() }},
	{ofOutages, 24, func(d dice) string { return d.of("", "wait 90s\n", "wait 90s\n") + "boot " + d.away() }},
	{ofOutages, 8, dice.failover},
	{ofOutages, 4, dice.lostPrimary},
	{ofOutages, 2, dice.link},
	{ofOutages, 1, func(d dice) string { return "powercut " + d.of("1m", "20m") }},
	{ofDisks, 3, func(d dice) string { return "save " + d.victim() + "\nwait 20s" }},
	{ofDisks, 6, func(d dice) string { return "setback " + d.of(d.saved...) }},
	{ofDisks, 2, func(d dice) string { return "prune " + d.victim() + " " + d.of(volumeNames...) }},
	{ofSideJobs, 8, dice.sideJob},
	{ofSideJobs, 4, dice.oneOff},
	{ofSideJobs, 4, dice.globalReader},
	{ofVolumes, 2, func(d dice) string { return "orch volume create " + d.of(volumeNames...) + " --node " + d.of(d.up...) }},
	{ofVolumes, 4, func(d dice) string { return "orch volume restore " + d.copied() + " --as old" + d.rarely(" --at 20s") }},
	{ofVolumes, 2, func(d dice) string { return "orch volume rm " + d.of(volumeNames...) + d.of("", " --node "+d.victim()) }},
	{ofVolumes, 12, dice.takeBack},
	{ofVolumes, 1, func(d dice) string { return "orch volume verify " + d.copied() }},
	{ofSettings, 2, func(d dice) string {
		return "orch secret " + d.of("create", "set", "set") + " key\norch update " + d.anyJob() + " --secret key"
	}},
	{ofSettings, 2, func(d dice) string { return "orch " + d.of("secret rm key", "rebalance", "status --dismiss") }},
	{ofSettings, 1, func(d dice) string { return "orch node label " + d.victim() + d.of(" zone=a", " zone=b", " zone-") }},
}

const none = "<none>"

var (
	serviceNames = []string{"a", "b", "c"}
	volumeNames  = []string{"va", "vb", "vc"}
	settings     = []string{
		"-e K=1", "-l k=1", "--reserve-cpu 0.6", "-m 128m", "--stop-timeout 2s", "--start-timeout 30s", "--on-partition freeze",
		"--max-parallel 2", "--update-order stop-first", "--pull always", "--pack", "--spread-over zone", "--max-per-node 1",
		"--replicas 2",
	}
)

// drawAll draws the steps of a year, and does them.
func (y *year) drawAll() {
	themes := y.rand.Uint64() | 1<<always
	priorities := y.priorityDice()
	networks := y.networkDice()
	if y.seed%3 == 1 {
		y.storePasswords()
	}
	has := y.drawBeginning()
	for i := range uint64(*yearSteps) {
		y.drawAutoscaling(i)
		y.drawAddress(i)
		y.drawPool(i)
		y.drawGroup(i)
		d := y.dice(rand.New(rand.NewPCG(y.seed, 1+i))) // a step that goes another way changes no later draw
		steps := d.steps(themes)
		if y.seed%3 == 1 {
			steps = y.domainDice(i).withDomains(steps)
		}
		if priorities != nil {
			steps = dice{Rand: priorities}.withPriority(steps)
		}
		if y.hasGroups() {
			steps = withGroup(steps)
		}
		d.Rand = y.circumstanceRand(1 + i)
		y.play(d.under(has, steps))
		y.drawChoice(d)
		if y.seed%4 == 2 && i%5 == 4 {
			y.do("stall %s 3s", y.machines[int(i/5)%len(y.machines)])
		}
		if networks != nil && i%3 == 0 {
			y.play(y.dice(networks).networkStep())
		}
	}
	if networks != nil {
		y.play("reach\norch network isolate --yes\nreach")
	}
	if y.hasGroups() {
		y.checkGroups()
	}
	if priorities != nil {
		y.do("forecast %s", y.machines[priorities.IntN(len(y.machines))])
	}
	y.drawMistake()
}

func (y *year) dice(r *rand.Rand) dice {
	d := dice{Rand: r, view: y.viewOf(y.asked()), project: "shop"}
	d.database = []string{"db", "pg"}[y.seed/2%2]
	d.anonymous = y.seed%7 < 4
	for _, m := range y.those(func(m *machine) bool { return !m.gone }) {
		switch {
		case m.Agent == nil:
			d.down = append(d.down, m.Name)
		case m.isolated:
			d.cutOff = append(d.cutOff, m.Name)
		default:
			d.up = append(d.up, m.Name)
		}
		if m.saved != nil {
			d.saved = append(d.saved, m.Name)
		}
	}
	if _, err := os.Stat(filepath.Join(y.mountPoint(), "prod")); err == nil {
		d.project = "prod"
	}
	d.services = slices.Sorted(maps.Keys(releaseIn(filepath.Join(y.mountPoint(), d.project, "compose.yaml")).Services))
	for _, line := range y.advised(d.view) {
		for _, known := range y.data { // the name of the volume of a directory differs from run to run
			line = strings.Replace(line, " "+known.volume+" ", " "+strings.Replace(known.key, y.mountPoint(), "$SRV", 1)+" ", 1)
		}
		d.advice = append(d.advice, strings.Replace(line, "NODE", d.of(d.up...), 1))
	}
	return d
}

// advised returns the commands that the last command has named or, without any, those in the alerts and the list of volumes.
func (y *year) advised(v view) []string {
	if y.last != nil && command.MatchString(y.last.out.String()) {
		return command.FindAllString(y.last.out.String(), -1)
	}
	var texts []string
	alerts, _ := y.alerts()
	for _, a := range alerts {
		texts = append(texts, a.Command, a.Message)
	}
	for _, e := range v.volumes {
		texts = append(texts, e.Reason)
	}
	return command.FindAllString(strings.Join(texts, "\n"), -1)
}

// steps draws from the themes whose bits are set, until a draw is possible.
func (d dice) steps(themes uint64) string {
	var urn []func(dice) string
	for _, o := range draws {
		if themes&(1<<o.theme) != 0 {
			urn = append(urn, slices.Repeat([]func(dice) string{o.draw}, o.weight)...)
		}
	}
	if len(d.jobs) == 0 {
		urn = append(urn, slices.Repeat([]func(dice) string{dice.service}, len(urn))...)
	}
	for {
		steps := urn[d.IntN(len(urn))](d)
		if strings.HasPrefix(steps, "orch ") {
			steps = d.of(slices.Concat(d.up, d.cutOff, d.cutOff)...) + ": " + steps + d.rarely(" &")
		}
		if !strings.Contains(steps, none) {
			return steps
		}
	}
}

// of draws one of all, or none.
func (d dice) of(all ...string) string {
	if len(all) == 0 {
		return none
	}
	return all[d.IntN(len(all))]
}

// rarely draws text once in eight times, and else "".
func (d dice) rarely(text string) string {
	if d.IntN(8) == 0 {
		return text
	}
	return ""
}

func (d dice) jobWith(ok func(api.Job) bool) string {
	var names []string
	for _, j := range where(d.jobs, ok) {
		names = append(names, j.Name)
		if j.Status != nil && j.Status.State == api.JobUpdating { // an operator turns to what is not finished
			names = append(names, j.Name, j.Name, j.Name)
		}
	}
	return d.of(names...)
}

// anyJob draws a job, but no one-off command, whose name is random.
func (d dice) anyJob() string { return d.jobWith(func(j api.Job) bool { return !j.Attended }) }

// ownJob draws a service with named volumes that is of no project.
func (d dice) ownJob() string {
	return d.jobWith(func(j api.Job) bool { return slices.Contains(serviceNames, j.Name) })
}

// copied draws a volume that has a copy.
func (d dice) copied() string {
	return d.of(where(volumeNames, func(name string) bool { return len(d.copies(name)) > 0 })...)
}

// victim draws a machine in reach, and homes more often than others.
func (d dice) victim() string {
	names := slices.Clone(d.up)
	for _, e := range d.volumes {
		if e.Used && slices.Contains(d.up, e.NodeName) {
			names = append(names, e.NodeName, e.NodeName, e.NodeName)
		}
	}
	return d.of(names...)
}

// spared draws a victim if two machines are left without it.
func (d dice) spared() string {
	if len(d.up) < 3 {
		return none
	}
	return d.victim()
}

func (d dice) away() string { return d.of(slices.Concat(d.down, d.cutOff)...) }

// failover draws the loss of a home for longer than its lease, with a write to the job just before, or on that home meanwhile.
func (d dice) failover() string {
	name := d.copied()
	home := d.home(name)
	if len(d.up) < 3 || !slices.Contains(d.up, home) {
		return none
	}
	job := d.jobWith(func(j api.Job) bool { return j.Mounts(name) && serves(j) })
	holder := d.copies(name)[0].NodeName
	late := d.of("update "+job+" -d"+d.copyFlags(), "volume rm "+name+" --node "+holder)
	return d.of(
		fmt.Sprintf("%s: orch update %s --constraint node.hostname!=%s\ncrash %[1]s\nwait 75s", home, job, holder),
		fmt.Sprintf("isolate %s\n%[1]s: orch %s\nwait 75s\nboot %[1]s\norch move %[3]s.0 %[1]s", home, late, job),
	)
}

func (d dice) link() string {
	from := d.victim()
	return d.of("mend", "cut "+from+" "+d.of(where(d.up, func(name string) bool { return name != from })...))
}

// mounts draws one or two volumes, which begin with that one.
func (d dice) mounts(name string) string {
	flags := fmt.Sprintf(" -v %s:/%[1]s", name)
	others := slices.Clone(volumeNames)
	if d.home("old") != "" {
		others = append(others, "old", "old")
	}
	if other := d.of(others...); other != name {
		flags += fmt.Sprintf(" -v %s:/%[1]s%s", other, d.rarely(":ro"))
	}
	return flags
}

func (d dice) copyFlags() string {
	return " --copies " + d.of("1", "1", "2") + " --copy-every 10s --failover-after 1m" + d.rarely(" --max-pause 2s")
}

func (d dice) constraint() string {
	return " --constraint node.hostname" + d.of("==", "!=", "!=") + d.of(d.up...)
}

func (d dice) service() string {
	name := d.of(where(serviceNames, func(name string) bool { return d.job(name).Name == "" })...)
	own := fmt.Sprintf(" -v v%s:/v%[1]s", name)
	return "orch run --name " + name + d.of(own, own, d.mounts("v"+name)) + d.of("", d.copyFlags(), d.copyFlags()) +
		d.of("", " -p 5003:80") + d.rarely(d.constraint()) + d.rarely(" "+d.of(settings...)) +
		d.rarely(d.of(" -d", " --dry-run", " -v cache:/cache --scratch /cache")) + " " + name + ":1"
}

func (d dice) update() string {
	name := d.ownJob()
	return "orch update " + name + d.of(d.mounts("v"+name), d.mounts("v"+name), d.mounts(d.of(volumeNames...)),
		d.copyFlags(), d.copyFlags(), " --copies 0", " --image "+d.of(name+":2", "bad"),
		d.of(d.constraint(), " "+d.of(settings...))) + d.rarely(d.of(" -d", " -d", " --dry-run"))
}

func (d dice) rollback() string {
	return "orch rollback " + d.jobWith(func(j api.Job) bool { return j.Generation > 1 }) + d.of("", " 1") +
		d.rarely(d.of(" --dry-run", " --without-data"))
}

func (d dice) move() string {
	name := d.jobWith(func(j api.Job) bool { return hasStorage(j) && !j.Attended })
	targets := slices.Clone(d.up)
	for _, e := range d.volumes { // most can go wrong where a machine has something of the job
		if slices.Contains(e.Jobs, name) && slices.Contains(d.up, e.NodeName) {
			targets = append(targets, e.NodeName)
		}
	}
	to := " " + d.of(targets...)
	return "orch move " + name + ".0" + d.of(to, to, to, to, "") + d.rarely(d.of(" -d", " --without-data", " --dry-run"))
}

func (d dice) sideJob() string {
	const schedule = ` --schedule "* * * * *"`
	mounts := d.mounts(d.of(volumeNames...))
	return "orch run --name " + d.of(
		"each --type global -v local:/local each:1",
		"web --replicas 2 -p 5003:80 web:1",
		"files -v $SRV/files:/files"+d.of("", mounts)+" files:1",
		"shard --replicas 2 -v shard{{.Task.Slot}}:/shard"+d.of("", d.copyFlags())+" shard:1",
		"side --network container:"+d.ownJob()+d.of("", mounts)+" side:1",
		"fill --type batch --restart "+d.of("no", "on-failure:2 --max-attempts 2")+mounts+d.of("", " -d")+
			d.rarely(" --time-limit 8s")+" fill:1 sleep 15",
		"cron"+schedule+d.rarely(" --time-zone UTC --max-attempts 1")+mounts+d.of("", d.copyFlags())+" cron:1 sleep 5",
		"backup"+schedule+" -v "+d.copied()+"@copy:/in:ro backup:1 sleep 5",
	)
}

func (d dice) oneOff() string {
	return d.of(d.up...) + ": orch run" + d.rarely(" -d --name once") + " --like " + d.anyJob() + d.of(d.of("", " -- sleep 3"), " -- sleep 3", " -- sleep 170 &")
}

// deploy draws a Compose file and deploys it, always on m1: the same path on another machine is another directory.
func (d dice) deploy() string { return d.deployWith("", "") }

// release is deploy with hooks, and with a service that has no data, but files.
func (d dice) release() string {
	const migration = `, pre_start: [{command: sleep 2}]`
	const hooks = `, post_start: [{command: "true"}], pre_stop: [{command: "true"}]`
	proxy := fmt.Sprintf(`, proxy: {image: "%s", configs: [conf], depends_on: [db], deploy: {replicas: 2, update_config: {monitor: 2s}}%s}`,
		d.of("proxy:1", "proxy:1", "proxy:1", "proxy:2", "proxy:2", "bad"), d.of("", "", migration, hooks))
	if d.IntN(2) == 0 {
		proxy = strings.Replace(proxy, "configs: [conf]", `volumes: ["./conf:/conf:ro"]`, 1)
	}
	return "config " + d.project + d.of(" one", " two", " three", " four", " bad") + "\n" +
		d.deployWith(d.of("", "", migration, hooks), proxy) + d.of("", "", " --atomic", " --canary 1") + d.rarely(" &")
}

// deployed returns the flag that names the project, if that has jobs.
func (d dice) deployed() string {
	if d.jobWith(func(j api.Job) bool { return j.Project() == "shop" }) == none {
		return none
	}
	return " -p shop"
}

func hasSeveralTasks(j api.Job) bool { return j.Type == api.ServiceJob && j.Replicas > 1 }

func hasCanaries(j api.Job) bool { return j.Update.Canary > 0 }

// deployWith draws a deploy with further keys of the service db, and further services.
func (d dice) deployWith(keys, others string) string {
	return d.composeFile(keys, others) + "\nm1: orch deploy $SRV/" + d.project + "/compose.yaml -p shop" +
		d.of("", " --prune") + d.rarely(d.of(" --dry-run", " --without-data"))
}

// composeFile draws the step that writes a Compose file, with further keys of the service db, and further services. In these,
// $DATA stands for the volume or directory of db.
func (d dice) composeFile(keys, others string) string {
	const watched = "deploy: {" + quickly + "}"
	source := d.of("./data", "./data", "store")
	mounts := d.rarely(`, "logs:/logs"`)
	if d.anonymous && d.IntN(8) > 0 {
		mounts += `, "/anon"`
	}

	services := fmt.Sprintf(`db: {image: "%s:%s", `+watched+`, volumes: ["%s:/data"%s]%s}`, d.database, d.of("1", "1", "2"), source,
		mounts, d.of("", ", x-orch-copies: 0", ", x-orch-copies: 1", ", x-orch-copies: 1")+keys)
	services += d.of("", fmt.Sprintf(`, web: {image: "web:1", `+watched+`, volumes: ["%s:/data:ro"]}`, source))
	services += strings.ReplaceAll(others, "$DATA", source)
	file := "{services: {" + services + "}, volumes: {store: {}, logs: {}, uploads: {}}, configs: {conf: {file: ./conf}}}"
	return "compose " + d.project + " " + file
}

// rename moves the directory of the project while that has no jobs.
func (d dice) rename() string {
	used := slices.ContainsFunc(d.volumes, func(e api.VolumeCopy) bool { return strings.Contains(e.Name, "shop_data") })
	idle := d.jobWith(func(j api.Job) bool { return j.Project() == "shop" }) == none && d.away() == none
	if d.project != "shop" || !used || !idle {
		return none
	}
	return "rename shop prod"
}

// commandsLeftOut are the commands that no year draws, by the reason. A name with * stands for its subcommands too.
var commandsLeftOut = map[string]string{
	"only reads": "address, address ls, " +
		"check, completion*, events, explain, history, inspect, job*, jobs, logs, node, node inspect, node ls, nodes, " +
		"network, network ls, projects, ps, secret, secret ls, services, stats, version, volume, volume history, volume inspect, volume ls, wait, " +
		"compose, compose config, compose images, compose logs, compose ls, compose port, compose ps, compose stats, compose version, " +
		"compose wait",
	"only says that orch does not have it": "compose attach, compose commit, compose create, compose events, compose export, " +
		"compose pause, compose publish, compose push, compose top, compose unpause, compose volumes, compose watch",
	"changes only a file of the client":       "context*",
	"needs a real engine, and changes no job": "compose build, compose pull",
	"needs real processes, sockets or ssh": "start, join, systemd, install, upgrade, uninstall, ui, port-forward, cluster*, " +
		"reload, gateway, unfilter, attend, enclosed, warden, dial-stdio, lab*, scenario*, simulate",
	"needs a registry, an authority or a receiver": "image*, images*, login, logout, domain*, notify*",
	"changes who may ask, and no job or volume":    "token*, api-token*",
	"writes as the task itself does":               "exec, cp, compose exec, compose cp",
	"needs a node that was away for days":          "recover",
	"makes the writes of run and update":           "apply",
}

// drawnFields has, for fields of a job, the words of a step that set them.
var drawnFields = map[string]string{
	"Name": "--name", "Type": "--type", "Image": "--image", "Command": "sleep", "Env": "-e", "Replicas": "--replicas",
	"Resources": "--reserve-cpu", "Limits": "-m", "Labels": "-l", "Ports": "5003:80", "Restart": "--restart",
	"StopTimeout": "--stop-timeout", "StartTimeout": "--start-timeout", "FailoverAfter": "--failover-after",
	"OnPartition": "--on-partition", "MaxParallel": "--max-parallel", "Update": "--update-order", "Pull": "--pull",
	"Pack": "--pack", "Volumes": "-v", "Scratch": "--scratch", "Constraints": "--constraint", "SpreadOver": "--spread-over",
	"MaxPerNode": "--max-per-node", "Secrets": "--secret", "Schedule": "--schedule", "TimeZone": "--time-zone",
	"Copies": "--copies", "CopyEvery": "--copy-every", "MaxPause": "--max-pause", "Attended": "--like", "NetworkMode": "--network",
	"TimeLimit": "--time-limit", "PostStart": "post_start:", "PreStop": "pre_stop:", "Priority": "--priority", "Domains": "--domain",
	"Privileged": "--privileged", "MaxAttempts": "--max-attempts", "Autoscale": "--autoscale", "Apart": "--apart",
	"MaxRestarts": "on-failure:2",
}

// fieldsLeftOut are the fields of a job that no year draws, by the reason.
var fieldsLeftOut = map[string]string{
	"nodes set it": "ID, Generation, ETag, Template, CreatedAt, UpdatedAt, Coordinator, Status, RolledBack, Durability, Plan, " +
		"Warnings, Digest",
	"only a real engine acts on it": "HostNamespaces, Devices, CapAdd, User, WorkingDir, Entrypoint, Hostname, " +
		"ExtraHosts, Init, ReadOnly, Tmpfs, Ulimits, CapDrop, StopSignal, ShmSize, Sysctls, GroupAdd, StdinOpen, TTY, Logging, " +
		"PidsLimit, NewPrivileges, GPUs, ContainerLabels, Healthcheck, UnsetEnv, NoCopy, Propagation",
	"needs a real network":      "Aliases",
	"processes have no volumes": "Driver, Needs",
}

func leftOut(lists map[string]string, name string) bool {
	names := strings.Split(strings.Join(slices.Collect(maps.Values(lists)), ", "), ", ")
	return slices.Contains(names, name) || slices.Contains(names, strings.Fields(name)[0]+"*")
}

func TestEachFeatureIsDrawn(t *testing.T) {
	d := dice{Rand: rand.New(rand.NewPCG(1, 1)), up: []string{"m1", "m2", "m3"}, down: []string{"m4"}, services: []string{"app", "db"},
		jobs: []api.Job{{Name: "a", Generation: 2, Volumes: []api.Volume{api.NamedVolume("va", "")}}}}
	d.jobs[0].Update.Canary = 1
	d.volumes = []api.VolumeCopy{{Name: "va", Copy: true, Shows: &never}}
	verbs, words := map[string]bool{}, map[string]bool{}
	for range 20000 {
		steps := d.withPriority(d.steps(^uint64(0))) + "\n" + d.networkStep() + "\n" + d.address() + "\n" + runAutoscaled
		steps = d.under(circumstances{permissions: true}, withGroup(steps))
		for _, line := range strings.Split(steps, "orch ")[1:] {
			verbs[verbOf(strings.Fields(line))] = true
		}
		for word := range strings.FieldsSeq(d.withDomains(steps)) {
			words[word] = true
		}
	}
	for _, name := range commandNames {
		if listed := leftOut(commandsLeftOut, name); verbs[name] == listed {
			t.Errorf("orch %s: drawn %t, in commandsLeftOut %t, want one of these", name, verbs[name], listed)
		}
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[api.Job]()) {
		drawn, listed := words[drawnFields[f.Name]], leftOut(fieldsLeftOut, f.Name)
		if !f.Anonymous && drawn == listed {
			t.Errorf("the field %s: drawn %t, in fieldsLeftOut %t, want one of these", f.Name, drawn, listed)
		}
	}
}
