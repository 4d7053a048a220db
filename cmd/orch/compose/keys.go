package compose

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// verdict says what orch does with a key of a Compose file.
type verdict int

const (
	isHonoured verdict = iota // orch does what the key says
	isNeedless                // leaving the key out changes nothing
	isIgnored                 // the project runs without the key, and the user is warned
	isRefused                 // the project would not work without the key, so it is not deployed
)

// key is a row of the table of keys: a key that Compose files can have. One that is not honoured stands for all keys below it.
type key struct {
	path    string // without the names that users give, such as that of a service: "services.ports.mode"
	verdict verdict
	note    string     // for users: what orch does with the key, or what to do instead
	set     func(part) // see [key.sets]
	fields  []string   // see [key.becomes]
	selinux bool       // see [key.ifSELinux]

	places func(*Project) [][]string // see [key.onlyAt]
}

func honoured(path, note string) key { return key{path: path, verdict: isHonoured, note: note} }
func needless(path, note string) key { return key{path: path, verdict: isNeedless, note: note} }
func ignored(path, note string) key  { return key{path: path, verdict: isIgnored, note: note} }
func refused(path, note string) key  { return key{path: path, verdict: isRefused, note: note} }

// sets gives a key of a service its setter, which copies the value from the service to its job. Setters run in the order of the
// table, and also for a service that lacks the key. Keys that depend on each other, such as those of ports or of mounts, have no
// setter: [maker.service] reads them in a fixed order.
func (k key) sets(set func(p part)) key {
	k.set = set
	return k
}

// becomes names the fields of a job that a key of a service fills, as JSON pointers without "#/". With them, an error about such a
// field shows the line of the key. A key that has the name of its field needs none. If a service has several keys for one field,
// the error shows the one that is last in the table.
func (k key) becomes(fields ...string) key {
	k.fields = fields
	return k
}

// ifSELinux marks an ignored key whose warning matters only on a machine that enforces SELinux.
func (k key) ifSELinux() key {
	k.selinux = true
	return k
}

// onlyAt marks an ignored key that needs a warning only for some values. Places returns the paths of those.
func (k key) onlyAt(places func(*Project) [][]string) key {
	k.places = places
	return k
}

