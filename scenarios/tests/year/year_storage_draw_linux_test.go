package year

import (
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// The draws of this file are about storage without a name, and about the commands that could lose sight of it.

// quickly shortens the time for which a deploy watches new tasks. Waiting costs the test most.
const quickly = "update_config: {monitor: 2s}"

// storageFile draws a Compose file with further keys of the service db, and with those of the services below whose bits are set.
func (d dice) storageFile(keys string, services uint64) string {
	var others string
	for i, service := range []func() string{d.cacheService, d.toolService, d.oneTimeService, d.servicesOfOneImage} {
		if services&(1<<i) != 0 {
			others += service()
		}
	}
	return d.composeFile(keys, others)
}

// cacheService draws a service whose only storage is an anonymous volume or a VOLUME.
func (d dice) cacheService() string {
	storage := fmt.Sprintf(`image: "redis:%s"`, d.of("1", "1", "2"))
	if d.anonymous {
		storage = `image: "kv:1", volumes: ["/anon"]`
	}
	return fmt.Sprintf(`, kv: {%s, environment: {K: "%d"}, deploy: {replicas: %s, %s}}`, storage, d.IntN(3), d.of("1", "1", "2"), quickly)
}

// toolService draws a service of a profile that has the mounts of db.
func (d dice) toolService() string {
	return fmt.Sprintf(`, backup: {image: "backup:1", volumes_from: ["%s"], profiles: [tools], deploy: {%s}}`, d.of("db", "db:ro"), quickly)
}

// oneTimeService draws a service that overwrites the data of db, and exits.
func (d dice) oneTimeService() string {
	once := d.of(`restart: "no"`, "restart: on-failure", "deploy: {mode: replicated-job}")
	return `, import: {image: "import:1", command: import 2, volumes: ["$DATA:/data"], ` + once + "}"
}

// servicesOfOneImage draws two services with the same image, of which one has data.
func (d dice) servicesOfOneImage() string {
	const both = `, api: {image: "site:%s", volumes: ["uploads:/uploads"], deploy: {%s}}, worker: {image: "site:%[1]s", deploy: {%[2]s}}`
	return fmt.Sprintf(both, d.of("1", "2"), quickly)
}

// shopFile returns the flags with which orch compose reads the file that a draw has just written.
func (d dice) shopFile() string {
	return " --file $SRV/" + d.project + "/compose.yaml --project-name shop"
}

// storageUp draws a Compose file, and brings it up.
func (d dice) storageUp() string { return d.upWith(d.Uint64()) }

// upWith is storageUp for a choice of services, see storageFile.
func (d dice) upWith(services uint64) string {
	return d.storageFile(d.rarely(", pre_start: [{command: sleep 2}]"), services) + "\nm1: orch compose up -d" + d.shopFile() +
		d.of("", "", " --profile tools") + d.of("", " --remove-orphans", " --remove-orphans")
}

// regret draws two releases that differ in one service at most, and a rollback of the project.
func (d dice) regret() string {
	services := d.Uint64()
	return d.upWith(services) + "\n" + d.upWith(services^(1<<d.IntN(5))) +
		"\norch rollback -p shop" + d.rarely(" --with-image "+d.of("db", "api", "kv"))
}

// tool draws a one-off command with the mounts of db, or with a volume that is not the project's.
func (d dice) tool() string {
	foreign := "m1: orch compose run -d --name dump -v backups:/backups" + d.withFile() + " db sleep 3"
	if slices.Contains(d.services, "backup") && d.IntN(3) > 0 {
		return "m1: orch compose run --rm" + d.withFile() + " backup sleep 3"
	}
	return d.of("", "m1: orch volume create backups\n") + foreign + d.of("", "\norch compose down --volumes --remove-orphans"+d.withFile())
}

// teardown draws the removal of the project, followed by the removal of its volumes or by its return.
func (d dice) teardown() string {
	if d.deployed() == none {
		return none
	}
	return "m1: orch compose down" + d.withFileOrName() + "\nm1: orch compose " +
		d.of("down --volumes --project-name shop", "down --volumes"+d.withFile(), "up -d"+d.withFile())
}

// interruptedMigration draws Ctrl-C during a step of pre_start, and a command that would start its service.
func (d dice) interruptedMigration() string {
	if !serves(d.job("shop-db")) {
		return none
	}
	file := d.composeFile(", pre_start: [{command: sleep 15}]", "")
	return file + "\nm1: orch compose up db -d --force-recreate" + d.shopFile() + " &\nwait 3s\ninterrupt\n" +
		"orch " + d.of("compose start"+d.shopFile(), "compose restart db"+d.shopFile(), "restart shop-db")
}

// imageWithVolume draws a command about a job outside the project whose image has a VOLUME.
func (d dice) imageWithVolume() string {
	if d.job("store").Name == "" {
		return "orch run --name store" +
			d.of(" redis:1", " "+databaseImage+":1", " --replicas 2 redis:1", " -v vs:/data"+d.of("", d.copyFlags())+" pg:1")
	}
	return "orch " + d.of("update store -e K="+d.of("1", "2"), "update store"+d.constraint(), "restart store", "move store.0 "+d.of(d.up...))
}

// globalReader draws a job that reads a volume with copies on each node, as a log shipper does, and mostly its removal.
func (d dice) globalReader() string {
	return "orch run --name ship --type global -v " + d.copied() + ":/in:ro --timeout 10s ship:1" +
		d.of("", "\nwait 12s\norch rm ship", "\nwait 12s\norch rm ship")
}

// lostPrimary draws a failover, after which the operator removes the volume of the former primary while that is still away.
func (d dice) lostPrimary() string {
	name := d.copied()
	home := d.home(name)
	used := slices.ContainsFunc(d.jobs, func(j api.Job) bool { return j.Mounts(name) && serves(j) })
	if len(d.up) < 3 || !slices.Contains(d.up, home) || !used {
		return none
	}
	return strings.Join([]string{
		d.of("crash ", "isolate ") + home, "wait 80s", "orch volume rm " + name + " --node " + home, "boot " + home,
	}, "\n")
}
