package jobspec

import (
	"cmp"

	"github.com/exitae337/orchestergo/api"
)

// runOptions has the flags that only a new job can have. [Flags.Job] applies them in this order.
var runOptions = []option{
	parsedFlag("file,f", "", "read the job from `JOB.json`, or - for stdin; other flags override it", (*Flags).readFile),
	flag("name", "", "`NAME` of the job (default: from the image or command, and 4 random letters)",
		func(j *api.Job, v string) { j.Name = v }),
	flag("type", "service", "service (kept running), batch (run to the end once) or global (a service with one task on each node)",
		func(j *api.Job, v string) { j.Type = api.JobType(v) }),
	flag("driver", "docker", "docker, or process, which runs the words as a command without a container",
		func(j *api.Job, v string) { j.Driver = v }),
}

// options has the flags that both orch run and orch update have, one row each; see [flag], [parsedFlag] and [together].
// [Flags.Change] applies the rows in this order, so a later row overrides an earlier one, and the first error is the one that the
// user sees. The help sorts them by name.
var options = []option{
	{register: (*Flags).registerUnsupported, apply: (*Flags).checkUnsupported},

	// How many tasks there are, and how large. --cpus and -m set both the reservation and the limit, so that tasks cannot use more
	// than their node has. --reserve-* then lower the reservation.
	flag("replicas,n", 1, "how many tasks to run",
		func(j *api.Job, v int) { j.Replicas = v }),
	parsedFlag("cpus", "", "`CORES` that each task reserves and may use, as 0.5",
		amount("cpus", api.ParseCPUs, func(j *api.Job, v api.CPUs) { j.Resources.CPUs, j.Limits.CPUs = v, v })),
	parsedFlag("memory,m", "", "`MEMORY` that each task reserves and may use, as 256m",
		amount("memory", api.ParseBytes, func(j *api.Job, v api.Bytes) { j.Resources.Memory, j.Limits.Memory = v, v })),
	parsedFlag("reserve-cpu", "", "`CORES` to reserve, if that is less than the limit of --cpus",
		amount("reserve-cpu", api.ParseCPUs, func(j *api.Job, v api.CPUs) { j.Resources.CPUs = v })),
	parsedFlag("reserve-memory", "", "`MEMORY` to reserve, if that is less than the limit of -m",
		amount("reserve-memory", api.ParseBytes, func(j *api.Job, v api.Bytes) { j.Resources.Memory = v })),

	// Variables and labels.
	parsedFlag("env-file", none, "read variables from `FILE`, one K=V a line", (*Flags).setEnvFiles),
	parsedFlag("env,e", none, "set the variable `K=V` in the tasks; K alone takes its value from here", (*Flags).setEnv),
	parsedFlag("label,l", none, "label the job with `K=V`", (*Flags).setLabels),

	// When tasks start and stop.
	parsedFlag("restart", "always",
		"when a task whose program has ended starts again: always, on-failure[:N] or no; with no, the tasks of a batch job run at most once",
		(*Flags).setRestart),
	flag("stop-timeout", Seconds(0), "how long a task may take to stop before it is killed (default 10s)",
		func(j *api.Job, v Seconds) { j.StopTimeout = api.Duration(v) }),
	flag("start-timeout", Seconds(0), "how long a task may take to start before it counts as failed (default 5m)",
		func(j *api.Job, v Seconds) { j.StartTimeout = api.Duration(v) }),
	flag("failover-after", Seconds(0),
		"how long to wait for an unreachable node before its tasks are replaced (default 0s, or 2m with --copies)",
		func(j *api.Job, v Seconds) { j.FailoverAfter = api.Duration(v) }),
	flag("on-partition", "replace", "replace the tasks of an unreachable node, or freeze: replace them only when it leaves or is removed",
		func(j *api.Job, v string) { j.OnPartition = v }),
	flag("pull", "missing", "when to pull the image: missing, always or never",
		func(j *api.Job, v string) { j.Pull = v }),
	parsedFlag("schedule", "",
		"run a batch job at these `TIMES`: \"0 3 * * *\" (minute, hour, day of the month, month, day of the week), or @hourly, @daily, @weekly, @monthly",
		(*Flags).setSchedule),
	flag("time-zone", "", "the time `ZONE` of --schedule, as Europe/Berlin (default UTC, as in containers)",
		func(j *api.Job, v string) { j.TimeZone = v }),

	// Ports, mounts and namespaces.
	together((*Flags).setPorts,
		member("publish,p", none,
			"publish a port on the task's node: `[ADDRESS:]HOST:TARGET[/udp]`, on all addresses if none is given; PORT alone for driver process"),
		member("ingress", none,
			"publish a tcp port on every node: `PORT:TARGET`; it leads to a healthy task, wherever that runs. With PORT:TARGET,proxy, the task learns its clients by the PROXY protocol"),
	),
	parsedFlag("domain", none,
		"serve `NAME[/PATH][:PORT]` by HTTPS on every node, from that port of the tasks; after a comma come the options cert=SECRET, http, h2c and redirect=NAME",
		(*Flags).setDomains),
	flag("scratch", none, "the mount at `TARGET` holds only data that may be lost, so the task need not stay on its node",
		func(j *api.Job, v []string) { j.Scratch = filled(v) }),
	together((*Flags).setMounts,
		member("volume,v", none,
			"mount `SOURCE:TARGET[:ro]`: a named volume, NAME@copy:TARGET:ro for a copy of one (see --copies), or a file or directory of the task's node (nodes must allow that: orch start --allow host-mounts); the task stays on the node with its data"),
		member("mount", none,
			"mount `type=TYPE,source=SOURCE,target=TARGET[,readonly]`: a volume, bind or tmpfs; also with volume-driver, volume-opt, tmpfs-size and tmpfs-mode"),
		member("tmpfs", none, "mount `TARGET[:OPTIONS]` in memory, as /run:size=64m"),
	),
	flag("copies", 0,
		"keep copies of the named volumes on `N` other nodes, up to a minute old, in case the task's node is lost; a lower number deletes copies with their history",
		func(j *api.Job, v int) { j.Copies = v }),
	parsedFlag("copy-every", Seconds(0), "how often the copies are brought up to date (default 1m)",
		withCopies("copy-every", func(j *api.Job, v api.Duration) { j.CopyEvery = v })),
	parsedFlag("max-pause", Seconds(0), "how long the tasks may stand still each time (default 1s)",
		withCopies("max-pause", func(j *api.Job, v api.Duration) { j.MaxPause = v })),
	together((*Flags).setNamespaces,
		member("network", "",
			"find services of other projects on these networks by short names: `NAME,...`; or host: use the node's network (nodes must allow this: orch start --allow host-namespaces); or none: have no network; or container:JOB: use the network of the task of that job with the same number, and run on its node"),
		member("pid", "", "host: see the node's processes (as --network host)"),
		member("ipc", "", "host: use the node's shared memory (as --network host)"),
	),

	// The container, as with docker run.
	flag("user,u", "", "run the program as `USER[:GROUP]`, names or numbers",
		func(j *api.Job, v string) { j.User = v }),
	flag("workdir,w", "", "start the program in this `DIRECTORY`; also for driver process",
		func(j *api.Job, v string) { j.WorkingDir = v }),
	flag("entrypoint", "", "run this `PROGRAM` in place of the image's entry point and command; an empty one runs CMD alone",
		func(j *api.Job, v string) { j.Entrypoint = []string{v} }),
	flag("hostname", "", "`NAME` that the containers have as their host name",
		func(j *api.Job, v string) { j.Hostname = v }),
	flag("add-host", none, "let the tasks find `NAME:ADDRESS`; the address host-gateway is that of their node",
		func(j *api.Job, v []string) { j.ExtraHosts = filled(v) }),
	flag("init", false, "run an init process in the containers that passes on signals and reaps processes",
		func(j *api.Job, v bool) { j.Init = v }),
	flag("read-only", false, "let the tasks write only to their mounts",
		func(j *api.Job, v bool) { j.ReadOnly = v }),
	flag("pids-limit", int64(0), "how many processes and threads a task can have (default 16384); -1 is no limit",
		func(j *api.Job, v int64) { j.PidsLimit = v }),
	flag("group-add", none, "put the user of the tasks into this `GROUP` too",
		func(j *api.Job, v []string) { j.GroupAdd = filled(v) }),
	flag("stop-signal", "", "the `SIGNAL` that asks a task to stop (default: as the image says, or SIGTERM)",
		func(j *api.Job, v string) { j.StopSignal = v }),
	flag("privileged", false, "run privileged containers (nodes must allow this: orch start --allow privileged)",
		func(j *api.Job, v bool) { j.Privileged = v }),
	flag("cap-add", none, "give the tasks the `CAPABILITY`, or ALL (for most, nodes must allow this: orch start --allow capabilities)",
		func(j *api.Job, v []string) { j.CapAdd = filled(v) }),
	flag("cap-drop", none, "take the `CAPABILITY` from the tasks, or ALL",
		func(j *api.Job, v []string) { j.CapDrop = filled(v) }),
	parsedFlag("security-opt", none, "the `OPTION` no-new-privileges=false lets programs such as sudo gain the rights of root in the task",
		(*Flags).setSecurityOpts),
	parsedFlag("gpus", "", "give the tasks `GPUS` of their node: all, a number, or device=ID", (*Flags).setGPUs),
	parsedFlag("shm-size", "", "`SIZE` of /dev/shm, as 256m",
		amount("shm-size", parseBytesOrZero, func(j *api.Job, v api.Bytes) { j.ShmSize = v })),
	parsedFlag("sysctl", none, "set `NAME=VALUE` of the kernel for the tasks, as net.core.somaxconn=1024",
		func(_ *Flags, j *api.Job, v []string) error { return parsePairs("sysctl", v, &j.Sysctls) }),
	parsedFlag("container-label", none, "label the containers with `K=V`, for programs such as Traefik that ask the engine",
		func(_ *Flags, j *api.Job, v []string) error {
			return parsePairs("container-label", v, &j.ContainerLabels)
		}),
	together((*Flags).setLogging,
		member("log-driver", "", "the `DRIVER` with which the engine keeps the logs: json-file, local or none"),
		member("log-opt", none, "an option `K=V` of the log driver, as max-size=50m"),
	),
	parsedFlag("ulimit", none, "set a limit of the kernel, `NAME=SOFT[:HARD]`, as nofile=1024:2048", (*Flags).setUlimits),
	parsedFlag("device", none,
		"give the tasks `DEVICE[:TARGET[:rwm]]` of their node (nodes must allow this: orch start --allow devices), or a GPU, as nvidia.com/gpu=all",
		(*Flags).setDevices),

	// Which nodes may run the tasks.
	flag("pack", false, "fill one node after the other instead of spreading the tasks",
		func(j *api.Job, v bool) { j.Pack = v }),
	flag("constraint", none,
		"run the tasks only on nodes that meet `CONDITION`, as node.labels.zone==eu or node.hostname!=vps1; also node.id, node.platform.os and node.platform.arch",
		func(j *api.Job, v []string) { j.Constraints = filled(v) }),
	parsedFlag("platform", "", "run the tasks only on nodes of this `OS/ARCH`, as linux/arm64", (*Flags).setPlatform),
	flag("max-per-node", 0, "run at most `N` tasks of the job on a node; 0 is no limit",
		func(j *api.Job, v int) { j.MaxPerNode = v }),
	flag("spread-over", "", "give each value of the node label `LABEL` the same number of tasks",
		func(j *api.Job, v string) { j.SpreadOver = v }),
	placementPref("`PREF` of docker: spread=node.labels.LABEL is the same as --spread-over LABEL"),

	// Health checks.
	together((*Flags).setHealthProbe,
		member("health-cmd", "",
			"find out with this `COMMAND` in a task whether it works: it exits with 0 then; a task that is not healthy any more is restarted"),
		member("health-http", "",
			"find out with a GET of `:PORT/PATH` by the node whether a task works; a status from 200 to 399 passes; a name before the port is sent as the header Host: example.org:8080/ready"),
		member("health-tcp", "", "find out by a connection of the node to `:PORT` whether a task works"),
	),
	flag("health-interval", Seconds(0), "how long to wait between two health checks (default: as the image says, or 30s)",
		func(j *api.Job, v Seconds) { j.Healthcheck.Interval, j.Healthcheck.Disable = api.Duration(v), false }),
	flag("health-timeout", Seconds(0), "how long a health check may take (default: as the image says, or 30s)",
		func(j *api.Job, v Seconds) { j.Healthcheck.Timeout, j.Healthcheck.Disable = api.Duration(v), false }),
	flag("health-start-period", Seconds(0),
		"how long after its start the failures of a task do not count (default: as the image says, or 0s)",
		func(j *api.Job, v Seconds) { j.Healthcheck.StartPeriod, j.Healthcheck.Disable = api.Duration(v), false }),
	flag("health-retries", 0, "after how many failures in a row a task is unhealthy (default: as the image says, or 3)",
		func(j *api.Job, v int) { j.Healthcheck.Retries, j.Healthcheck.Disable = v, false }),
	parsedFlag("no-healthcheck", false, "make no health checks, not even those of the image", (*Flags).disableHealthcheck),

	// How tasks are replaced. The names with update are those of docker service.
	flag("max-parallel", 1, "how many tasks are replaced at the same time",
		func(j *api.Job, v int) { j.MaxParallel = v }),
	flag("update-parallelism", 1, "the same as --max-parallel; 0 replaces all tasks at once",
		func(j *api.Job, v int) { j.MaxParallel = cmp.Or(v, api.MaxReplicas) }),
	flag("update-monitor", Seconds(api.DefaultMonitor),
		"how long a task of a new version has to run, and to be healthy, before the old task stops and the next one is replaced",
		func(j *api.Job, v Seconds) { j.Update.Monitor = new(api.Duration(v)) }),
	flag("update-order", api.StartFirst, "start-first, or stop-first: the old task stops before the new one starts",
		func(j *api.Job, v string) { j.Update.Order = v }),
	flag("update-failure-action", api.FailureRollback,
		"when a task fails soon after an update: rollback goes back to the earlier version, pause replaces no more tasks, continue goes on",
		func(j *api.Job, v string) { j.Update.FailureAction = v }),
	flag("update-max-failure-ratio", 0.0, "the share of the tasks that may fail before that, from 0 to 1",
		func(j *api.Job, v float64) { j.Update.MaxFailureRatio = v }),

	// How tasks reach each other, and their secrets.
	flag("needs", none, "for driver process: give the tasks the variables DB_HOST and DB_PORT for the `SERVICE` db",
		func(j *api.Job, v []string) { j.Needs = filled(v) }),
	flag("network-alias", none, "another `NAME` by which services of the project, or on the same --network, reach the job",
		func(j *api.Job, v []string) { j.Aliases = filled(v) }),
	parsedFlag("expose", none, "let other services reach `PORT/udp` of the tasks, as 8125/udp; they reach all TCP ports without this",
		(*Flags).setExposed),
	parsedFlag("project", "", "`PROJECT` of the job: its jobs reach each other by short names, as db for shop-db (default: default)",
		(*Flags).setProject),
	parsedFlag("secret", none,
		"give the tasks a file with the value of a secret: `NAME[:PATH]`, at /run/secrets/NAME if there is no path; or source=NAME,target=PATH,uid=N,gid=N,mode=0400",
		(*Flags).setSecrets),
}

