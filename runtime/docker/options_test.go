package docker_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/runtime/docker"
	"github.com/exitae337/orchestergo/runtime/internal/drivertest"
)

// TestOptionsFromInside looks at each option from inside the container.
func TestOptionsFromInside(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	tests := []struct {
		what    string
		options api.ContainerOptions
		steps   []string
		want    string // a pattern that the output matches
	}{
		{"user", api.ContainerOptions{User: "1234:5678"}, []string{"cat", "/proc/self/status"}, `Uid:\t1234\t(.|\n)*Gid:\t5678\t`},
		{"workdir", api.ContainerOptions{WorkingDir: "/etc"}, []string{"cat", "hostname"}, `^[0-9a-f]{12}\n`},
		{"newdir", api.ContainerOptions{WorkingDir: "/srv/new"}, []string{"touch", "x", "cat", "/srv/new/x"}, `^\n`},
		{"entry", api.ContainerOptions{Entrypoint: []string{"/tiny", "out", "first", "out"}}, []string{"second"}, `^first\nsecond\n`},
		{"noentry", api.ContainerOptions{Entrypoint: []string{""}}, []string{"/tiny", "out", "bare"}, `^bare\n`},
		{"hostname", api.ContainerOptions{Hostname: "db-1.lan"}, []string{"cat", "/proc/sys/kernel/hostname"}, `^db-1.lan\n`},
		{"nonetwork", api.ContainerOptions{NetworkMode: "none"}, []string{"cat", "/proc/net/dev"}, `^Inter-[^:]*\n\s*lo:[^:]*$`},
		{"hosts", api.ContainerOptions{ExtraHosts: []string{"db:10.0.0.5", "v6:::1", "node:host-gateway"}}, []string{"cat", "/etc/hosts"},
			`10\.0\.0\.5\s+db\n::1\s+v6\n\d+\.\d+\.\d+\.\d+\s+node\n`},
		{"init", api.ContainerOptions{Init: true}, []string{"cat", "/proc/1/comm"}, `^docker-init\n`},
		{"noinit", api.ContainerOptions{}, []string{"cat", "/proc/1/comm"}, `^tiny\n`},
		{"writable", api.ContainerOptions{}, []string{"touch", "/new"}, `^\n$`},
		{"readonly", api.ContainerOptions{ReadOnly: true}, []string{"touch", "/new"}, `open /new: read-only file system`},
		{"readonlytmpfs", api.ContainerOptions{ReadOnly: true, Tmpfs: []string{"/run:size=64k,mode=1777"}},
			[]string{"touch", "/run/x", "cat", "/proc/mounts"},
			`^\n?(.|\n)*tmpfs /run tmpfs rw,\S*size=64k`},
		{"tmpfs", api.ContainerOptions{Tmpfs: []string{"/run"}},
			[]string{"cat", "/proc/mounts"}, `tmpfs /run tmpfs rw,nosuid,nodev,noexec`},
		{"ulimit", api.ContainerOptions{Ulimits: map[string]api.Ulimit{"nofile": {Soft: 99, Hard: 123}, "core": {}}},
			[]string{"cat", "/proc/self/limits"},
			`core file size\s+0\s+0\s(.|\n)*open files\s+\d+\s+123\s`}, // a program in Go raises its soft limit for files
		{
			"sysctl", api.ContainerOptions{Sysctls: map[string]string{"net.core.somaxconn": "1234"}},
			[]string{"cat", "/proc/sys/net/core/somaxconn"}, `^1234\n`,
		},
		{
			"ethsysctl", api.ContainerOptions{Sysctls: map[string]string{"net.ipv4.conf.eth0.arp_announce": "2"}},
			[]string{"cat", "/proc/sys/net/ipv4/conf/eth0/arp_announce"}, `^2\n`,
		},
		{"shm", api.ContainerOptions{ShmSize: 1 << 20}, []string{"cat", "/proc/mounts"}, `shm /dev/shm tmpfs \S*size=1024k`},
		{"groups", api.ContainerOptions{User: "1000:1000", GroupAdd: []string{"4321"}},
			[]string{"cat", "/proc/self/status"}, `Groups:\t.*4321`},
		{"capdrop", api.ContainerOptions{CapDrop: []string{"ALL"}}, []string{"cat", "/proc/self/status"}, `CapEff:\t0+\n`},
	}
	ids := make([]string, len(tests))
	for i, tt := range tests {
		spec := r.spec(tt.what, tt.steps...)
		spec.Options = tt.options
		ids[i] = r.start(t, spec).ID
	}
	for i, tt := range tests {
		drivertest.AwaitExit(t, r, ids[i])
		got := strings.Join(r.texts(t, ids[i]), "\n") + "\n"
		if !regexp.MustCompile(tt.want).MatchString(got) {
			t.Errorf("%s: the container wrote\n%s\nwant %s", tt.what, got, tt.want)
		}
	}
}