// keys has a row for every key that a Compose file can have. A test writes the page for users from it, in this order.
var keys = []key{
	honoured("name", ""),
	honoured("x-orch-node-directory",
		"`NODE:DIR`, such as `n1:/srv/shop`: the node and the directory there that stand for the project's directory in mounts such as `./data:/data`"),
	refused("models", "orch runs no models"),
	honoured("jobs", "with the keys of a service. A run that fails is not repeated. See [hooks and jobs](hooks.md#jobs)"),
	honoured("jobs.triggers.manual", "`orch run --like JOB` runs it"),
	honoured("jobs.triggers.schedule", "each schedule becomes a job of its own"),
	honoured("jobs.triggers.schedule.cron", ""),
	honoured("jobs.triggers.schedule.timezone", "without it, UTC"),
	honoured("jobs.triggers.schedule.concurrency", "`forbid`; `queue` is ignored"),
	honoured("jobs.triggers.schedule.missed_fires", "`one`; `skip` is ignored"),

	honoured("services", ""),
	needless("services.name", ""),
	honoured("services.image", ""),
	honoured("services.command", "").sets(func(p part) { p.job.Command = append([]string{}, p.Command...) }),
	honoured("services.entrypoint", "").sets(part.entrypoint),
	honoured("services.environment", "").becomes("env"),
	honoured("services.env_file", "read on the machine where you run `orch deploy`"),
	honoured("services.env_file.path", ""),
	honoured("services.env_file.required", ""),
	honoured("services.env_file.format", ""),
	honoured("services.extends", ""),
	honoured("services.extends.file", ""),
	honoured("services.extends.service", ""),
	honoured("services.profiles", "`--profile`, or COMPOSE_PROFILES"),
	honoured("services.scale", "").becomes("replicas"),
	honoured("services.restart", "without it, a service starts again only after a failure"),
	honoured("services.depends_on", "while `orch deploy` runs. When a machine fails, its tasks start again in any order"),
	honoured("services.depends_on.condition", ""),
	honoured("services.depends_on.required", ""),
	ignored("services.depends_on.restart", "the service goes on when the other one is updated or restarted: use `orch restart`").
		onlyAt((*Project).restartDependencies),

	honoured("services.ports", "open on every machine, and lead to a task that is ready"),
	honoured("services.ports.target", ""),
	honoured("services.ports.published", "without it, the port outside has the same number as the one inside, not a random one"),
	honoured("services.ports.protocol", "a UDP port is open only on the machine of the task. Other services reach it on any machine"),
	honoured("services.ports.host_ip", "`127.0.0.1` is open on every machine, and another address only on the machine of the task"),
	honoured("services.ports.mode", "`host` opens the port only on the machine of the task"),
	needless("services.ports.name", "it only describes the port"),
	needless("services.ports.app_protocol", "it only describes the port"),
	honoured("services.expose", "services reach the UDP ports that are named here or in ports, such as `8125/udp`, and all TCP ports"),
	honoured("services.networks",
		"services on a network reach each other by short names, also those of other projects. In an [isolated](networking.md#isolation) cluster they reach no others").
		sets(part.networks),
	honoured("services.networks.aliases", ""),
	ignored("services.networks.priority", "orch has one network for all"),
	ignored("services.networks.gw_priority", "orch has one network for all"),
	ignored("services.networks.use_service_name_alias", "the name of a service always leads to it").onlyAt((*Project).hiddenNames),
	ignored("services.networks.driver_opts", "orch has one network for all"),
	ignored("services.networks.interface_name", "orch has one network for all"),
	ignored("services.networks.ipv4_address", "a task gets its address from its machine: use the name of the service"),
	ignored("services.networks.ipv6_address", "a task gets its address from its machine: use the name of the service"),
	ignored("services.networks.link_local_ips", "a task gets its address from its machine: use the name of the service"),
	ignored("services.networks.mac_address", "a task gets its address from its machine"),
	honoured("services.network_mode",
		"`host`, `none`, `bridge`, `service:` and `container:`. A service in the network of another one runs on the same machine, and starts again when that one does"),
	honoured("services.links", "gives services other names, and sets the order in which they start"),
	refused("services.external_links", "write the name of the service with its project, as in db.shop, where the program connects"),
	refused("services.net", "write network_mode"),
	honoured("services.hostname",
		"also a name by which services reach this one. One with a dot counts only if the machine's DNS servers do not know it").
		sets(part.hostname),
	ignored("services.domainname", "the host name of a task has no domain"),
	honoured("services.container_name", "another name by which services reach this one. The containers themselves are named by orch").
		sets(func(p part) { p.job.Aliases = p.aliases() }),
	honoured("services.extra_hosts", "").sets(part.extraHosts),
	ignored("services.dns", "tasks use the DNS servers of their machine"),
	ignored("services.dns_opt", "tasks use the DNS servers of their machine"),
	ignored("services.dns_search", "tasks use the DNS servers of their machine"),
	ignored("services.mac_address", "a task gets its address from its machine"),

	honoured("services.volumes", "a task runs only where its data is").becomes("copies", "scratch"),
	honoured("services.volumes.type", "`volume`, `bind` and `tmpfs`; others are refused"),
	honoured("services.volumes.source",
		"files are copied to all machines, and so are relative directories that are mounted read-only, up to 1 GiB each. If one has private files, such as keys, they are copied as secrets, up to 16 of them. Other directories keep the service on this machine. So does a file that tasks can change, if it looks like data: it is empty, is not text, has more than 500 KiB, or only its owner can read it"),
	honoured("services.volumes.target", ""),
	honoured("services.volumes.read_only", ""),
	needless("services.volumes.consistency", "Docker on Linux ignores it too"),
	honoured("services.volumes.bind", ""),
	honoured("services.volumes.bind.create_host_path", "`orch deploy` makes the directory"),
	ignored("services.volumes.bind.propagation", "tasks do not see what is mounted there later"),
	ignored("services.volumes.bind.recursive", "tasks also see what is mounted below the directory"),
	ignored("services.volumes.bind.selinux", "orch changes no SELinux labels: use chcon on the machine").ifSELinux(),
	honoured("services.volumes.volume", ""),
	ignored("services.volumes.volume.labels", "volumes get no labels"),
	ignored("services.volumes.volume.nocopy", "a new volume begins with what the image has there"),
	refused("services.volumes.volume.subpath", "mount the whole volume"),
	honoured("services.volumes.tmpfs", ""),
	honoured("services.volumes.tmpfs.size", ""),
	honoured("services.volumes.tmpfs.mode", ""),
	refused("services.volumes.image", "images cannot be mounted"),
	honoured("services.volumes_from", "runs on the node of that service's first task; `container:` is refused"),
	refused("services.volume_driver", "write the driver below volumes"),
	honoured("services.tmpfs", "").sets(func(p part) { p.job.Tmpfs = append(p.job.Tmpfs, p.Tmpfs...) }),
	honoured("services.x-orch-copies",
		"on how many other machines copies of its volumes are kept, up to a minute old, in case its machine is lost. With this key, also if that is 0, the service can move with the directories that it mounts"),
	honoured("services.x-orch-copy-every", "how often the copies are brought up to date; `1m` by default. It needs x-orch-copies").
		becomes("copy_every"),
	honoured("services.x-orch-max-pause", "how long the tasks may stand still for each copy; `1s` by default. It needs x-orch-copies").
		becomes("max_pause"),
	honoured("services.x-orch-failover-after",
		"how long to wait for a machine that is out of reach before its tasks are replaced; `0s` by default, or `2m` with copies").
		becomes("failover_after").sets(func(p part) { p.duration("x-orch-failover-after", &p.job.FailoverAfter) }),
	honoured("services.x-orch-start-timeout", "how long a task may take to start before it counts as failed; `5m` by default").
		becomes("start_timeout").sets(func(p part) { p.duration("x-orch-start-timeout", &p.job.StartTimeout) }),
	honoured("services.x-orch-pack", "`true` fills one machine after the other instead of spreading the tasks").sets(part.pack),
	honoured("services.x-orch-domains",
		"names that every machine serves by HTTPS, with the port of the container, such as `[shop.example.org:8080]`, or mappings with `name` and options such as a login. See [domains](domains.md)").
		becomes("domains").sets(part.domains),
	honoured("services.x-orch-on-partition",
		"`freeze`: while the machine of a task is out of reach, no other one starts the task. For a database on a volume of the network, since two on the same files destroy them").
		becomes("on_partition").sets(part.onPartition),
	honoured("services.x-orch-proxy-protocol",
		"ports of the container whose clients it learns by the PROXY protocol, such as `[25]`. See [networking](networking.md#the-address-of-the-client)"),
	honoured("services.x-orch-scratch",
		"paths in the container whose data may be lost, such as caches. They do not keep the service on one machine").becomes("scratch"),
	honoured("services.x-orch-schedule",
		"when the service runs, as in a crontab: `0 3 * * *`. It is not started otherwise. `orch run --help` says more").
		becomes("schedule"),
	honoured("services.x-orch-time-zone", "the time zone of the schedule, such as `Europe/Berlin`. Without it, that is UTC").
		becomes("time_zone"),
	honoured("services.x-orch-priority", "who runs when room is short: tasks with a lower number are stopped for these; 0 by default").
		becomes("priority").sets(part.priority),
	honoured("services.x-orch-time-limit", "how long a task of a batch job or a schedule may run before it has failed, such as `30m`").
		becomes("time_limit").sets(func(p part) { p.duration("x-orch-time-limit", &p.job.TimeLimit) }),
	honoured("services.x-orch-canary", "how many tasks an update replaces before it waits. See [canaries](updates.md#canaries)").
		sets(part.canary),
	honoured("services.configs", "").becomes("secrets"),
	honoured("services.configs.source", ""),
	honoured("services.configs.target", ""),
	honoured("services.configs.uid", ""),
	honoured("services.configs.gid", ""),
	honoured("services.configs.mode", ""),
	honoured("services.secrets", "").becomes("secrets"),
	honoured("services.secrets.source", ""),
	honoured("services.secrets.target", ""),
	honoured("services.secrets.uid", ""),
	honoured("services.secrets.gid", ""),
	honoured("services.secrets.mode", ""),

	honoured("services.build",
		"on the machine where you run `orch deploy`, which hands the image to the others. It builds again only after a change of the files or options, unless `--build` is given. If there is no Dockerfile, or with `--no-build`, the image is used as it is"),
	honoured("services.build.context", ""),
	honoured("services.build.dockerfile", ""),
	honoured("services.build.dockerfile_inline", ""),
	honoured("services.build.args", ""),
	honoured("services.build.target", ""),
	honoured("services.build.labels", ""),
	honoured("services.build.tags", ""),
	honoured("services.build.no_cache", ""),
	honoured("services.build.pull", ""),
	honoured("services.build.network", ""),
	honoured("services.build.extra_hosts", ""),
	honoured("services.build.shm_size", ""),
	ignored("services.build.cache_from", "a build uses only the cache of its engine"),
	ignored("services.build.cache_to", "a build exports no cache"),
	honoured("services.build.no_cache_filter", "Docker needs its plugin buildx for this"),
	ignored("services.build.provenance", "the image gets none"),
	ignored("services.build.sbom", "the image gets none"),
	honoured("services.build.ulimits", ""),
	honoured("services.build.ulimits.single", ""),
	honoured("services.build.ulimits.soft", ""),
	honoured("services.build.ulimits.hard", ""),
	ignored("services.build.platforms", "the image is for `platform`, or else for the node that answers"),
	honoured("services.build.additional_contexts", "Docker needs its plugin buildx for this"),
	honoured("services.build.entitlements", "Docker needs its plugin buildx for this"),
	refused("services.build.isolation", "orch runs Linux containers"),
	refused("services.build.privileged", "build the image yourself, and name it as image"),
	honoured("services.build.secrets", "from a file or an environment variable. Docker needs its plugin buildx for this"),
	honoured("services.build.secrets.source", ""),
	honoured("services.build.secrets.target", ""),
	ignored("services.build.secrets.uid", "set it in the Dockerfile"),
	ignored("services.build.secrets.gid", "set it in the Dockerfile"),
	ignored("services.build.secrets.mode", "set it in the Dockerfile"),
	honoured("services.build.ssh", "Docker needs its plugin buildx for this"),
	honoured("services.build.ssh.id", ""),
	honoured("services.build.ssh.path", ""),
	refused("services.dockerfile", "write it below build"),
	honoured("services.platform", "the service runs only on machines of that kind").becomes("constraints").sets(part.platform),
	honoured("services.pull_policy", "`daily`, `weekly` and `every_` ask the registry at each start").becomes("pull"),
	ignored("services.pull_refresh_after", "use pull_policy"),
	honoured("services.healthcheck", "").sets(part.healthcheck),
	honoured("services.healthcheck.test", ""),
	honoured("services.healthcheck.interval", ""),
	honoured("services.healthcheck.timeout", ""),
	honoured("services.healthcheck.retries", ""),
	honoured("services.healthcheck.start_period", ""),
	honoured("services.healthcheck.disable", ""),
	ignored("services.healthcheck.start_interval", "interval applies from the start"),
	honoured("services.x-orch-health-http",
		"a port and path that the machine asks for with a GET, such as `:8080/ready`, in place of healthcheck.test. A status from 200 to 399 passes").
		becomes("healthcheck/http").sets(func(p part) { p.probe("x-orch-health-http", &p.job.Healthcheck.HTTP) }),
	honoured("services.x-orch-health-tcp", "a port to which the machine connects, such as `:5432`, in place of healthcheck.test").
		becomes("healthcheck/tcp").sets(func(p part) { p.probe("x-orch-health-tcp", &p.job.Healthcheck.TCP) }),
	honoured("services.stop_signal", "").sets(func(p part) { p.job.StopSignal = p.StopSignal }),
	honoured("services.stop_grace_period", "").becomes("stop_timeout").sets(part.stopGracePeriod),
	honoured("services.pre_start",
		"with the keys of a service. It runs once, before a deploy replaces the tasks. See [hooks and jobs](hooks.md#pre_start)"),
	honoured("services.pre_start.per_replica", "once for each replica that the file asks for, with the volumes of that replica"),
	honoured("services.post_start", "after each start of a task. If it fails, so does the task").
		sets(func(p part) { p.job.PostStart = p.hooks(p.PostStart) }),
	honoured("services.post_start.command", ""),
	honoured("services.post_start.user", ""),
	honoured("services.post_start.working_dir", ""),
	honoured("services.post_start.environment", ""),
	honoured("services.post_start.privileged", "a machine has to allow it: `orch start --allow`"),
	honoured("services.pre_stop", "if it fails, or takes longer than stop_grace_period, the task is stopped all the same").
		sets(func(p part) { p.job.PreStop = p.hooks(p.PreStop) }),
	honoured("services.pre_stop.command", ""),
	honoured("services.pre_stop.user", ""),
	honoured("services.pre_stop.working_dir", ""),
	honoured("services.pre_stop.environment", ""),
	honoured("services.pre_stop.privileged", "a machine has to allow it: `orch start --allow`"),

	honoured("services.user", "").sets(func(p part) { p.job.User = p.User }),
	honoured("services.group_add", "").sets(func(p part) { p.job.GroupAdd = p.GroupAdd }),
	honoured("services.working_dir", "").sets(func(p part) { p.job.WorkingDir = p.WorkingDir }),
	honoured("services.init", "").sets(func(p part) { p.job.Init = p.Init != nil && *p.Init }),
	honoured("services.read_only", "").sets(func(p part) { p.job.ReadOnly = p.ReadOnly }),
	honoured("services.stdin_open", "").sets(func(p part) { p.job.StdinOpen = p.StdinOpen || p.Tty }),
	honoured("services.tty", "nobody sees the terminal: `orch logs` has what the program prints. `orch exec -it` opens one for you").
		sets(func(p part) { p.job.TTY = p.Tty }),
	ignored("services.umask", "set it in the entrypoint"),
	honoured("services.ulimits", "").sets(part.ulimits),
	honoured("services.ulimits.single", ""),
	honoured("services.ulimits.soft", ""),
	honoured("services.ulimits.hard", ""),
	honoured("services.sysctls", "").sets(func(p part) { p.job.Sysctls = p.Sysctls }),
	honoured("services.shm_size", "").sets(func(p part) { p.job.ShmSize = api.Bytes(p.ShmSize) }),
	honoured("services.cap_add", "a machine has to allow most of them: `orch start --allow`").
		sets(func(p part) { p.job.CapAdd = p.CapAdd }),
	honoured("services.cap_drop", "").sets(func(p part) { p.job.CapDrop = p.CapDrop }),
	honoured("services.security_opt", "`no-new-privileges:false` lets programs such as `sudo` gain rights; others are ignored"),
	honoured("services.privileged", "a machine has to allow it: `orch start --allow`").
		sets(func(p part) { p.job.Privileged = p.Privileged }),
	honoured("services.devices", "a machine has to allow it: `orch start --allow`"),
	honoured("services.devices.source", ""),
	honoured("services.devices.target", ""),
	honoured("services.devices.permissions", ""),
	refused("services.device_cgroup_rules", "name the devices below devices"),
	honoured("services.gpus",
		"the service runs only on machines with so many GPUs. As with Docker, several services can use the same one"),
	honoured("services.gpus.count", ""),
	honoured("services.gpus.device_ids", ""),
	honoured("services.gpus.driver", ""),
	honoured("services.gpus.capabilities", ""),
	honoured("services.gpus.options", ""),
	honoured("services.pid", "`host`; others are refused"),
	honoured("services.ipc", "`host`, `private` and `shareable`; others are refused"),
	ignored("services.uts", "a task has its own host name"),
	ignored("services.userns_mode", "the engine of each machine decides that"),
	refused("services.cgroup", "the engine of each machine decides that"),
	ignored("services.cgroup_parent", "the engine of each machine decides that"),
	honoured("services.runtime", "`nvidia` gives the service GPUs, as gpus does; others are refused"),
	refused("services.isolation", "orch runs Linux containers"),
	refused("services.credential_spec", "orch runs Linux containers"),
	ignored("services.storage_opt", "the engine of each machine decides how large containers can be"),
	refused("services.use_api_socket", "mount /var/run/docker.sock, which a machine has to allow"),
	refused("services.provider", "orch starts only containers"),
	refused("services.models", "orch runs no models"),

	honoured("services.labels", "the containers get them, for programs such as Traefik that ask the Docker engine of their machine").
		becomes("container_labels").sets(func(p part) { p.job.ContainerLabels = p.Labels }),
	honoured("services.label_file", ""),
	ignored("services.annotations", "containers get labels only"),
	honoured("services.logging", "").sets(part.logging),
	honoured("services.logging.driver", "`json-file`, `local` and `none`. Set others in the daemon.json of each machine"),
	honoured("services.logging.options", ""),
	refused("services.log_driver", "write logging"),
	refused("services.log_opt", "write logging"),
	needless("services.attach", "`orch deploy` follows no logs, like `docker compose up --detach`"),
	needless("services.develop", "only `docker compose watch` reads it"),

	honoured("services.cpus", "").becomes("limits/cpus"),
	honoured("services.mem_limit", "").becomes("limits/memory"),
	honoured("services.mem_reservation", "").becomes("resources/memory"),
	ignored("services.memswap_limit", "a task with a memory limit uses no swap"),
	ignored("services.mem_swappiness", "a task with a memory limit uses no swap"),
	honoured("services.pids_limit", "without it, a container can have 16,384 processes and threads").
		sets(func(p part) { p.job.PidsLimit = p.PidsLimit }),
	ignored("services.blkio_config", "only cpus and memory are limited"),
	ignored("services.cpu_count", "use cpus"),
	ignored("services.cpu_percent", "use cpus"),
	ignored("services.cpu_period", "use cpus"),
	ignored("services.cpu_quota", "use cpus"),
	ignored("services.cpu_rt_period", "use cpus"),
	ignored("services.cpu_rt_runtime", "use cpus"),
	ignored("services.cpu_shares", "use cpus"),
	ignored("services.cpuset", "use cpus"),
	ignored("services.oom_kill_disable", "a task that uses more memory than its limit is killed"),
	ignored("services.oom_score_adj", "a machine that runs out of memory kills tasks before the agent"),

	honoured("services.deploy", ""),
	honoured("services.deploy.mode", "`replicated`, `global` and `replicated-job`; `global-job` is refused"),
	honoured("services.deploy.replicas", "").becomes("replicas"),
	honoured("services.deploy.labels", "labels of the job, for `orch jobs -f label=`"),
	honoured("services.deploy.endpoint_mode", "`vip`: each service has one address. `dnsrr` is ignored"),
	honoured("services.deploy.resources", ""),
	honoured("services.deploy.resources.limits", ""),
	honoured("services.deploy.resources.limits.cpus", "").becomes("limits/cpus"),
	honoured("services.deploy.resources.limits.memory", "").becomes("limits/memory"),
	honoured("services.deploy.resources.limits.pids", ""),
	refused("services.deploy.resources.limits.devices", "write GPUs below reservations"),
	refused("services.deploy.resources.limits.generic_resources", "label the machines, and write a constraint"),
	honoured("services.deploy.resources.reservations", ""),
	honoured("services.deploy.resources.reservations.cpus", "").becomes("resources/cpus"),
	honoured("services.deploy.resources.reservations.memory", "").becomes("resources/memory"),
	ignored("services.deploy.resources.reservations.pids", "only cpus and memory are reserved"),
	honoured("services.deploy.resources.reservations.devices", "GPUs, as with gpus"),
	honoured("services.deploy.resources.reservations.devices.count", ""),
	honoured("services.deploy.resources.reservations.devices.device_ids", ""),
	honoured("services.deploy.resources.reservations.devices.driver", ""),
	honoured("services.deploy.resources.reservations.devices.capabilities", ""),
	honoured("services.deploy.resources.reservations.devices.options", ""),
	refused("services.deploy.resources.reservations.generic_resources", "label the machines, and write a constraint"),
	honoured("services.deploy.placement", ""),
	honoured("services.deploy.placement.constraints", "node.role is ignored, since orch has no managers").becomes("constraints"),
	honoured("services.deploy.placement.preferences", "").becomes("spread_over"),
	honoured("services.deploy.placement.preferences.spread", "only the first one, and only over a label of the machines"),
	honoured("services.deploy.placement.max_replicas_per_node", "").becomes("max_per_node"),
	honoured("services.deploy.restart_policy", ""),
	honoured("services.deploy.restart_policy.condition", ""),
	honoured("services.deploy.restart_policy.max_attempts", "after that, the task starts on another machine").
		becomes("restart/attempts"),
	ignored("services.deploy.restart_policy.delay", "orch waits longer after each failure"),
	ignored("services.deploy.restart_policy.window", "a task counts as good when it has run for ten seconds"),
	honoured("services.deploy.update_config", "").becomes("update").sets(part.updates),
	honoured("services.deploy.update_config.parallelism", ""),
	honoured("services.deploy.update_config.monitor", ""),
	honoured("services.deploy.update_config.failure_action", "`rollback` unless the file says something else"),
	honoured("services.deploy.update_config.max_failure_ratio", ""),
	honoured("services.deploy.update_config.order",
		"`start-first` unless the file says something else, both would write to the same data, or the service uses the network of another one or, on the same machine, that of the machine"),
	ignored("services.deploy.update_config.delay", "the next task is replaced when the new one has run for as long as monitor says"),
	ignored("services.deploy.rollback_config", "a rollback works like an update: set update_config"),

	honoured("networks", ""),
	honoured("networks.name", "services on networks of the same name reach each other by short names, also those of other projects"),
	honoured("networks.driver", "`bridge` and `overlay`; others are refused if a service uses them"),
	honoured("networks.external", "the name does not get the project as a prefix, so projects can share the network. "+
		"It need not exist in Docker. `host` and `none` set the network mode"),
	ignored("networks.attachable", "Docker gets no network of this name: other containers reach a service by its published ports"),
	ignored("networks.labels", "orch has one network for all"),
	ignored("networks.enable_ipv4", "tasks always have IPv4").onlyAt((*Project).networksWithoutIPv4),
	honoured("networks.internal", "in an [isolated](networking.md#isolation) cluster, a service with only such networks has no egress"),
	ignored("networks.driver_opts", "orch has one network for all"),
	ignored("networks.enable_ipv6", "tasks have IPv6 if the engine of their machine has it: set ipv6 in its daemon.json"),
	ignored("networks.ipam", "a task gets its address from its machine: use the name of the service"),

	honoured("volumes", "named PROJECT_VOLUME, as with docker compose, and made on the machine where a task first needs it"),
	honoured("volumes.name", ""),
	honoured("volumes.driver", ""),
	honoured("volumes.driver_opts", ""),
	honoured("volumes.external", "orch makes it if there is none, and `orch rm --volumes` keeps it"),
	honoured("volumes.x-orch-data",
		"`network` if every machine finds the data of the volume, or `node` if only the one that made it does. Without it, orch goes by the driver and its options: NFS, sshfs or rclone are on the network, and local-persist is not"),
	honoured("volumes.x-orch-copies",
		"on how many other machines copies are kept, up to a minute old, in case the machine with the volume is lost. All volumes of a service have as many as the one with most"),
	ignored("volumes.labels", "volumes get no labels"),

	honoured("secrets", ""),
	honoured("secrets.name", ""),
	honoured("secrets.file", ""),
	honoured("secrets.environment", ""),
	honoured("secrets.content", ""),
	honoured("secrets.external", ""),
	ignored("secrets.labels", "secrets get no labels"),
	refused("secrets.driver", "the cluster keeps secrets itself"),
	refused("secrets.driver_opts", "the cluster keeps secrets itself"),
	refused("secrets.template_driver", "the value is used as it is"),
	honoured("configs", ""),
	honoured("configs.name", ""),
	honoured("configs.file", ""),
	honoured("configs.environment", ""),
	honoured("configs.content", ""),
	honoured("configs.external", ""),
	ignored("configs.labels", "configs get no labels"),
	refused("configs.driver", "the cluster keeps configs itself"),
	refused("configs.driver_opts", "the cluster keeps configs itself"),
	refused("configs.template_driver", "the value is used as it is"),
}

