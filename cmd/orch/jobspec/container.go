package jobspec

import (
	"slices"

	"github.com/docker/go-units"
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/exit"
)

// containerFlags are the flags that set up a container. They are written as for docker run.
type containerFlags struct {
	api.ContainerOptions        // as far as the flags need no parsing
	entrypoint           string // one word

	ulimits, capAdd, security []string
	gpus                      string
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
	set.StringArrayVar(&f.capAdd, "cap-add", nil, "give the tasks the `CAPABILITY`, or ALL (for most, nodes must allow this: orch start --allow capabilities)")
}

// setContainer sets in job what the flags of containerFlags say.
func (f *Flags) setContainer(job *api.Job) error {
	c := &f.container
	f.ifGiven(map[string]func(){
		"user":       func() { job.User = c.User },
		"workdir":    func() { job.WorkingDir = c.WorkingDir },
		"entrypoint": func() { job.Entrypoint = []string{c.entrypoint} },
		"hostname":   func() { job.Hostname = c.Hostname },
		"add-host":   func() { job.ExtraHosts = filled(c.ExtraHosts) },
		"init":       func() { job.Init = c.Init },
		"pids-limit": func() { job.PidsLimit = c.PidsLimit },
		"read-only":  func() { job.ReadOnly = c.ReadOnly },
		"tmpfs":      func() { job.Tmpfs = filled(c.Tmpfs) },
		"cap-drop":   func() { job.CapDrop = filled(c.CapDrop) },
		"cap-add":    func() { job.CapAdd = filled(c.capAdd) },
	})
	for _, option := range filled(c.security) {
		gain, known := api.ParseSecurityOpt(option)
		if !known {
			return exit.Usagef("--security-opt %q: the only option is no-new-privileges, =true or =false; a task with --privileged has no confinement at all", option)
		}
		job.NewPrivileges = gain
	}
	if f.set.Changed("gpus") {
		var err error
		if job.GPUs, err = api.ParseGPUs(c.gpus); err != nil {
			return exit.Usagef("--gpus %s", err)
		}
	}
	if !f.set.Changed("ulimit") {
		return nil
	}
	job.Ulimits = map[string]api.Ulimit{}
	for _, word := range filled(c.ulimits) {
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