// TestOptionsOfTheEngine looks at the options that a program in the container cannot see.
func TestOptionsOfTheEngine(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	spec := r.spec("web", "sleep")
	spec.Options = api.ContainerOptions{
		StopSignal: "SIGINT", StdinOpen: true, ContainerLabels: map[string]string{"traefik.enable": "true", "orch.job": "other"},
		Logging: api.Logging{Driver: "json-file", Options: map[string]string{"max-file": "7"}}, PidsLimit: 100, NewPrivileges: true,
	}
	spec.Priority = -1000
	in := r.inspect(t, r.start(t, spec).ID)
	if got := in.HostConfig.OomScoreAdj; got != 1000 {
		t.Errorf("got the oom_score_adj %d, want 1000", got)
	}
	if in.Config.StopSignal != "SIGINT" || !in.Config.OpenStdin {
		t.Errorf("got the signal %q and an open stdin: %t", in.Config.StopSignal, in.Config.OpenStdin)
	}
	if limit := in.HostConfig.PidsLimit; limit == nil || *limit != 100 {
		t.Errorf("the limit of processes is %v, want 100", limit)
	}
	if got := in.HostConfig.SecurityOpt; len(got) > 0 {
		t.Errorf("it may gain privileges, and has the options %q", got)
	}
	if l := in.Config.Labels; l["traefik.enable"] != "true" || l["orch.job"] != "web" {
		t.Errorf("got the labels %v", l)
	}
	if log := in.HostConfig.LogConfig; log.Type != "json-file" || log.Config["max-file"] != "7" || log.Config["max-size"] != "10m" {
		t.Errorf("got the log settings %+v", log)
	}
}

// TestOptionsThatTheNodeLacks checks the errors for what only the engine knows.
func TestOptionsThatTheNodeLacks(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	for what, tt := range map[string]struct {
		options api.ContainerOptions
		want    string
	}{
		"a user": {api.ContainerOptions{User: "nobody"}, "unable to find user nobody"},
		"a GPU": {
			api.ContainerOptions{GPUs: api.GPUs{Count: 1, Driver: "nobody"}},
			"this node's docker engine cannot provide GPUs to containers",
		},
		"a high limit": {
			api.ContainerOptions{Ulimits: map[string]api.Ulimit{"nofile": {Soft: 1 << 40, Hard: 1 << 40}}},
			"a ulimit of this task exceeds the maximum of this node's docker engine: lower the ulimit",
		},
	} {
		spec := r.spec("web", "sleep")
		spec.Options = tt.options
		if _, err := r.Start(t.Context(), spec, nil); !says(err, tt.want) {
			t.Errorf("%s: got %v, want %q", what, err, tt.want)
		}
	}
	r.nothingLeft(t)
}

// TestCapabilities looks at the capabilities of process 1: NET_ADMIN is bit 12, NET_RAW 13 and
// CHOWN 0.
func TestCapabilities(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	const usual, netAdmin, netRaw = "00000000a80405fb", "00000000a80415fb", "00000000a80425fb"
	for _, tt := range []struct {
		what      string
		allow     string
		add, drop []string
		want      string // CapEff, or the end of the error
	}{
		{"usual", "", nil, nil, usual},
		{"known", "", []string{"CHOWN"}, nil, usual},
		{"only", "", []string{"CHOWN"}, []string{"ALL"}, "0000000000000001"},
		{"admin", "capabilities", []string{"NET_ADMIN"}, nil, netAdmin},
		{"raw", "net-raw", []string{"NET_RAW"}, nil, netRaw},
		{"rawdrop", "net-raw", nil, []string{"NET_RAW"}, usual},
		{"refused", "net-raw", []string{"NET_ADMIN"}, nil, "does not allow capabilities (missing from its --allow or ORCH_ALLOW)"},
		{"norawadd", "capabilities", []string{"NET_RAW"}, nil, "does not allow net-raw (missing from its --allow or ORCH_ALLOW)"},
		{"all", "", []string{"ALL"}, nil, "does not allow capabilities,net-raw (missing from its --allow or ORCH_ALLOW)"},
	} {
		d := newDriver(t, docker.Config{Cluster: r.cluster, Node: node, Key: key, Allow: strings.Fields(tt.allow)})
		spec := r.spec(tt.what, "cat", "/proc/self/status")
		spec.Access.CapAdd, spec.Options.CapDrop = tt.add, tt.drop
		c, err := d.Start(t.Context(), spec, nil)
		if err != nil {
			if !strings.HasSuffix(err.Error(), tt.want) {
				t.Errorf("%s: %v, want %s", tt.what, err, tt.want)
			}
			continue
		}
		drivertest.AwaitExit(t, d, c.ID)
		if got := drivertest.Texts(t, d, c.ID, api.LogOptions{Tail: -1}); !slices.Contains(got, "CapEff:\t"+tt.want) {
			t.Errorf("%s: the container wrote %q, want the capabilities %s", tt.what, got, tt.want)
		}
	}
}
