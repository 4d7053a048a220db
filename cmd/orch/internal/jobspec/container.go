package jobspec

import (
	"cmp"
	"slices"
	"strings"

	"github.com/docker/go-units"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/compose"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
)

// containerFlags are the flags that set up a container. They are written as for docker run.
type containerFlags struct {
	api.ContainerOptions        // as far as the flags need no parsing
	entrypoint           string // one word

	ulimits, capAdd, security   []string
	sysctls, labels, logOptions []string
	gpus, shmSize, logDriver    string
}

func (f *containerFlags) register(set *pflag.FlagSet) {
	set.StringVarP(&f.User, "user", "u", "", "run the program as `USER[:GROUP]`, names or numbers")
	set.StringVarP(&f.WorkingDir, "workdir", "w", "", "start the program in this `DIRECTORY`; also for driver process")
	set.StringVar(&f.entrypoint, "entrypoint", "", "run this `PROGRAM` in place of the image's entry point and command; an empty one runs CMD alone")
	set.StringVar(&f.Hostname, "hostname", "", "`NAME` that the containers have as their host name")
	set.StringArrayVar(&f.ExtraHosts, "add-host", nil, "let the tasks find `NAME:ADDRESS`; the address host-gateway is that of their node")
	set.BoolVar(&f.Init, "init", false, "run an init process in the containers that passes on signals and reaps processes")
	set.BoolVar(&f.ReadOnly, "read-only", false, "let the tasks write only to their mounts")
	set.StringArrayVar(&f.Tmpfs, "tmpfs", nil, "mount `TARGET[:OPTIONS]` in memory, as /run:size=64m")
	set.StringArrayVar(&f.ulimits, "ulimit", nil, "set a limit of the kernel, `NAME=SOFT[:HARD]`, as nofile=1024:2048")
	set.Int64Var(&f.PidsLimit, "pids-limit", 0, "how many processes and threads a task can have (default 16384); -1 is no limit")
	set.StringArrayVar(&f.security, "security-opt", nil, "the `OPTION` no-new-privileges=false lets programs such as sudo gain the rights of root in the task")
	set.StringArrayVar(&f.CapDrop, "cap-drop", nil, "take the `CAPABILITY` from the tasks, or ALL")
	set.StringVar(&f.gpus, "gpus", "", "give the tasks `GPUS` of their node: all, a number, or device=ID")
	set.StringVar(&f.shmSize, "shm-size", "", "`SIZE` of /dev/shm, as 256m")
	set.StringArrayVar(&f.sysctls, "sysctl", nil, "set `NAME=VALUE` of the kernel for the tasks, as net.core.somaxconn=1024")
	set.StringVar(&f.StopSignal, "stop-signal", "", "the `SIGNAL` that asks a task to stop (default: as the image says, or SIGTERM)")
	set.StringArrayVar(&f.GroupAdd, "group-add", nil, "put the user of the tasks into this `GROUP` too")
	set.StringArrayVar(&f.labels, "container-label", nil, "label the containers with `K=V`, for programs such as Traefik that ask the engine")
	set.StringVar(&f.logDriver, "log-driver", "", "the `DRIVER` with which the engine keeps the logs: json-file, local or none")
	set.StringArrayVar(&f.logOptions, "log-opt", nil, "an option `K=V` of the log driver, as max-size=50m")
	set.StringArrayVar(&f.capAdd, "cap-add", nil, "give the tasks the `CAPABILITY`, or ALL (for most, nodes must allow this: orch start --allow capabilities)")
}

// setContainer sets in job what the flags of containerFlags say.
func (f *Flags) setContainer(job *api.Job) error {
	c := &f.container
	f.ifGiven(map[string]func(){
		"user":        func() { job.User = c.User },
		"workdir":     func() { job.WorkingDir = c.WorkingDir },
		"entrypoint":  func() { job.Entrypoint = []string{c.entrypoint} },
		"hostname":    func() { job.Hostname = c.Hostname },
		"add-host":    func() { job.ExtraHosts = filled(c.ExtraHosts) },
		"init":        func() { job.Init = c.Init },
		"pids-limit":  func() { job.PidsLimit = c.PidsLimit },
		"read-only":   func() { job.ReadOnly = c.ReadOnly },
		"group-add":   func() { job.GroupAdd = filled(c.GroupAdd) },
		"stop-signal": func() { job.StopSignal = c.StopSignal },
		"cap-drop":    func() { job.CapDrop = filled(c.CapDrop) },
		"cap-add":     func() { job.CapAdd = filled(c.capAdd) },
	})
	for _, option := range filled(c.security) {
		if gain, known := api.ParseSecurityOpt(option); known {
			job.NewPrivileges = gain
		} else {
			f.warn("--security-opt "+option, compose.IgnoredSecurityOpt+". With --privileged it has none")
		}
	}
	if f.set.Changed("gpus") {
		var err error
		if job.GPUs, err = api.ParseGPUs(c.gpus); err != nil {
			return exit.Usagef("--gpus %s", err)
		}
	}
	return cmp.Or(
		setAmount(f, "shm-size", cmp.Or(c.shmSize, "0"), api.ParseBytes, &job.ShmSize),
		f.setPairs("sysctl", c.sysctls, &job.Sysctls),
		f.setPairs("container-label", c.labels, &job.ContainerLabels),
		f.setLogging(job),
		f.setUlimits(job),
	)
}

// setPairs replaces *to with the values K=V of a flag, if that is given. K alone has an empty value.
func (f *Flags) setPairs(flag string, words []string, to *map[string]string) error {
	if !f.set.Changed(flag) {
		return nil
	}
	*to = map[string]string{}
	for _, word := range filled(words) {
		key, value, _ := strings.Cut(word, "=")
		if key == "" {
			return exit.Usagef("--%s %q: the name is missing (K=V)", flag, word)
		}
		(*to)[key] = value
	}
	return nil
}

// setLogging sets the log driver and its options. A new driver begins without options.
func (f *Flags) setLogging(job *api.Job) error {
	l := job.Logging
	if f.set.Changed("log-driver") {
		l = api.Logging{Driver: f.container.logDriver}
	}
	if err := f.setPairs("log-opt", f.container.logOptions, &l.Options); err != nil || !f.set.Changed("log-driver") && !f.set.Changed("log-opt") {
		return err
	}
	if logging, ok := compose.Logging(l.Driver, l.Options); ok {
		job.Logging = logging
	} else {
		f.warn("--log-driver "+l.Driver, compose.IgnoredLogDriver)
	}
	return nil
}

func (f *Flags) setUlimits(job *api.Job) error {
	if !f.set.Changed("ulimit") {
		return nil
	}
	job.Ulimits = map[string]api.Ulimit{}
	for _, word := range filled(f.container.ulimits) {
		l, err := units.ParseUlimit(word)
		if err != nil {
			return exit.Usagef("--ulimit %q: write NAME=SOFT or NAME=SOFT:HARD, as nofile=1024:2048; SOFT cannot be above HARD, and -1 is no limit", word)
		}
		job.Ulimits[l.Name] = api.Ulimit{Soft: l.Soft, Hard: l.Hard}
	}
	return nil
}

// filled returns the words that are not empty. So one empty value of a flag empties a list of the job.
func filled(words []string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "" })
}