// lookUp returns the row of keys whose path is kind, and whether there is one. An extension (x-…) without a row is needless, as
// Compose has it. One that looks like ours gets a warning, unless it may only hold an anchor at the top of the file.
func lookUp(kind string) (key, bool) {
	for _, k := range keys {
		if k.path == kind {
			return k, true
		}
	}
	name := kind[strings.LastIndexByte(kind, '.')+1:]
	if meant := meantKey(kind); strings.HasPrefix(name, "x-") && strings.HasPrefix(meant, "x-orch-") {
		return ignored(kind, "orch has no key of this name: did you mean "+meant+"?"), true
	}
	if at := slices.IndexFunc(keys, func(k key) bool { return strings.HasSuffix(k.path, "."+name) }); strings.HasPrefix(name, "x-orch-") {
		if at >= 0 {
			parent, _, _ := strings.Cut(keys[at].path, ".")
			return ignored(kind, "it belongs directly below one of the "+parent), true
		}
		if slices.ContainsFunc(keys, func(k key) bool { return k.path == name }) {
			return ignored(kind, "it belongs at the top of the file"), true
		}
		if name != kind {
			return ignored(kind, "orch has no key of this name"), true
		}
	}
	if strings.HasPrefix(name, "x-") {
		return needless(kind, ""), true
	}
	return key{}, false
}