// synonyms maps other names that docker has for a flag to the name of that flag in orch.
var synonyms = map[string]string{"memory-reservation": "reserve-memory", "net": "network", "net-alias": "network-alias"}

// unsupported has the flags of docker run that orch ignores or refuses, each with the key of a Compose file that means the same.
var unsupported = map[string]string{
	"annotation":            "annotations",
	"blkio-weight":          "blkio_config",
	"blkio-weight-device":   "blkio_config",
	"cgroup-parent":         "cgroup_parent",
	"cgroupns":              "cgroup",
	"cpu-period":            "cpu_period",
	"cpu-quota":             "cpu_quota",
	"cpu-rt-period":         "cpu_rt_period",
	"cpu-rt-runtime":        "cpu_rt_runtime",
	"cpu-shares":            "cpu_shares",
	"cpuset-cpus":           "cpuset",
	"cpuset-mems":           "cpuset",
	"device-cgroup-rule":    "device_cgroup_rules",
	"device-read-bps":       "blkio_config",
	"device-read-iops":      "blkio_config",
	"device-write-bps":      "blkio_config",
	"device-write-iops":     "blkio_config",
	"dns":                   "dns",
	"dns-opt":               "dns_opt",
	"dns-option":            "dns_opt",
	"dns-search":            "dns_search",
	"domainname":            "domainname",
	"health-start-interval": "healthcheck.start_interval",
	"ip":                    "networks.ipv4_address",
	"ip6":                   "networks.ipv6_address",
	"isolation":             "isolation",
	"link-local-ip":         "networks.link_local_ips",
	"mac-address":           "mac_address",
	"memory-swap":           "memswap_limit",
	"memory-swappiness":     "mem_swappiness",
	"oom-kill-disable":      "oom_kill_disable",
	"oom-score-adj":         "oom_score_adj",
	"storage-opt":           "storage_opt",
	"use-api-socket":        "use_api_socket",
	"userns":                "userns_mode",
	"uts":                   "uts",
}

// unsupportedDefaults has, for some unsupported flags, the value that changes nothing and so is accepted without a word. A flag
// with the value "false" is a boolean.
var unsupportedDefaults = map[string]string{
	"cgroupns": "private", "isolation": "default", "oom-kill-disable": "false", "use-api-socket": "false",
}
